package health

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

func recordingOf(seen Observation, members ...Member) Recording {
	seen.At = cmp.Or(seen.At, noon)
	return Recording{Clusters: []RecordedCluster{{Facts: Facts{Observation: &seen, Members: members}}}}
}

func roundTrip(t testing.TB, r Recording) (text string, read Recording) {
	t.Helper()
	written, err := MarshalRecording(r)
	if err != nil {
		t.Fatal(err)
	}
	read, skipped, err := ReadRecording(bytes.NewReader(written))
	if err != nil || skipped != "" {
		t.Fatalf("%v, skipped %q in %s", err, skipped, written)
	}
	return string(written), read
}

// unrecorded are the fields that no rule and no check reads.
var unrecorded = strings.Fields(`Contents.groups NativeSnapshot.object NativeSnapshot.s3
	APIServer.ca APIServer.cert APIServer.key Kubernetes.Again Vars.Argv`)

// fill gives every field below v a value. Each text and each error is text.
func fill(t *testing.T, v reflect.Value, text string, above ...reflect.Type) {
	if slices.Contains(above, v.Type()) {
		return
	}
	above = append(above, v.Type())
	switch at := v.Addr().Interface().(type) {
	case *time.Time:
		*at = time.Unix(7, 7).UTC()
	case *error:
		*at = &plainError{Text: text}
	case *command.Text:
		*at = command.Textf("%s%s", text, command.New(command.Cluster, text))
	case **etcd.Metrics, **x509.Certificate:
	default:
		fillPlain(t, v, text, above)
	}
}

func fillPlain(t *testing.T, v reflect.Value, text string, above []reflect.Type) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem(), text, above...)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(t, v.Index(0), text, above...)
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(t, key, text)
		fill(t, value, text, above...)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		for field, value := range v.Fields() {
			switch name := v.Type().Name() + "." + field.Name; {
			case slices.Contains(unrecorded, name):
			case isRecorded(field):
				fill(t, value, text, above...)
			default:
				t.Errorf("a recording lacks %s: make it plain and exported, or add it to unrecorded", name)
			}
		}
	default:
		v.Set(reflect.ValueOf(7).Convert(v.Type()))
	}
}

func TestEveryFieldIsRecorded(t *testing.T) {
	var r Recording
	fill(t, reflect.ValueOf(&r).Elem(), "name")
	if text, read := roundTrip(t, r); !reflect.DeepEqual(r, read) {
		t.Errorf("something else was read from %s", text)
	}
}

func TestErrorsKeepTheirCauses(t *testing.T) {
	for name, cause := range causes {
		_, read := roundTrip(t, recordingOf(Observation{}, Member{View: etcd.MemberView{Err: fmt.Errorf("ask: %w", cause)}}))
		for other, target := range causes {
			if got := errors.Is(read.Clusters[0].Facts.Members[0].View.Err, target); got != (name == other) {
				t.Errorf("%s is %s: %t", name, other, got)
			}
		}
	}
}

func TestSecretsAreHiddenInEveryField(t *testing.T) {
	const planted = "hunter2hunter2ab"
	for _, form := range []string{
		"https://root:%s@10.0.0.1:2379", "https://%s@host", "dial https://root:a/b%s@host", "mysql://root:p@%s@tcp(host)/db", "https://a:1,https://u:%s@b:2",
		"azblob://c?sv=1&sig=%s&x=y", "https://s/b?X-Amz-Signature=%s", "--token=%s", "k3s --agent-token %s", "ETCD_ROOT_PASSWORD='a %s'", "password: %s",
		`{"password":"%s"}`, `{\"token\": \"%s\"}`, "AccountKey=%s", "AWS_SECRET_ACCESS_KEY=%s", "Authorization: Bearer %s", "join with abcdef.%s now",
		"K100123456789abcdef0123456789::server:%s", "eyJhbGciOiJSUzI1NiJ9.e30.%s", "-----BEGIN EC PRIVATE KEY-----\n%s", "AGE-SECRET-KEY-1%s",
	} {
		var r Recording
		fill(t, reflect.ValueOf(&r).Elem(), fmt.Sprintf(form, planted))
		if text, _ := roundTrip(t, r); strings.Contains(text, planted) {
			t.Errorf("%s is in the recording", form)
		}
	}
}

func TestOrdinaryTextStays(t *testing.T) {
	for _, text := range []string{
		"a=https://10.0.0.1:2380,b=https://[::1]:2380", "recover --ssh root@10.0.0.1,root@b", "open /pki/server.key: no such file",
		"secrets (3 keys)", "--key=/pki/a.key", "s3://bucket/a?region=eu", "leader etcd-cluster-0; 1 can fail", "https://host:2379/a@b",
	} {
		if got := newHider([]string{"etcd-cluster", "etcd"}).text(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

// A flag's value has no form that shows it to be a secret, and an error may repeat it.
func TestValuesOfFlagsAreHidden(t *testing.T) {
	const planted = "correct-horse"
	for _, name := range []string{"initial-cluster-token", "discovery-password", "etcd-s3-secret-key", "t", "never-heard-of"} {
		flags := map[string]string{name: planted}
		onNode := func(flags map[string][]string) Recording {
			return recordingOf(Observation{Node: &nodecheck.State{LocalCluster: discover.LocalCluster{Flags: flags}}})
		}
		snapshots := recordingOf(Observation{})
		snapshots.Clusters[0].Facts.Snapshots.Value.Servers = map[string]source.NativeFlags{"a": flags}
		for i, r := range []Recording{
			snapshots, onNode(map[string][]string{name: {planted}}), onNode(map[string][]string{"etcd-arg": {name + "=" + planted}}),
			recordingOf(Observation{Pods: map[string]*discover.Pod{"a": {Settings: discover.Settings{name: {Value: planted}}}}}),
			recordingOf(Observation{}, Member{Settings: Known(flags)}),
			recordingOf(Observation{}, Member{Pending: map[string]string{name: "not set ≠ " + planted}}),
			recordingOf(Observation{}, Member{Vars: Known(etcd.Vars{Argv: []string{"etcd", "--" + name, planted}})}),
		} {
			r.Clusters[0].Notes = []string{"invalid value " + planted + " " + planted}
			if text, _ := roundTrip(t, r); strings.Contains(text, planted) {
				t.Errorf("%s in place %d: %s", name, i, text)
			}
		}
	}
}

const begin = `{"Kind":"kubectl-etcd recording","Version":1,"Recording":`

func TestBadFiles(t *testing.T) {
	good, _ := roundTrip(t, recordingOf(Observation{}))
	var bomb bytes.Buffer
	packer, _ := gzip.NewWriterLevel(&bomb, gzip.BestSpeed)
	if _, err := packer.Write(make([]byte, 1<<20)); err != nil || packer.Close() != nil {
		t.Fatal(err)
	}
	facts := func(text string) string { return begin + `{"Clusters":[{"Facts":` + text + `}]}}` }
	for _, test := range []struct {
		text string
		want error
	}{
		{"", ErrNotRecording}, {"[]", ErrNotRecording}, {`{"kind":"ClusterHealthList"}`, ErrNotRecording}, {"\x00\xff", ErrNotRecording},
		{strings.Replace(good, `"Version": 2`, `"Version": 3`, 1), ErrNewerRecording},
		{good[:len(good)/2], ErrDamagedRecording}, {good + good, ErrDamagedRecording}, {bomb.String()[:40], ErrDamagedRecording},
		{begin + "{}}", ErrDamagedRecording}, {begin + "7}", ErrDamagedRecording}, {begin + `{"Failure":{"Message":"a"}}}`, ErrDamagedRecording}, {facts("{}"), ErrDamagedRecording},
		{strings.Replace(good, `"Facts": {`, `"Facts": {"Members":[{}`+strings.Repeat(",{}", mostMembers)+"],", 1), ErrDamagedRecording},
		{begin + `{"Clusters":[{}` + strings.Repeat(",{}", 1<<18) + "]}}", ErrLargeRecording},
		{strings.Repeat(bomb.String(), 65), ErrLargeRecording},
	} {
		if _, _, err := ReadRecording(strings.NewReader(test.text)); !errors.Is(err, test.want) {
			t.Errorf("%.100q: got %v, want %v", test.text, err, test.want)
		}
	}
	if _, skipped, err := ReadRecording(strings.NewReader(strings.Replace(good, `"Facts"`, `"Later": [{}], "Facts"`, 1))); err != nil || skipped != "Later" {
		t.Errorf("with a new field: %v, skipped %q", err, skipped)
	}
}

func FuzzRead(f *testing.F) {
	good, _ := roundTrip(f, recordingOf(Observation{Pods: map[string]*discover.Pod{"a": {}}}, Member{View: etcd.MemberView{Err: io.EOF}}))
	f.Add(good)
	f.Fuzz(func(t *testing.T, text string) {
		if r, _, err := ReadRecording(strings.NewReader(text)); err == nil && r.Failure == nil && r.Clusters[0].Facts.Observation == nil {
			t.Error("it has nothing to judge")
		}
	})
}
