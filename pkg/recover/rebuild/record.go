package rebuild

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// The files of a rebuild on its machine.
const (
	home        = nodecheck.Kubernetes + "/recover"
	recordFile  = home + "/rebuild.json"
	journalFile = home + "/journal.json"
	// ConfigFile has kubeadm's configuration of the node.
	ConfigFile = home + "/kubeadm.conf"
	// AdminFile is the administrator's kubeconfig.
	AdminFile = nodecheck.Kubernetes + "/admin.conf"
	// ReviewDir has the old node's other static pods. Their own files are below it, with their whole paths.
	ReviewDir = nodecheck.Kubernetes + "/review"
)

// Stage is how far a machine's rebuild has come.
type Stage int

// The stages.
const (
	Bare     Stage = iota // no rebuild has run anything, or kubeadm reset has removed it
	UnderWay              // the recovery has a plan
	Restored              // the recovery has ended with the data in place
)

// record is what a machine remembers of its rebuild. It is written before any other file.
type record struct {
	Plan  Plan      `json:"plan"`
	Began time.Time `json:"began"`
	// Authority is the CA's certificate, without its contents.
	Authority file `json:"authority"`
	// Created are the files that the machine didn't have, without their contents, and Made those that kubeadm makes.
	Created []file   `json:"created"`
	Made    []string `json:"made"`
	// Serving is the API server's certificate.
	Serving string `json:"serving"`
	Settled bool   `json:"settled,omitempty"`
	Proven  bool   `json:"proven,omitempty"`
}

// state is what a machine has of a rebuild. The record outlasts kubeadm reset, so it alone says nothing.
type state struct {
	stage   Stage
	journal *recover.Journal // may be nil
	record  *record          // nil if the stage is Bare
	// attempt is the record of a rebuild that has never served anything. Its files may be replaced.
	attempt *record
}

func (s site) state() (st state, err error) {
	r, err := node.Load(s.at(recordFile), &record{})
	if r == nil {
		return st, err
	}
	st.journal, err = recover.ReadJournal(s.at(nodecheck.Kubernetes))
	if err != nil {
		return st, err
	}
	switch j, sameCluster := st.journal, s.holds(r.Authority); {
	case j.UnderWay() && j.State.Bare && sameCluster:
		st.stage, st.record = UnderWay, r
	case j == nil, j.State.Bare && j.State.Phase != recover.Done:
		if !s.hasJoined() {
			st.attempt = r
		}
	case sameCluster && !j.UnderWay() && s.has(node.StaticPods{Kubernetes: nodecheck.Kubernetes}.Config(node.Etcd)):
		st.stage, st.record = Restored, r
	}
	return st, nil
}

// hasJoined reports whether the kubelet uses a certificate that a cluster gave it. An attempt puts one into its kubeconfig.
func (s site) hasJoined() bool {
	config, _ := os.ReadFile(s.at(kubeletFile)) // a bare machine has none
	return bytes.Contains(config, []byte(kubeletCertificate))
}

// holds reports whether the machine has a file with this digest.
func (s site) holds(f file) bool {
	if info, err := os.Stat(s.at(f.Path)); err != nil || !info.Mode().IsRegular() || info.Size() != f.Size {
		return false
	}
	data, err := os.ReadFile(s.at(f.Path))
	return err == nil && digest(data) == f.Digest
}

func digest(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
