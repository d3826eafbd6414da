package files_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestTarKeepsASet(t *testing.T) {
	wanted, others := busyNode()
	set := wanted.with(others).with(files{"/etc/kubernetes/gone": "-> nowhere", "/etc/kubernetes/" + strings.Repeat("ü", 100): "long"}).collect(t)
	var packed bytes.Buffer
	must(t, set.WriteTar(&packed))
	got, err := nodefiles.ReadTar(&packed)
	must(t, err)
	if diff := cmp.Diff(set, got); diff != "" {
		t.Errorf("(-written +read)\n%s", diff)
	}
}

// The system's tar makes hard links of the files that it meets twice.
func TestTarCommand(t *testing.T) {
	needs.Unix(t, "tar")
	wanted, others := busyNode()
	node := wanted.with(others).with(files{"/etc/kubernetes/ssl": "-> pki", "/etc/kubernetes/tmp/db": strings.Repeat("x", nodefiles.Limit)})
	root, set, file := node.write(t), node.collect(t), filepath.Join(t.TempDir(), "files.tgz")
	withoutH := nodefiles.TarForSet(file, set)
	withoutH[0] = "-cf"
	for _, arguments := range [][]string{nodefiles.TarForPods(file, podsOf(node)), nodefiles.TarForSet(file, set), withoutH} {
		arguments[slices.Index(arguments, "-C")+1] = root
		if out, err := exec.CommandContext(t.Context(), "tar", arguments...).CombinedOutput(); err != nil {
			t.Fatalf("tar %s: %v\n%s", arguments, err, out)
		}
		packed, err := os.ReadFile(file)
		must(t, err)
		got, err := nodefiles.ReadTar(bytes.NewReader(packed))
		must(t, err)
		if diff := cmp.Diff(contents(set), contents(got)); diff != "" || len(got.Lacks()) > 0 {
			t.Errorf("tar %s lacks %v (-collected +read)\n%s", arguments, got.Lacks(), diff)
		}
	}
}

// tarOf returns a tar with a CA's key, and these entries. Their contents are zeros.
func tarOf(t testing.TB, headers ...tar.Header) []byte {
	t.Helper()
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for _, h := range append([]tar.Header{{Name: "./etc/kubernetes/pki/ca.key", Size: 1, Mode: 0o4600}}, headers...) {
		must(t, w.WriteHeader(&h))
		_, err := w.Write(make([]byte, h.Size))
		must(t, err)
	}
	must(t, w.Close())
	return packed.Bytes()
}

func gzipped(t *testing.T, plain []byte) []byte {
	t.Helper()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(plain)
	must(t, errors.Join(err, w.Close()))
	return packed.Bytes()
}

func TestReadTarRefuses(t *testing.T) {
	const in = "etc/kubernetes/"
	link := func(name, target string) tar.Header {
		return tar.Header{Typeflag: tar.TypeSymlink, Name: in + name, Linkname: target}
	}
	var many []tar.Header
	for i := range 9000 {
		many = append(many, tar.Header{Name: fmt.Sprint(in, i)})
	}
	whole, flipped := tarOf(t), gzipped(t, tarOf(t))
	flipped[len(flipped)-6]++
	for name, test := range map[string]struct {
		packed []byte
		says   string
	}{
		"dots":          {tarOf(t, tar.Header{Name: in + "../cron.d/x"}), "leaves its folder"},
		"escape codes":  {tarOf(t, tar.Header{Name: in + "\x1b[2J"}), "invalid"},
		"elsewhere":     {tarOf(t, tar.Header{Name: "/root/.ssh/authorized_keys"}), "outside /etc/kubernetes"},
		"similar name":  {tarOf(t, tar.Header{Name: "etc/kubernetes-x/a"}), "outside /etc/kubernetes"},
		"link":          {tarOf(t, link("a", "/etc/shadow")), "not in the tar"},
		"loop":          {tarOf(t, link("a", "a")), "not in the tar"},
		"through link":  {tarOf(t, link("a", "/root"), tar.Header{Name: in + "a/b/c"}), "is a link"},
		"link on top":   {tarOf(t, link("pki", "/root")), "two different"},
		"hard link":     {tarOf(t, tar.Header{Typeflag: tar.TypeLink, Name: in + "a", Linkname: "etc/shadow"}), "not in the tar"},
		"device":        {tarOf(t, tar.Header{Typeflag: tar.TypeChar, Name: in + "a"}), "not a file"},
		"twice":         {tarOf(t, tar.Header{Name: in + "pki/ca.key", Size: 2}), "two different"},
		"large":         {tarOf(t, tar.Header{Name: in + "a", Size: nodefiles.Limit})[:2048], "4 MiB"},
		"copies":        {tarOf(t, tar.Header{Name: in + "a", Size: 3 << 20}, link("b", "a")), "4 MiB"},
		"many":          {tarOf(t, many...), "entries"},
		"no end":        {whole[:len(whole)-1024], "cut off"},
		"checksum":      {flipped, "damaged"},
		"empty":         {nil, "not a tar"},
		"only the end":  {make([]byte, 1024), "no file"},
		"not a tar":     {bytes.Repeat([]byte("text"), 500), "not a tar"},
		"endless zeros": {append(gzipped(t, whole), bytes.Repeat(gzipped(t, make([]byte, 1<<20)), 1000)...), "4 MiB"},
	} {
		_, err := nodefiles.ReadTar(bytes.NewReader(test.packed))
		if _, refused := errors.AsType[*nodefiles.InvalidError](err); !refused || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: got %v, want %q", name, err, test.says)
		}
	}
	if _, err := nodefiles.ReadTar(iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the reader's error became %v", err)
	}
}

func TestReadTarLeavesOutNeighbors(t *testing.T) {
	set, err := nodefiles.ReadTar(bytes.NewReader(tarOf(t, tar.Header{Name: "var/lib/kubelet/config.yaml"}, tar.Header{Name: "etc/kubernetes/recover/journal.json"})))
	must(t, err)
	if len(set.Files) != 1 || set.Files[0].Mode != 0o600 || !slices.Contains(set.LeftOut, nodefiles.Omission{Path: "/var/lib/kubelet/config.yaml", Why: nodefiles.Unneeded}) {
		t.Errorf("got %+v", set)
	}
}

func TestReadTarOfMacOS(t *testing.T) {
	for content, accepted := range map[string]bool{"\x00\x05\x16\x07\x00\x02\x00\x00Mac OS X": true, "something else": false} {
		var packed bytes.Buffer
		w := tar.NewWriter(&packed)
		for _, name := range []string{"._etc", "etc/._kubernetes", "etc/kubernetes/._pki", "etc/kubernetes/pki/._ca.key", "etc/kubernetes/pki/ca.key"} {
			must(t, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(content)), Mode: 0o600}))
			_, err := w.Write([]byte(content))
			must(t, err)
		}
		must(t, w.Close())
		if set, err := nodefiles.ReadTar(&packed); (err == nil) != accepted || accepted && len(set.Files) != 1 {
			t.Errorf("%q: %+v, %v", content, set, err)
		}
	}
}

func FuzzReadTar(f *testing.F) {
	f.Add(tarOf(f, tar.Header{Typeflag: tar.TypeSymlink, Name: "etc/kubernetes/ssl", Linkname: "pki"}))
	f.Fuzz(func(t *testing.T, packed []byte) {
		if set, err := nodefiles.ReadTar(bytes.NewReader(packed)); err == nil {
			if set.Size() > nodefiles.Limit || slices.ContainsFunc(set.Files, func(f nodefiles.File) bool { return strings.Contains(f.Path+"/", "/../") }) {
				t.Errorf("accepted %+v", set)
			}
		}
	})
}

func TestATarMayHaveTheKubeletsExtraArguments(t *testing.T) {
	for _, name := range nodefiles.KubeletExtras() {
		set, err := nodefiles.ReadTar(bytes.NewReader(tarOf(t, tar.Header{Name: name[1:], Typeflag: tar.TypeReg, Size: 1})))
		must(t, err)
		if _, found := set.File(name); !found {
			t.Errorf("%s is left out", name)
		}
	}
}
