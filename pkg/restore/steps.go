package restore

import (
	"fmt"
	"net"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// StepOptions describes the nodes. Empty fields mean kubeadm's defaults.
type StepOptions struct {
	ManifestDir string // of static pods: /etc/kubernetes/manifests
	Manifest    string // file name of etcd's manifest without .yaml: etcd
	DataDir     string // of etcd: /var/lib/etcd
	LogDir      string // of etcd's --wal-dir; empty if the log is in DataDir
	// DataDirFlag is the value of --data-dir on etcd's command line. It distinguishes this etcd
	// from others on the same node, which are left alone. If it is empty, the steps wait until
	// every etcd on the node has stopped.
	DataDirFlag string
	HealthAddr  string // where etcd serves /health over plain HTTP: 127.0.0.1:2381
	// Copy is the command that copies a directory to a node, with {src}, {host} and {dst} as
	// placeholders: "scp -rp {src} root@{host}:{dst}".
	Copy string
	// Here is the member whose node is this machine, so its data needs no transfer; empty if there
	// is none.
	Here string
	// Kubectl is kubectl with the flags that select the cluster: "kubectl".
	Kubectl string
	// Status is the command that shows etcd's state and accepts -o jsonpath: "kubectl etcd status".
	Status string
	// RestartKubelet is the command that restarts the kubelet on a node: "systemctl restart
	// kubelet".
	RestartKubelet string
	// Quota is the --quota-backend-bytes that the manifests get; 0 leaves them as they are.
	Quota int64
}

func (o StepOptions) withDefaults() StepOptions {
	for _, d := range []struct {
		field *string
		value string
	}{
		{&o.ManifestDir, "/etc/kubernetes/manifests"},
		{&o.Manifest, "etcd"},
		{&o.DataDir, "/var/lib/etcd"},
		{&o.HealthAddr, "127.0.0.1:2381"},
		{&o.Copy, "scp -rp {src} root@{host}:{dst}"},
		{&o.Kubectl, "kubectl"},
		{&o.Status, command.New(command.Cluster, "status").String()},
		{&o.RestartKubelet, "systemctl restart kubelet"},
	} {
		if *d.field == "" {
			*d.field = d.value
		}
	}
	return o
}

// NextSteps returns all steps, in order, that switch a kubeadm cluster to the plan's data
// directories. Member names must be node names, as with kubeadm. A plan that doesn't build all
// members has no steps, because all must be switched together. joined are the control plane nodes that are known to have
// no member in the plan: they are only stopped.
//
// The static pods' --initial-cluster, --initial-cluster-state and --initial-cluster-token need no
// change: if the data directory has a log, etcd reads members, IDs and cluster ID from it
// (server/embed/etcd.go, StartEtcd asks isMemberInitialized; etcdserver/bootstrap.go,
// bootstrapClusterWithWAL).
func NextSteps(plan *Plan, options StepOptions, joined ...string) []command.Step {
	if !plan.Complete() {
		return nil
	}
	ipv6 := func(t Target) bool { return len(t.PeerURLs) > 0 && strings.Contains(t.PeerURLs[0], "//[") }
	if options.HealthAddr == "" && slices.ContainsFunc(plan.Members, ipv6) {
		options.HealthAddr = "[::1]:2381" // kubeadm's with IPv6
	}
	o := options.withDefaults()
	w := stepBuilder{
		plan: plan, StepOptions: o, nodes: names(plan.Members), joined: joined,
		fresh: o.DataDir + "/member.new-" + plan.Token,
		old:   o.DataDir + "/member.old-" + plan.Token,
		held:  path.Dir(o.ManifestDir) + "/manifests.held",
	}
	steps := []command.Step{w.copy(), w.stop(), w.stopped(), w.swap()}
	if o.LogDir != "" {
		steps = append(steps, w.swapLog())
	}
	if o.Quota > 0 {
		steps = append(steps, w.raiseQuota())
	}
	steps = append(steps, w.startEtcd(), w.serving(), w.firstAPI(), w.look())
	if len(w.nodes) > 1 {
		steps = append(steps, w.otherAPIs())
	}
	return append(steps, w.kubelets(), w.healthy(), w.discard())
}

// stepBuilder builds the steps of NextSteps.
type stepBuilder struct {
	StepOptions
	plan             *Plan
	nodes, joined    []string
	fresh, old, held string // directories on a node
}

func (w stepBuilder) everywhere(s command.Step) command.Step {
	s.Where, s.On = "every control-plane node", w.nodes
	if len(w.nodes) == 1 {
		s.Where = "node " + w.nodes[0]
	}
	return s
}

// alsoJoined is everywhere for the steps that stop the old cluster. It may have more members than the backup.
func (w stepBuilder) alsoJoined(s command.Step) command.Step {
	s.Where, s.On = "every control-plane node", slices.Concat(w.nodes, w.joined)
	return s
}

// joinedNote says what to do with the nodes that get no data.
func (w stepBuilder) joinedNote() string {
	which := "any control plane node that has joined since the backup, besides " + strings.Join(w.nodes, ", ")
	if len(w.joined) > 0 {
		which = strings.Join(w.joined, ", ") + " and any other control plane node that has joined since the backup"
	}
	return " That includes " + which + ". Such a node gets no data: leave it stopped, and afterwards reset it and join it again."
}

func (w stepBuilder) copy() command.Step {
	s := command.Step{
		ID: "copy", Title: "Copy each member's data to its node", Where: "here",
		Why:   "It is placed next to the current data, so that switching is only a rename.",
		Check: "The commands succeed.",
	}
	for _, target := range w.plan.Build {
		line := w.Copy
		if target.Name == w.Here {
			line = "test -e {dst} || { rm -rf {dst}.part && cp -rp {src} {dst}.part && mv -T {dst}.part {dst}; }"
		}
		s.Commands = append(s.Commands, strings.NewReplacer(
			"{src}", command.Quote(path.Join(target.Dir, "member")), "{host}", command.Quote(host(target)), "{dst}", command.Quote(w.fresh),
		).Replace(line))
	}
	return s
}

func (w stepBuilder) stop() command.Step {
	return w.alsoJoined(command.Step{
		ID: "stop", Title: "Stop every API server and every member of this etcd",
		Commands: []string{
			"mkdir -p " + command.Quote(w.held),
			w.moveAway("kube-apiserver"),
			w.moveAway(w.Manifest),
		},
		Why: "Do this on all nodes before you continue: an etcd that keeps running with the old data is a second cluster, " +
			"and an API server that sees both damages objects." +
			w.joinedNote() + " The kubelet stops a static pod when its manifest is gone.",
	})
}

// moveAway returns a command that moves a manifest away, unless it has already been moved.
func (w stepBuilder) moveAway(name string) string {
	from, to := w.ManifestDir+"/"+name+".yaml", w.held+"/"+name+".yaml"
	return fmt.Sprintf("test -f %[2]s || mv %[1]s %[2]s", command.Quote(from), command.Quote(to))
}

// moveBack returns a command that moves the manifest back, unless it has already been moved.
func (w stepBuilder) moveBack(name string) string {
	from, to := w.held+"/"+name+".yaml", w.ManifestDir+"/"+name+".yaml"
	return fmt.Sprintf("test -f %[2]s || mv %[1]s %[2]s", command.Quote(from), command.Quote(to))
}

// stopped finds this etcd by its command line, if that is known. The pattern doesn't match pgrep
// itself or the shell around it.
func (w stepBuilder) stopped() command.Step {
	etcd := "pgrep -x etcd"
	if w.DataDirFlag != "" {
		etcd = "pgrep -f " + command.Quote(`^([^ ]*/)?etcd( .*)? --?data-dir[= ]`+regexp.QuoteMeta(w.DataDirFlag)+`( |$)`)
	}
	check := "It succeeds within three minutes, and prints the IDs of processes that were still running. A kubelet that has not reached an API server since it started stops no pod: then kill the API server and this etcd yourself, but no other etcd. Continue only when it has succeeded on every node."
	if w.DataDirFlag == "" {
		check += " On a node that also runs another etcd, such as one for Events, it never succeeds: create the steps with --live instead."
	}
	return w.alsoJoined(command.Step{
		ID: "stopped", Title: "Check that they have stopped",
		Commands: []string{
			"timeout 180 sh -c " + command.Quote("while pgrep -x kube-apiserver || "+etcd+"; do sleep 1; done"),
		},
		Check: check,
		Why:   "A running etcd would keep writing to data that is moved away.",
	})
}

// swap returns commands that are safe to repeat, and to paste even if one of them fails: nothing is
// moved unless the new data is there. Between the two moves there is no member directory; then the
// old data's new name shows that the swap has begun.
func (w stepBuilder) swap() command.Step {
	fresh, old, member := command.Quote(w.fresh), command.Quote(w.old), command.Quote(w.DataDir+"/member")
	// an interrupted and repeated copy ends up inside the partial one
	arrived := fmt.Sprintf("test -f %s && test ! -e %s", command.Quote(w.fresh+"/snap/db"), command.Quote(w.fresh+"/member"))
	like := fmt.Sprintf(`for like in %s %s %s; do if test -e "$like"; then break; fi; done`, member, old, command.Quote(w.DataDir))
	return w.everywhere(command.Step{
		ID: "swap", Title: "Replace the old data with the new",
		Commands: []string{
			fmt.Sprintf(`{ %[1]s; } || { test ! -e %[3]s && test -e %[2]s; } || { echo "copy this node's data to it first; if a copy was interrupted, remove it before you retry: rm -rf "%[3]s >&2; false; }`, arrived, old, fresh),
			fmt.Sprintf(`test ! -e %[1]s || { %[2]s; chown -R --reference="$like" %[1]s && chmod --reference="$like" %[1]s; }`, fresh, like),
			fmt.Sprintf(`test ! -e %[1]s || { %[2]s; if command -v selinuxenabled >/dev/null && selinuxenabled; then chcon -R --reference="$like" %[1]s; fi; }`, fresh, like),
			fmt.Sprintf("test -e %[1]s || { %[2]s && if test -e %[3]s; then mv -T %[3]s %[1]s; else mkdir -m 700 %[1]s; fi; }", old, arrived, member),
			fmt.Sprintf("test ! -e %[1]s || { %[2]s && test -e %[3]s && mv -T %[1]s %[4]s && sync; }", fresh, arrived, old, member),
			fmt.Sprintf("test ! -e %s && test -e %s && test -f %s && echo switched", fresh, old, command.Quote(w.DataDir+"/member/snap/db")),
		},
		Why:   "The new data gets the owner, mode and SELinux label of the old. The old data stays next to it: to go back, stop everything again, and swap the two directories on every node.",
		Check: "The last command prints \"switched\".",
	})
}

// swapLog copies the new log from the data directory to LogDir, which may be another disk. The old log is kept with the
// old data. Like swap, it is safe to repeat, and does nothing before swap is done.
func (w stepBuilder) swapLog() command.Step {
	log, inData := command.Quote(w.LogDir), command.Quote(w.DataDir+"/member/wal")
	kept, copied := command.Quote(w.old+"/old-wal"), command.Quote(w.old+"/new-wal")
	swapped := fmt.Sprintf("test ! -e %s && test -e %s", command.Quote(w.fresh), command.Quote(w.old))
	return w.everywhere(command.Step{
		ID: "swap-log", Title: "Replace the write-ahead log in --wal-dir",
		Commands: []string{
			fmt.Sprintf("test -e %[1]s || { %[2]s && mkdir -p %[3]s && rm -rf %[1]s.part && cp -a %[3]s/. %[1]s.part && sync && mv -T %[1]s.part %[1]s; }", kept, swapped, log),
			fmt.Sprintf("test -e %[1]s || { test -e %[2]s && rm -f %[3]s/*.wal %[3]s/*.tmp && cp -a %[4]s/. %[3]s && sync && mv -T %[4]s %[1]s; }", copied, kept, log, inData),
			fmt.Sprintf("test -e %s && echo switched", copied),
		},
		Why:   "etcd reads its log only there, and doesn't start if it belongs to other data. To go back, copy it back from old-wal in the old data.",
		Check: "The last command prints \"switched\".",
	})
}

func (w stepBuilder) raiseQuota() command.Step {
	manifest, flag := command.Quote(w.held+"/"+w.Manifest+".yaml"), fmt.Sprint("--quota-backend-bytes=", w.Quota)
	return w.everywhere(command.Step{
		ID: "quota", Title: "Raise the quota in etcd's manifest",
		Commands: []string{
			fmt.Sprintf(`sed -i -e '/^ *- --quota-backend-bytes=/d' -e %s %s`, command.Quote(`s/^\( *- \)etcd$/&\n\1`+flag+"/"), manifest),
			fmt.Sprintf("grep -i quota.backend %s", manifest),
		},
		Why:   "The restored data leaves too little room in the old one.",
		Check: "The last command prints one line, with " + flag + ". Otherwise edit the file.",
	})
}

func (w stepBuilder) startEtcd() command.Step {
	return w.everywhere(command.Step{
		ID: "start-etcd", Title: "Start every member of this etcd",
		Commands: []string{w.moveBack(w.Manifest)},
		Why:      "The members in the manifests need no change: etcd reads its members from the data, and ignores its --initial flags.",
	})
}

func (w stepBuilder) serving() command.Step {
	host, port, _ := net.SplitHostPort(w.HealthAddr) // then the step fails
	ask := fmt.Sprintf(`(exec 3<>/dev/tcp/%s && printf "GET /health HTTP/1.0\r\n\r\n" >&3 && timeout 5 grep -q "\"health\":\"true\"" <&3) 2>/dev/null`, host+"/"+port)
	return w.everywhere(command.Step{
		ID: "serving", Title: "Wait until etcd serves",
		Commands: []string{"timeout 300 bash -c " + command.Quote("until "+ask+"; do sleep 1; done")},
		Check:    "It succeeds: etcd has a leader and answers.",
	})
}

func (w stepBuilder) firstAPI() command.Step {
	return command.Step{
		ID: "first-apiserver", Title: "Start one API server", Where: "node " + w.nodes[0], On: w.nodes[:1],
		Commands: []string{w.moveBack("kube-apiserver")},
		Why:      "One is enough to check the restored state, while nothing else changes it.",
	}
}

func (w stepBuilder) look() command.Step {
	return command.Step{
		ID: "look", Title: "Check the restored state", Where: "here",
		Commands: []string{
			"timeout 300 sh -c " + command.Quote("until "+w.Kubectl+" get --raw=/readyz >/dev/null 2>&1; do sleep 2; done"),
			w.Kubectl + " get nodes",
			w.Kubectl + " get pods --all-namespaces",
		},
		Check: "Objects created after the snapshot are gone, older ones are there. Connection errors are normal until a load balancer has found this API server.",
	}
}

func (w stepBuilder) otherAPIs() command.Step {
	return command.Step{
		ID: "other-apiservers", Title: "Start the other API servers",
		Where: "node " + strings.Join(w.nodes[1:], ", node "), On: w.nodes[1:],
		Commands: []string{w.moveBack("kube-apiserver")},
	}
}

func (w stepBuilder) kubelets() command.Step {
	s := w.everywhere(command.Step{
		ID: "kubelets", Title: "Restart every kubelet",
		Commands: []string{w.RestartKubelet},
		Why:      "They still remember the cluster as it was before the restore.",
	})
	s.Where = "every node, workers too"
	return s
}

// healthy counts the members instead of using the exit code of status, which accepts a quorum, and
// also fails because of warnings that a restore doesn't fix (two members, a quota).
func (w stepBuilder) healthy() command.Step {
	n := len(w.plan.Members)
	whole := fmt.Sprintf(`test "$(%s -o jsonpath="{.items[*].verdict.healthy} of {.items[*].verdict.voters}" 2>/dev/null)" = "%d of %d"`, w.Status, n, n)
	return command.Step{
		ID: "healthy", Title: "Check that all members are healthy", Where: "here",
		Commands: []string{
			"timeout 300 sh -c " + command.Quote("until "+whole+"; do sleep 2; done"),
			w.Status,
		},
		Check: fmt.Sprintf("The first command succeeds, and status shows %d of %d members.", n, n),
	}
}

// discard keeps the folder for manifests if it has other files, such as the previous manifest of a
// replaced member.
func (w stepBuilder) discard() command.Step {
	return w.everywhere(command.Step{
		ID: "discard", Title: "Later, once you are sure: delete the old data", Later: true,
		Commands: []string{"rm -rf " + command.Quote(w.old), fmt.Sprintf("test ! -e %[1]s || rmdir --ignore-fail-on-non-empty %[1]s", command.Quote(w.held))},
	})
}

// host returns the host name or address for copying to a member's node.
func host(target Target) string {
	switch name := target.Host(); {
	case name == "":
		return target.Name
	case strings.Contains(name, ":"):
		return "[" + name + "]"
	default:
		return name
	}
}

// Host returns the host of the member's first peer URL, a name or an address; empty if there is
// none.
func (t Target) Host() string {
	for _, s := range t.PeerURLs {
		if u, err := url.Parse(s); err == nil && u.Hostname() != "" {
			return u.Hostname()
		}
	}
	return ""
}
