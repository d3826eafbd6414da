package distro

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Machine is where a member runs. What is not known is empty.
type Machine struct {
	Member  string // the member's name
	ID      string // the member's ID, in hexadecimal
	Node    string // its name in Kubernetes, or in kubespray's inventory
	URL     string // the member's peer URL, or else a client URL
	DataDir string // etcd's data directory there
}

// Address returns the host of its URL.
func (m Machine) Address() string {
	if u, err := url.Parse(m.URL); err == nil {
		return u.Hostname()
	}
	return ""
}

// Name returns the name to show.
func (m Machine) Name() string { return cmp.Or(m.Node, m.Address(), m.Member, "NODE") }

// reach returns what another machine calls it.
func (m Machine) reach() string { return cmp.Or(m.Address(), m.Node, "ADDRESS") }

// at returns s with the paths of a machine.
func (s System) at(m Machine) System {
	s.DataDir = cmp.Or(m.DataDir, s.DataDir)
	return s
}

// on returns a step that runs on machines.
func on(step command.Step, machines ...Machine) command.Step {
	var names []string
	step.On = nil
	for _, m := range machines {
		names, step.On = append(names, m.Name()), append(step.On, cmp.Or(m.Member, m.Name()))
	}
	step.Where = "on " + strings.Join(names, ", ")
	return step
}

// here returns a step that runs where the user is.
func here(step command.Step) command.Step {
	step.Where = "here"
	return step
}

// talosctl returns a command for a machine of Talos.
func talosctl(m Machine, args ...string) string {
	return command.Join(append([]string{"talosctl", "-n", m.reach()}, args...))
}

// ownPartition belongs to each step with wipe. The command can't always name ETCD, which older releases don't have.
const ownPartition = "If the machine config gives the volume ETCD a partition of its own, as Talos 1.14 can, write ETCD in place of EPHEMERAL. "

func wipe(m Machine) string {
	return talosctl(m, "reset", "--graceful=false", "--reboot", "--system-labels-to-wipe=EPHEMERAL")
}

// write returns the command that replaces a file by these lines.
func write(file string, lines ...string) string {
	return command.Join(append([]string{"printf", `%s\n`}, lines...)) + " > " + command.Quote(file)
}

// moveAside returns a command that renames a directory. Once that is done it does nothing, so it never takes new data.
func moveAside(dir, aside string) string {
	return "test -e " + command.Quote(aside) + " || { mkdir -p " + command.Quote(dir) + " && mv -T " + command.Quote(dir) + " " + command.Quote(aside) + "; }"
}

// db returns the directory that k3s and RKE2 must lose to join again. It also has their snapshots.
func (s System) db() string { return s.Home() + "/server/db" }

func (s System) dropIns() string { return s.Config() + ".d" }

// Halt is Stop for a server whose data is to be moved. RKE2's etcd is a pod, which outlives the service. Its script finds
// the pods by the path of their shims.
func (s System) Halt() string {
	switch {
	case s.ID != RKE2:
		return s.Stop()
	case s.Home() != (System{ID: RKE2}).Home():
		return "RKE2_DATA_DIR=" + command.Quote(s.Home()) + " rke2-killall.sh"
	}
	return "rke2-killall.sh"
}

// haltStep returns the step that halts machines.
func (s System) haltStep(title, why string, machines ...Machine) command.Step {
	step := command.Step{ID: "stop", Title: title, Why: why}
	for _, m := range machines {
		if halt := s.at(m).Halt(); !slices.Contains(step.Commands, halt) {
			step.Commands = append(step.Commands, halt)
		}
	}
	if s.ID == RKE2 {
		step.Why += " This also kills all other pods there."
	}
	return on(step, machines...)
}

// rejoin returns the steps that let servers of k3s or RKE2 join through another one, one at a time. Their old data gets
// a name that ends in tag.
func (s System) rejoin(servers []Machine, through Machine, tag string) (steps []command.Step) {
	port, file := "6443", s.dropIns()+"/zz-join.yaml"
	if s.ID == RKE2 {
		port = "9345"
	}
	why := "Never move or delete " + s.at(through).db() + " on " + through.Name() + ": the data is there. Without \"server\", a server without data would start an empty cluster. " +
		"Correct the port and the paths if yours differ, and remove a --server from the service's command line. A new machine needs the old server/token as its \"token\". " +
		"If db is a mount point, create the folder with the new name yourself, and move all of db into it. " +
		"Upgrade " + s.Name() + " first on each server where it is older than on " + through.Name() + ": an older etcd can't join."
	var later []command.Step
	for _, m := range servers {
		token, aside := s.at(m).Home()+"/server/token", s.at(m).db()+".before-"+tag
		steps = append(steps, on(command.Step{
			ID: "join", Title: "Let " + m.Name() + " join without its old data", Why: why,
			Commands: []string{
				moveAside(s.at(m).db(), aside),
				"mkdir -p " + command.Quote(s.dropIns()),
				write(file, "server: https://"+net.JoinHostPort(through.reach(), port)),
				"test ! -s " + command.Quote(token) + " || echo " + command.Quote("token-file: "+token) + " >> " + command.Quote(file),
				"test -e " + command.Quote(aside) + " && " + s.Start(), // with their old data, two servers would be a second cluster
			},
			Check: "The last command succeeds. The server is then a new member, with a new name.",
		}, m))
		later = append(later, on(command.Step{
			ID: "discard", Title: "Later, once you are sure: delete the old data", Later: true,
			Commands: []string{command.Join([]string{"rm", "-rf", aside, file})},
			Why:      "Its folder snapshots has this server's own snapshots: keep those that you need.",
		}, m))
		why = ""
	}
	return append(steps, later...)
}
