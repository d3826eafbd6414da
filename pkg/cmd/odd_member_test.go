package cmd

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

const (
	goodValue = "as it was written"
	badValue  = "as the disk left!"
	oddKey    = "/registry/configmaps/a/b"
	oddObject = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"b","namespace":"a"},"data":{"k":"` + goodValue + `"}}`
)

// expecter returns a func that runs a command, and checks its exit code and a part of its output.
func expecter(t *testing.T, reach []string) func(line string, code int, says string) {
	return func(line string, want int, says string) {
		t.Helper()
		if code, out, errOut := upkeep(t.Context(), line, reach); code != want || !strings.Contains(out+errOut, says) {
			t.Errorf("%s: code %d, want %d and %q\n%s%s", line, code, want, says, out, errOut)
		}
	}
}

func fileHas(t *testing.T, path, text string) bool {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Contains(data, []byte(text))
}

func TestNothingIsReadFromAnOddMember(t *testing.T) {
	t.Parallel()
	c, reach := clitest.StartEtcds(t, etcdtest.Options{})
	expect, leader, dir := expecter(t, reach), c.Open(c.Leader()), t.TempDir()
	etcdtest.Put(t, leader.Raw(), "/registry/namespaces/a", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`)
	etcdtest.Put(t, leader.Raw(), "/registry/namespaces/kube-system", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":"1"}}`)
	etcdtest.Put(t, leader.Raw(), oddKey, oddObject)
	c.Fill(17, 1<<20)
	save := "backup --overwrite -f " + filepath.Join(dir, "s.db")
	for i, odd := range c.Members {
		if i == c.Leader() {
			continue
		}
		c.Damage(odd, goodValue, badValue)
		expect(save, cli.ExitOK, "snapshot in")
		expect(save+" --from "+odd.Name, cli.ExitError, "s.db was not replaced")
		if fileHas(t, filepath.Join(dir, "s.db"), badValue) {
			t.Errorf("the snapshot has the data of %s", odd.Name)
		}
		expect("backup --no-encryption --archive-name c --archive "+t.TempDir()+" --from "+odd.Name, cli.ExitError, "can go only into a file")
		if _, err := leader.Raw().Delete(t.Context(), oddKey); err != nil {
			t.Fatal(err)
		}
		expect("undelete cm/b -n a --yes --wait 0", cli.ExitOK, "is back")
		if err := leader.Health(t.Context()); err != nil { // it may apply the write after a follower
			t.Fatal(err)
		}
		if value, _, err := leader.ValueAt(t.Context(), oddKey, 0); !bytes.Contains(value, []byte(goodValue)) {
			t.Fatalf("undelete has written %q from %s: %v", value, odd.Name, err)
		}
		c.Damage(odd, badValue, goodValue)
	}
	aside, _ := filepath.Glob(filepath.Join(dir, "s-*-doubtful.db"))
	if len(aside) != 2 || !fileHas(t, aside[0], badValue) {
		t.Errorf("the copies of the odd members: %q", aside)
	}
}

func TestAnOddLeaderIsNotCopied(t *testing.T) {
	t.Parallel()
	c, reach := clitest.StartEtcds(t, etcdtest.Options{})
	expect, client := expecter(t, reach), c.Open(c.Leader())
	odd, good := c.Members[c.Leader()], c.Members[c.Follower()]
	etcdtest.Put(t, client.Raw(), "/registry/namespaces/a", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`)
	etcdtest.Put(t, client.Raw(), oddKey, oddObject)
	c.Fill(17, 1<<20)
	c.Damage(odd, goodValue, badValue)
	for _, m := range c.Members {
		m.Server.Server.Backend().ForceCommit() // only then does it know its size
	}
	outvoted := odd.Name + " has other data than the majority"
	expect("status", cli.ExitOK, "no hash until the next compaction") // it lets no member read that much
	for _, line := range []string{"add d --peer-urls http://127.0.0.1:1", "remove " + good.Name, "replace --overrule running " + good.Name,
		"promote " + good.Name} {
		expect("member "+line+" --dry-run", cli.ExitError, outvoted)
	}
	expect("member remove --dry-run "+odd.Name, cli.ExitOK, "move the leadership")
	expect("member replace --overrule running --dry-run "+odd.Name, cli.ExitOK, "move the leadership")

	for i := range c.Members { // the first compacts, and each waits for its own database
		if err := c.Open(i).Compact(t.Context(), 10, true); err != nil && i == 0 {
			t.Fatal(err)
		}
	}
	expect("status", cli.ExitFindings, outvoted)
	expect("health --sample 0 --check H40", cli.ExitFindings, odd.Name+" has another hash")

	third := c.Members[slices.IndexFunc(c.Members, func(m *etcdtest.Member) bool { return m != odd && m != good })]
	third.Stop()
	expect("member replace --dry-run "+third.Name, cli.ExitError, "no majority agrees")
	expect("undelete cm/b -n a --yes", cli.ExitError, "--from-file")
	expect("backup -f "+filepath.Join(t.TempDir(), "s.db"), cli.ExitError, "snapshot in")
}

func TestALostPageOfTheOnlyMemberDeletesNothing(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	expect, dir := expecter(t, []string{"--endpoints", c.Members[0].ClientURL}), t.TempDir()
	page := strings.Repeat("Q", 4096)
	etcdtest.Put(t, c.Open(0).Raw(), "/registry/ranges/serviceips", "k8s\x00\x01"+strings.Repeat("\x00", 70000)+"\x01")
	etcdtest.Put(t, c.Open(0).Raw(), "/large", strings.Repeat(page, 4))
	folder := t.TempDir()
	file, archive := "backup --overwrite -f "+filepath.Join(dir, "s.db"), "backup --keep-last 1 --no-encryption --archive-name c --archive "+folder
	expect(file, cli.ExitOK, "ok: snapshot in")
	expect(archive, cli.ExitOK, "the last day always stays")
	expect(file+" --keep-last 1", cli.ExitError, "only files that backup has named itself")

	etcdtest.Put(t, c.Open(0).Raw(), "/later", "only in the doubtful base")
	c.Members[0].Server.Server.Backend().ForceCommit()
	path := filepath.Join(c.Members[0].Dir, "member", "snap", "db")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	db, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for at := 0; at+len(page) <= len(data); at += len(page) {
		if string(data[at:at+len(page)]) != page {
			continue
		}
		if _, err := db.WriteAt(make([]byte, len(page)), int64(at)); err != nil {
			t.Fatal(err)
		}
	}
	expect(file, cli.ExitError, "such as /large")
	expect(archive, cli.ExitError, "the --keep rules were not applied")
	aside, _ := filepath.Glob(filepath.Join(dir, "s-*-doubtful.db"))
	expecter(t, nil)("verify "+strings.Join(aside, " "), cli.ExitDamaged, "may have lost data")
	expecter(t, nil)("restore --latest --dry-run --out-dir "+filepath.Join(dir, "d")+" --archive-name c --archive "+folder, cli.ExitDamaged, "is doubtful")
	if !fileHas(t, filepath.Join(dir, "s.db"), page+page) {
		t.Error("the good snapshot was replaced")
	}
}
