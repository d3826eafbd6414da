package distro

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

var machines = []Machine{
	{Member: "a-0123abcd", ID: "a1", Node: "a", URL: "https://10.0.0.1:2380"},
	{Member: "b-0123abcd", ID: "b2", Node: "b", URL: "https://[fd00::2]:2380"},
}

var settings = []Setting{{"feature-gates", "A=true,B=true"}, {"quota-backend-bytes", "4294967296"}}

func TestEveryRowHasItsOwnWords(t *testing.T) {
	foreign := regexp.MustCompile(`kubeadm|/etc/kubernetes|crictl|%!|''`)
	for id := range rows {
		s := System{ID: id}
		if !s.Known() {
			continue
		}
		change := Change{Old: &machines[1], New: &machines[1], Through: machines[0], Ours: "ours", List: "list"}
		for _, text := range []string{
			s.Place(), s.APIPlace(), s.Set("a", "1"), s.Renew(), s.Upgrade(), s.Log(), s.WholeLog(), s.APILog(), s.RaiseFileLimit(9), s.Start(),
			fmt.Sprint(s.MemberSteps(change)), fmt.Sprint(s.TuneSteps([]Restart{{machines[0], settings}}, "status")), fmt.Sprint(s.Patch(settings)),
		} {
			if text == "" || text == "[]" || foreign.MatchString(text) {
				t.Errorf("%s: %q", id, text)
			}
		}
		if steps := s.RestoreSteps(Restore{File: "f.db"}); (len(steps) == 0) != s.Plain() || foreign.MatchString(fmt.Sprint(steps)) {
			t.Errorf("%s restores: %v", id, steps)
		}
	}
}

func TestPatchIsTheDistributionsYAML(t *testing.T) {
	const args = `{"feature-gates":"A=true,B=true","quota-backend-bytes":"4294967296"}`
	for s, want := range map[System]string{
		{ID: RKE2}:      `{"etcd-arg+":["feature-gates=A=true,B=true","quota-backend-bytes=4294967296"]}`,
		{ID: Kubespray}: `{"etcd_extra_vars":{"ETCD_FEATURE_GATES":"A=true,B=true"},"etcd_quota_backend_bytes":"4294967296"}`,
		{ID: Talos}:     talosPatch(settings),
		{ID: K0s}:       `{"spec":{"storage":{"etcd":{"extraArgs":` + args + `}}}}`,
		{ID: External, File: "/etc/etcd.conf", YAML: true}: `{"feature-gates":"A=true,B=true","quota-backend-bytes":4294967296}`,
		{ID: External, File: "/etc/etcd/etcd.yml"}:         `{"feature-gates":"A=true,B=true","quota-backend-bytes":4294967296}`,
	} {
		if got, err := yaml.YAMLToJSON([]byte(strings.Join(s.Patch(settings).Lines, "\n"))); err != nil || string(got) != want {
			t.Errorf("%s: %s, %v", s.ID, got, err)
		}
	}
}

// script runs a command line with a systemctl that only prints its arguments.
func script(t *testing.T, line string) ([]byte, error) {
	t.Helper()
	needs.Linux(t, "the commands for a node use its programs")
	return exec.CommandContext(t.Context(), "sh", "-c", `systemctl() { echo "asked to $*"; }; `+line).CombinedOutput()
}

// run runs the commands of steps twice, without those that run where the user is.
func run(t *testing.T, steps []command.Step) {
	t.Helper()
	for _, step := range append(steps, steps...) {
		for _, line := range step.Commands {
			if step.Later || len(step.On) == 0 {
				continue
			}
			if out, err := script(t, line); err != nil {
				t.Fatalf("%s: %v: %s", line, err, out)
			}
		}
	}
}

func create(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantFile(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s has %q, %v; want %q", file, got, err, want)
	}
}

func TestTuneStepsKeepOtherSettings(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's here")
	env, k3s := System{ID: Kubespray, File: dir + "/etcd.env"}, System{ID: K3s, File: dir + "/config.yaml"}
	create(t, env.File, "ETCD_QUOTA_BACKEND_BYTES=1\nETCD_MAX_WALS=0\nETCD_NAME=a")
	run(t, env.TuneSteps([]Restart{{machines[0], append([]Setting{{"max-wals", ""}}, settings...)}}, "status"))
	wantFile(t, env.File, "ETCD_NAME=a\nETCD_FEATURE_GATES=A=true,B=true\nETCD_QUOTA_BACKEND_BYTES=4294967296\n")
	run(t, k3s.TuneSteps([]Restart{{machines[0], settings[:1]}, {machines[0], settings[1:]}}, "status"))
	wantFile(t, k3s.File+".d/zz-etcd-feature-gates.yaml", "etcd-arg+:\n  - \"feature-gates=A=true,B=true\"\n")
}

func TestAServerJoinsThroughAnother(t *testing.T) {
	dir := t.TempDir()
	s := System{ID: K3s, File: dir + "/config.yaml", DataDir: dir + "/server/db/etcd"}
	create(t, dir+"/server/db/snapshots/one", "kept")
	create(t, dir+"/server/token", "secret")
	run(t, s.MemberSteps(Change{Old: &machines[0], New: &machines[0], Through: machines[1], At: time.Unix(7, 0)}))
	wantFile(t, dir+"/server/db.before-7/snapshots/one", "kept")
	wantFile(t, s.File+".d/zz-join.yaml", "server: https://[fd00::2]:6443\ntoken-file: "+dir+"/server/token\n")
}

func TestResetKeepsTheRestoredData(t *testing.T) {
	s := System{ID: K3s, DataDir: "/data/server/db/etcd"}
	steps := s.RestoreSteps(Restore{Machines: machines, File: "x/raised.db", Export: "the export"})
	for _, want := range []string{
		"the export", "k3s server --cluster-reset --cluster-reset-restore-path=/root/raised.db --etcd-s3=false --data-dir=/data --server=",
		"/data/server/token", "Never move or delete /data/server/db on a",
	} {
		if !strings.Contains(fmt.Sprint(steps), want) {
			t.Errorf("no %q in %v", want, steps)
		}
	}
	for _, step := range steps {
		if all := strings.Join(step.Commands, "\n"); strings.Contains(all, "/server/db") && fmt.Sprint(step.On) != "[b-0123abcd]" {
			t.Errorf("on %s: %s", step.On, all)
		}
	}
}

func TestANeededMemberRunsUntilItIsRemoved(t *testing.T) {
	for needed, first := range map[bool]string{false: "stop", true: "remove"} {
		if steps := (System{ID: K3s}).MemberSteps(Change{Old: &machines[0], Needed: needed}); steps[0].ID != first {
			t.Errorf("needed %t: %v", needed, steps)
		}
	}
}

func TestNoServerStartsWithItsOldData(t *testing.T) {
	s := System{ID: K3s, DataDir: t.TempDir() + "/server/db/etcd"}
	steps := s.MemberSteps(Change{New: &machines[0], Through: machines[1]})
	if steps[0].ID != "stop" || steps[1].ID != "join" {
		t.Fatalf("it is not stopped before it joins: %v", steps)
	}
	if out, err := script(t, steps[1].Commands[len(steps[1].Commands)-1]); err == nil || len(out) > 0 {
		t.Errorf("although nothing was moved: %s, %v", out, err)
	}
}

func TestStraysAreStoppedBeforeAnyServerJoins(t *testing.T) {
	var got []string
	for _, step := range (System{ID: K3s}).MemberSteps(Change{New: &machines[0], Through: machines[1], Strays: []Machine{{Node: "c"}, {Node: "d"}}}) {
		if !step.Later {
			got = append(got, step.ID+" "+step.Where)
		}
	}
	if want := "stop on a; stop-strays on c, d; join on a; join on c; join on d"; strings.Join(got, "; ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNoStepStopsTheNewMember(t *testing.T) {
	steps := System{ID: External}.MemberSteps(Change{Old: &machines[0], New: &machines[0], Needed: true, Ours: "ours"})
	if last := steps[len(steps)-1]; last.ID != "change" {
		t.Errorf("the last step is %v", last)
	}
}

func TestKubesprayLeavesNoMemberInTheEtcdForEvents(t *testing.T) {
	events := System{ID: Kubespray}.ForEvents()
	change := Change{Old: &machines[0], New: &machines[0], Events: true, Ours: "our-replace", Remove: "our-remove"}
	inPlace := fmt.Sprint(events.MemberSteps(change))
	if !strings.Contains(inPlace, "our-replace") || !strings.Contains(inPlace, "stop etcd-events") || strings.Contains(inPlace, "remove-node.yml") {
		t.Errorf("on the same host: %s", inPlace)
	}
	for _, change.New = range []*Machine{nil, &machines[1]} {
		if steps := events.MemberSteps(change); steps[0].Commands[0] != "our-remove" {
			t.Errorf("with the new host %v: %v", change.New, steps)
		}
	}
}

func TestAMemberJoinsWithoutItsDataDirectory(t *testing.T) {
	dir := t.TempDir()
	s := System{ID: External, File: dir + "/etcd.env", DataDir: dir + "/default"}
	create(t, s.File, "")
	steps := s.JoinSteps(Joining{Machine: machines[0], Settings: []Setting{{"name", "a"}}})
	run(t, steps)
	if wantFile(t, s.File, "ETCD_NAME=a\n"); !strings.Contains(fmt.Sprint(steps[0]), "chown --reference="+dir+" "+s.DataDir) {
		t.Errorf("root keeps the folder: %v", steps[0])
	}
}

func TestRKE2IsKilledInItsOwnFolder(t *testing.T) {
	moved := Machine{Node: "a", DataDir: "/data/server/db/etcd"}
	steps := System{ID: RKE2}.MemberSteps(Change{Old: &moved})
	if got := fmt.Sprint(steps[0].Commands); got != "[RKE2_DATA_DIR=/data rke2-killall.sh]" {
		t.Errorf("it is stopped with %s", got)
	}
}

func TestK0sGetsTheSnapshotInItsBackup(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"old/etcd-snapshot.db": "old", "old/pki/ca.key": "key", "my.db": "new"} {
		create(t, dir+"/"+name, text)
	}
	steps := System{ID: K0s}.RestoreSteps(Restore{File: "x/my.db"})
	lines := strings.ReplaceAll(strings.Join(append(steps[1].Commands, steps[2].Commands...), "; "), "/root/", dir+"/")
	out, err := script(t, `set -e; k0s() { tar -tzf "$2"; tar -xzOf "$2"; }; cd `+dir+"; tar -czf BACKUP -C old pki etcd-snapshot.db; "+lines)
	if err != nil || string(out) != "etcd-snapshot.db\npki/\npki/ca.key\nnewkey" {
		t.Errorf("k0s gets %q, %v", out, err)
	}
}

func TestStepsFitNewerReleases(t *testing.T) {
	kubespray, talos := System{ID: Kubespray}, System{ID: Talos}
	for _, test := range []struct{ text, want string }{
		{kubespray.Encrypt(), "upgrade-cluster.yml"}, // cluster.yml leaves a running API server alone
		{kubespray.APIPlace(), "upgrade-cluster.yml"},
		{kubespray.Playbook(), `-e '{"etcd_secret_changed":false}'`},
		{fmt.Sprint(talos.RestoreSteps(Restore{})), "ETCD"},
		{fmt.Sprint(talos.MemberSteps(Change{Old: &machines[0], New: &machines[0]})), "ETCD"},
		{talos.Owner().Restore, "ETCD"},
	} {
		if !strings.Contains(test.text, test.want) {
			t.Errorf("no %s in %s", test.want, test.text)
		}
	}
}

func TestKubeadmNamesTheManifestOfItsEtcd(t *testing.T) {
	for s, want := range map[System]string{Of("kubeadm").ForStaticPod("etcd"): "/etcd.yaml", Of("kubeadm").ForStaticPod("etcd-events"): "/etcd-events.yaml"} {
		for _, text := range []string{s.Place(), s.Set("a", "1"), s.Halt(), s.Restart(), s.RaiseFileLimit(9)} {
			if !strings.Contains(text, want) || strings.Contains(text, "(kubeadm)") {
				t.Errorf("want %s: %s", want, text)
			}
		}
	}
	if got := Of("other").Place(); !strings.HasSuffix(got, "(kubeadm)") {
		t.Errorf("a guess is not marked: %s", got)
	}
}
