package distro

import (
	"encoding/json"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Setting is a flag of etcd, without dashes. An empty value removes it.
type Setting struct{ Flag, Value string }

func (s Setting) name() string {
	return "ETCD_" + strings.ToUpper(strings.ReplaceAll(s.Flag, "-", "_"))
}

// variable returns its line in an EnvironmentFile of systemd.
func (s Setting) variable() string {
	if strings.ContainsAny(s.Value, " \t\"'\\") {
		return s.name() + "=" + strconv.Quote(s.Value)
	}
	return s.name() + "=" + s.Value
}

// inventoryNames are the flags that have a variable of their own (kubespray roles/etcd/templates/etcd.env.j2).
var inventoryNames = map[string]string{
	"heartbeat-interval": "etcd_heartbeat_interval", "election-timeout": "etcd_election_timeout",
	"quota-backend-bytes": "etcd_quota_backend_bytes", "max-request-bytes": "etcd_max_request_bytes",
	"auto-compaction-retention": "etcd_compaction_retention", "snapshot-count": "etcd_snapshot_count",
	"max-snapshots": "etcd_max_snapshots", "max-wals": "etcd_max_wals", "metrics": "etcd_metrics", "log-level": "etcd_log_level",
	"listen-metrics-urls":                         "etcd_listen_metrics_urls",
	"experimental-initial-corrupt-check":          "etcd_experimental_initial_corrupt_check",
	"experimental-watch-progress-notify-interval": "etcd_experimental_watch_progress_notify_interval",
}

// Patch is settings in the form of a distribution's own configuration.
type Patch struct {
	Where string   `json:"where"`
	Lines []string `json:"lines"`
}

// Patch returns the lines that make the settings last.
func (s System) Patch(settings []Setting) Patch {
	p := Patch{Where: s.Config(), Lines: s.lines(settings)}
	switch {
	case s.Rancher():
		p.Where = "a file in " + s.dropIns()
	case s.ID == Kubespray:
		p.Where = "group_vars/all/etcd.yml of kubespray's inventory"
	case s.ID == Talos:
		p.Where = "the machine config of the control plane"
	case p.Where == "":
		p.Where = "the environment of etcd's service"
	}
	for _, setting := range settings {
		if setting.Value == "" {
			p.Lines = append(p.Lines, "# remove "+setting.Flag+" from "+s.Place())
		}
	}
	return p
}

func (s System) inUnit() bool { return strings.Contains(s.File, "/systemd/") }

func (s System) inYAML() bool {
	return s.YAML || slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(s.File))
}

// lines returns the settings that have a value, as the configuration takes them.
func (s System) lines(settings []Setting) (lines []string) {
	var extra []string
	for _, setting := range settings {
		quoted := strconv.Quote(setting.Value)
		switch {
		case setting.Value == "":
		case s.Rancher():
			extra = append(extra, "  - "+strconv.Quote(setting.Flag+"="+setting.Value))
		case s.ID == Kubespray && inventoryNames[setting.Flag] != "":
			lines = append(lines, inventoryNames[setting.Flag]+": "+quoted)
		case s.ID == Kubespray:
			extra = append(extra, "  "+setting.name()+": "+quoted)
		case s.ID == Talos:
			extra = append(extra, "      "+setting.Flag+": "+quoted)
		case s.ID == K0s:
			extra = append(extra, "        "+setting.Flag+": "+quoted)
		case s.inUnit():
			lines = append(lines, command.Quote("--"+setting.Flag+"="+setting.Value))
		case s.inYAML():
			lines = append(lines, setting.Flag+": "+scalar(setting))
		default:
			lines = append(lines, setting.variable())
		}
	}
	if extra == nil {
		return lines
	}
	return slices.Concat(lines, map[ID][]string{
		K3s: {"etcd-arg+:"}, RKE2: {"etcd-arg+:"}, Kubespray: {"etcd_extra_vars:"},
		Talos: {"cluster:", "  etcd:", "    extraArgs:"}, K0s: {"spec:", "  storage:", "    etcd:", "      extraArgs:"},
	}[s.ID], extra)
}

// scalar quotes text, but not numbers and booleans, as etcd's config file requires.
func scalar(s Setting) string {
	_, err := strconv.ParseInt(s.Value, 10, 64)
	if err == nil && s.Flag != "auto-compaction-retention" || s.Value == "true" || s.Value == "false" {
		return s.Value
	}
	return strconv.Quote(s.Value)
}

// Restart is one member's restart with new settings.
type Restart struct {
	Machine
	Settings []Setting
}

// TuneSteps returns the steps that change settings on one machine after the other. status is the command that shows the members.
func (s System) TuneSteps(restarts []Restart, status string) (steps []command.Step) {
	for _, r := range restarts {
		step := on(s.editStep(r.Settings), r.Machine)
		step.Commands = append(step.Commands, s.Restart())
		if s.ID == Talos {
			step = here(command.Step{Commands: []string{talosctl(r.Machine, "patch", "machineconfig", "--patch", talosPatch(r.Settings)), talosctl(r.Machine, "reboot")}})
		}
		step.ID, step.Title = "restart", "Change and restart "+r.Name()
		step.Check = "Wait until all members are healthy: " + status
		if len(steps) > 0 && slices.Equal(r.Settings, restarts[0].Settings) {
			step.Why = "" // it was just said
		}
		steps = append(steps, step)
	}
	return s.whilePaused("Better set etcd's arguments in the cluster's configuration there, or new servers will lack them. ", steps)
}

// Playbook returns the command that makes the changes of the inventory on all hosts, or "". It restarts a minority at a time.
func (s System) Playbook() string {
	if s.ID != Kubespray {
		return ""
	}
	// After 2.31, roles/etcd/tasks/main.yml needs a variable that only the skipped tasks set.
	return playbook("cluster.yml", "--tags=etcd", "--limit=etcd", "--skip-tags=etcd-secrets", "-e", `{"etcd_secret_changed":false}`)
}

// editStep returns what changes the settings on one machine, without the restart.
func (s System) editStep(settings []Setting) (step command.Step) {
	switch {
	case s.Rancher():
		return s.dropInStep(settings)
	case s.ID == K0s, s.inUnit(), s.inYAML():
		step.Why = "First edit " + s.Place() + ": " + s.edits(settings) + "."
		if s.inUnit() {
			step.Why += " The flags belong into ExecStart, unless the unit sets their variables: etcd doesn't start with both."
			step.Commands = []string{"systemctl daemon-reload"}
		}
		return step
	}
	file := s.Config()
	if file == "" { // a later EnvironmentFile overrides both an earlier one and Environment
		dir := "/etc/systemd/system/" + s.Service() + ".service.d"
		file = dir + "/settings.env"
		step.Commands = []string{"mkdir -p " + command.Quote(dir), "touch " + command.Quote(file), write(dir+"/zz-settings.conf", "[Service]", "EnvironmentFile="+file), "systemctl daemon-reload"}
		step.Why = "Look at the service first: " + s.systemctl("cat") + ". If it gives etcd one of these as a flag, or a --config-file, make the change there instead: etcd doesn't start with both a flag and its variable."
	}
	for _, setting := range settings {
		step.Commands = append(step.Commands, command.Join([]string{"sed", "-i", "-e", "/^ *" + setting.name() + "=/d", "-e", "$a\\", file}))
		if setting.Value != "" {
			step.Commands = append(step.Commands, command.Join([]string{"printf", `%s\n`, setting.variable()})+" >> "+command.Quote(file))
		} else if s.Config() == "" {
			step.Why += " Remove " + setting.Flag + " wherever the service sets it."
		}
	}
	return step
}

// edits describes the changes to a file that no command of ours can edit safely.
func (s System) edits(settings []Setting) string {
	var parts []string
	for _, setting := range settings {
		if lines := s.lines([]Setting{setting}); lines != nil {
			parts = append(parts, "set "+strings.TrimSpace(lines[len(lines)-1]))
		} else {
			parts = append(parts, "remove "+setting.Flag)
		}
	}
	return strings.Join(parts, ", ")
}

// dropInStep gives each flag a file of its own, so that a later change keeps the others. The last file by name wins, and
// "+" keeps the flags of the earlier ones (k3s pkg/configfilearg).
func (s System) dropInStep(settings []Setting) command.Step {
	step := command.Step{
		Commands: []string{"mkdir -p " + command.Quote(s.dropIns())},
		Why:      "An --etcd-arg on the service's command line overrides these files. The restart includes this server's API server; its pods keep running.",
	}
	for _, setting := range settings {
		file := s.dropIns() + "/zz-etcd-" + setting.Flag + ".yaml"
		if setting.Value != "" {
			step.Commands = append(step.Commands, write(file, s.lines([]Setting{setting})...))
			continue
		}
		step.Commands = append(step.Commands, "rm -f "+command.Quote(file))
		step.Why += " First remove " + setting.Flag + " from " + s.Place() + " and in the other files of " + s.dropIns() + "."
	}
	return step
}

// talosPatch returns a strategic merge patch.
func talosPatch(settings []Setting) string {
	var args []string
	for _, setting := range settings {
		value, _ := json.Marshal(setting.Value) // a string always encodes
		if setting.Value == "" {
			value = []byte(`{"$patch":"delete"}`)
		}
		args = append(args, strconv.Quote(setting.Flag)+":"+string(value))
	}
	return `{"cluster":{"etcd":{"extraArgs":{` + strings.Join(args, ",") + `}}}}`
}
