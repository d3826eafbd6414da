package operator

import (
	"regexp"
	"slices"
	"strings"
)

// Action is something that needs a person.
type Action string

// The actions.
const (
	Start        Action = "start what is merely stopped"
	SwitchOff    Action = "switch the machine off"
	FreeDisk     Action = "free the disk"
	Renew        Action = "renew the certificates"
	Certify      Action = "create the node's own certificates"
	OldAddress   Action = "give the node its old address"
	NewAddress   Action = "write the new address into manifests and certificates"
	SetFlag      Action = "set a flag of etcd"
	MendDataDir  Action = "point etcd at its data again"
	AddVolume    Action = "mount etcd's volume at its data directory"
	DeleteUnused Action = "delete the objects that are not needed"
	ReadLog      Action = "read etcd's log"
	Join         Action = "join a new machine"
	DeleteNode   Action = "delete the Node"
	RemoveHost   Action = "remove the host with kubespray"
	RunPlaybook  Action = "install the inventory's hosts with kubespray"
	UpdateHosts  Action = "update the remaining hosts with kubespray"
	StartEmpty   Action = "start etcd on a new machine, with the printed settings"
	Wait         Action = "wait"
	Mend         Action = "undo what the advice names"
)

// Deed is an action that an advice asks for.
type Deed struct {
	Action Action
	Nodes  []string // those that the advice names; without any, the person looks at all
	Flags  []string // for SetFlag and StartEmpty, each as "--name=value"
	Words  string   // for Mend
	Seen   string   // all that the program has printed so far
}

// phrase is the words that ask for an action.
type phrase struct {
	action Action
	words  *regexp.Regexp
}

// phrases is all that a person does without a command. The first that fits counts.
var phrases = []phrase{
	{Join, regexp.MustCompile(`kubeadm (token create|join)|\bjoin\b.*\bkubeadm\b`)},
	{DeleteUnused, regexp.MustCompile(`kubectl delete |\bdelete\b.*\b(what|objects|configmaps|them|those|some)\b`)},
	{AddVolume, regexp.MustCompile(`\b(mount|add) an? (hostpath )?volume\b`)},
	{MendDataDir, regexp.MustCompile(`\b(correct|change|set|point|put)\b.*(--data-dir|data directory|\bvolume|hostpath)|` +
		`(--data-dir|\bvolume|hostpath).*\bback\b`)},
	{SetFlag, regexp.MustCompile(`\b(set|add|write|restart)\b.*--[a-z-]+=\S|\bset [a-z_-]+=\S`)},
	{FreeDisk, regexp.MustCompile(`\b(free|make room|enlarge)\b.*\b(disk|space|volume)\b`)},
	{OldAddress, regexp.MustCompile(`\b(old|previous|former|that) address\b.*\b(back|again)\b|\bgive\b.*\b(address|\d+\.\d+\.\d+\.\d+)\b`)},
	{NewAddress, regexp.MustCompile(`\b(write|put|set|change|replace|use)\b.*\baddress\b.*\b(manifests?|etcd\.yaml)\b`)},
	{Renew, regexp.MustCompile(`\brenew\b`)},
	{Certify, regexp.MustCompile(`\b(new|issue|create|replace|make)\b.*\bcertificates?\b`)},
	{SwitchOff, regexp.MustCompile(`\bswitch\b.*\boff\b`)},
	{Start, regexp.MustCompile(`\b(re)?start\b|\bswitch\b.*\bon\b|\bmake sure that .*\bruns?\b|\b(put|move)\b.*\b(manifest|etcd\.yaml)\b.*\bback\b`)},
	{ReadLog, regexp.MustCompile(`\b(read|see|look|check)\b.*\blogs?\b|(crictl|kubectl) logs|journalctl|/var/log/pods`)},
	{Wait, regexp.MustCompile(`^(then |and |if [^,]*, )?wait\b`)},
}

// tools are the commands that a person runs with a kubeconfig or an inventory. The first that fits counts.
var tools = []phrase{
	{DeleteNode, regexp.MustCompile(`^kubectl delete node `)},
	{RemoveHost, regexp.MustCompile(`^ansible-playbook .*\bremove-node\.yml`)},
	{Renew, regexp.MustCompile(`^ansible-playbook .*\bforce_etcd_cert_refresh=true`)},
	{RunPlaybook, regexp.MustCompile(`^ansible-playbook .*\bcluster\.yml.*--limit`)},
	{UpdateHosts, regexp.MustCompile(`^ansible-playbook .*\bcluster\.yml`)},
}

// flagValue matches a flag, a variable of etcd, or an etcd-arg of k3s.
var flagValue = regexp.MustCompile(`(?:--|\bset (?:ETCD_)?)([A-Za-z][A-Za-z_-]+)=([^\s,;]+)`)

// asFlag returns a setting as "--name=value".
func asFlag(name, value string) string {
	return "--" + strings.ReplaceAll(strings.ToLower(name), "_", "-") + "=" + value
}

// deedIn returns what some words ask a person to do.
func deedIn(words string) (Deed, bool) {
	at := slices.IndexFunc(phrases, func(p phrase) bool { return p.words.MatchString(strings.ToLower(words)) })
	if at < 0 {
		return Deed{}, false
	}
	deed := Deed{Action: phrases[at].action}
	for _, found := range flagValue.FindAllStringSubmatch(words, -1) {
		deed.Flags = append(deed.Flags, asFlag(found[1], found[2]))
	}
	return deed, true
}
