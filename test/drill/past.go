//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/lab"
)

// past is something that has happened to a cluster. It is well again afterwards.
type past struct {
	name  string
	needs needs
	live  func(*world, context.Context) error
}

// joined is the past of members that have joined one by one, as learners. That happens when the cluster starts.
const joined = "joined"

// pasts is the table that seeds choose from. An entry that is listed twice is twice as likely.
func pasts() []past {
	nothing := func(*world, context.Context) error { return nil }
	return []past{
		{joined, several, nothing},
		{joined, several, nothing},
		{"replaced", several, (*world).replaceMember},
		{"churn", anywhere, (*world).churn},
		{"quota", anywhere, func(w *world, ctx context.Context) error { return w.setQuota(ctx, w.quota+smallQuota) }},
		{"recovered", 0, (*world).recoverEarlier},
		{"undone", 0, func(w *world, ctx context.Context) error {
			if err := w.recoverEarlier(ctx); err != nil {
				return err
			}
			return w.withSSH(ctx, "recover", "undo", "--ssh", w.logins())
		}},
		{"by-hand", 0, func(w *world, ctx context.Context) error { return w.restoreByHand(ctx, w.Members > 1) }},
		{"archive", 0, (*world).startArchive},
		{"archive", 0, (*world).startArchive},
		{"snapshot", 0, (*world).takeSnapshot},
		{"encrypted", 0, (*world).encrypt},
	}
}

func pastNamed(name string) past {
	return pasts()[slices.IndexFunc(pasts(), func(p past) bool { return p.name == name })]
}

// replaceMember removes a member, and joins a new machine of the same name.
func (w *world) replaceMember(ctx context.Context) error {
	n := w.nodes[w.random.IntN(len(w.nodes))]
	if err := errors.Join(n.SwitchOff(ctx), w.install(n), w.removeMember(ctx, n)); err != nil {
		return err
	}
	return w.join(ctx, n)
}

// removeMember removes the member at a node's address, if the judge has seen one.
func (w *world) removeMember(ctx context.Context, n *node) error {
	members := w.judge.Last().Members
	at := slices.IndexFunc(members, func(m judge.Member) bool { return m.PeerURL == n.lab.PeerURL() })
	if at < 0 {
		return nil
	}
	return w.sponsor(n).at(ctx, "remove "+n.name, func(ctx context.Context, client *clientv3.Client) error {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // a leader that has just gone doesn't answer
		defer cancel()
		if _, err := client.MemberRemove(ctx, members[at].ID); err != nil && !strings.Contains(err.Error(), "member not found") {
			return err
		}
		return nil
	})
}

// encrypt turns on encryption at rest, and stores a Secret.
func (w *world) encrypt(ctx context.Context) error {
	var nodes []*lab.Node
	old := map[*node]int{}
	for _, n := range w.nodes {
		nodes, old[n] = append(nodes, n.lab), n.pidOf(lab.APIServer)
	}
	if err := w.lab.Encrypt(nodes); err != nil {
		return err
	}
	for n, pid := range old { // a failure that is meant for the API server must hit the new one
		within(settleLimit, func() bool { return pid == 0 || !slices.Contains([]int{0, pid}, n.pidOf(lab.APIServer)) })
	}
	secret := &corev1.Secret{ObjectMeta: lab.Meta("shop", "password"), Data: map[string][]byte{"password": []byte("swordfish")}}
	return w.writer().at(ctx, "store a Secret", func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Put(ctx, "/registry/secrets/shop/password", w.lab.Seal(secret))
		return err
	})
}

// largeObject is the size of the objects with which a drill fills etcd.
const largeObject = 100 << 10

// churn writes more than the quota, and compacts and defragments in time.
//
// A member that joins later would replay all of that at once, and run full. In a real cluster the log is short compared
// with the quota. So the lab's members take snapshots meanwhile, and forget the log when they restart.
func (w *world) churn(ctx context.Context) error {
	snapshotEvery := func(entries int) func(context.Context) error {
		return func(ctx context.Context) error {
			if w.lab == nil {
				return nil
			}
			return offline(ctx, w.nodes, func(n *node) error { return n.setFlags(fmt.Sprint("--snapshot-count=", entries)) })
		}
	}
	return inOrder(ctx, snapshotEvery(10), w.awaitWell, w.overwrite, snapshotEvery(10000))
}

func (w *world) overwrite(ctx context.Context) error {
	for range 3 {
		i := 0 // a second try goes on from here, because twice as much would not fit
		if err := w.writer().at(ctx, "churn", func(ctx context.Context, client *clientv3.Client) error {
			for ; i < smallQuota/2/largeObject; i++ {
				key, value := w.configMap("shop", fmt.Sprint("cache-", i%2), largeObject)
				if _, err := w.judge.Put(ctx, client, key, value); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return err
		}
		w.awaitArchive(ctx) // a real cluster takes minutes for this
		if err := inOrder(ctx, w.compact, w.shrink); err != nil {
			return err
		}
	}
	return nil
}

// shrink defragments each member until it has room for the next writes. Its compaction may still be running.
func (w *world) shrink(ctx context.Context) error {
	return each(w.nodes, func(n *node) error {
		return n.at(ctx, "shrink", func(ctx context.Context, client *clientv3.Client) error {
			if _, err := client.Defragment(ctx, client.Endpoints()[0]); err != nil {
				return err
			}
			status, err := client.Status(ctx, client.Endpoints()[0])
			if err == nil && status.DbSize > smallQuota/4 {
				return fmt.Errorf("the database still has %d bytes", status.DbSize)
			}
			return err
		})
	})
}

// compact deletes all history, and waits until every member has.
func (w *world) compact(ctx context.Context) error {
	err := w.writer().at(ctx, "compact", func(ctx context.Context, client *clientv3.Client) error {
		now, err := client.Get(ctx, "/")
		if err != nil {
			return err
		}
		if _, err = client.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical()); err != nil && !strings.Contains(err.Error(), "has been compacted") {
			return err
		}
		return nil
	})
	time.Sleep(time.Second) // only the member that was asked reports its end
	return err
}

func (w *world) defragment(ctx context.Context) error {
	return each(w.nodes, func(n *node) error {
		return n.at(ctx, "defragment", func(ctx context.Context, client *clientv3.Client) error {
			_, err := client.Defragment(ctx, client.Endpoints()[0])
			return err
		})
	})
}

// logins returns the value of --ssh for the nodes of all members.
func (w *world) logins() string {
	var all []string
	for _, m := range w.judge.Last().Members {
		all = append(all, "root@"+m.Node)
	}
	slices.Sort(all)
	return strings.Join(all, ",")
}

// withSSH lets somebody who has SSH run a command on the laptop.
func (w *world) withSSH(ctx context.Context, args ...string) error {
	defer func(had bool) { w.operator.SSH = had }(w.operator.SSH)
	w.operator.SSH = true
	return w.operator.Run(ctx, "", args...)
}

// recoverEarlier recovers the cluster from a snapshot that has all writes.
func (w *world) recoverEarlier(ctx context.Context) error {
	const file = lab.Shared + "/earlier.db"
	if err := w.saveSnapshot(ctx, file); err != nil {
		return err
	}
	return w.withSSH(ctx, "recover", file, "--ssh", w.logins())
}

// restoreByHand restores every node with etcdutl, without raising the revision. Unless it names the members, each is
// "default" at http://localhost:2380. k3s has a way of its own.
func (w *world) restoreByHand(ctx context.Context, named bool) error {
	const file = lab.Shared + "/by-hand.db"
	if err := w.saveSnapshot(ctx, file); err != nil {
		return err
	}
	if w.Layout == judge.K3s {
		return w.resetCluster(ctx, file, named)
	}
	return offline(ctx, w.nodes, func(n *node) error {
		data := n.lab.DataDir()
		args := []string{"snapshot", "restore", file, "--data-dir=" + data + ".restored"}
		if named {
			args = append(args, "--name="+n.lab.MemberName(), "--initial-advertise-peer-urls="+n.lab.PeerURL(), initialCluster(w.nodes))
		}
		// etcdutl is of the cluster's version, which is that of its oldest member.
		older, _, _ := strings.Cut(w.Etcd, "+")
		if out, err := w.laptop(ctx, lab.Bin+"/etcdutl-"+older[:3], args...).CombinedOutput(); err != nil {
			return fmt.Errorf("etcdutl: %w: %s", err, out)
		}
		return errors.Join(os.RemoveAll(data), os.Rename(data+".restored", data))
	})
}

// resetCluster restores as k3s's documentation teaches: on the first server, which the others then join with their data
// deleted. Unless they are to join, each restores for itself.
func (w *world) resetCluster(ctx context.Context, file string, join bool) error {
	if err := each(w.nodes, func(n *node) error { return n.systemctl(ctx, "stop") }); err != nil {
		return err
	}
	first := w.nodes[0]
	return each(w.nodes, func(n *node) error {
		if n != first && join {
			return errors.Join(n.lab.Configure(n.version, initialCluster(w.nodes[:1])), n.run(ctx, "rm -r /var/lib/rancher/k3s/server/db && systemctl start k3s"))
		}
		return n.run(ctx, "k3s server --cluster-reset --server= --cluster-reset-restore-path="+file+" && systemctl start k3s")
	})
}
