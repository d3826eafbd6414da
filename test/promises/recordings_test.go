package promises

import (
	"crypto/x509"
	"fmt"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// Beside each recording is a text file with its exit code, and then lines that its replay must contain.
func TestReleasedRecordings(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/recordings/*.json*")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no recordings: %v", err)
	}
	for _, file := range files {
		name, _, _ := strings.Cut(file, ".json")
		t.Run(filepath.Base(name), func(t *testing.T) {
			streams, _, out, errOut := genericiooptions.NewTestIOStreams()
			code := cmd.Main(t.Context(), []string{"health", "--replay", file, "-o", "wide"}, streams)
			got := fmt.Sprintf("exit code %d\n%s%s", code, errOut, out)
			if strings.Contains(errOut.String(), "warning: ") {
				t.Errorf("a field was renamed or removed: %s", errOut)
			}
			for line := range strings.Lines(string(read(t, name+".txt"))) {
				if !strings.Contains(got, strings.TrimSpace(line)) {
					t.Fatalf("%q is missing in:\n%s", line, got)
				}
			}
		})
	}
}

// A recording has the Go names of fields, and the numbers of constants.
func TestPromisedRecordingFields(t *testing.T) {
	t.Parallel()
	var lines []string
	seen := map[reflect.Type]bool{reflect.TypeFor[etcd.Metrics](): true, reflect.TypeFor[x509.Certificate](): true} // they have forms of their own
	var walk func(reflect.Type) (shape string)
	walk = func(of reflect.Type) string {
		switch of.Kind() {
		case reflect.Pointer:
			return walk(of.Elem())
		case reflect.Slice, reflect.Map:
			return of.Kind().String() + " of " + walk(of.Elem())
		}
		name, _, _ := strings.Cut(of.String(), "[")
		if !seen[of] {
			seen[of], lines = true, append(lines, numbersOf(t, of)...)
			for i := 0; of.Kind() == reflect.Struct && i < of.NumField(); i++ {
				if field := of.Field(i); field.IsExported() && field.Type.Kind() != reflect.Func {
					shape := walk(field.Type)
					lines = append(lines, name+"."+field.Name+" "+shape)
				}
			}
		}
		return of.Kind().String()
	}
	walk(reflect.TypeFor[health.Recording]())
	walk(reflect.TypeFor[command.Command]())
	Keep(t, "testdata/recording-fields.txt", lines, *update)
}

// numbersOf returns the constants of one of our types of integers.
func numbersOf(t *testing.T, of reflect.Type) (lines []string) {
	for _, p := range today(t) {
		if p.PkgPath != of.PkgPath() || of.Kind() != reflect.Int {
			continue
		}
		for _, name := range p.Types.Scope().Names() {
			if c, ok := p.Types.Scope().Lookup(name).(*types.Const); ok && c.Type().String() == of.PkgPath()+"."+of.Name() {
				lines = append(lines, fmt.Sprintf("%s %s = %s", of, name, c.Val()))
			}
		}
	}
	return lines
}
