package past

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/undotest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
	"github.com/kubectl-etcd/kubectl-etcd/test/unfold"
)

// stage is a real etcd, in which a test plays the API server. Objects are stored as JSON, and named by their paths, such as
// "deployments/shop/web".
type stage struct {
	t           *testing.T
	raw         *clientv3.Client
	live        past.Live
	reach       []string
	home        string
	clock       time.Time
	environment map[string]string
	limits      writer.Limits
	input       string            // for the next command
	whole       map[string]string // the last value of each object before its deletion
}

func newStage(t *testing.T) *stage {
	t.Helper()
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	s := &stage{t: t, raw: c.Open(0).Raw(), home: t.TempDir(), clock: time.Now().Add(-4 * time.Minute), whole: map[string]string{}}
	s.live = past.Live{Client: c.Open(0)}
	s.limits = writer.Limits{Settle: time.Millisecond, Noticed: time.Millisecond, Reacted: time.Millisecond} // no controller and no API server runs here
	s.environment = map[string]string{"XDG_CACHE_HOME": s.home, "HOME": s.home}
	s.reach = []string{"--endpoints", c.Members[0].ClientURL, "--kubeconfig", os.DevNull}
	s.put("namespaces/kube-system")
	s.put("namespaces/default")
	s.pass(0)
	return s
}

// pass lets the cluster's time pass.
func (s *stage) pass(d time.Duration) {
	s.clock = s.clock.Add(d)
	etcdtest.Put(s.t, s.raw, "/registry/leases/kube-system/kube-controller-manager", clitest.LeaseOf(s.t, s.clock))
}

// value returns an object. extra are further fields of its metadata, or of itself if they begin with a slash.
func (s *stage) value(path string, extra ...string) string {
	parts := strings.Split(strings.NewReplacer("/specs/", "/", "services/endpoints/", "endpoints/").Replace(path), "/")
	version := "v1"
	if strings.Contains(parts[0], ".") {
		version, parts = parts[0]+"/v1", parts[1:]
	}
	metadata := []string{fmt.Sprintf(`"name": %q`, parts[len(parts)-1])}
	if len(parts) == 3 {
		metadata = append(metadata, fmt.Sprintf(`"namespace": %q`, parts[1]))
	}
	if !strings.Contains(strings.Join(extra, ""), `"uid": "other"`) {
		metadata = append(metadata, fmt.Sprintf(`"uid": %q`, path))
	}
	fields := ""
	for _, field := range extra {
		if outside, ok := strings.CutPrefix(field, "/"); ok {
			fields += ", " + outside
		} else {
			metadata = append(metadata, field)
		}
	}
	kind := strings.ToUpper(parts[0][:1]) + strings.TrimSuffix(parts[0][1:], "s")
	return fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {%s}%s}`, version, kind, strings.Join(metadata, ", "), fields)
}

func (s *stage) put(path string, extra ...string) { s.putValue(path, s.value(path, extra...)) }

func (s *stage) putValue(path, value string) {
	s.whole[path] = value
	etcdtest.Put(s.t, s.raw, "/registry/"+path, value)
}

func ownedBy(path string) string {
	return fmt.Sprintf(`"ownerReferences": [{"apiVersion": "v1", "kind": "Owner", "name": %q, "uid": %q, "controller": true}]`, filepath.Base(path), path)
}

// mark begins a deletion.
func (s *stage) mark(path string, extra ...string) {
	etcdtest.Put(s.t, s.raw, "/registry/"+path, s.value(path, append(extra, fmt.Sprintf(`"deletionTimestamp": %q`, s.clock.UTC().Format(time.RFC3339)))...))
}

// remove returns the revision of the first removal.
func (s *stage) remove(paths ...string) (first int64) {
	for i, path := range paths {
		answer, err := s.raw.Delete(s.t.Context(), "/registry/"+path)
		if err != nil || answer.Deleted != 1 {
			s.t.Fatalf("delete %s: %v", path, err)
		}
		if i == 0 {
			first = answer.Header.Revision
		}
	}
	return first
}

func (s *stage) compact() {
	answer, err := s.raw.Get(s.t.Context(), "any")
	if err == nil {
		_, err = s.raw.Compact(s.t.Context(), answer.Header.Revision)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// want checks that the objects are as they were, or that they are missing.
func (s *stage) want(back bool, paths ...string) {
	s.t.Helper()
	for _, path := range paths {
		answer, err := s.raw.Get(s.t.Context(), "/registry/"+path)
		if err != nil {
			s.t.Fatal(err)
		}
		if there := len(answer.Kvs) > 0; there != back || back && string(answer.Kvs[0].Value) != s.whole[path] {
			s.t.Errorf("%s: %s, want it back: %t", path, answer.Kvs, back)
		}
	}
}

// run runs a command, checks its exit code, and returns its standard output and all that it printed.
func (s *stage) run(code int, args ...string) (out, all string) {
	s.t.Helper()
	session, stdout, stderr := clitest.NewSession(s.environment)
	session.In, s.input = strings.NewReader(s.input), ""
	root := cli.NewRoot(session, NewUndoCommand(session), NewUndeleteCommand(session), NewDiffCommand(session), NewRevertCommand(session),
		NewHistoryCommand(session), backupcmd.NewBackupCommand(session), backupcmd.NewTailCommand(session))
	ctx, cancel := context.WithTimeout(writer.WithLimits(s.t.Context(), s.limits), 3*time.Minute)
	defer cancel()
	if got := session.Execute(ctx, root, slices.Concat(args, s.reach)); got != code {
		s.t.Fatalf("%q: exit code %d, want %d:\n%s%s", args, got, code, stdout, stderr)
	}
	return stdout.String(), unfold.Advice(stdout.String() + stderr.String())
}

func (s *stage) says(code int, line string, parts ...string) string {
	s.t.Helper()
	_, all := s.run(code, strings.Fields(line)...)
	for _, part := range parts {
		if !strings.Contains(all, part) {
			s.t.Errorf("%s: no %q in:\n%s", line, part, all)
		}
	}
	return all
}

// accidents returns the roots of each accident with the number of its objects, the newest first.
func (s *stage) accidents(flags ...string) (found []string) {
	s.t.Helper()
	out, _ := s.run(0, append([]string{"undelete", "-o", "json"}, flags...)...)
	var list history.Listing
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		s.t.Fatal(err)
	}
	for _, a := range list.Accidents {
		var roots []string
		for _, root := range a.Roots {
			roots = append(roots, root.Name)
		}
		slices.Sort(roots)
		found = append(found, fmt.Sprint(roots, a.Objects))
	}
	return found
}

func (s *stage) wantAccidents(flags string, want ...string) {
	s.t.Helper()
	if diff := cmp.Diff(want, s.accidents(strings.Fields(flags)...)); diff != "" {
		s.t.Errorf("undelete %s (-want +got):\n%s", flags, diff)
	}
}

const widgets = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"

// install makes an application, and returns its objects that come back.
func (s *stage) install() []string {
	before := maps.Clone(s.whole)
	s.put("namespaces/shop")
	s.put("configmaps/shop/settings", `"labels": {"app": "web", "kustomize.toolkit.fluxcd.io/name": "apps"}`)
	s.put("deployments/shop/web", `"labels": {"app": "web"}`)
	s.put("replicasets/shop/web-1", ownedBy("deployments/shop/web"))
	s.put(widgets, `/"status": {"storedVersions": ["v1"]}`)
	s.put("example.com/widgets/default/big")
	s.put("configmaps/default/of-big", ownedBy("example.com/widgets/default/big"))
	s.put("clusterroles/reader", `"annotations": {"argocd.argoproj.io/tracking-id": "shop"}`)
	s.put("validatingwebhookconfigurations/a-guard")
	paths := slices.DeleteFunc(slices.Sorted(maps.Keys(s.whole)), func(path string) bool { return before[path] != "" })
	s.put("pods/shop/web-1-a", ownedBy("replicasets/shop/web-1"))
	s.put("events/shop/started")
	return paths
}

// uninstall deletes the application as "kubectl delete -f" and the controllers do.
func (s *stage) uninstall() {
	s.remove("validatingwebhookconfigurations/a-guard", "deployments/shop/web")
	s.mark("namespaces/shop")
	s.mark(widgets)
	s.remove("clusterroles/reader")
	s.noise()
	etcdtest.Put(s.t, s.raw, "/registry/configmaps/shop/settings", s.value("configmaps/shop/settings", `/"data": {"written": "by an operator that saw the deletion"}`))
	s.remove("replicasets/shop/web-1", "pods/shop/web-1-a", "events/shop/started", "configmaps/shop/settings", "example.com/widgets/default/big", widgets)
	s.pass(40 * time.Second) // what follows from a deletion may take longer than the gap between two accidents
	s.remove("configmaps/default/of-big", "namespaces/shop")
}

// noise is what Kubernetes deletes by itself.
func (s *stage) noise() {
	for path, extra := range map[string][]string{
		"events/default/e": nil, "leases/default/l": nil, "certificatesigningrequests/csr": nil,
		"replicasets/default/old": {ownedBy("deployments/default/stays")}, "pods/default/old-a": {ownedBy("replicasets/default/old")},
		"jobs/default/done":                   {`/"status": {"conditions": [{"type": "Complete", "status": "True"}]}`},
		"crd.projectcalico.org/ipamhandles/h": nil, "pods/default/ended": {`/"status": {"phase": "Succeeded"}`},
	} {
		s.put(path, extra...)
		s.remove(path)
	}
}

const atOnce = " --yes --wait 0"

func TestWholeAccident(t *testing.T) {
	s := newStage(t)
	application := s.install()
	s.noise()
	s.says(0, "undelete", "nothing is missing that was deleted since", "not shown: 8 objects that Kubernetes has cleaned up")
	s.pass(3 * time.Minute)
	s.pass(time.Second)
	s.uninstall()

	s.wantAccidents("", "[a-guard reader shop widgets.example.com] 9")
	s.wantAccidents("-n default", "[big] 2")
	s.wantAccidents("-l app=web", "[settings web] 3")
	s.says(0, "undelete", "40s ago", "namespace shop, CRD widgets.example.com, validatingwebhookconfiguration a-guard, 1 more", "etcd forgets the oldest of these in about 6 minutes")
	s.says(cli.ExitUsage, "undelete --yes", "--yes needs to know what comes back")
	s.says(cli.ExitUsage, "undelete --since 1m", "a snapshot keeps it")
	s.says(0, "undelete --since 1m --dry-run", "configmaps shop/settings: Flux manages this", "clusterroles reader: Argo CD manages this", "left out as housekeeping: 16 objects") // both rounds of noise
	s.want(false, application...)

	out, _ := s.run(0, strings.Fields("undelete --since 1m -o json"+atOnce)...)
	s.want(true, application...)
	s.want(false, "pods/shop/web-1-a", "jobs/default/done", "replicasets/default/old")
	var done struct {
		Plan struct{ Objects []planner.Object }
	}
	if err := json.Unmarshal([]byte(out), &done); err != nil {
		t.Fatal(err)
	}
	if objects := done.Plan.Objects; objects[0].Name != "widgets.example.com" || objects[len(objects)-1].Name != "a-guard" {
		t.Errorf("the order is %v", objects)
	}
	s.wantAccidents("")
	s.says(0, "undelete --since 1m"+atOnce, "there is nothing to bring back")
	s.says(0, "undelete --all -o wide", "events default/e", "jobs default/done")
	s.says(0, "undelete jobs --since 1m"+atOnce, "1 job")

	s.pass(time.Minute) // the Event of the first time is no accident of its own now
	s.mark("namespaces/shop")
	s.remove("namespaces/shop")
	s.wantAccidents("", "[shop] 1")
}

// The printed command undoes one of two accidents, from every kind of source.
func TestTwoAccidents(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"etcd", "snapshot", "archive"} {
		t.Run(kind, func(t *testing.T) {
			s := newStage(t)
			application := s.install()
			s.put("configmaps/default/later")
			s.put("configmaps/default/last")
			s.uninstall()
			s.pass(20 * time.Second)
			s.remove("configmaps/default/later")
			var from string
			switch path := filepath.Join(s.home, kind); kind {
			case "snapshot":
				s.run(0, "backup", "-f", path)
				from = " --from-file " + path
			case "archive":
				s.run(0, "backup", "--archive", path, "--archive-name", "a", "--no-encryption")
				from = " --archive " + path
			}
			s.pass(time.Second)
			if from != "" {
				s.compact()
			}
			s.wantAccidents(from, "[later] 1", "[a-guard reader shop widgets.example.com] 9")
			s.says(0, "undelete --since 1 --dry-run"+from, "these are 2 separate accidents")
			older := regexp.MustCompile(` (\d+) +(\d+) +9 +namespace shop`).FindStringSubmatch(s.says(0, "undelete -o wide"+from))
			s.says(0, "undelete --since "+older[1]+" --until "+older[2]+atOnce+from, "ok: the deleted objects are back: 9 objects")
			s.want(true, application...)
			s.want(false, "configmaps/default/later")

			s.pass(time.Minute)
			s.remove("configmaps/default/last") // after the backup
			s.says(0, s.printed(s.says(0, "undelete"+from), "bring back the newest")+atOnce)
			s.want(true, "configmaps/default/last")
			s.want(false, "configmaps/default/later")
		})
	}
}

// A backup from before the accident has no deletion, but has the objects.
func TestAccidentAfterTheBackup(t *testing.T) {
	s := newStage(t)
	application, file := s.install(), filepath.Join(s.home, "snapshot.db")
	s.put("replicasets/default/older", ownedBy("deployments/default/stays"))
	s.put("jobs/default/running", `/"spec": {"ttlSecondsAfterFinished": 0}`)
	s.run(0, "backup", "-f", file)
	s.uninstall()
	s.remove("replicasets/default/older", "jobs/default/running")
	s.compact()
	s.says(1, "undelete --since 5"+atOnce, "etcd no longer remembers", "begin where etcd's history does: kubectl etcd undelete")
	s.says(1, "undelete --since 5 --until 6"+atOnce, "etcd no longer remembers", "see what is left: kubectl etcd undelete")
	s.wantAccidents("--from-file "+file, "[a-guard reader shop widgets.example.com] 9")
	s.says(0, "undelete --from-file "+file, "after the backup")
	s.says(0, "undelete --since 1 --from-file "+file+atOnce)
	s.want(true, application...)
	s.want(false, "replicasets/default/older")
}

func TestSeveralTypes(t *testing.T) {
	s := newStage(t)
	s.install()
	s.uninstall()
	s.says(1, "undelete ns/shop clusterrole/raeder"+atOnce, "clusterrole/raeder: no deletion found", "these were deleted: clusterroles reader")
	s.says(1, "undelete ns/other ns/shoop"+atOnce, "were not all deleted", "these were deleted: namespaces shop")
	s.says(1, "undelete ns/shoop"+atOnce, "these were deleted: namespaces shop", "hint: if you meant namespaces shop: kubectl etcd undelete namespaces/shop")
	s.says(cli.ExitUsage, "undelete ns/shop clusterrole/"+atOnce, `"clusterrole/" is not TYPE/NAME`)
	s.says(1, "undelete clusterroles,deploymnts -A --since 1"+atOnce, "deploymnts: no deletion found")
	s.says(0, "undelete clusterroles,services,widgets -A --since 1 --dry-run", "1 clusterrole", "widgets.example.com default/big")
	s.want(false, "namespaces/shop", "clusterroles/reader")
	s.says(0, "undelete widget/big crd/widgets.example.com clusterrole/reader"+atOnce, "4 objects")
	s.want(true, "example.com/widgets/default/big", "configmaps/default/of-big", "clusterroles/reader")
	s.want(false, "namespaces/shop", "validatingwebhookconfigurations/a-guard")

	s.put("configmaps/default/a", `/"data": {"v": "1"}`)
	s.put("secrets/default/b")
	at := s.remove("clusterroles/reader")
	etcdtest.Put(t, s.raw, "/registry/configmaps/default/a", s.value("configmaps/default/a"))
	s.remove("configmaps/default/a", "secrets/default/b")
	s.says(0, fmt.Sprint("undelete cm/a secret/b --at ", at)+atOnce)
	s.want(true, "configmaps/default/a", "secrets/default/b")
}

func TestManifest(t *testing.T) {
	s := newStage(t)
	s.install()
	s.uninstall()
	const manifest = "# comment\n---\n{apiVersion: v1, kind: Namespace, metadata: {name: default}}\n---\n" +
		"{apiVersion: v1, kind: List, items: [{apiVersion: example.com/v1, kind: Widget, metadata: {name: big}},\n" +
		" {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.example.com}}]}\n---\n" +
		"{apiVersion: batch/v1, kind: Job, metadata: {name: test, annotations: {helm.sh/hook: test}}}\n"
	s.input = "\ufeff" + strings.ReplaceAll(manifest, "\n", "\r\n")
	s.says(0, "undelete --manifest -"+atOnce, "ok: ", "3 objects")
	s.want(true, widgets, "example.com/widgets/default/big")
	s.want(false, "clusterroles/reader")

	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.json": `{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "reader"}}`,
		"b.yml":  "{apiVersion: v1, kind: ConfigMap, metadata: {name: never}}", "README.md": "no manifest",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.says(1, "undelete --manifest "+dir+atOnce, "incomplete", "still deleted: configmap default/never: it doesn't exist, and no deletion of it was found")
	s.want(true, "clusterroles/reader")
	s.says(cli.ExitUsage, "undelete --manifest "+filepath.Dir(dir), " subfolders, such as ", "--recursive", "it names no object")
	s.says(0, "undelete --dry-run -R --manifest "+filepath.Dir(dir), "configmap default/never")
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("namePrefix: prod-"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.says(1, "undelete --dry-run --manifest "+dir, "warning: a kustomization is left out", "kubectl kustomize")
	for text, want := range map[string]string{
		"": "it names no object", "kind: Secret\ndata: hunter2: x": "document 1 is not a Kubernetes object", "kind: Secret": "document 1 has no valid name",
	} {
		s.input = text
		if all := s.says(cli.ExitUsage, "undelete --manifest -", want); strings.Contains(all, "hunter2") {
			t.Errorf("a value is printed: %s", all)
		}
	}
	s.says(cli.ExitUsage, "undelete --manifest "+filepath.Join(dir, "none"), "no such file")
}

// What exists again is left alone, and so is what it owned.
func TestCreatedAgain(t *testing.T) {
	s := newStage(t)
	s.put("deployments/default/web")
	s.put("replicasets/default/web-1", ownedBy("deployments/default/web"))
	s.put("configmaps/default/twice")
	s.remove("deployments/default/web", "replicasets/default/web-1", "configmaps/default/twice")
	s.put("deployments/default/web", `"uid": "other"`)
	s.put("configmaps/default/twice", `"uid": "other"`)
	s.remove("configmaps/default/twice")
	s.wantAccidents("", "[twice] 1")
	s.says(0, "undelete", "exists again and is left alone: deployment default/web")
	s.says(0, "undelete --since 1"+atOnce, "deployments default/web: it exists again", "another object of this name was deleted before")
	s.want(true, "deployments/default/web", "configmaps/default/twice")
	s.want(false, "replicasets/default/web-1")
}

// Helm marks its record before it deletes anything, and it prunes old records.
func TestHelmRecords(t *testing.T) {
	t.Parallel()
	for _, encrypted := range []bool{false, true} {
		t.Run(fmt.Sprint("encrypted ", encrypted), func(t *testing.T) {
			s := newStage(t)
			record := func(name, status string) (path string) {
				path = "secrets/default/sh.helm.release.v1." + name
				if encrypted {
					s.putValue(path, "k8s:enc:aescbc:v1:key1:"+name+status)
				} else {
					s.put(path, `"labels": {"status": "`+status+`"}`)
				}
				return path
			}
			const installed = `"annotations": {"meta.helm.sh/release-name": "%s", "meta.helm.sh/release-namespace": "default"}`
			pruned, old := record("app.v1", "superseded"), record("app.v2", "superseded")
			record("app.v3", "pending-upgrade")
			s.remove(pruned)
			s.put("configmaps/default/app", fmt.Sprintf(installed, "app"))
			newest := record("app.v3", "deployed")
			deployed := s.whole[newest]
			s.wantAccidents("")
			s.pass(time.Minute)

			record("app.v3", "uninstalling")
			s.put("jobs/default/hook", `"annotations": {"helm.sh/hook": "pre-delete"}`)
			etcdtest.Put(t, s.raw, "/registry/configmaps/default/app", s.value("configmaps/default/app", fmt.Sprintf(installed, "app"), `/"data": {"by": "the hook"}`))
			s.pass(40 * time.Second)
			record("app.v3", "uninstalling")
			s.remove("configmaps/default/app")
			s.pass(45 * time.Second)         // with --wait
			record("app.v3", "uninstalling") // for a post-delete hook
			s.remove(old, newest)
			s.whole[newest] = deployed
			s.wantAccidents("", "[app sh.helm.release.v1.app.v2 sh.helm.release.v1.app.v3] 3")
			s.input = "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}}"
			s.says(0, "undelete --manifest -"+atOnce)
			s.want(true, old, newest, "configmaps/default/app")
			s.want(false, pruned)

			record("fresh.v1", "pending-install") // deleted without Helm, so its last write is no mark
			s.put("configmaps/default/fresh", fmt.Sprintf(installed, "fresh"))
			fresh := record("fresh.v1", "deployed")
			s.says(0, fmt.Sprint("undelete --since ", s.remove("configmaps/default/fresh", fresh))+atOnce)
			s.want(true, fresh)
		})
	}
}

// What is easily taken for housekeeping, or for a part of another deletion.
func TestCauses(t *testing.T) {
	s := newStage(t)
	const database, sealed = "statefulsets/default/db", "k8s:enc:aescbc:v1:key1:"
	s.put(database, `"labels": {"app": "db"}`)
	s.put("configmaps/default/password", ownedBy(database))
	s.putValue("secrets/default/held", sealed+"whole")
	s.putValue("secrets/default/next", sealed+"next")
	s.put("namespaces/shop")
	s.put(widgets, `/"status": {"storedVersions": ["v1"]}`)
	s.put("example.com/widgets/shop/big")
	s.put("clusterroles/reader")
	first := s.remove("configmaps/default/password")
	etcdtest.Put(t, s.raw, "/registry/secrets/default/held", sealed+"marked")
	until := s.remove("secrets/default/held", database) + 1
	s.pass(25 * time.Second)
	s.remove("secrets/default/next")
	s.says(0, "undelete -l app=db", "not shown: 2 objects with encrypted labels")
	s.says(1, "undelete -l app=none --since 1", "--selector can't read the labels of 2 deleted objects")
	s.says(1, "undelete sts,deploy -n shop --since 1", "sts in namespace shop: no deletion found")
	s.says(0, fmt.Sprint("undelete --since ", first, " --until ", until)+atOnce, "secrets default/next: encrypted", "stays deleted because it was deleted after --until")
	s.want(true, database, "configmaps/default/password", "secrets/default/held")
	s.want(false, "secrets/default/next")

	s.mark("namespaces/shop")
	s.mark(widgets)
	s.remove("example.com/widgets/shop/big", widgets, "namespaces/shop", "clusterroles/reader")
	s.put("namespaces/shop", `"uid": "other"`)
	s.says(0, "undelete crd/widgets.example.com clusterrole/reader -o wide"+atOnce, "widgets.example.com shop/big")
	s.want(true, "example.com/widgets/shop/big")
}

// An archive is read when etcd has forgotten one of the names, and beyond --until for what began before it.
func TestAccidentInSegments(t *testing.T) {
	s := newStage(t)
	const record = "secrets/default/sh.helm.release.v1.app.v1"
	archive := filepath.Join(s.home, "archive")
	s.put("configmaps/default/app", `"annotations": {"meta.helm.sh/release-name": "app", "meta.helm.sh/release-namespace": "default"}`)
	s.put(record, `"labels": {"status": "deployed"}`)
	s.put("configmaps/default/old")
	s.put("clusterroles/new")
	s.run(0, "backup", "--archive", archive, "--archive-name", "a", "--no-encryption")
	etcdtest.Put(t, s.raw, "/registry/"+record, s.value(record, `"labels": {"status": "uninstalling"}`))
	at := s.remove("configmaps/default/app", record, "configmaps/default/old")
	s.pass(time.Second)
	s.capture(archive, at+3)
	s.compact()
	s.remove("clusterroles/new")

	s.says(0, fmt.Sprint("undelete --archive ", archive, " --since ", at, " --until ", at)+atOnce)
	s.want(true, record, "configmaps/default/app")
	s.want(false, "configmaps/default/old")
	s.environment[cli.ArchiveEnv] = archive
	s.says(0, "undelete cm/old clusterrole/new"+atOnce, "it is read from the archive")
	s.want(true, "configmaps/default/old", "clusterroles/new")
}

// capture continues an archive up to a revision.
func (s *stage) capture(archive string, revision int64) {
	ctx, stop := context.WithCancel(s.t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	session, _, _ := clitest.NewSession(s.environment)
	writing.Go(func() {
		session.Execute(ctx, cli.NewRoot(session, backupcmd.NewTailCommand(session)),
			append([]string{"tail", "--into", archive, "--archive-name", "a", "--no-encryption", "--flush", "1s"}, s.reach...))
	})
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		reader, out, _ := clitest.NewSession(s.environment)
		reader.Execute(ctx, cli.NewRoot(reader, backupcmd.NewTailCommand(reader)), []string{"tail", "--archive", archive, "-o", "json"})
		if strings.Contains(out.String(), fmt.Sprintf(`"revision":%d,`, revision)) {
			return
		}
	}
	s.t.Fatalf("revision %d is not in the archive", revision)
}

// The garbage collector is still at work when the plan is made.
func TestCollectedAfterThePlan(t *testing.T) {
	s := newStage(t)
	const owner, claim = "statefulsets/default/db", "persistentvolumeclaims/default/data"
	s.put("clusterroles/earlier")
	s.remove("clusterroles/earlier")
	s.put(owner)
	s.put("configmaps/default/late", ownedBy(owner))
	s.putValue("secrets/default/late", "k8s:enc:aescbc:v1:key1:late")
	s.put(claim, ownedBy(owner))
	s.remove(owner)
	o := undotest.Options(s.live, undotest.All())
	o.Check = time.Second
	plan := s.prepare(o)
	s.remove("configmaps/default/late", "secrets/default/late")
	s.mark(claim, ownedBy(owner))
	result, err := undo.Run(t.Context(), plan)
	if result == nil || err == nil {
		t.Fatal(result, err)
	}
	s.want(true, owner, "configmaps/default/late", "secrets/default/late")
	if left := result.Missing; len(left) != 1 || left[0].Name != "data" {
		t.Errorf("still deleted: %v, want the claim", left)
	}
}

func TestLoginIsNotRepeated(t *testing.T) {
	s := newStage(t)
	if all := s.says(cli.ExitUsage, "undelete --user root:hunter2", "--etcd-user NAME:PASSWORD"); strings.Contains(all, "hunter2") {
		t.Error(all)
	}
}

// The command is faster than the controllers.
func TestAccidentThatGoesOn(t *testing.T) {
	s := newStage(t)
	s.limits.Stuck, s.limits.Grace = 100*time.Millisecond, 6*time.Second // the blocker is found after one second
	s.put("clusterroles/reader")
	s.put("configmaps/default/held", `"finalizers": ["example.com/cleanup"]`)
	s.put("persistentvolumeclaims/default/used", `"finalizers": ["kubernetes.io/pvc-protection"]`)
	s.remove("clusterroles/reader")
	s.mark("configmaps/default/held", `"finalizers": ["example.com/cleanup"]`)
	s.mark("persistentvolumeclaims/default/used", `"finalizers": ["kubernetes.io/pvc-protection"]`)
	s.wantAccidents("", "[held reader used] 3")
	s.says(0, "undelete --since 1 --dry-run", "1 clusterrole, 1 configmap, 1 persistentvolumeclaim", "still being deleted: ")
	s.says(1, "undelete --since 1"+atOnce, "nothing removes the finalizer example.com/cleanup", "still deleted: persistentvolumeclaims default/used: it is still being deleted")
	s.want(true, "clusterroles/reader", "configmaps/default/held")
}

func TestDiffAndTailOfEverything(t *testing.T) {
	s := newStage(t)
	for _, name := range []string{"changed", "deleted", "replaced", "same", "status", "going"} {
		s.put("configmaps/default/" + name)
	}
	s.pass(time.Minute)
	s.pass(2 * time.Minute)
	s.put("configmaps/default/changed", `/"data": {"password": "hunter2"}`)
	s.put("configmaps/default/same")
	s.put("configmaps/default/status", `/"status": {"ready": true}`)
	s.mark("configmaps/default/going")
	first := s.remove("configmaps/default/deleted", "configmaps/default/replaced")
	s.put("configmaps/default/replaced", `"uid": "other"`)
	s.put("a/default/first")
	s.put("zebras/other/last")
	s.put("ranges/serviceips")
	s.noise()
	s.pass(time.Minute)
	const want = "\nACTION    OBJECT                       FIELDS\ncreated   a default/first\nchanged   configmaps default/changed   .data\n" +
		"deleted   configmaps default/deleted\ndeleting  configmaps default/going\nreplaced  configmaps default/replaced\ncreated   zebras other/last\n" +
		"\ndifferent: 6 objects since 20"
	s.says(0, "diff --at 2m", want)
	s.says(0, "diff --at 2m -o wide", "not shown: 1 object with only another status")
	s.says(0, "diff --at 2m -n other", "FIELDS\ncreated  zebras other/last\n\ndifferent: 1 object since")

	out, _ := s.run(0, "tail", "--since", "2m", "--until", fmt.Sprint(first+1), "--deletes")
	then := s.clock.Add(-time.Minute).UTC().Format("2006-01-02T15:04:05")
	if strings.Count(out, "configmaps") != 2 || strings.Count(out, then) != 2 || !strings.Contains(out, "configmaps default/replaced") {
		t.Errorf("want two deletions at %s:\n%s", then, out)
	}
	s.compact()
	s.says(1, "diff --at 10m", "compare with the oldest state that etcd has: kubectl etcd diff")
	s.says(1, "tail --since 2m", "etcd no longer remembers", "--archive LOCATION")
}

func TestHistoryOfOneOfTwoClusters(t *testing.T) {
	s := newStage(t)
	for _, path := range []string{"namespaces/kube-system", "clusterroles/reader"} {
		etcdtest.Put(t, s.raw, "/tenant/"+path, s.value(path))
	}
	s.says(0, "history clusterrole/reader --etcd-prefix /tenant", "created")
}
