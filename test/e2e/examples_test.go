//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/docs"
)

// exampleRun describes the special needs of an example. Most need nothing: they run
// in a folder that holds snapshot.db, ca.crt, client.crt and client.key, and end
// with exit code 0.
type exampleRun struct {
	exit    int
	says    string        // on stdout
	refuses string        // on stderr
	env     string        // the environment that the example assumes
	without string        // a file to leave out of the folder, because the example creates it
	first   string        // a command that makes the example's files
	then    string        // a command that fails unless the example did what it says
	goesOn  bool          // runs until it is interrupted
	fresh   bool          // continues the archive, which has to be newer than etcd's last compaction
	age     time.Duration // minimum age of the cluster; the test waits for it
	since   time.Duration // starts that long ago, before the archive: the exit code is 1 if the cluster was baked earlier
}

const certificatesInEnv = "ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=client.crt ETCDCTL_KEY=client.key"

const newKey = "kubectl etcd keygen -f new-key.txt"

const recordOnce = "kubectl etcd backup --through-api --archive recording --recipient age1…"

const deleteSignKey = "kubectl --kubeconfig /etc/kubernetes/admin.conf delete secret -n kube-system kubectl-etcd-agent-sign-key --ignore-not-found"

// afterUndelete is the age for an example that deletes something, which those of undelete would find.
const afterUndelete = 5 * time.Minute

// noStore keeps an example away from any real store.
const noStore = "AWS_ENDPOINT_URL=http://127.0.0.1:1 AWS_ACCESS_KEY_ID=none AWS_SECRET_ACCESS_KEY=none AWS_EC2_METADATA_DISABLED=true"

// exampleRuns is keyed by the exact command line. It has every command in the
// documentation (pkg/cmd, TestDocumentedCommands), and those help examples that need
// something special.
var exampleRuns = map[string]exampleRun{
	"kubectl etcd status":         {says: "3 of 3 members"},
	"kubectl etcd status -o wide": {says: "its API server"},
	"kubectl etcd health --replay node0.log node1.log node2.log": {
		first: "for n in node0 node1 node2; do kubectl logs -n kube-system etcd-$n >$n.log; done", says: "node2  etcd started"},
	"kubectl etcd status --fail-on warning -o jsonpath='{.items[*].verdict.level}'":      {exit: 3, says: "warning"},
	"kubectl etcd health --check H02,H08 --set learner-age=5m --fail-on warning -o json": {says: `"level": "ok"`},
	"kubectl etcd health --before-upgrade 1.35":                                          {exit: 3, says: "no: don't upgrade to 1.35 now"},
	"kubectl etcd health --deep -o wide --fail-on never":                                 {env: certificatesInEnv, says: "H40"},
	"kubectl etcd tune":                                          {env: certificatesInEnv, says: "round trip"},
	"kubectl etcd tune --suggest":                                {env: certificatesInEnv, says: "heartbeat-interval"},
	"kubectl etcd tune --suggest -o patch":                       {env: certificatesInEnv, says: "CompactHashCheck"},
	"kubectl etcd tune --simulate rtt=130ms,fsync=8ms,members=5": {says: "election-timeout=1430"},
	// Without a terminal, these stop at the question. TestTuneApply goes on.
	"kubectl etcd tune --apply --dry-run":                                {exit: 2},
	"kubectl etcd tune --apply --set quota-backend-bytes=8GiB --dry-run": {exit: 2},
	"kubectl etcd backup -f snapshot.db": {
		env: certificatesInEnv, without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
	"kubectl etcd backup": {
		env: certificatesInEnv, then: "etcdutl snapshot status etcd-main-*Z.db"},
	"kubectl etcd backup -f - --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key | gzip > snapshot.db.gz": {
		then: "gzip -dc snapshot.db.gz >piped.db && etcdutl snapshot status piped.db"},
	"kubectl etcd backup -f snapshot.db.age --recipient age1…": {
		env: certificatesInEnv, says: "encrypted snapshot", then: "kubectl etcd verify snapshot.db.age --identity archive-key.txt"},
	"kubectl etcd backup --keep-last 7": {
		env: certificatesInEnv, says: "deleted", then: "etcdutl snapshot status etcd-main-*Z-*-r*.db"},
	"kubectl etcd backup -f snapshot.db --helper": {
		without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
	"kubectl etcd backup --on-node -f snapshot.db": {
		without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
	"kubectl etcd restore": {exit: 2, says: "snapshot.db"},
	"kubectl etcd restore snapshot.db --out-dir restored": {
		then: "test -f restored/node0/member/snap/db && test -f restored/node2/member/snap/db"},
	"kubectl etcd restore snapshot.db --data-dir /var/lib/etcd-new --member node0": {
		then: "test -f /var/lib/etcd-new/member/snap/db && rm -rf /var/lib/etcd-new"},
	"kubectl etcd restore snapshot.db --out-dir restored --dry-run --initial-cluster a=https://10.0.0.1:2380,b=https://10.0.0.2:2380,c=https://10.0.0.3:2380": {
		says: "plan: restore snapshot.db", then: "test ! -e restored"},
	"kubectl etcd restore snapshot.db --out-dir restored --live": {
		then: "test -f restored/node1/member/snap/db"},
	"kubectl etcd restore snapshot.db --to-revision 12345 --out-dir restored":         {exit: 1}, // the snapshot ends earlier
	"kubectl etcd restore --from-data-dir /mnt/node1/var/lib/etcd --out-dir restored": {exit: 1}, // no such disk
	"kubectl etcd keygen -f archive-key.txt": {
		without: "archive-key.txt", then: "grep -q AGE-SECRET-KEY archive-key.txt"},
	"kubectl etcd keygen --signing -f writer-key": {
		says: "ssh-ed25519 ", then: "grep -q 'BEGIN OPENSSH PRIVATE KEY' writer-key"},
	"kubectl etcd backup --archive archive --recipient age1…": {
		env: certificatesInEnv, then: "test $(ls archive/*/main/*/*.info | wc -l) = 2"},
	"kubectl etcd backup --follow --archive archive --recipient age1… --keep-within 48h --keep-daily 14": {
		env: certificatesInEnv, goesOn: true, then: "ls archive/*/main/*/*.kseg.age"},
	"kubectl etcd backup --through-api --follow --archive recording --recipient age1… --keep-within 7d": {
		goesOn: true, then: "ls recording/*/through-api/*/*.kseg.age"},
	"kubectl etcd history --archive recording --identity archive-key.txt": {first: recordOnce, says: "between"},
	"kubectl etcd tail": {
		env: certificatesInEnv, goesOn: true, says: "leases kube-system/kube-scheduler"},
	"kubectl etcd export --archive archive --identity archive-key.txt --latest -f snapshot.db": {
		without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
	"kubectl etcd export --archive archive --identity archive-key.txt --at 15m -f snapshot.db": {
		without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
	"kubectl etcd restore --archive archive --identity archive-key.txt --latest --out-dir restored --dry-run": {
		says: "plan: restore ", then: "test ! -e restored"},
	"kubectl etcd restore --archive archive --identity archive-key.txt --at 15m --out-dir restored": {
		then: "test -f restored/node1/member/snap/db"},
	"kubectl etcd verify --archive archive --identity archive-key.txt --deep":      {fresh: true, says: "is complete"},
	"kubectl etcd verify --archive archive":                                        {fresh: true},
	"kubectl etcd backups --archive archive -o wide":                               {fresh: true},
	"kubectl etcd index --archive archive --identity archive-key.txt":              {says: "is indexed"},
	"kubectl etcd prune --archive archive --keep-within 48h --keep-daily 14 --yes": {says: "nothing to prune"},
	"kubectl etcd prune --archive archive --accept-loss":                           {says: "nothing is known to be lost"},
	"kubectl etcd prune --archive archive --accept-loss --yes": {
		first: "rm archive/*/main/*/base-*", says: "the loss is accepted"},
	"kubectl etcd prune --archive archive --successor TIMELINE":                                                 {exit: 2, refuses: "is a placeholder"},
	"kubectl etcd prune --archive archive --keep-within 48h --keep-daily 7 --drop-rule keep-daily,keep-monthly": {says: "nothing to prune"},
	"kubectl etcd defrag --dry-run":                                                 {says: "3 members"},
	"kubectl etcd defrag --auto --yes --archive archive":                            {env: certificatesInEnv, says: "nothing needs to be defragmented"},
	"kubectl etcd defrag --dry-run --min-free 1GiB --min-fragmentation 30% -o json": {says: `"kind": "Defragmentation"`},
	"kubectl etcd compact --keep 5m --dry-run": {
		env: certificatesInEnv, says: "compact", age: 7 * time.Minute},
	"kubectl etcd compact --keep 5m --yes": {
		env: certificatesInEnv, says: "compact", age: 7 * time.Minute},
	"kubectl etcd compact --until 123456789 --physical --dry-run": {
		env: certificatesInEnv, says: "plan: compact"},
	"kubectl etcd defrag --compact --dry-run": {says: "delete the history"},
	"kubectl etcd alarm list":                 {says: "no alarm is active"},
	"kubectl etcd alarm disarm --dry-run":     {says: "there is no alarm to disarm"},
	"kubectl etcd alarm disarm --yes": {
		env: certificatesInEnv, says: "there is no alarm to disarm"},
	"kubectl etcd completion install": {says: "kubectl_complete-etcd", then: "kubectl_complete-etcd member remo | grep -q ^remove"},
	// Three members are healthy, none is called node3 or node9, and there is no
	// terminal to confirm at.
	"kubectl etcd member list": {says: "3 voters, quorum 2, 3 healthy: can lose 1"},
	"kubectl etcd member add node3 --peer-urls https://10.0.0.4:2380 --dry-run": {says: "add node3 as a learner"},
	"kubectl etcd member add node3 --peer-urls https://10.0.0.4:2380": {
		env: certificatesInEnv, exit: 2, says: "add node3 as a learner"},
	"kubectl etcd member promote node3 --dry-run": {exit: 1},
	"kubectl etcd member promote node3 --wait 30m": {
		env: certificatesInEnv, exit: 1},
	"kubectl etcd member remove node1 --dry-run": {says: "2 voters, quorum 2, 2 healthy: can lose 0"},
	"kubectl etcd member remove node9 --yes": {
		env: certificatesInEnv, exit: 1},
	"kubectl etcd member move-leader --dry-run": {says: "move the leadership from"},
	"kubectl etcd member move-leader node1 --yes": {
		env: certificatesInEnv, says: "ok: "},
	"kubectl etcd member replace node2 --dry-run": {exit: 1, says: "node2 answers"},
	"kubectl etcd member replace node2 --ssh root@node2": {
		exit: 1, says: "node2 answers"},
	"kubectl etcd member replace node2 --kubeadm-join": {
		env: certificatesInEnv, exit: 1, says: "node2 answers"},
	"kubectl etcd agent manifest --defrag --schedule \"17 3 * * 0\" --image IMAGE > defrag.yaml": {
		then: "kubectl --kubeconfig /etc/kubernetes/admin.conf apply --dry-run=server -f defrag.yaml"},
	"kubectl etcd agent manifest --archive s3://bucket/etcd --env-from etcd-archive --recipient age1… --keep-within 48h --image IMAGE > agent.yaml": {
		first: "kubectl etcd agent sign-key s3://bucket/etcd --yes", age: afterUndelete,
		then: "kubectl --kubeconfig /etc/kubernetes/admin.conf apply --dry-run=server -f agent.yaml && " + deleteSignKey},
	"kubectl etcd agent manifest --archive /mnt/etcd-archive --recipient age1… --keep-within 48h --image IMAGE > agent.yaml": {
		first: "kubectl etcd agent sign-key /mnt/etcd-archive --yes", then: "grep -q -- --sign-key agent.yaml && " + deleteSignKey,
		age: afterUndelete},
	"kubectl etcd agent sign-key s3://bucket/etcd --env-from etcd-archive": {exit: 1, refuses: "create that Secret first"},
	// There is no store and no agent here: TestAgentJourney has both.
	"kubectl etcd agent install s3://bucket/etcd":                      {env: noStore, exit: 1},
	"kubectl etcd agent install s3://bucket/prod --through-api":        {env: noStore, exit: 2, refuses: "--image is missing"}, // TestRecorder goes on
	"kubectl etcd undo --since 14h -n shop --identity archive-key.txt": {exit: 1},                                              // the cluster is younger
	"kubectl etcd agent install --keep-within 7d --keep-daily 30":      {exit: 2},
	"kubectl etcd agent status":                                        {exit: 3, says: "no agent backs up this etcd"},
	"kubectl etcd agent status --prove":                                {exit: 3, says: "no agent backs up this etcd"},
	"kubectl etcd agent uninstall --dry-run":                           {says: "nothing to remove"},
	"kubectl etcd undelete namespace/shop --identity archive-key.txt":  {exit: 1},
	"kubectl etcd backups":                                             {exit: 2},
	"kubectl etcd verify --identity archive-key.txt --deep":            {exit: 2},
	"kubectl etcd undelete namespace/practice":                         {exit: 1}, // TestFirstDay deletes it first
	"kubectl etcd verify --identity archive-key.txt":                   {exit: 2},
	"kubectl etcd recover --identity archive-key.txt --at 15m":         {exit: 2},
	"kubectl etcd recover --rebuild --ssh root@new --identity archive-key.txt --latest": {
		exit: 2},
	"kubectl etcd history deployment/web -n shop --archive archive --identity archive-key.txt --since 1d": {
		exit: 1, says: "no change of deployment shop/web between"}, // the archive is younger than a day
	"kubectl etcd tail --archive archive --identity archive-key.txt --since 30h --until 20h --resource events": {exit: 1},
	"kubectl etcd tail --archive archive --identity archive-key.txt --since 2h --deletes --resource deployments -n shop": {
		since: 2 * time.Hour},
	"kubectl etcd at --from-file snapshot.db -- kubectl get pods -A": {
		without: "snapshot.db", first: "kubectl etcd backup --on-node -f snapshot.db", says: "kube-apiserver-node0"},
	// There is no terminal to confirm at, and there was no recovery.
	"kubectl etcd recover --on-node snapshot.db":                         {exit: 2},
	"kubectl etcd recover snapshot.db":                                   {exit: 2},
	"kubectl etcd recover undo":                                          {exit: 2},
	"kubectl etcd recover --ssh root@node0,root@node1,root@node2":        {exit: 1, refuses: "etcd has a quorum"},
	"kubectl etcd status --ssh root@node0,root@node1,root@node2":         {says: "3 of 3 members"},
	"kubectl etcd recover status --ssh root@node0,root@node1,root@node2": {says: "node2"},
	"kubectl etcd recover status --on-node":                              {exit: 1},
	// There is no such object, nor was one deleted.
	"kubectl etcd history deployment/web -n shop":                                                   {says: "no change of deployment shop/web"},
	"kubectl etcd history deployment/web -n shop --status":                                          {says: "no change of deployment shop/web"},
	"kubectl etcd diff deployment/web -n shop --at 2m":                                              {exit: 1, age: 4 * time.Minute},
	"kubectl etcd revert configmap/settings -n shop --at 2m":                                        {exit: 1, age: 4 * time.Minute},
	"kubectl etcd history":                                                                          {},
	"kubectl etcd history -n shop":                                                                  {says: "no action was found"},
	"kubectl etcd undo 1f1gk3 --dry-run":                                                            {exit: 1}, // no action in the test cluster has this ID
	"kubectl etcd undo":                                                                             {exit: 2}, // there is no terminal to choose at
	"kubectl etcd undo --since 2m -n shop --dry-run":                                                {exit: 1, age: 4 * time.Minute},
	"kubectl etcd undo --since 2m deployments -n shop":                                              {exit: 1, age: 4 * time.Minute},
	"kubectl etcd revert deployments -n shop --at 2m":                                               {says: "nothing to do", age: 4 * time.Minute},
	"kubectl etcd undelete namespace/shop":                                                          {exit: 1},
	"kubectl etcd undelete crd/widgets.example.com deployment/web -n shop":                          {exit: 1},
	"kubectl etcd undelete":                                                                         {},
	"kubectl etcd undelete --manifest app.yaml":                                                     {exit: 2},                       // no such file
	"kubectl etcd undelete --since 2m":                                                              {exit: 1, age: 4 * time.Minute}, // nothing was deleted
	"kubectl etcd diff --at 2m":                                                                     {age: 4 * time.Minute},
	"kubectl etcd tail --since 2m --deletes":                                                        {env: certificatesInEnv, goesOn: true, age: 4 * time.Minute},
	"kubectl etcd undelete deployments -l app=web -n shop":                                          {exit: 1},
	"kubectl etcd undelete namespace/shop --archive archive --identity archive-key.txt":             {exit: 1},
	"kubectl etcd undelete namespace/shop --from-file snapshot.db":                                  {exit: 1},
	"kubectl etcd at 2m -- kubectl get pods -A":                                                     {says: "kube-apiserver-node0", age: 4 * time.Minute},
	"kubectl etcd at 14:03":                                                                         {age: 4 * time.Minute},
	"kubectl etcd at 1h --archive archive --identity archive-key.txt -- kubectl get deployments -A": {exit: 1}, // the archive doesn't go back that far
	"kubectl etcd at 2m --serve":                                                                    {goesOn: true, says: "kubectl-etcd-at-", age: 4 * time.Minute},

	"kubectl etcd status --all-contexts":              {says: "3 of 3"},
	"kubectl etcd history configmap/settings -n shop": {says: "no change of configmap shop/settings"},
	"kubectl etcd keygen -f new-key.txt":              {then: "grep -q AGE-SECRET-KEY new-key.txt"},
	// Nothing was deleted.
	"kubectl etcd undelete --archive archive --identity archive-key.txt": {fresh: true},
	// There is no agent that could get the new key.
	"kubectl etcd agent install --identity new-key.txt --recipient age1…":          {first: newKey, exit: 2},
	"kubectl etcd verify --identity new-key.txt --identity archive-key.txt --deep": {first: newKey, exit: 2},

	"kubectl etcd copy archive second --keep-within 7d --keep-monthly 12": {fresh: true, says: "is up to date", then: "ls second/*/main/*/*.kseg.age"},
	"kubectl etcd copy archive rekeyed --identity archive-key.txt --identity new-key.txt --recipient age1…": {
		first: newKey, says: "is up to date", then: "ls rekeyed/*/main/*/*.kseg.age"},

	// Only with a kubeconfig, so top reads through etcdctl.
	"kubectl etcd top":                         {says: "free pages"},
	"kubectl etcd top snapshot.db --by object": {says: "OF FILE"},
	"kubectl etcd top --archive archive --identity archive-key.txt --since 12h": {says: "GROWTH", since: 12 * time.Hour},
	// Commands from the documentation.
	"kubectl etcd tail --into archive --recipient age1…": {
		env: certificatesInEnv, goesOn: true, fresh: true, says: "segment", then: "ls archive/*/main/*/*.kseg.age"},
	"kubectl etcd version": {says: "etcd server"},
	"kubectl etcd health":  {},
	"kubectl etcd defrag":  {env: certificatesInEnv, exit: 2, says: "plan: defragment 3 members"}, // no terminal to confirm at
	"kubectl etcd backup --follow --archive /backup/etcd --recipient age1… --keep-within 48h --keep-daily 14": {
		env: certificatesInEnv, goesOn: true, then: "ls archive/*/main/*/*.kseg.age"},
	"kubectl etcd backups --archive /backup/etcd":                                                      {fresh: true, says: "can be restored up to 20"},
	"kubectl etcd tail --archive /backup/etcd --identity archive-key.txt --since 2h --deletes -n shop": {since: 2 * time.Hour},
	"kubectl etcd restore --archive /backup/etcd --identity archive-key.txt --to-revision 342 --out-dir restored --dry-run": {
		says: "plan: restore ", then: "test ! -e restored"},
	"kubectl etcd member replace node2":                           {env: certificatesInEnv, exit: 1, says: "node2 answers"},
	"kubectl-etcd status --on-node":                               {says: "3 of 3 members"},
	"kubectl-etcd backup --on-node -f snapshot.db":                {without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
	"kubectl etcd status -o jsonpath='{.items[*].verdict.level}'": {says: "ok"},
	"kubectl-etcd restore --on-node --live snapshot.db --out-dir restored": {
		then: "test -f restored/node2/member/snap/db"},
	"kubectl etcd status --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key": {
		says: "MEMBER"},
	"kubectl etcd backup -f snapshot.db --relay --relay-image registry.example.com/kubectl-etcd:v1": {
		without: "snapshot.db", then: "etcdutl snapshot status snapshot.db"},
}

// TestExamples runs every help example, and each of our commands in a fenced block of the
// documentation, in the shell of a control-plane node. They run verbatim except for
// placeholders: 10.0.0.1 after --endpoints becomes the node's own address, age1… a public
// key, IMAGE and the registry.example.com name an image, /backup/etcd an archive, 342 its
// newest revision, and 14:03 the time of two minutes ago. A new help example is run without
// being listed here; one that is listed here but appears nowhere fails the test.
func TestExamples(t *testing.T) {
	bench := newExampleBench(t)
	run := map[string]bool{}
	lines := append(helpExamples(t), typedOnPages(t)...)
	slices.SortStableFunc(lines, func(a, b string) int { return cmp.Compare(exampleRuns[a].age, exampleRuns[b].age) }) // the others fill the wait
	for _, line := range lines {
		if !run[line] {
			run[line] = true
			t.Run(line, func(t *testing.T) { bench.run(t, line, exampleRuns[line]) })
		}
	}
	for line := range exampleRuns {
		if !run[line] {
			t.Errorf("no help and no page has %s", line)
		}
	}
}

// helpExamples are the examples of every help text.
func helpExamples(t *testing.T) (lines []string) {
	t.Helper()
	for command, help := range helps(t, "") {
		examples := examplesOf(help)
		if len(examples) == 0 {
			t.Errorf("the help of kubectl etcd %s has no example", command)
		}
		lines = append(lines, examples...)
	}
	return lines
}

// typedOnPages returns the commands that readers are told to type in the documents.
// The tests of recover cover those in recovery*.md.
func typedOnPages(t *testing.T) (lines []string) {
	t.Helper()
	all, err := docs.Lines("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range all {
		if line.Typed {
			lines = append(lines, line.Text)
		}
	}
	return lines
}

var listedCommand = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +\S`)

// helps returns the output of `kubectl etcd help COMMAND` for a command and,
// recursively, the subcommands that it lists, keyed by name.
func helps(t *testing.T, command string) map[string]string {
	t.Helper()
	args := append([]string{"help"}, strings.Fields(command)...)
	got := finish(t, pluginCommand(nil, args...), args)
	got.wantExit(t, 0)
	all := map[string]string{command: got.stdout}
	before, _, parent := strings.Cut(got.stdout, "COMMAND --help shows how to use it.")
	if !parent {
		return all
	}
	_, lists, _ := strings.Cut(before, "\nExamples:\n")
	for _, match := range listedCommand.FindAllStringSubmatch(lists, -1) {
		if match[1] != "kubectl" { // such lines are examples
			maps.Copy(all, helps(t, strings.TrimSpace(command+" "+match[1])))
		}
	}
	return all
}

// examplesOf are the command lines of a help's examples.
func examplesOf(help string) (lines []string) {
	_, rest, _ := strings.Cut(help, "\nExamples:\n")
	rest = strings.ReplaceAll(rest, "\\\n    ", "") // a continued line
	for line := range strings.Lines(rest) {
		switch text := strings.TrimSpace(line); {
		case strings.HasPrefix(line, "  kubectl etcd"):
			lines = append(lines, text)
		case text != "" && !strings.HasPrefix(line, "  #"):
			return lines // the next section
		}
	}
	return lines
}

// exampleBench is a node with the plugin, and the files that examples take.
type exampleBench struct {
	node  *cluster.Node
	dir   string // on the node
	files string // on this machine
	// recipient replaces age1…, and newest replaces revision 342.
	recipient string
	newest    segment.Revision
	runs      int
}

func newExampleBench(t *testing.T) *exampleBench {
	t.Helper()
	n := node(t, "node0")
	b := &exampleBench{node: n, dir: "/var/lib/etcd/examples", files: t.TempDir()} // where the node has a folder to itself
	t.Cleanup(func() {
		if err := os.RemoveAll(n.Path(b.dir)); err != nil {
			t.Error(err)
		}
	})
	if err := os.MkdirAll(n.Path(b.dir+"/bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	copyFile(t, plugin, n.Path(b.dir+"/bin/kubectl-etcd"))
	copyFile(t, filepath.Join(sshFolder(t), "ssh"), n.Path(b.dir+"/bin/ssh"))
	for _, name := range []string{"ca.crt", "client.crt", "client.key"} {
		copyFile(t, filepath.Join(shared.Certs(), name), filepath.Join(b.files, name))
	}
	copyFile(t, takeBackup(t).Path, filepath.Join(b.files, "snapshot.db"))
	b.recipient, b.newest = exampleArchive(t, b.files)
	return b
}

// exampleArchive makes an archive of the shared cluster in a folder, and the key that
// decrypts it. By its writer's clock, the archive runs from half an hour ago to ten minutes
// ago.
func exampleArchive(t *testing.T, dir string) (recipient string, newest segment.Revision) {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "archive-key.txt"), identity.String()+"\n")
	bucket, err := store.OpenBucket(t.Context(), filepath.Join(dir, "archive"), true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	uid := kubectl(t, "get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}")
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "kubernetes-" + uid[:8], Etcd: "main"}, store.Keys{Recipients: []age.Recipient{identity.Recipient()}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var ago, segments atomic.Int64
	ago.Store(int64(30 * time.Minute))
	err = backup.Follow(ctx, backup.ArchiveOptions{
		Archive: archive, KubeSystemUID: uid, Every: time.Hour, Flush: time.Second, ScratchDir: t.TempDir(), Random: rand.Uint32,
		Sources: []etcd.Source{{Name: "etcd-node0", Client: member(t, "etcd-node0")}},
		Now:     func() time.Time { return time.Now().Add(-time.Duration(ago.Load())) },

		OnNotice: func(n backup.Notice) {
			switch {
			case n.Base != nil:
				ago.Store(int64(10 * time.Minute))
			case n.Segment != nil:
				newest = n.Segment.Summary.Last
				switch segments.Add(1) {
				case 2: // up to now: the examples may take some minutes
					ago.Store(0)
				case 4:
					cancel()
				}
			}
		},
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return identity.Recipient().String(), newest
}

// run gives an example a folder of its own.
func (b *exampleBench) run(t *testing.T, line string, how exampleRun) {
	b.runs++
	if how.age > 0 {
		time.Sleep(how.age - time.Since(sharedSince))
	}
	dir := fmt.Sprintf("%s/%d", b.dir, b.runs)
	if err := os.CopyFS(b.node.Path(dir), os.DirFS(b.files)); err != nil {
		t.Fatal(err)
	}
	if how.without != "" {
		if err := os.Remove(filepath.Join(b.node.Path(dir), how.without)); err != nil {
			t.Fatal(err)
		}
	}
	if how.first != "" {
		if out, err := b.shell(t, dir, "", strings.ReplaceAll(how.first, "age1…", b.recipient)).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", how.first, err, out)
		}
	}
	recipient := b.recipient
	if how.fresh {
		if err := os.RemoveAll(filepath.Join(b.node.Path(dir), "archive")); err != nil {
			t.Fatal(err)
		}
		recipient, _ = exampleArchive(t, b.node.Path(dir))
	}
	text := strings.ReplaceAll(line, "--endpoints https://10.0.0.1:2379", "--endpoints https://"+b.node.IP+":2379")
	text = strings.NewReplacer("age1…", recipient, "IMAGE", relayImageName, "/backup/etcd", "archive",
		"registry.example.com/kubectl-etcd:v1", relayImageName, "--to-revision 342 ", fmt.Sprintf("--to-revision %d ", b.newest)).Replace(text)
	text = strings.Replace(text, " 14:03", time.Now().Add(-2*time.Minute).Format(" 15:04:05"), 1)
	if strings.Contains(text, "--relay ") {
		loadRelayImage(t)
	}
	if old := "--until 123456789"; strings.Contains(text, old) {
		text = strings.Replace(text, old, fmt.Sprint("--until ", statusOf(t).highestRevision()-10), 1)
	}
	if how.goesOn {
		text, how.exit = "timeout --preserve-status -s INT 20 "+text, 130
	}
	if how.since > 0 && clusterAge(t) > how.since {
		how.exit = 1
	}
	got := finish(t, b.shell(t, dir, how.env, text), []string{line})
	got.wantExit(t, how.exit)
	got.wantStdout(t, how.says)
	got.wantStderr(t, how.refuses)
	if how.then != "" {
		if out, err := b.shell(t, dir, "", how.then).CombinedOutput(); err != nil {
			t.Errorf("%s\nthen %s: %v: %s", line, how.then, err, out)
		}
	}
}

// clusterAge returns how long ago kubeadm created the shared cluster, or the one that it is a copy of.
func clusterAge(t *testing.T) time.Duration {
	t.Helper()
	stamp := kubectl(t, "get", "namespace", "kube-system", "-o", "jsonpath={.metadata.creationTimestamp}")
	created, err := time.Parse(time.RFC3339, strings.TrimSpace(stamp))
	if err != nil {
		t.Fatal(err)
	}
	return time.Since(created)
}

// shell is a command line in the node's own shell, with kubeadm's own kubeconfig.
func (b *exampleBench) shell(t *testing.T, dir, env, line string) *exec.Cmd {
	t.Helper()
	c, err := b.node.Command(t.Context(), "bash", "-o", "pipefail", "-c",
		fmt.Sprintf("cd %s && export PATH=%s/bin:$PATH XDG_CACHE_HOME=%[2]s/cache %s\n%s", dir, b.dir, env, line))
	if err != nil {
		t.Fatal(err)
	}
	return c
}
