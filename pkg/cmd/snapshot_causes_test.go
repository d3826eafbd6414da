package cmd

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

func TestSnapshotThatWasTreatedAsText(t *testing.T) {
	t.Parallel()
	site := startFileSite(t)
	site.Fill(4, 1000)
	plain, _ := site.backUp(t, nil, "-f", "-")
	encrypted, _ := site.backUp(t, nil, "-f", "-", "--recipient", site.identity.Recipient().String())
	for form, content := range map[string][]byte{"plain": []byte(plain), "age": []byte(encrypted), "gzip": new(packer).gzip([]byte(plain))} {
		wide := []byte("\xff\xfe")
		for _, b := range content {
			wide = append(wide, b, 0)
		}
		for says, changed := range map[string][]byte{
			"CRLF": bytes.ReplaceAll(content, []byte("\n"), []byte("\r\n")), "UTF-16": wide, "UTF-8": bytes.ToValidUTF8(content, []byte("\ufffd")),
		} {
			for _, file := range []string{"-", writeTemp(t, changed)} {
				code, output := withStdin(t, changed, "verify", file, "--identity", site.keyFile, "--scratch-dir", t.TempDir())
				if code != cli.ExitDamaged || !strings.Contains(output, says) {
					t.Errorf("%s with %s in %s: code %d\n%s", form, says, file, code, output)
				}
			}
		}
	}
}

func TestPackedDataDirectory(t *testing.T) {
	t.Parallel()
	plain, _ := startFileSite(t).backUp(t, nil, "-f", "-")
	for _, member := range []string{"", "member/", "var/lib/etcd/member/"} {
		var packed bytes.Buffer
		w := tar.NewWriter(&packed)
		err := w.AddFS(fstest.MapFS{member + "snap/db": {Data: []byte(plain[:len(plain)-32])}, member + "wal/0-0.wal": {Data: []byte("log")}})
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		for flag, want := range map[string]bool{"--color=never": false, "--overrule=no-checksum": true} {
			code, output := withStdin(t, packed.Bytes(), "restore", "-", "--dry-run", "--out-dir", filepath.Join(t.TempDir(), "out"), flag)
			if (code == 0) != want || !strings.Contains(output, "unpack it") {
				t.Errorf("%q with %s: code %d\n%s", member, flag, code, output)
			}
		}
	}
}

func TestFolderOfSnapshotsLeadsToTheNewest(t *testing.T) {
	site, dir := startFileSite(t), t.TempDir()
	t.Chdir(dir)
	for range 3 { // two of them in one second
		site.backUp(t, nil)
	}
	site.backUp(t, nil, "-f", "later-doubtful.db")
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 4 {
		t.Fatal(files, err)
	}
	lines := site.snapshotReaders(t, dir)
	if code, list, _ := runIn(t, nil, "backups", dir); code != 0 || !strings.Contains(list, "verify "+filepath.Join(dir, files[2].Name())) {
		t.Errorf("backups: code %d\n%s", code, list)
	}
	delete(lines, "recover") // it takes a folder only with --on-node
	for name, args := range lines {
		if code, _, stderr := runIn(t, nil, append([]string{name}, args...)...); code != cli.ExitError || !strings.Contains(stderr, files[2].Name()) {
			t.Errorf("%s: code %d\n%s", name, code, stderr)
		}
	}
	if _, list, _ := runIn(t, nil, "restore"); !strings.Contains(list, "--from-file "+files[2].Name()) {
		t.Errorf("the list is\n%s", list)
	}
}
