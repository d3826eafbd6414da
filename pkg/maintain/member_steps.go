package maintain

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Joining is a member that was added, and what it needs to start.
type Joining struct {
	Member         etcd.Member // with the name that it will have
	InitialCluster string
	Node           string // the name of its node
	Layout         Layout
	// Promote is the command that promotes it; empty for a voter.
	Promote string
	// Misleading are the nodes on which another cluster would answer it first.
	Misleading []string
}

// Layout says where a node keeps etcd's static pod. Empty fields mean kubeadm's defaults.
type Layout struct {
	ManifestDir string // /etc/kubernetes/manifests
	Manifest    string // file name of etcd's manifest without .yaml: etcd
	DataDir     string // on the node: /var/lib/etcd
	// DataDirFlag is the value of --data-dir on etcd's command line; empty if it is not set there.
	DataDirFlag string
	LogDir      string // of etcd's --wal-dir, on the node; empty if the log is in DataDir
}

func (l Layout) withDefaults() Layout {
	l.ManifestDir = cmp.Or(l.ManifestDir, "/etc/kubernetes/manifests")
	l.Manifest = cmp.Or(l.Manifest, "etcd")
	l.DataDir = cmp.Or(l.DataDir, "/var/lib/etcd")
	return l
}

// Environment returns the environment variables that the new member's etcd needs.
func (j Joining) Environment() []string {
	return []string{
		"ETCD_NAME=" + command.Quote(j.Member.Name),
		"ETCD_INITIAL_CLUSTER=" + command.Quote(j.InitialCluster),
		"ETCD_INITIAL_CLUSTER_STATE=existing",
		"ETCD_INITIAL_ADVERTISE_PEER_URLS=" + command.Quote(strings.Join(j.Member.PeerURLs, ",")),
	}
}

// NodeSteps returns the steps that start the member on a node that already has etcd's manifest, for
// example after its disk was lost or to replace its data.
func (j Joining) NodeSteps() []command.Step {
	w := joinSteps{Joining: j, Layout: j.Layout.withDefaults()}
	w.held = path.Dir(w.ManifestDir) + "/manifests.held"
	w.old = fmt.Sprintf("%s/member.before-%s", w.DataDir, j.Member.ID)
	w.before = fmt.Sprintf("%s/%s.before-%s", w.held, w.Manifest, j.Member.ID)
	var steps []command.Step
	for _, node := range j.Misleading {
		steps = append(steps, w.stopOther(node))
	}
	steps = append(steps, w.stop(), w.moveData(), w.start())
	if j.Promote != "" {
		steps = append(steps, w.promote())
	}
	return append(steps, w.discard())
}

// joinSteps builds the steps of NodeSteps.
type joinSteps struct {
	Joining
	Layout
	held        string // the folder for manifests that are moved away
	old, before string // where the previous data and manifest are kept
}

func (w joinSteps) onNode(s command.Step) command.Step {
	s.Where, s.On = "node "+w.Node, []string{w.Node}
	return s
}

func (w joinSteps) active() string { return w.ManifestDir + "/" + w.Manifest + ".yaml" }
func (w joinSteps) away() string   { return w.held + "/" + w.Manifest + ".yaml" }

// unseen is how long the kubelet may not notice that a manifest is gone: it checks at least every
// 20 s (fileCheckFrequency).
const unseen = "25 seconds ago"

// stop moves etcd's manifest away, unless that was done, and waits until etcd has stopped.
//
// A crashing etcd may have no process at this moment, and the kubelet could restart it with its old
// flags on an empty folder. So the step also waits until the kubelet must have noticed that the
// manifest is gone. Once the new member's manifest is in place, the step does nothing.
func (w joinSteps) stop() command.Step {
	active, away, etcd := command.Quote(w.active()), command.Quote(w.away()), "pgrep -x etcd"
	if w.DataDirFlag != "" {
		etcd = "pgrep -f " + command.Quote(`^([^ ]*/)?etcd( .*)? --?data-dir[= ]`+regexp.QuoteMeta(w.DataDirFlag)+`( |$)`)
	}
	return w.onNode(command.Step{
		ID: "stop", Title: "Stop etcd on that node",
		Commands: []string{
			"mkdir -p " + command.Quote(w.held),
			fmt.Sprintf(`test -e %[1]s || test -e %[2]s || mv %[3]s %[2]s`, command.Quote(w.before), away, active),
			fmt.Sprintf("test -e %s || timeout 180 sh -c %s", command.Quote(w.before), command.Quote(fmt.Sprintf(`while test -n "$(find %s -newerct "%s" 2>/dev/null)" || %s; do sleep 1; done`, away, unseen, etcd))),
		},
		Why:   "A removed member must not come back with its old data, and the kubelet may start a crashing one again for up to 25 seconds after its manifest is gone. If there is no manifest, this node was never a control plane node: join it with kubeadm, which adds the member.",
		Check: "The last command succeeds within three minutes.",
	})
}

// stopOther is stop for another cluster's etcd. It leaves a mark, so that it never stops a later member there.
func (w joinSteps) stopOther(node string) command.Step {
	w.Node, w.before = node, fmt.Sprintf("%s/.stopped-for-%s", w.held, w.Member.ID)
	step := w.stop()
	step.ID, step.Title = "stop-other", "Stop the etcd of another cluster"
	step.Commands[len(step.Commands)-1] += " && touch " + command.Quote(w.before)
	step.Why = "The new member would ask it first, and join that cluster. Replace this node's member next."
	return step
}

// moveData moves the data of the previous member away. Once the new manifest is in place, the data is
// the new member's and stays.
func (w joinSteps) moveData() command.Step {
	member, old := command.Quote(w.DataDir+"/member"), command.Quote(w.old)
	commands := []string{fmt.Sprintf("test -e %s || test -e %s || test ! -e %s || mv -T %s %s", command.Quote(w.before), old, member, member, old)}
	if w.Manifest == "etcd" { // in the manifest for events, that volume may have the main etcd's data
		commands = append(commands, w.moveFromVolume())
	}
	if w.LogDir != "" { // etcd would start as the removed member
		commands = append(commands, fmt.Sprintf("test -e %[1]s || test ! -e %[2]s || { mkdir -p %[3]s/wal && find %[2]s -maxdepth 1 -name '*.wal' -exec mv -t %[3]s/wal {} +; }",
			command.Quote(w.before), command.Quote(w.LogDir+"/"), old))
	}
	return w.onNode(command.Step{
		ID: "aside", Title: "Move its old data away", Commands: commands,
		Why: "A new member starts empty, and receives all data from the leader.",
	})
}

// moveFromVolume is for a manifest that has kubeadm's data volume somewhere else. DataDir may be known only from other nodes.
// The last step doesn't know that folder, so the command names it.
func (w joinSteps) moveFromVolume() string {
	const volume = `/^ *volumes:/ { on = 1 } $1 == "path:" { dir = $2 } on && $1 == "name:" && $2 == "etcd-data" { print dir }`
	old := "$dir/member.before-" + w.Member.ID.String()
	move := fmt.Sprintf(`test ! -e "$dir/member" || { mv -T "$dir/member" "%[1]s" && echo "later, delete %[1]s too"; }`, old)
	return fmt.Sprintf(`test -e %s || awk %s %s | while read -r dir; do case %s/ in "${dir%%/}"/*) ;; *) %s ;; esac; done`,
		command.Quote(w.before), command.Quote(volume), command.Quote(w.away()), command.Quote(w.DataDir), move)
}

// start rewrites the manifest with both flags after --data-dir, replacing existing ones, checks the
// result, and moves it into place in one step, so that the kubelet never reads half a file.
//
// Each flag must be there exactly once. etcd uses the last one: an old --initial-cluster-state=new
// would start a second, empty cluster behind this node's API server.
func (w joinSteps) start() command.Step {
	flag := "--initial-cluster=" + w.InitialCluster
	made, before, away := command.Quote(w.before+".new"), command.Quote(w.before), command.Quote(w.away())
	drop := `/^ *- ["']*--initial-cluster\(-state\)\{0,1\}=/d`
	insert := `s|^\( *- \)["']*--data-dir=.*|&\n\1` + sedText(flag) + `\n\1--initial-cluster-state=existing|`
	missing := "the manifest is not as kubeadm writes it for this member: give " + w.away() + " these flags by hand, then move it into " + w.ManifestDir + ": " + strings.Join(w.flags(), " ")
	return w.onNode(command.Step{
		ID: "start", Title: "Start it as the new member",
		Commands: []string{
			fmt.Sprintf("test -e %s || sed -e %s -e %s %s >%s", before, command.Quote(drop), command.Quote(insert), away, made),
			fmt.Sprintf("test -e %s || { %s; } || { echo %s >&2; false; }", before, strings.Join(w.finds(made), " && "), command.Quote(missing)),
			fmt.Sprintf("test -e %[1]s || { chmod --reference=%[2]s %[3]s && mv -T %[3]s %[4]s && mv -T %[2]s %[1]s; }", before, away, made, command.Quote(w.active())),
		},
		Why:   "Its command line gets " + flag + " and --initial-cluster-state=existing: etcd asks those members who it is.",
		Check: "kubelet starts etcd within a minute.",
	})
}

// flags returns the flags that etcd's command line must have.
func (w joinSteps) flags() []string {
	return []string{
		"--name=" + w.Member.Name, "--initial-advertise-peer-urls=" + strings.Join(w.Member.PeerURLs, ","),
		"--initial-cluster=" + w.InitialCluster, "--initial-cluster-state=existing",
	}
}

// finds returns commands that check that each flag is in a file exactly once.
func (w joinSteps) finds(file string) (commands []string) {
	for _, flag := range w.flags() {
		commands = append(commands, fmt.Sprintf(`test "$(grep -c %s %s)" = 1`, command.Quote(`^ *- ["']*`+basicRegexp(flag)+`["']*$`), file))
	}
	return append(commands,
		fmt.Sprintf("test \"$(grep -cE -e %s %s)\" = 2", command.Quote(`-initial-cluster(-state)?([^-a-z]|$)`), file), // and no other spelling of the flag is present
		"! grep -q -e -config-file "+file)
}

// basicRegexp quotes s for grep.
func basicRegexp(s string) string {
	return strings.NewReplacer(`\`, `\\`, `.`, `\.`, `*`, `\*`, `[`, `\[`, `^`, `\^`, `$`, `\$`).Replace(s)
}

// sedText quotes s as the replacement of sed's s command with the delimiter |.
func sedText(s string) string {
	return strings.NewReplacer(`\`, `\\`, `&`, `\&`, `|`, `\|`).Replace(s)
}

func (w joinSteps) promote() command.Step {
	return command.Step{
		ID: "promote", Title: "Give it a vote", Where: "here",
		Commands: []string{w.Promote},
		Why:      "It waits until the member has started and has caught up with the leader.",
		Check:    "The command succeeds.",
	}
}

func (w joinSteps) discard() command.Step {
	return w.onNode(command.Step{
		ID: "discard", Title: "Later, once you are sure: delete the old data", Later: true,
		Commands: []string{"rm -rf " + command.Quote(w.old) + " " + command.Quote(w.before)},
	})
}
