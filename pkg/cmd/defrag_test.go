package cmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

func TestUpkeepUsage(t *testing.T) {
	for _, test := range []struct {
		args string
		want string
	}{
		{"defrag --min-free much", `--min-free "much" is not a size such as 1GiB`},
		{"defrag --min-free inf", `--min-free "inf" is not a size such as 1GiB`},
		{"defrag --min-free NaN", `--min-free "NaN" is not a size such as 1GiB`},
		{"defrag --min-fragmentation 200%", "--min-fragmentation"},
		{"defrag --min-quota-usage x", "--min-quota-usage"},
		{"defrag --disk-speed 0", `--disk-speed "0" is not a size such as 200MiB`},
		{"defrag --settle -1s", "--settle and --max-pause can't be negative"},
		{"defrag --healthy-within 0s", "--healthy-within must be more than 0"},
		{"compact", "run this: kubectl etcd compact --keep DURATION\n"},
		{"compact --revision 5 --keep 5m", "run this: kubectl etcd compact --keep DURATION\n"},
		{"compact --revision 0", "--revision must be 1 or more"},
		{"compact --keep 10s", "--keep must be 1m or more"},
		{"alarm disarn", `unknown command "disarn"`},
	} {
		s, out, errOut := testSession(nil)
		if code := s.execute(t.Context(), newRootCommand(s), strings.Fields(test.args)); code != exitUsage || !strings.Contains(errOut.String(), test.want) || out.Len() > 0 {
			t.Errorf("%q: code %d, %q, want %q", test.args, code, errOut, test.want)
		}
	}
}

// upkeepCluster is a real etcd, and the flags that reach it.
func upkeepCluster(t *testing.T, options etcdtest.Options) (*etcdtest.Cluster, []string) {
	t.Helper()
	options.Plain = true
	if options.Configure == nil {
		options.Configure = steady.Leader
	}
	c := etcdtest.Start(t, 3, options)
	var endpoints []string
	for _, m := range c.Members {
		endpoints = append(endpoints, m.ClientURL)
	}
	return c, []string{"--endpoints", strings.Join(endpoints, ",")}
}

// upkeep runs a command line.
func upkeep(ctx context.Context, line string, more []string) (code int, stdout, stderr string) {
	s, out, errOut := testSession(nil)
	code = s.execute(ctx, newRootCommand(s), append(strings.Fields(line), more...))
	return code, out.String(), errOut.String()
}

// holes leaves more than half of every member's database free.
func holes(t *testing.T, c *etcdtest.Cluster) {
	t.Helper()
	c.Fill(128, 32<<10)
	client := c.Open(c.Leader()).Raw()
	deleted, err := client.Delete(t.Context(), "/fill/", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Compact(t.Context(), deleted.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	sources := c.Sources()
	for range 300 { // the others compact every 5 minutes, and count pages as free with their next write
		etcdtest.Put(t, client, "/tick", "x")
		time.Sleep(20 * time.Millisecond)
		all := true
		for _, m := range etcd.Observe(t.Context(), sources, 5*time.Second).Members {
			all = all && m.Status != nil && m.Status.DBSizeInUse < m.Status.DBSize/2
		}
		if all {
			return
		}
	}
	t.Fatal("compaction frees nothing")
}

func TestDefragCommand(t *testing.T) {
	c, reach := upkeepCluster(t, etcdtest.Options{})
	holes(t, c)
	leader := c.Members[c.Leader()].Name
	sizes := func() (sum int64) {
		for _, m := range etcd.Observe(t.Context(), c.Sources(), 5*time.Second).Members {
			sum += m.Status.DBSize
		}
		return sum
	}
	before := sizes()

	code, out, errOut := upkeep(t.Context(), "defrag --dry-run", reach)
	if code != exitOK || !strings.Contains(out, "plan: defragment 3 members") || !strings.Contains(out, "hand over to") || errOut != "" {
		t.Errorf("--dry-run: %d\n%s%s", code, out, errOut)
	}
	if !strings.Contains(out, "warning: no recent backup is known: no --archive was given") {
		t.Errorf("--dry-run says nothing of a backup:\n%s", out)
	}
	code, out, errOut = upkeep(t.Context(), "defrag", reach)
	if code != exitUsage || !strings.Contains(out, "plan: defragment") || !strings.Contains(errOut, "no terminal to ask") || !strings.Contains(errOut, "hint: preview it: kubectl etcd defrag") {
		t.Errorf("without --yes: %d\n%s%s", code, out, errOut)
	}
	code, out, errOut = upkeep(t.Context(), "defrag --auto", reach) // 4 MiB are not worth it
	if code != exitOK || !strings.HasPrefix(out, "ok: nothing needs to be defragmented\n") || !strings.Contains(out, "is skipped: not needed") {
		t.Errorf("--auto: %d\n%s%s", code, out, errOut)
	}
	if now := sizes(); now != before {
		t.Errorf("something was done: %d, %d", before, now)
	}

	code, out, errOut = upkeep(t.Context(), "defrag --auto --min-free 1MiB --yes --settle 1ms -o json", reach)
	var done defragmentationJSON
	if err := json.Unmarshal([]byte(out), &done); err != nil || code != exitOK {
		t.Fatalf("code %d, %v\n%s%s", code, err, out, errOut)
	}
	if len(done.Plan.Steps) != 4 || len(done.Report.Members) != 3 || !done.Report.Done || !done.Report.LeaderMoved || done.Report.Reclaimed < 1<<20 || done.Report.LongestStall <= 0 {
		t.Errorf("got %s", out)
	}
	if now := sizes(); now > before/2 {
		t.Errorf("little was reclaimed: %d of %d", before-now, before)
	}
	if now := c.Members[c.Leader()].Name; now == leader {
		t.Error("the leader did not move")
	}
	for _, text := range []string{"plan: defragment 3 members", "1/4 defragment ", " is healthy: ", "waiting 1ms before the next member", "3/4 move the leadership from " + leader} {
		if !strings.Contains(errOut, text) {
			t.Errorf("%q is missing on stderr:\n%s", text, errOut)
		}
	}
}

type defragmentationJSON struct {
	Plan   struct{ Steps []map[string]any }
	Report struct {
		Members      []map[string]any
		Done         bool
		LeaderMoved  bool
		Reclaimed    int64
		LongestStall float64
	}
}

// The progress so far is reported before "interrupted".
func TestDefragCommandInterrupted(t *testing.T) {
	c, reach := upkeepCluster(t, etcdtest.Options{})
	holes(t, c)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s, out, errOut := testSession(nil)
	s.ErrOut = writerFunc(func(p []byte) (int, error) {
		if bytes.Contains(p, []byte("waiting 1h")) {
			cancel()
		}
		return errOut.Write(p)
	})
	code := s.execute(ctx, newRootCommand(s), append([]string{"defrag", "--yes", "--settle", "1h"}, reach...))
	if code != exitInterrupted || !strings.Contains(out.String(), "progress: 1 of 3 members are defragmented; not done: defragment ") || !strings.Contains(errOut.String(), "error: interrupted") {
		t.Errorf("code %d\n%s%s", code, out, errOut)
	}
}

type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestDefragCommandRefuses(t *testing.T) {
	c, reach := upkeepCluster(t, etcdtest.Options{})
	c.Members[c.Follower()].Stop()
	code, out, errOut := upkeep(t.Context(), "defrag --yes --timeout 2s", reach)
	if code != exitError || !strings.Contains(out, "refused: ") || !strings.Contains(errOut, "error: not defragmented: ") || !strings.Contains(errOut, "hint: ") {
		t.Errorf("code %d\n%s%s", code, out, errOut)
	}
}

// An etcd that another tool manages is refused, even for a plan, unless --override-owner is
// given.
func TestUpkeepLeavesItToTheOwner(t *testing.T) {
	for _, test := range []struct{ cluster, line, owner, advice string }{
		{"druid", "defrag -n shoot--garden--prod", "etcd-druid", "defragmentationSchedule"},
		{"kops", "compact --keep 5m --etcd main", "etcd-manager", "etcd-manager-ctl"},
		{"rke2", "member remove node0", "RKE2", "RKE2"},
	} {
		server := apiServer(t, test.cluster)
		for _, more := range []string{"", " --dry-run", " --relay --relay-image x"} {
			code, _, stderr := upkeep(t.Context(), test.line+more, server)
			if code != exitError || !strings.Contains(stderr, test.owner+" manages etcd") || !strings.Contains(stderr, test.advice) ||
				!strings.HasSuffix(stderr, " --override-owner\n") || !strings.Contains(stderr, "hint: to do it anyway: kubectl etcd "+strings.Fields(test.line)[0]) || strings.Contains(stderr, "temporary pod on") {
				t.Errorf("%s%s: code %d\n%s", test.line, more, code, stderr)
			}
		}
		if _, _, stderr := upkeep(t.Context(), test.line+" --override-owner", server); strings.Contains(stderr, " manages ") || !strings.Contains(stderr, "needs a client certificate") {
			t.Errorf("%s --override-owner: %s", test.line, stderr)
		}
	}
	for _, more := range []string{"", " --dry-run"} {
		code, _, stderr := upkeep(t.Context(), "defrag"+more, apiServer(t, "kubeadm-events"))
		if code != exitUsage || !strings.Contains(stderr, "there are 2 etcd clusters: main, events\nhint: choose one: kubectl etcd defrag") {
			t.Errorf("several%s: code %d\n%s", more, code, stderr)
		}
	}
}

// A question names the cluster, and how it was chosen.
func TestPlace(t *testing.T) {
	s, _, _ := testSession(nil)
	*s.kube.Context = "prod"
	o := newTarget(s)
	for w, want := range map[connect.Transport]string{
		connect.PortForward: `etcd "main" of context "prod"`, connect.Relay: `etcd "main" of context "prod"`, connect.OnNode: `etcd "main" of this node`, connect.Direct: "etcd at main",
	} {
		if got := o.place(&connect.Cluster{Transport: w, Cluster: discover.Cluster{Name: "main"}}); got != want {
			t.Errorf("%s: %s", w, got)
		}
	}
}

func TestAlarmCommands(t *testing.T) {
	c, reach := upkeepCluster(t, etcdtest.Options{})
	if code, out, _ := upkeep(t.Context(), "alarm list", reach); code != exitOK || !strings.HasPrefix(out, "ok: no alarm is active") {
		t.Errorf("none: %d\n%s", code, out)
	}
	if code, out, _ := upkeep(t.Context(), "alarm disarm", reach); code != exitOK || !strings.HasPrefix(out, "ok: there is no alarm to disarm") {
		t.Errorf("none: %d\n%s", code, out)
	}
	c.RaiseAlarm(c.Members[1].ID(), 1)
	c.RaiseAlarm(0, 2)
	code, out, _ := upkeep(t.Context(), "alarm list", reach)
	if code != exitOK || !strings.Contains(out, "CORRUPT  the whole cluster") || !strings.Contains(out, "NOSPACE  b") {
		t.Errorf("two: %d\n%s", code, out)
	}
	if code, out, _ := upkeep(t.Context(), "alarm list -o jsonpath={.items[*].alarms[*].type}", reach); code != exitOK || out != "CORRUPT NOSPACE" {
		t.Errorf("as jsonpath: %d %q", code, out)
	}
	if code, out, errOut := upkeep(t.Context(), "alarm disarm", reach); code != exitUsage || !strings.Contains(errOut, "no terminal to ask") {
		t.Errorf("without --yes: %d\n%s%s", code, out, errOut)
	}
	if code, out, errOut := upkeep(t.Context(), "alarm disarm --yes", reach); code != exitOK || !strings.Contains(out, "ok: disarmed NOSPACE") {
		t.Errorf("NOSPACE: %d\n%s%s", code, out, errOut)
	}
	if code, out, errOut := upkeep(t.Context(), "alarm disarm --yes --force", reach); code != exitError || !strings.Contains(errOut, "disarming it repairs nothing") {
		t.Errorf("CORRUPT: %d\n%s%s", code, out, errOut)
	}
	if _, out, _ := upkeep(t.Context(), "alarm list", reach); !strings.Contains(out, "CORRUPT") || strings.Contains(out, "NOSPACE") {
		t.Errorf("CORRUPT stays:\n%s", out)
	}
	if code, out, errOut := upkeep(t.Context(), "alarm disarm --yes --disarm-corrupt", reach); code != exitOK || !strings.Contains(out, "ok: disarmed CORRUPT") {
		t.Errorf("CORRUPT by its flag: %d\n%s%s", code, out, errOut)
	}
	for _, m := range c.Members {
		m.Stop()
	}
	if code, out, _ := upkeep(t.Context(), "alarm list --timeout 1s", reach); code != exitError || !strings.HasPrefix(out, "not known: no member answers") {
		t.Errorf("none answers: %d\n%s", code, out)
	}
}

func leaseOf(t *testing.T, renewed time.Time) string {
	t.Helper()
	at := metav1.NewMicroTime(renewed)
	lease := coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &at}}
	raw, err := lease.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	envelope := runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"}, Raw: raw}
	message, err := envelope.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return "k8s\x00" + string(message)
}

func TestRenewedAt(t *testing.T) {
	if at, ok := past.RenewedAt([]byte(leaseOf(t, noon))); !ok || !at.Equal(noon) {
		t.Errorf("got %s %t", at, ok)
	}
	for _, other := range []string{"", "k8s\x00", "k8s\x00\xff", "k8s:enc:aescbc:v1:x", `{"kind":"Lease"}`, leaseOf(t, noon)[:30]} {
		if at, ok := past.RenewedAt([]byte(other)); ok {
			t.Errorf("%q: %s", other, at)
		}
	}
}

func TestCompactCommand(t *testing.T) {
	c, reach := upkeepCluster(t, etcdtest.Options{})
	client := c.Open(c.Leader()).Raw()
	etcdtest.Put(t, client, "/app/x", "1")
	code, out, errOut := upkeep(t.Context(), "compact --keep 5m --yes", reach)
	if code != exitError || !strings.Contains(errOut, "no Kubernetes Lease that shows the time") || !strings.Contains(errOut, " --revision REVISION;") {
		t.Errorf("no clock: %d\n%s%s", code, out, errOut)
	}
	// Renewed every ten seconds for ten minutes, like a node's Lease. This machine's clock is an hour
	// ahead of it.
	const key = "/registry/leases/kube-node-lease/node0"
	now := time.Now().Add(-time.Hour)
	revisions := map[int]int64{}
	for i := range 60 {
		put, err := client.Put(t.Context(), key, leaseOf(t, now.Add(time.Duration(i-59)*10*time.Second)))
		if err != nil {
			t.Fatal(err)
		}
		revisions[i] = put.Header.Revision
		etcdtest.Put(t, client, "/registry/pods/x", "1")
	}
	head := revisions[59] + 1
	for range 500 { // until every member has it: any may be asked
		all := true
		for _, m := range etcd.Observe(t.Context(), c.Sources(), 5*time.Second).Members {
			all = all && m.Status != nil && m.Status.Revision >= head
		}
		if all {
			break
		}
	}
	code, out, errOut = upkeep(t.Context(), fmt.Sprintf("compact --revision %d --yes", head), reach)
	if code != exitError || !strings.Contains(errOut, "is the newest revision: every running") {
		t.Errorf("to head: %d\n%s%s", code, out, errOut)
	}
	want := revisions[29] // 300 s before the last
	code, out, errOut = upkeep(t.Context(), "compact --keep 5m --dry-run", reach)
	if code != exitOK || !strings.Contains(out, fmt.Sprintf("to revision %d\n", want)) || !strings.Contains(out, "by "+key) || !strings.Contains(out, "compact every 5 minutes") {
		t.Errorf("--dry-run, want %d: %d\n%s%s", want, code, out, errOut)
	}
	if code, out, errOut = upkeep(t.Context(), "compact --keep 5m", reach); code != exitUsage || !strings.Contains(errOut, "no terminal to ask") {
		t.Errorf("without --yes: %d\n%s%s", code, out, errOut)
	}
	if code, out, errOut = upkeep(t.Context(), "compact --keep 5m --physical --yes", reach); code != exitOK || !strings.Contains(out, fmt.Sprintf("ok: compacted to revision %d", want)) {
		t.Errorf("done: %d\n%s%s", code, out, errOut)
	}
	if at, err := c.Open(c.Leader()).CompactRevision(t.Context()); err != nil || at != want {
		t.Errorf("compacted to %d, %v", at, err)
	}
	if code, out, _ = upkeep(t.Context(), fmt.Sprintf("compact --revision %d", want), reach); code != exitOK || !strings.HasPrefix(out, "ok: nothing to compact") {
		t.Errorf("again: %d\n%s", code, out)
	}
}

// upkeepPlan is a plan for three members with everything that a plan can say.
func upkeepPlan() defragmentation {
	step := func(member string, free int64) maintain.DefragStep {
		return maintain.DefragStep{
			Action: maintain.ActionDefrag, Member: member, DBSize: 4 << 30, DBSizeInUse: 4<<30 - free, Free: free, Fragmentation: float64(free) / (4 << 30),
			QuotaUsage: 0.5, Pause: 12300 * time.Millisecond, PauseFrom: "measured: its 2 before took 2.0s each",
		}
	}
	return defragmentation{Cluster: "main", Way: connect.PortForward, Takes: 73 * time.Second, Waits: 72 * time.Second, Plan: maintain.DefragPlan{
		Steps: []maintain.DefragStep{
			step("etcd-node1", 3<<30), step("etcd-node0", 2<<30),
			{Action: maintain.ActionMove, Member: "etcd-node2", To: "etcd-node1"}, step("etcd-node2", 1<<30), {Action: maintain.ActionDisarm},
		},
		Skipped:  []maintain.SkippedMember{{Member: "etcd-node3", Why: "etcd does not defragment learners"}},
		Refusals: []maintain.Refusal{{Reason: "etcd-node0 is sending a snapshot", Instead: command.Textf("wait until that is over")}},
		Warnings: []command.Text{command.Textf("the newest backup is 3h0m0s old")},
		Gain:     6 << 30,
	}}
}

func upkeepReport(finished bool) defragmentation {
	done := upkeepPlan()
	done.Report = &maintain.DefragReport{
		Members: []maintain.DefragResult{
			{Member: "etcd-node1", Before: 4 << 30, After: 1 << 30, Reclaimed: 3 << 30, Pause: 9 * time.Second, Stall: 45 * time.Millisecond, Through: "etcd-node0"},
			{Member: "etcd-node0", Before: 4 << 30, After: 2 << 30, Reclaimed: 2 << 30, Pause: 11 * time.Second, Stall: 305 * time.Millisecond, Through: "etcd-node1"},
		},
		Reclaimed: 5 << 30, LongestStall: 305 * time.Millisecond, Leader: "etcd-node2", Duration: 95 * time.Second, Done: finished,
	}
	if finished {
		done.Report.Moved, done.Report.Leader = true, "etcd-node1"
		done.Report.Disarmed = []etcd.Alarm{{MemberID: 0xabc, Type: maintain.NoSpace}}
	} else {
		done.Report.Progress = "2 of 3 members are defragmented; not done: move the leadership from etcd-node2 to etcd-node1; 2 more steps not begun"
	}
	return done
}

func TestUpkeepViews(t *testing.T) {
	narrow := render.Terminal{TTY: true, Width: 80, Unicode: true}
	for _, test := range []struct {
		name     string
		terminal render.Terminal
		wide     bool
		view     func(s *render.Screen)
	}{
		{"defrag-plan-80.txt", narrow, false, func(s *render.Screen) { viewDefragPlan(s, upkeepPlan()) }},
		{"defrag-plan-pipe.txt", render.Terminal{}, false, func(s *render.Screen) { viewDefragPlan(s, upkeepPlan()) }},
		{"defrag-plan-wide.txt", narrow, true, func(s *render.Screen) { viewDefragPlan(s, upkeepPlan()) }},
		{"defrag-done-80.txt", narrow, false, func(s *render.Screen) { viewDefragReport(s, upkeepReport(true)) }},
		{"defrag-stopped-pipe.txt", render.Terminal{}, false, func(s *render.Screen) { viewDefragReport(s, upkeepReport(false)) }},
		{"compact-plan-80.txt", narrow, false, func(s *render.Screen) {
			viewCompaction(s, compaction{Cluster: "main", Kubernetes: true, Plan: maintain.CompactPlan{
				Revision: 5000, Head: 9000, Compacted: 4000, Moment: &maintain.Moment{Revision: 5000, At: noon, By: "/registry/leases/kube-system/kube-scheduler"},
				Warnings: []command.Text{command.Textf("the API servers compact every 5 minutes")},
			}})
		}},
		{"alarms-80.txt", narrow, false, func(s *render.Screen) {
			viewAlarms(s, clusterAlarms{Cluster: "main", Alarms: []alarmRow{
				newAlarmRow(etcd.Alarm{Type: maintain.Corrupt}, "the whole cluster"), newAlarmRow(etcd.Alarm{MemberID: 1, Type: maintain.NoSpace}, "etcd-node1"),
			}})
		}},
		{"disarm-refused-pipe.txt", render.Terminal{}, false, func(s *render.Screen) {
			o := etcd.Overview{Verdict: etcd.Verdict{HasQuorum: new(true)}, Members: []etcd.MemberView{kubeadmMember(0)}}
			o.Members[0].Alarms, o.Members[0].Status.DBSize = []string{maintain.NoSpace}, 2<<30
			viewDisarming(s, disarming{Cluster: "main", Plan: maintain.PlanDisarm(o, maintain.DisarmOptions{})})
		}},
	} {
		var out bytes.Buffer
		screen := render.NewScreen(&out, test.terminal)
		screen.Wide = test.wide
		test.view(screen)
		if err := screen.Flush(); err != nil {
			t.Fatal(err)
		}
		golden(t, test.name, out.String())
	}
}

func TestRefusedNamesEveryReason(t *testing.T) {
	err := refused("not defragmented", []maintain.Refusal{{Reason: "a hangs", Instead: command.Textf("wait")}, {Reason: "b hangs", Instead: command.Textf("wait too")}})
	var hinted *hintedError
	if !errors.As(err, &hinted) || err.Error() != "not defragmented: a hangs" || len(hinted.hints) != 2 || hinted.hints[1].String() != "b hangs: wait too" {
		t.Errorf("got %v %+v", err, hinted)
	}
}

// Only a yes counts as consent.
func TestConfirm(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, "YES\n": true, " yes \n": true, "n\n": false, "\n": false, "": false, "yeah\n": false} {
		s, _, errOut := testSession(nil)
		s.In = strings.NewReader(answer)
		if ok, err := s.confirm(t.Context(), "really?"); err != nil || ok != want || errOut.String() != "really? [y/N] " {
			t.Errorf("%q: %v, %v, asked %q", answer, ok, err, errOut)
		}
	}
}

// If another run started first, there is nothing to resume: the hint is to wait for it.
func TestNextStepAfterADefragmentation(t *testing.T) {
	s, _, _ := testSession(nil)
	for _, test := range []struct {
		err  error
		want string
	}{
		{maintain.ErrLocked, "wait until it has finished"},
		{errors.New("it doesn't answer"), "kubectl etcd defrag --auto"},
	} {
		f := s.explain(resumeHints(fmt.Errorf("step 1 of 3: %w", test.err)), "kubectl etcd defrag")
		if !strings.Contains(strings.Join(f.hints, "\n"), test.want) {
			t.Errorf("%v: %q, want %q", test.err, f.hints, test.want)
		}
	}
	if resumeHints(nil) != nil {
		t.Error("all is well, and an error")
	}
}
