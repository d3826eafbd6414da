package check

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// system returns how the node runs etcd. It is not known for kubeadm.
func (s *State) system() distro.System {
	system := distro.Of(s.Distro)
	if system.Known() {
		system.Unit, system.File, system.DataDir = s.Unit, s.SettingsFile, s.DataDir
	}
	return system
}

// readService returns the process of the member, and whether the service that starts it runs.
func readService(proc string, system distro.System, settings discover.Settings) (etcd Process, runs bool) {
	for _, p := range discover.ListProcesses(proc, "etcd", string(system.ID)) {
		server := len(p.Argv) > 1 && (p.Argv[1] == "server" || p.Argv[1] == "controller")
		member := server && system.ID == distro.K3s || p.Program() == "etcd" && runsWith(p, settings)
		if member {
			etcd = Process{p.PID, p.Stopped()}
		}
		runs = runs || server || member
	}
	return etcd, runs
}

// runsWith reports whether an etcd has the config file, or else the data directory, in settings.
func runsWith(p discover.Process, settings discover.Settings) bool {
	flags, env := discover.EtcdFlags(p.Argv), p.Env()
	if file := cmp.Or(flags["config-file"], env["ETCD_CONFIG_FILE"]); file != "" {
		return file == settings["config-file"].Value
	}
	return cmp.Or(flags["data-dir"], env["ETCD_DATA_DIR"]) == settings["data-dir"].Value
}

// ReadJournal adds the error with which the member's service last ended. That may take seconds, so [Read] leaves it out.
func (s *State) ReadJournal(ctx context.Context, root string, timeout time.Duration) {
	if !s.system().Known() || s.Log != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	args := []string{"--unit=" + s.system().Service() + ".service", "--lines=1000", "--output=cat", "--no-pager"}
	if !s.Live {
		args = append(args, "--directory="+filepath.Join(root, "var/log/journal"))
	}
	journal, _ := exec.CommandContext(ctx, "journalctl", args...).Output() // a machine without systemd has none
	journal = journal[max(len(journal)-LogBytes, 0):]
	s.Log = lastExit(journal)
	if s.Run.Member == 0 {
		s.Run = readRun(journal)
	}
}

// systemd's own lines in a unit's journal.
var (
	starting = regexp.MustCompile(`(?m)^Starting .*\.\.\.$`)
	started  = regexp.MustCompile(`(?m)^(Started|Stopping) `)
	stopping = regexp.MustCompile(`(?m)^Stopping .*\.\.\.$`)
)

// etcd's first line, and those that show how its start has ended.
var (
	running = regexp.MustCompile(`(?m)^.*"msg":"Running: ".*$`)
	settled = regexp.MustCompile(`ready to serve client requests|failed to publish local member`)
)

// lastExit returns the error that ended a unit's last run. While that is starting, the one before counts. What a
// program says after it was told to stop is no reason.
func lastExit(journal []byte) *Exit {
	runs, over := starting.Split(string(journal), -1), started
	if len(runs) == 1 { // systemd doesn't wait for a unit of Type=simple, and so logs no such line
		runs, over = running.Split(string(journal), -1), settled
	}
	for _, run := range slices.Backward(runs[max(len(runs)-2, 0):]) {
		if exit := ReadLog(bytes.NewBufferString(stopping.Split(run, 2)[0])); exit != nil || over.MatchString(run) {
			return exit
		}
	}
	return nil
}

// start returns the command that starts the service. systemctl would wait for a quorum.
func (s *State) start() string {
	return command.Join([]string{"systemctl", "start", "--no-block", s.system().Service()})
}

// stoppedFaults returns the fault of a service that does not run.
func (s *State) stoppedFaults() []Fault {
	if !s.NoService || s.Process.PID != 0 {
		return nil
	}
	system := s.system()
	cause := fmt.Sprintf("the service %s does not run on this machine", system.Service())
	if !system.Plain() {
		cause = fmt.Sprintf("%s, which runs etcd, is stopped on this node", system.Name())
	}
	return []Fault{{Kind: NoService, Stops: true, Cause: cause,
		Fix: say("start it here: %s; if it ends again, read its log: %s", s.start(), system.Log())}}
}

// serviceLogFault is [Exit.Fault] for a member that a service starts.
func (s *State) serviceLogFault() Fault {
	system := s.system()
	f := s.Log.Fault("this node", system.Place())
	if !system.Plain() { // the words may be about any of its parts
		f.Cause = fmt.Sprintf("the log of %s on this node says: %s", system.Name(), s.Log.Text)
	}
	switch {
	case f.Kind == Address:
		f.Fix = s.addressFix()
	case f.Kind == ImageTooOld:
		f.Fix = say("install the version that ran before on this node")
	case f.Kind == PortTaken:
		f.Fix = say("stop the program that has that port on this node; this shows it: ss -ltnp")
	case f.Kind == Other && !system.Plain(): // no reason to replace the member
		f.Fix = say("correct that on this node")
	}
	if !f.Fix.IsZero() {
		f.Fix = advice.ThenRestart(f.Fix, system)
	}
	return f
}

// addressFix returns what to do if the node has lost an address that etcd listens on.
func (s *State) addressFix() advice.Action {
	place := s.system().Place()
	switch system := s.system(); {
	case !system.Known():
		place = "the manifest " + s.Manifest
	case !system.Plain(): // it chooses the address by itself, and then its member has another one
		return say("give this node its old address back")
	}
	return say("give this node its old address back").Or(say("write the new address into %s", place))
}
