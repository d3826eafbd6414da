package promises

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
)

func TestExportedNodeFilesAreEncryptedAsTheirNameSays(t *testing.T) {
	enterArchives(t, "3f9c6bb")
	storeFiles(t, "fork", "node0", time.Hour)
	try := func(line string) (int, string) {
		streams, _, out, errOut := genericiooptions.NewTestIOStreams()
		code := cmd.Main(t.Context(), strings.Fields(line), streams)
		return code, out.String() + errOut.String()
	}
	const export = "export --archive fork --identity archive-key.txt --node-files-out files.tgz.age"
	code, said := try(export)
	if left, _ := filepath.Glob("*files*"); code != 2 || len(left) > 0 {
		t.Fatalf("without a key: exit code %d, files %v\n%s", code, left, said)
	}
	run(t, export+" --recipient age1"+strings.Fields(strings.SplitN(string(read(t, "archive-key.txt")), "age1", 2)[1])[0])
	if !backup.IsAgeFile("files.tgz.age") {
		t.Error("the tar is not encrypted")
	}
	run(t, "export --archive fork --identity archive-key.txt --node-files-out files.tgz")
	run(t, "export --archive fork --identity archive-key.txt --latest -f s.db")
	wantCode, want := try("verify s.db --identity archive-key.txt --node-files files.tgz")
	code, said = try("verify s.db --identity archive-key.txt --node-files files.tgz.age")
	if code != wantCode || strings.Contains(said, "read --node-files") || strings.Contains(said, "decrypt files") {
		t.Errorf("with the encrypted tar: exit code %d\n%s\nwith the plain one: %d\n%s", code, said, wantCode, want)
	}
}
