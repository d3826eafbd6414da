package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// ErrRefused means that a node can't take part. It wraps the reason, and nothing was stopped.
var ErrRefused = hint.New("nothing was changed", hint.Refusal.Say("remove the cause, then run this again: %s", rerun.Same()))

// ObstacleKind is a kind of [Obstacle]. Users type these names after --overrule, and journals store them.
type ObstacleKind string

// The kinds of obstacles.
const (
	AddressKind     ObstacleKind = "address"
	BusyPortKind    ObstacleKind = "busy-port" // another program has the port of the recovery
	CAKind          ObstacleKind = "ca"
	CertificateKind ObstacleKind = "certificate"       // it, a key or a kubeconfig is missing, damaged, or not valid now
	EncryptionKind  ObstacleKind = "encryption-config" // the file is not understood; the API server may still accept it
	FlagsKind       ObstacleKind = "flags"
	ForcedKind      ObstacleKind = "force-new-cluster"
	K3sKind         ObstacleKind = "k3s" // k3s would not start
	KubeletKind     ObstacleKind = "kubelet"
	LockKind        ObstacleKind = "lock"
	LostKind        ObstacleKind = "lost" // a member runs that is left out
	MissingKeyKind  ObstacleKind = "encryption-key"
	PeerPortKind    ObstacleKind = "peer-port" // etcd's is closed
	PortKind        ObstacleKind = "port"      // that of the recovery is closed
	QuotaKind       ObstacleKind = "quota"
	RestartKind     ObstacleKind = "restart" // [node.Restarting] is held
	SpaceKind       ObstacleKind = "space"
	VersionKind     ObstacleKind = "version"
	VolumeKind      ObstacleKind = "volume"
)

// Uncertain returns the kinds that may be wrong about an unusual node, so a user can overrule them.
func Uncertain() []ObstacleKind {
	return []ObstacleKind{CertificateKind, KubeletKind, EncryptionKind, PortKind, PeerPortKind, RestartKind, LostKind, CAKind, VersionKind, FlagsKind}
}

// Obstacle is something with which a node would not work, even if its member had good data.
type Obstacle struct {
	Kind    ObstacleKind `json:"kind"`
	Member  string       `json:"member"`
	Problem string       `json:"problem"`
	Fix     string       `json:"fix"` // what to do on the node; a command in it is at its end
}

// NewObstacle returns an obstacle without a member. [Node.Own] adds that.
func NewObstacle(kind ObstacleKind, problem, fix string) Obstacle {
	return Obstacle{Kind: kind, Problem: problem, Fix: fix}
}

// ObstacleError is [ErrRefused] for obstacles that were found in advance.
type ObstacleError struct{ Obstacles []Obstacle }

func (e *ObstacleError) Unwrap() error { return ErrRefused }

func (e *ObstacleError) Error() string {
	return ErrRefused.Error() + ": " + strings.Join(e.Problems(), "\n")
}

// Problems returns each problem once, after the members that have it.
func (e *ObstacleError) Problems() []string {
	return e.lines("%s: %s", func(o Obstacle) string { return o.Problem })
}

// Fixes returns each fix once, with the members that need it.
func (e *ObstacleError) Fixes() []string {
	return e.lines("on %s, %s", func(o Obstacle) string { return o.Fix })
}

func (e *ObstacleError) lines(format string, text func(Obstacle) string) []string {
	var texts []string
	members := map[string][]string{}
	for _, o := range e.Obstacles {
		if members[text(o)] == nil {
			texts = append(texts, text(o))
		}
		members[text(o)] = append(members[text(o)], o.Member)
	}
	for i, t := range texts {
		slices.Sort(members[t])
		texts[i] = fmt.Sprintf(format, strings.Join(slices.Compact(members[t]), ", "), t)
	}
	return texts
}
