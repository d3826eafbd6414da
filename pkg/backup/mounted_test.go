package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestCheck(t *testing.T) {
	needs.Unix(t, "a table of mounts")
	for name, test := range map[string]struct {
		inPod, ranBefore, inFstab, wasMounted, isMounted, refused bool
	}{
		"a pod's first start":            {inPod: true},
		"a pod's archive is gone":        {inPod: true, ranBefore: true, wasMounted: true, isMounted: true, refused: true},
		"a local archive was deleted":    {ranBefore: true},
		"a share's archive was deleted":  {ranBefore: true, inFstab: true, wasMounted: true, isMounted: true},
		"the share is no longer mounted": {ranBefore: true, wasMounted: true, refused: true},
		"the share was never mounted":    {inFstab: true, refused: true},
	} {
		share := t.TempDir()
		table := func(has bool) *fstest.MapFile {
			text := "/dev/a / ext4 rw 0 0\n# nas:/b " + share + " nfs rw 0 0\n"
			if has {
				text += "nas:/b " + share + "/ nfs rw 0 0\n"
			}
			return &fstest.MapFile{Data: []byte(text)}
		}
		root := fstest.MapFS{"etc/fstab": table(test.inFstab), "proc/self/mounts": table(test.wasMounted)}
		f := backup.CheckMounted{Archive: filepath.Join(share, "c", "main"), Scratch: t.TempDir(), InPod: test.inPod, Root: root}
		if test.ranBefore {
			if err := errors.Join(f.Check(), f.Remember(), f.Check(), os.RemoveAll(f.Archive)); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		root["proc/self/mounts"] = table(test.isMounted)
		if err := f.Check(); (err != nil) != test.refused {
			t.Errorf("%s: %v", name, err)
		}
		if err := errors.Join(os.MkdirAll(f.Archive, 0o700), f.Check()); (err != nil) != (test.refused && !test.inPod) {
			t.Errorf("%s, after mkdir: %v", name, err)
		}
		if err := errors.Join(os.WriteFile(filepath.Join(f.Archive, backup.LocalDiskConsent), nil, 0o600), f.Check()); err != nil {
			t.Errorf("%s, with consent: %v", name, err)
		}
	}
}

func TestMountPointIsALink(t *testing.T) {
	needs.Unix(t, "a table of mounts")
	link := filepath.Join(t.TempDir(), "mnt")
	share, err := filepath.EvalSymlinks(t.TempDir())
	if err := errors.Join(err, os.Symlink(share, link)); err != nil {
		t.Fatal(err)
	}
	root := fstest.MapFS{"etc/fstab": {Data: []byte("nas:/b " + link + " nfs rw 0 0\n")}}
	f := backup.CheckMounted{Archive: filepath.Join(link, "c", "main"), Scratch: t.TempDir(), Root: root}
	if err := f.Check(); err != nil {
		t.Errorf("without a list of mounts: %v", err)
	}
	for point, refused := range map[string]bool{share: false, "/other": true} {
		root["proc/self/mounts"] = &fstest.MapFile{Data: []byte("nas:/b " + point + " nfs rw 0 0\n")}
		if err := f.Check(); (err != nil) != refused {
			t.Errorf("mounted at %s: %v", point, err)
		}
	}
}

func TestFolderIsALinkIntoAShare(t *testing.T) {
	needs.Unix(t, "a table of mounts")
	link := filepath.Join(t.TempDir(), "backups")
	share, err := filepath.EvalSymlinks(t.TempDir())
	if err := errors.Join(err, os.Symlink(share, link)); err != nil {
		t.Fatal(err)
	}
	root := fstest.MapFS{"etc/fstab": {Data: []byte("nas:/b " + share + " nfs rw 0 0\n")}}
	f := backup.CheckMounted{Archive: filepath.Join(link, "c", "main"), Scratch: t.TempDir(), Root: root}
	for point, refused := range map[string]bool{share: false, "/other": true} {
		root["proc/self/mounts"] = &fstest.MapFile{Data: []byte("nas:/b " + point + " nfs rw 0 0\n")}
		if err := f.Check(); (err != nil) != refused {
			t.Errorf("mounted at %s: %v", point, err)
		}
	}
}

func TestMemoryIsNotWrittenAgain(t *testing.T) {
	needs.Unix(t, "a table of mounts")
	f := backup.CheckMounted{Archive: "/nas/", Scratch: t.TempDir(), Root: fstest.MapFS{"proc/self/mounts": {Data: []byte("nas:/b /nas nfs rw 0 0")}}}
	err := f.Remember()
	files, _ := filepath.Glob(filepath.Join(f.Scratch, "*"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	old := time.Unix(1e9, 0)
	if err := errors.Join(os.Chtimes(files[0], old, old), f.Remember()); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(files[0]); err != nil || !info.ModTime().Equal(old) {
		t.Errorf("it was written again: %v", err)
	}
}
