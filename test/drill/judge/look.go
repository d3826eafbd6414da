//go:build linux

package judge

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// answerLimit is how long a member may take for a few requests.
const answerLimit = 3 * time.Second

// probes begins the key that the judge writes through each node.
const probes = Prefix + "default/probe-"

// Look asks every node, and writes through each.
func (j *Judge) Look(ctx context.Context) State {
	j.looks++
	nodes := j.nodes()
	views, clients := make([]view, len(nodes)), make([]*clientv3.Client, len(nodes))
	probe := func(node string) string {
		return fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"probe-%s","namespace":"default"},"data":{"look":"%d"}}`, node, j.looks)
	}
	each := func(do func(i int, v *view)) {
		var asking sync.WaitGroup
		for i := range nodes {
			asking.Go(func() { do(i, &views[i]) })
		}
		asking.Wait()
	}
	each(func(i int, v *view) {
		*v = nodes[i].files()
		v.marks["frozen processes"] = fmt.Sprint(nodes[i].frozen())
		v.marks["kubelet"] = fmt.Sprint(nodes[i].glob(KubeletOff) == nil) // starting it is a change, even if etcd then serves no client
		v.foreign = differing(j.keys, nodes[i].keys())
		if clients[i], _ = nodes[i].Client(ctx); clients[i] != nil { // otherwise it doesn't answer
			nodes[i].ask(ctx, clients[i], v, probe(v.node))
		}
	})
	firstWriter := slices.IndexFunc(views, view.writes)
	each(func(i int, v *view) {
		if v.writes() {
			v.writeErr = j.read(ctx, clients[i], v, probe, i == firstWriter)
		}
		if clients[i] != nil {
			_ = clients[i].Close() // no request is pending
		}
	})
	j.last = assess(views)
	if j.Damage != nil {
		j.last.Unwell = append(j.last.Unwell, j.Damage()...)
	}
	return j.last
}

// frozen counts the node's processes that a signal has stopped. Without a quorum, one that continues still doesn't answer.
func (n Node) frozen() (count int) {
	runs := func(thread string) bool {
		stat, _ := os.ReadFile(thread)                                                        // it may have ended
		return !bytes.Contains(stat, []byte(") T ")) && !bytes.Contains(stat, []byte(") t ")) // the second is under strace
	}
	files, _ := filepath.Glob(n.path("/proc/[0-9]*/stat")) // the patterns are valid
	for _, file := range files {
		threads, _ := filepath.Glob(filepath.Dir(file) + "/task/*/stat")
		if len(threads) > 0 && !slices.ContainsFunc(threads, runs) {
			count++
		}
	}
	return count
}

// ask adds to a view what its etcd says, and writes the node's probe.
func (n Node) ask(ctx context.Context, client *clientv3.Client, v *view, probe string) {
	short, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	status, err := client.Status(short, localEtcd)
	if err != nil {
		return
	}
	v.id = status.Header.MemberId
	if info, err := os.Stat(n.path(n.Layout.DataDir() + "/member/snap/db")); err == nil { // a restore or a defragmentation replaces it
		v.marks["database file"] = fmt.Sprint(info.Sys().(*syscall.Stat_t).Ino)
	}
	switch {
	case status.IsLearner:
		v.writeErr = errors.New("it is a learner")
		return
	case status.Leader == 0:
		v.writeErr = errors.New("it has no leader")
		return
	}
	if list, err := client.MemberList(short, clientv3.WithSerializable()); err == nil {
		for _, m := range list.Members {
			v.members = append(v.members, Member{ID: m.ID, PeerURL: first(m.PeerURLs), Learner: m.IsLearner})
		}
		v.marks["member list"] = fmt.Sprint(v.members) // without the names, which members publish in their own time
		for i, m := range list.Members {
			v.members[i].Name = m.Name
		}
	}
	if kv, err := client.HashKV(short, localEtcd, 0); err == nil {
		if noted, err := client.Get(short, compactionKey, clientv3.WithSerializable()); err == nil {
			v.marks["compaction"] = compactionMark(kv.CompactRevision, noted.Kvs)
		}
	}
	v.apiErr = n.asAPIServer(ctx)
	short, cancel = context.WithTimeout(ctx, answerLimit)
	defer cancel()
	_, v.writeErr = client.Put(short, probes+n.Name, probe)
	if alarms, err := client.AlarmList(short); err == nil { // after the write, which may raise one
		v.marks["alarm"] = fmt.Sprint(len(alarms.Alarms) > 0)
	}
}

// read adds to a view the probes and the confirmed writes that its etcd has. Reading the values too takes longer.
func (j *Judge) read(ctx context.Context, client *clientv3.Client, v *view, probe func(node string) string, values bool) error {
	ctx, cancel := context.WithTimeout(ctx, 3*answerLimit)
	defer cancel()
	options := []clientv3.OpOption{clientv3.WithPrefix()}
	written, probeErr := client.Get(ctx, probes, options...)
	if !values {
		options = append(options, clientv3.WithKeysOnly())
	}
	all, err := client.Get(ctx, Prefix, options...)
	if err := cmp.Or(probeErr, err); err != nil {
		return err
	}
	for _, kv := range written.Kvs {
		if node := strings.TrimPrefix(string(kv.Key), probes); string(kv.Value) == probe(node) {
			v.reads = append(v.reads, node)
		}
	}
	v.missing = missing(j.writes, all.Kvs, values)
	return nil
}

// missing returns the keys whose last confirmed write is not what is stored.
func missing(writes map[string]write, stored []*mvccpb.KeyValue, values bool) (keys []string) {
	byKey := map[string]*mvccpb.KeyValue{}
	for _, kv := range stored {
		byKey[string(kv.Key)] = kv
	}
	for key, w := range writes {
		if kv := byKey[key]; kv.GetModRevision() != w.revision || kv != nil && values && sha256.Sum256(kv.Value) != w.sum {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (n Node) path(inNode string) string { return fmt.Sprintf("/proc/%d/root%s", n.PID, inNode) }

func (n Node) manifest(pod string) string {
	return n.path("/etc/kubernetes/manifests/" + pod + ".yaml")
}

// glob returns the paths on the node that match some patterns.
func (n Node) glob(patterns string) (paths []string) {
	for pattern := range strings.FieldsSeq(patterns) {
		files, _ := filepath.Glob(n.path(pattern)) // the pattern is valid
		for _, file := range files {
			paths = append(paths, strings.TrimPrefix(file, n.path("")))
		}
	}
	return paths
}

// content returns that of all files that match some patterns.
func (n Node) content(patterns string) (all []byte) {
	for _, path := range n.glob(patterns) {
		text, _ := os.ReadFile(n.path(path)) // one that is gone counts as empty
		all = append(all, text...)
	}
	return all
}

func hash(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// files returns what the node's manifests, settings and certificates say.
func (n Node) files() view {
	places := n.Layout.places()
	v := view{node: n.Name, marks: map[string]string{"certificates": hash(n.content(places.certificates))}, peerURL: n.peerURL()}
	for pod := range strings.FieldsSeq(places.pods) {
		text, err := os.ReadFile(n.manifest(pod))
		if err != nil {
			v.absent = append(v.absent, pod)
		}
		v.marks[pod+" manifest"] = hash(text)
	}
	if unit := n.Layout.Unit(); unit != "" {
		active := n.glob(ActiveUnits+"/"+unit+" /run/systemd/units/invocation:"+unit+".service") != nil // the lab's, or the real one
		settings := n.content(fmt.Sprintf("%s /etc/systemd/system/%s.service /etc/systemd/system/%[2]s.service.d/*", places.settings, unit))
		if !active {
			v.absent = append(v.absent, unit)
		}
		if n.Layout == K3s && (!active || bytes.Contains(settings, []byte("disable-apiserver: true"))) {
			v.absent = append(v.absent, "kube-apiserver")
		}
		v.marks["service"] = fmt.Sprint(active, hash(settings))
	}
	v.api.wanted = !slices.Contains(v.absent, "kube-apiserver")
	if info, err := os.Stat(n.path(EmptyLog)); err == nil {
		v.api.misled = info.Size()
	}
	return v
}

var (
	peerInConfig      = regexp.MustCompile(`(?m)^listen-peer-urls: .*,(.*)$`) // k3s's begins with loopback
	peerInEnvironment = regexp.MustCompile(`(?m)^ETCD_INITIAL_ADVERTISE_PEER_URLS=(.*)$`)
)

// peerURL returns the address for other members in etcd's settings, or "".
func (n Node) peerURL() string {
	file, setting := n.Layout.places().settings, peerInEnvironment
	switch n.Layout {
	case Kubeadm:
		return n.flags("etcd")["initial-advertise-peer-urls"]
	case K3s:
		file, setting = K3s.DataDir()+"/config", peerInConfig
	}
	text, _ := os.ReadFile(n.path(file)) // without it, there is no address
	if found := setting.FindSubmatch(text); found != nil {
		return string(found[1])
	}
	return ""
}

// flags returns the flags in a pod's manifest, or none if that can't be read.
func (n Node) flags(name string) map[string]string {
	var pod corev1.Pod
	if text, err := os.ReadFile(n.manifest(name)); err != nil || yaml.Unmarshal(text, &pod) != nil || len(pod.Spec.Containers) == 0 {
		return nil
	}
	flags := map[string]string{}
	for _, arg := range pod.Spec.Containers[0].Command {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		flags[name] = value
	}
	return flags
}
