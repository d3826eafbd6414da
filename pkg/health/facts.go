package health

import (
	"cmp"
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// Facts are all facts about an etcd cluster and its surroundings, measured at about the same time.
type Facts struct {
	At     time.Time
	Sample time.Duration // between the two measurements of the metrics; 0 if there was only one
	// Members has a member for each row of Observation, in the same order.
	Members []Member
	// Kubernetes is nil if etcd was reached without it.
	Kubernetes *Kubernetes
	// WithoutKubernetes is the reason why Kubernetes is nil.
	WithoutKubernetes string
	Archive           Fact[Archive]
	// NodeAgents are the agents that were asked on their nodes, and not through Kubernetes.
	NodeAgents []Agent
	Deep       bool // expensive measurements were done, too
	// HandMade is what kubeadm upgrade would drop from each pod of the control plane.
	HandMade Fact[[]HandEdits]
	// Kubeadm has no value if kubeadm is not known to write the control plane's manifests.
	Kubeadm Fact[*Kubeadm]
	// Versions are those of the API servers that were asked, such as "v1.34.3+k3s1".
	Versions Fact[[]string]
	// Snapshots are those that the distribution takes by itself.
	Snapshots Fact[source.NativeSet]
	// System is the distribution whose files and commands the fixes name. If it is zero, they name kubeadm's.
	System distro.System
	// Observation is what kubectl etcd status judges. The checks defer to what is found there.
	Observation *Observation
}

// Member has the facts of a member, or of an etcd pod that is not in the member list.
type Member struct {
	View etcd.MemberView
	// Statuses are its answers to status requests. There are several, about a second apart, if
	// the first answers were unsteady. It is empty if the member did not answer.
	Statuses []etcd.Status
	List     Fact[[]etcd.Member] // this member's own member list
	// Before and Now are its metrics, requested Sample apart. Without a sample there is only
	// Now.
	Before, Now Fact[*etcd.Metrics]
	Vars        Fact[etcd.Vars]
	Reads       Fact[Reads]
	Clock       Fact[Clock]
	Ready       Fact[map[string]bool] // whether each check of /livez and /readyz passed, by name
	Hash        Fact[etcd.Hash]
	Pod         *discover.Pod // nil if there is none or it is unknown
	// Settings are the settings that its process uses, by flag name. Missing flags have etcd's
	// default.
	Settings Fact[map[string]string]
	// Pending has the settings whose configured value differs from the one that the process
	// uses. The text is "configured ≠ used".
	Pending map[string]string
	// PeerCertificates are the certificates of its peer port.
	PeerCertificates Fact[[]etcd.Certificate]
	// OnlyFlags means that Settings has its command line, but not its environment.
	OnlyFlags bool
}

// Name returns the name to show: the pod's, or else the member's.
func (m Member) Name() string { return cmp.Or(m.View.Pod, m.View.Name) }

// silent returns why the member did not answer, or "" if it did.
func (m Member) silent() string {
	switch {
	case m.View.Status != nil:
		return ""
	case m.View.Error != "":
		return m.View.Error
	}
	return "it does not answer"
}

// Reads has the durations of small reads through a member, over an open connection.
type Reads struct {
	Linearizable, Serializable []time.Duration // sorted
}

// Clock compares a member's clock with ours. Its clock showed At, in whole seconds, when ours was
// between Asked and Answered.
type Clock struct {
	At, Asked, Answered time.Time
}

// Kubernetes has the facts of the API servers and their cluster.
type Kubernetes struct {
	Servers []APIServer
	// OnNode means that these facts were read on nodes, so they lack the pods, and the API servers of other nodes.
	OnNode bool
	// Serves is the role of this etcd for these API servers: "main", "events", or "" if they
	// don't use it.
	Serves string
	// Uncounted has a text for each pod that looks like etcd but doesn't count as a member, with
	// the reason.
	Uncounted []string
	Podless   []discover.Podless // the API servers' other etcds that no pod runs
	// Metrics are the metrics of the API server that the kubeconfig leads to. Again reads them
	// again for a sample, and Before then has the first ones.
	Before, Metrics Fact[*etcd.Metrics]
	Again           func(ctx context.Context) Fact[*etcd.Metrics]
	Encryption      Fact[Encryption]
	Counts          Fact[map[string]int64] // number of keys by resource, for example "deployments.apps"
	Large           Fact[[]Object]         // the largest objects
	Jobs            Fact[[]BackupJob]
	Agents          []Agent
	Nodes           Fact[int]
}

// APIServer is a kube-apiserver.
type APIServer discover.APIServer

// Encryption says how the sampled Secrets are stored.
type Encryption struct {
	Sampled int
	Plain   int            // not encrypted
	By      map[string]int // number of Secrets by provider and key, for example "aescbc:v1:key1"
}

// Object is a key with the size of its value in bytes.
type Object struct {
	Key  string
	Size int64
}

// BackupJob is an object in the cluster that backs etcd up.
type BackupJob struct {
	Kind, Namespace, Name string
	LastSuccess           time.Time     // zero if it has never succeeded
	Every                 time.Duration // 0 if unknown
}

// Agent is the state of a continuous backup, as its agents report it.
type Agent struct {
	Name  string
	Level Level // Unmeasured if they can't be asked
	Text  string
	Fix   command.Text
	Age   time.Duration // of the newest state that the store has confirmed; 0 if unknown

	Archive string // its location; empty if no agent has said it
	Works   Answer // whether it stores changes, and the verdict on it doesn't fail
	Keys    Keys

	Unproven bool // no proof has passed
	ProofOff bool
	Disagree bool // they have seen members with different data
}

// Archive describes what the given archive contains of this cluster. If that can't be read, its fact has a reason, and
// the Location.
type Archive struct {
	Location    string
	LastBase    time.Time
	LastCapture time.Time     // the latest time that can be restored
	LastVerify  time.Time     // zero if it has never been verified
	Every       time.Duration // how often it is written; 0 if unknown
	Faults      int           // that the last verification has found
	// Listing and OtherCluster are the other facts for its verdict.
	Listing      verdict.Listing
	OtherCluster bool
	Files        bool // it is a folder of snapshot files
}
