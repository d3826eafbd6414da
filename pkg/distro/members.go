package distro

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Change is a change of members. With both Old and New, a member is replaced.
type Change struct {
	Old, New *Machine
	Through  Machine // of a member that stays, and works
	Needed   bool    // the others have no quorum without Old, so it must run until it is removed
	// Strays are further servers of k3s or RKE2 that run an etcd outside the cluster. They join after New.
	Strays []Machine
	// Ours is our own command that makes the change in etcd alone, Remove the one that only removes Old, and List the one
	// that shows the members.
	Ours, Remove, List string

	Events bool      // it is a change of the etcd for Events
	Kube   []string  // the flags that lead kubectl to the cluster
	At     time.Time // now; it names the folder with the old data
}

// inPlace reports whether a member is replaced at its address.
func (c Change) inPlace() bool { return c.Old != nil && c.New != nil && c.Old.URL == c.New.URL }

// AddsOwnMembers reports whether the distribution would not use a member that another program has added.
func (s System) AddsOwnMembers() bool { return s.Known() && !s.Plain() }

// MemberSteps returns how the distribution makes a change.
func (s System) MemberSteps(c Change) (steps []command.Step) {
	switch s.ID {
	case K3s, RKE2:
		if s.Manager.Managed {
			return []command.Step{s.managersChange(c)}
		}
		return s.serverSteps(c)
	case Kubespray:
		if c.Events && c.inPlace() { // the playbooks would reset the whole host, and leave this member as it is
			return s.serviceSteps(c)
		}
		steps = playbookSteps(c)
	case Talos:
		steps = talosSteps(c)
	case K0s:
		steps = s.controllerSteps(c)
	case External:
		steps = s.serviceSteps(c)
	}
	if s.Plain() && !c.inPlace() {
		steps[len(steps)-1].Check = "On each control plane node, --etcd-servers of the API server must then name only the current members."
	}
	return steps
}

// serviceSteps leave the change to our own command.
func (s System) serviceSteps(c Change) []command.Step {
	change := here(command.Step{ID: "change", Title: "Change the member list", Commands: []string{c.Ours}})
	if c.New != nil {
		change.Why = "It prints how to start the new member: with an empty " + s.Data() + ", and ETCD_INITIAL_CLUSTER_STATE=existing in " + s.Place() + "."
	}
	if c.Old == nil || c.Needed && c.inPlace() { // a later stop would hit the new member
		return []command.Step{change}
	}
	return s.withStop(c, change)
}

// withStop returns the step that removes a member, and the one that stops it, in a safe order.
func (s System) withStop(c Change, remove command.Step) []command.Step {
	stop := s.haltStep("Stop it, if its machine still runs", "A removed member must not come back with its old data.", *c.Old)
	if c.Needed {
		return []command.Step{remove, stop}
	}
	return []command.Step{stop, remove}
}

// serverSteps relies on k3s removing the member of a deleted node (k3s pkg/etcd/member_controller.go).
func (s System) serverSteps(c Change) (steps []command.Step) {
	if c.Old != nil {
		steps = s.withStop(c, here(command.Step{
			ID: "remove", Title: "Delete its node; " + s.Name() + " then removes the member",
			Commands: []string{command.Join(slices.Concat([]string{"kubectl"}, c.Kube, []string{"delete", "node", cmp.Or(c.Old.Node, "NODE")})), c.List},
			Why:      "Kubernetes deletes the node's pods, and forgets labels that you gave it by hand.",
			Check:    "Within a minute, the list no longer has the member. If it stays because the node was gone already, remove it: " + c.Remove,
		}))
	}
	if c.New == nil {
		return steps
	}
	if !c.inPlace() {
		steps = append(steps, s.haltStep("Stop "+s.Name()+" on "+c.New.Name()+", if it runs", "It would keep using the data that is moved away.", *c.New))
	}
	if len(c.Strays) > 0 {
		stop := s.haltStep("Stop the other servers that are not in this cluster",
			"They run another etcd, and what is written there is lost when they join. If that is the data that you want to keep, don't continue.", c.Strays...)
		stop.ID = "stop-strays"
		steps = append(steps, stop)
	}
	return append(steps, s.rejoin(append([]Machine{*c.New}, c.Strays...), c.Through, strconv.FormatInt(c.At.Unix(), 10))...)
}

// playbookSteps follows kubespray's docs/operations/nodes.md. Its remove-node.yml removes a member only from the main etcd
// (kubernetes-sigs/kubespray#11143).
func playbookSteps(c Change) (steps []command.Step) {
	if c.Old != nil {
		events := " If the host also has a member of an etcd for Events, remove that first, with --etcd events."
		if c.Events {
			events = ""
			steps = append(steps, here(command.Step{
				ID: "remove-events", Title: "Remove the member of the etcd for Events", Commands: []string{c.Remove},
				Why: "The playbook removes only the host's member of the main etcd.",
			}))
		}
		steps = append(steps, here(command.Step{
			ID: "remove", Title: "Remove the host, while it is still in the inventory",
			Commands: []string{playbook("remove-node.yml", "-e", "node="+cmp.Or(c.Old.Node, "HOST"))},
			Why: "INVENTORY is your inventory file. This also resets Kubernetes on " + c.Old.Name() + ". If it is down, add -e reset_nodes=false -e allow_ungraceful_removal=true. " +
				"If it is the first of the groups etcd or kube_control_plane, move it down and run cluster.yml before." + events,
		}))
	}
	if c.New == nil {
		return append(steps, here(command.Step{ID: "update", Title: "Delete it from the inventory, and update the other hosts", Commands: []string{playbook("cluster.yml")}}))
	}
	limit := []string{"--limit=etcd,kube_control_plane", "-e", "ignore_assert_errors=yes"}
	return append(steps, here(command.Step{
		ID: "add", Title: "Put " + c.New.Name() + " at the end of the inventory's group etcd, and install it",
		Commands: []string{playbook(append([]string{"cluster.yml"}, limit...)...), playbook(append([]string{"upgrade-cluster.yml"}, limit...)...)},
		Why:      "If it is a control plane node, it belongs into kube_control_plane too. The second command updates etcd's settings on the other hosts.",
	}))
}

func talosSteps(c Change) (steps []command.Step) {
	if c.Old != nil {
		steps = append(steps, here(command.Step{
			ID: "remove", Title: "Remove the member",
			Commands: []string{talosctl(c.Through, "etcd", "members"), talosctl(c.Through, "etcd", "remove-member", cmp.Or(c.Old.ID, "ID"))},
		}))
	}
	switch {
	case c.New == nil:
	case c.inPlace():
		steps = append(steps, here(command.Step{
			ID: "join", Title: "Wipe its data; it then joins by itself", Commands: []string{wipe(*c.New)},
			Why: ownPartition + "Otherwise this deletes all of the partition EPHEMERAL. A new machine gets the control plane's machine config instead.",
		}))
	default:
		steps = append(steps, here(command.Step{
			ID: "join", Title: "Give the new machine the control plane's machine config",
			Commands: []string{talosctl(*c.New, "apply-config", "--insecure", "--file", "controlplane.yaml")},
		}))
	}
	return steps
}

func (s System) controllerSteps(c Change) (steps []command.Step) {
	if c.Old != nil {
		steps = append(steps, on(command.Step{
			ID: "remove", Title: "Remove the member",
			Commands: []string{command.Join([]string{"k0s", "etcd", "leave", "--peer-address", cmp.Or(c.Old.Address(), "ADDRESS")})},
		}, c.Through), on(command.Step{ID: "reset", Title: "Reset the controller, if it still runs", Commands: []string{"k0s stop", "k0s reset"}}, *c.Old))
	}
	if c.New == nil {
		return steps
	}
	return append(steps,
		on(command.Step{ID: "token", Title: "Create a token, and copy it to " + c.New.Name(), Commands: []string{"k0s token create --role=controller --expiry=1h > token-file"}}, c.Through),
		on(command.Step{ID: "join", Title: "Join the controller", Commands: []string{
			command.Join([]string{"k0s", "install", "controller", "--token-file", "token-file", "-c", s.Config()}), "k0s start",
		}}, *c.New))
}

// Joining is a member that was added to a plain etcd.
type Joining struct {
	Machine
	Settings []Setting // what it needs to join
	LogDir   string    // its --wal-dir, if that is outside its data directory
	Promote  string    // the command that gives it a vote; empty for a voter
}

// JoinSteps returns the steps that start the member of a plain etcd, on a machine that has the service.
func (s System) JoinSteps(j Joining) []command.Step {
	aside, data := s.Data()+"/member.before-"+j.ID, command.Quote(s.Data())
	create := "test -d " + data + " || { mkdir -p " + data + " && chown " + command.Quote("--reference="+path.Dir(s.Data())) + " " + data + "; }" // etcd may not run as root
	empty := command.Step{
		ID: "aside", Title: "Stop etcd, and move its old data away",
		Commands: []string{s.Stop(), create, moveAside(s.Data()+"/member", aside)},
		Why:      "A new member starts empty, and receives all data from the leader. A new machine first needs the service, and certificates for its address.",
	}
	if j.LogDir != "" {
		empty.Commands = append(empty.Commands, moveAside(j.LogDir, j.LogDir+".before-"+j.ID))
	}
	start := s.editStep(j.Settings)
	start.ID, start.Title = "start", "Start it as the new member"
	start.Commands = append(start.Commands, s.Launch())
	steps := []command.Step{on(empty, j.Machine), on(start, j.Machine)}
	if j.Promote != "" {
		steps = append(steps, here(command.Step{
			ID: "promote", Title: "Give it a vote", Commands: []string{j.Promote},
			Why: "It waits until the member has started and has caught up with the leader.",
		}))
	}
	return append(steps, on(command.Step{
		ID: "discard", Title: "Later, once you are sure: delete the old data", Later: true,
		Commands: []string{"rm -rf " + command.Quote(aside)},
	}, j.Machine))
}
