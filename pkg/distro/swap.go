package distro

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Swap is what the steps that give a plain etcd new data directories need to know.
type Swap struct {
	Machines []Machine
	APINodes []string // the nodes of the API servers; may be empty
	Quota    int64    // to set; 0 leaves it as it is
}

// SwapSteps turns the steps for static pods into those for a service, whose machines need not be nodes. What copies and
// replaces the data stays as it is.
func (s System) SwapSteps(usual []command.Step, w Swap) (steps []command.Step) {
	for _, step := range usual {
		switch step.ID {
		case "copy":
			step.Title = "Copy each member's data to its machine"
			steps = append(steps, on(s.dataCheck(), w.Machines...), step)
		case "stop":
			steps = append(steps, w.apiServers("stop-apiservers", "Stop every API server", true), on(command.Step{
				ID: "stop", Title: "Stop every member", Commands: []string{s.Stop()},
				Why: "Do this on all machines before you continue, also on any that has joined since the backup: " +
					"an etcd that keeps running with the old data is a second cluster.",
			}, w.Machines...))
		case "swap", "swap-log":
			steps = append(steps, on(step, w.Machines...))
		case "start-etcd":
			steps = append(steps, s.startSteps(w)...)
		case "first-apiserver":
			steps = append(steps, w.apiServers("apiservers", "Start the API servers", false))
		case "kubelets": // a member's machine may have none
			step.On = w.apiNodes()
			steps = append(steps, step)
		case "look", "healthy":
			steps = append(steps, step)
		case "discard":
			step.Commands = step.Commands[:1]
			steps = append(steps, on(step, w.Machines...))
		}
	}
	return steps
}

// dataCheck is needed because only a member's own machine shows where its data is.
func (s System) dataCheck() command.Step {
	step := command.Step{
		ID: "check", Title: "Check that etcd keeps its data in " + s.Data(), Commands: []string{"test -d " + command.Quote(s.Data()), s.systemctl("cat")},
		Why:   "If it doesn't, or if it has a --wal-dir that no step names, run this restore on one of these machines with --live --on-node: the steps then have its paths.",
		Check: "The folder exists, and the service's settings name no other.",
	}
	if s.Config() != "" && !s.inUnit() {
		step.Commands[1] = command.Join([]string{"grep", "-iE", "(data|wal).dir", s.Config()})
	}
	return step
}

func (s System) startSteps(w Swap) (steps []command.Step) {
	if w.Quota > 0 {
		quota := s.editStep([]Setting{{"quota-backend-bytes", strconv.FormatInt(w.Quota, 10)}})
		quota.ID, quota.Title = "quota", "Raise the quota, which is too small for the restored data"
		steps = append(steps, on(quota, w.Machines...))
	}
	return append(steps, on(command.Step{
		ID: "start-etcd", Title: "Start every member", Commands: []string{s.Launch()},
		Why: "Its settings need no change: etcd reads its members from the data. Without --no-block, the first start would wait for the others.",
	}, w.Machines...), on(command.Step{
		ID: "serving", Title: "Wait until etcd serves",
		Commands: []string{"timeout 300 sh -c " + command.Quote("until "+s.systemctl("is-active", "--quiet")+"; do sleep 1; done")},
		Check:    "It succeeds. Otherwise read the log: " + s.Log(),
	}, w.Machines...))
}

func (w Swap) apiNodes() []string {
	if len(w.APINodes) == 0 {
		return []string{"CONTROL-PLANE-NODE"}
	}
	return slices.Clone(w.APINodes)
}

// apiServers returns the step that stops the API servers, or starts them again.
func (w Swap) apiServers(id, title string, stop bool) command.Step {
	const active, held = "/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/kubernetes/kube-apiserver.yaml.held"
	step := command.Step{
		ID: id, Title: title, Where: "every control-plane node", On: w.apiNodes(),
		Commands: []string{"test -f " + active + " || " + command.Join([]string{"mv", held, active})},
		Why:      "If a service runs it instead of a static pod: systemctl start kube-apiserver",
	}
	if len(w.APINodes) > 0 {
		step.Where += ": " + strings.Join(w.APINodes, ", ")
	}
	if stop {
		step.Commands = []string{"test ! -f " + active + " || " + command.Join([]string{"mv", active, held}), "timeout 180 sh -c 'while pgrep -x kube-apiserver; do sleep 1; done'"}
		step.Why = "One that keeps running would serve its old cache, and damage objects. If a service runs it instead of a static pod: systemctl stop kube-apiserver"
		step.Check = "The last command succeeds within three minutes, on every node."
	}
	return step
}
