package clitest

import (
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// KubeadmPlan returns the plan to restore a control plane.
func KubeadmPlan() restore.Plan {
	targets := []restore.Target{
		{Name: "node0", PeerURLs: []string{"https://10.0.0.10:2380"}, Dir: "/tmp/restored/node0"},
		{Name: "node1", PeerURLs: []string{"https://10.0.0.11:2380"}, Dir: "/tmp/restored/node1"},
	}
	return restore.Plan{
		Snapshot: snapshot.File{
			Path: "snapshot.db", Size: 47395667, Version: "3.7.0", Alarms: []etcd.Alarm{{Type: "NOSPACE"}},
			Contents: etcd.Contents{Revision: 184467, Keys: 4711, Kubernetes: true},
		},
		Members: targets, Build: targets, Token: "kubectl-etcd-1", Bump: restore.DefaultBump, NewRevision: 1000184467,
		Warnings: []warning.Warning{warning.Advisory(warning.State, "the snapshot holds an alarm: NOSPACE")}, DiskBytes: 3 * 47395667,
	}
}

// KubeadmMember is row i of a three-member control plane; node0 leads.
func KubeadmMember(i int) etcd.MemberView {
	node := []string{"node0", "node1", "node2"}[i]
	id := etcd.ID(0x8e9e05c52164694d) + etcd.ID(i)
	return etcd.MemberView{
		Name: node, Pod: "etcd-" + node, Node: node, Quota: 2 << 30, Lag: new(uint64),
		Member: &etcd.Member{ID: id, Name: node, PeerURLs: []string{"https://10.0.0.1" + string(rune('0'+i)) + ":2380"}},
		Status: &etcd.Status{
			ClusterID: 0xcdf818194e3a8c32, MemberID: id, Leader: 0x8e9e05c52164694d,
			Version: "3.7.3", StorageVersion: "3.7.0", Revision: 184467,
			RaftTerm: 4, RaftIndex: 220184, RaftApplied: 220184, DBSize: 47395635, DBSizeInUse: 12687769,
			Latency: time.Duration(i+1) * 1300 * time.Microsecond, At: Noon.Add(time.Duration(i) * 200 * time.Millisecond),
		},
	}
}
