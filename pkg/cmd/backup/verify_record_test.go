package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild/fittingtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

// streams runs a command line in which @ at the start of a word is the folder.
func (l rebuildLab) streams(line string, stdin []byte) (code int, stdout, stderr string) {
	s, out, errOut := clitest.NewSession(nil)
	s.Version, s.In = "v1.2.3", bytes.NewReader(stdin)
	args := strings.Fields(strings.ReplaceAll(line, " @", " "+l.dir) + " --kubeconfig " + os.DevNull)
	code = s.Execute(l.t.Context(), cli.NewRoot(s, NewBackupCommand(s), NewVerifyCommand(s)), args)
	return code, out.String(), errOut.String()
}

// verdictLine matches the results that name a verdict.
var verdictLine = regexp.MustCompile(`(?m)^(ok|late|no rebuild|not verified|damaged|failed):`)

// audit runs verify for a person and for a program, checks that both get the verdict and its exit code, and returns the record.
func (l rebuildLab) audit(args string, want verdict.Code, location string, stdin ...byte) record {
	l.t.Helper()
	exit := map[verdict.Code]int{"ok": 0, "failed": 1, "late": 3, "noRebuild": 3, "damaged": 5, "notVerified": 5}[want]
	code, screen, said := l.streams("verify "+args, stdin)
	l.t.Logf("$ verify %s\n%s%s", args, screen, said)
	words := verdictLine.FindAllStringSubmatch(screen, -1)
	switch {
	case code != exit:
		l.t.Errorf("%s: exit code %d, want %d", args, code, exit)
	case screen == "" && strings.Contains(said, "error: "):
	case len(words) == 0 || !strings.EqualFold(strings.ReplaceAll(words[len(words)-1][1], " ", ""), string(want)):
		l.t.Errorf("%s: the screen doesn't end with %s", args, want)
	case exit != 0 && strings.Contains("\n"+screen, "\nok:"):
		l.t.Errorf("%s: the screen says ok", args)
	case exit != 0 && exit != cli.ExitFindings && strings.Contains(screen, "is complete"):
		l.t.Errorf("%s: the screen says complete", args)
	}

	code, out, _ := l.streams("verify "+args+" -o json", stdin)
	var got struct {
		record
		Items []struct{ Verdict verdict.Code }
	}
	l.must(json.Unmarshal([]byte(out), &got))
	if code != exit || got.Verdict != want || got.Location != strings.Replace(location, "@", l.dir, 1) {
		l.t.Errorf("%s: exit code %d, want %d and %s for %s:\n%s", args, code, exit, want, location, out)
	}
	if got.Version != "v1.2.3" || got.Time.IsZero() || got.Finished.IsZero() {
		l.t.Errorf("%s: the version or a time is missing:\n%s", args, out)
	}
	for _, item := range got.Items {
		if item.Verdict != want {
			l.t.Errorf("%s: a timeline has the verdict %s", args, item.Verdict)
		}
	}
	return got.record
}

func (l rebuildLab) wantCompared(r record, want string) {
	l.t.Helper()
	c, got := r.Compared, fmt.Sprint(r.Compared.FullBackups)
	made := []bool{c.Checksums, c.Contents, c.Signatures, c.Restored, c.Members != nil, c.NodeFiles, c.Age}
	for i, name := range strings.Fields("checksums contents signatures restored members nodeFiles age") {
		if made[i] {
			got += " " + name
		}
	}
	if got != want {
		l.t.Errorf("%s: compared %q, want %q", r.Location, got, want)
	}
}

// flip damages the only file that matches a pattern, and returns the func that repairs it.
func (l rebuildLab) flip(pattern string) (back func()) {
	l.t.Helper()
	files, err := filepath.Glob(filepath.Join(l.dir, pattern))
	if err != nil || len(files) != 1 {
		l.t.Fatalf("%s matches %v: %v", pattern, files, err)
	}
	back = func() {
		content, err := os.ReadFile(files[0])
		l.must(err)
		content[len(content)-20] ^= 1
		l.must(os.WriteFile(files[0], content, 0o600))
	}
	back()
	return back
}

// auditedLab returns a lab, a cluster with its etcd, and the flags of backup for that etcd.
func auditedLab(t *testing.T) (l rebuildLab, own *fittingtest.Cluster, server *etcdtest.Server, from string) {
	l, own, server = rebuildLab{t, t.TempDir()}, fittingtest.New(t), etcdtest.StartServer(t)
	for key, value := range own.Data {
		server.Put(t, key, value)
	}
	l.tar("own.tar", own)
	l.tar("foreign.tar", fittingtest.New(t))
	return l, own, server, " --endpoints http://" + server.Etcd.Clients[0].Addr().String()
}

func TestRecordOfAnArchive(t *testing.T) {
	l, own, _, from := auditedLab(t)
	key := l.key("key")
	l.key("other-key")
	l.run("backup --archive @/archive --archive-name c --recipient "+key.String()+from, 0)
	const at, deep = "@/archive/c/main", "@/archive --identity @/key --deep --scratch-dir @"

	sealed := l.audit("@/archive", verdict.OK, at)
	l.wantCompared(sealed, "1 checksums age")
	if sealed.EtcdVersion == "" {
		t.Error("etcd's version is missing")
	}
	l.wantCompared(l.audit("@/archive --identity @/key --late-after never", verdict.OK, at), "1 checksums contents")
	l.wantCompared(l.audit("@/archive --identity @/other-key", verdict.NotVerified, at), "1 age")
	l.audit(deep+" --node-files @/foreign.tar", verdict.NoRebuild, at)
	l.audit(deep+" --node-files @/foreign.tar --late-after 1ms", verdict.NoRebuild, at)
	l.store("node0", own, key)
	l.wantCompared(l.audit(deep, verdict.OK, at), "1 checksums contents restored nodeFiles age")
	l.audit(deep+" --late-after 1ms", "late", at)

	for _, damaged := range []string{"*/base-*.age", "*/base-*.info", "*/timeline.json", "nodes/*/*.age"} {
		back := l.flip("archive/c/main/" + damaged)
		l.audit(deep+" --late-after 1ms", verdict.Damaged, at)
		back()
	}
	lost := filepath.Join(l.dir, "archive/c/main/20200101T000000Z-00000bad")
	l.must(os.Mkdir(lost, 0o700))
	l.must(os.WriteFile(filepath.Join(lost, "timeline.json"), []byte("junk"), 0o600))
	l.audit(deep, verdict.Damaged, at)
	l.must(os.RemoveAll(lost))

	l.audit("@/archive --timeline 20990101T000000Z-00000bad", verdict.Failed, at)
	l.wantCompared(l.audit("--archive @/lost", verdict.Failed, "@/lost"), "0")
	bases, err := filepath.Glob(filepath.Join(l.dir, "archive/c/main/*/base-*"))
	l.must(err)
	records, err := filepath.Glob(filepath.Join(l.dir, "archive/c/main/*/verified.json"))
	l.must(err)
	for _, file := range append(bases, records...) {
		l.must(os.Remove(file))
	}
	l.must(os.RemoveAll(filepath.Join(l.dir, "archive/c/main/records"))) // with the inventory, they would be lost
	if r := l.audit("@/archive", verdict.Failed, at); !strings.Contains(r.Message, "nothing was verified") {
		t.Errorf("the message is %q", r.Message)
	}
}

func TestRecordOfASnapshot(t *testing.T) {
	l, _, server, from := auditedLab(t)
	l.run("backup -f @/s.db"+from, 0)
	l.run("backup -f @/s.db.age --recipient "+l.key("key").String()+from, 0)
	whole, err := os.ReadFile(filepath.Join(l.dir, "s.db"))
	l.must(err)

	l.wantCompared(l.audit("@/s.db", verdict.OK, "@/s.db"), "1 checksums contents")
	l.wantCompared(l.audit("@/s.db --node-files @/own.tar", verdict.OK, "@/s.db"), "1 checksums contents nodeFiles")
	l.audit("@/s.db --node-files @/foreign.tar", verdict.NoRebuild, "@/s.db")
	l.audit("@/s.db --node-files @/key", verdict.Failed, "@/s.db")
	l.audit("@/s.db.age --identity @/key --scratch-dir @", verdict.OK, "@/s.db.age")
	l.audit("@/s.db.age", verdict.Failed, "@/s.db.age")
	l.audit("- --scratch-dir @", verdict.OK, "-", whole...)
	l.audit("@/missing.db", verdict.Failed, "@/missing.db")
	l.flip("s.db")
	l.audit("@/s.db", verdict.Damaged, "@/s.db")

	dir := server.Etcd.Config().Dir
	server.Stop()
	l.wantCompared(l.audit(dir+" --scratch-dir @", verdict.OK, dir), "1 contents")
	l.run("verify "+dir+" --scratch-dir @", 0, "has no checksum, but can be restored")
}

func TestRecordHasNoSecretOfALocation(t *testing.T) {
	l, _, _, from := auditedLab(t)
	bucket := s3.StartFake(t)
	bucket.Login(t)
	l.run("backup --archive-name c --no-encryption --archive "+bucket.URL("etcd")+from, 0)
	const secret = "SECRET"
	host := strings.TrimPrefix(bucket.Endpoint, "http://")
	place, _, _ := strings.Cut(strings.TrimPrefix(bucket.URL(""), "s3://"), "?")
	place = strings.TrimSuffix(place, "/")
	if r := l.audit("http://user:"+secret+"@"+host+"/"+place+"/etcd", verdict.OK, bucket.Endpoint+"/"+place+"/etcd/c/main"); r.Compared.Bytes == 0 {
		t.Error("nothing was read")
	}
	for _, name := range []string{"/etcd", "/empty", "/s.db"} {
		for _, location := range []string{
			"http://user:" + secret + "@" + host + "/" + place + name,
			"http://user:a/" + secret + "@" + host + "/" + place + name,
			"http://" + host + "/" + place + name + "?X-Amz-Signature=" + secret,
			"s3://" + place + name + "?use_path_style=true&endpoint=http://user:" + secret + "@" + host,
		} {
			for _, args := range []string{location, "--archive " + location, location + " --archive @", location + " --late-after soon"} {
				if _, out, said := l.streams("verify "+args+" -o json", nil); strings.Contains(out+said, secret) || !json.Valid([]byte(out)) {
					t.Errorf("%s:\n%s%s", args, out, said)
				}
			}
		}
	}
}

func TestComparedNamesTheNewestConfirmedHash(t *testing.T) {
	c := deeplyChecked()
	read := c.Timelines[0].Verification
	read.Proofs = append(read.Proofs, restore.Proof{Revision: 184400}, restore.Proof{Revision: 183000, Proven: true})
	if got := c.Compared(store.Origin{Proven: true}); got.Members == nil || got.Members.Revision != 184000 || !got.Signatures {
		t.Errorf("compared %+v", got)
	}
}

func TestTheScreenHasTheNewestProof(t *testing.T) {
	c := deeplyChecked()
	read := c.Timelines[0].Verification
	read.Proofs = append(read.Proofs, restore.Proof{Revision: 183000, Members: []string{"a", "b"}, Voters: 3, Proven: true})
	if screen := textOf(t, render.Terminal{}, false, c.view); !strings.Contains(screen, "3 of 3 members") {
		t.Error(screen)
	}
}

func TestAnArchiveWithAGapBetweenTimelinesIsNotComplete(t *testing.T) {
	c, older := deeplyChecked(), deeplyChecked().Timelines[0]
	c.Timelines = append(c.Timelines, older)
	for last, complete := range map[segment.Revision]bool{179999: true, 179998: false} {
		older.Spans = []store.Span{{First: 1, Last: last, To: ago(time.Hour)}}
		screen := textOf(t, render.Terminal{}, false, c.view)
		if strings.Contains(screen, "is complete") != complete || strings.Contains(screen, "not every moment") == complete {
			t.Errorf("the older timeline ends at %d:\n%s", last, screen)
		}
	}
}
