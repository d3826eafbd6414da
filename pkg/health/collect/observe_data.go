package collect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// probeEndpoints adds whether etcd has no namespace, although it has the flags of kubeadm's etcd on a control plane node.
func (o Observer) probeEndpoints(ctx context.Context, f *health.Observation) {
	working := f.Working()
	slices.SortStableFunc(working, func(a, b etcd.MemberView) int { return parallel.FalseFirst(b.Leads(), a.Leads()) })
	stacked := slices.ContainsFunc(working, func(m etcd.MemberView) bool { return isStacked(f.Flags[m.Source].Value) })
	late := !slices.ContainsFunc(working, func(m etcd.MemberView) bool { return f.Flags[m.Source].Reason != health.TooLate })
	if len(working) == 0 || !stacked && !late {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	client := memberOf(o.Cluster, working[0]).Client
	empty, err := lacks(ctx, client, "/registry/namespaces/")
	if empty {
		empty, err = lacks(ctx, client, keyPrefix(ctx, o.Cluster, client)+"/namespaces/")
	}
	if !stacked && err == nil && empty {
		err = errors.New("it has no namespace, and its flags, which show whether Kubernetes uses it, did not come in time")
	}
	f.Probed, f.Empty = working[0].Source, health.FactOf(empty, err)
}

// isStacked reports whether a member has the flags of kubeadm's etcd, with IPv4 or IPv6.
func isStacked(flags map[string]string) bool {
	urls := flags["listen-client-urls"] + ","
	return flags["cert-file"] == "/etc/kubernetes/pki/etcd/server.crt" && (strings.Contains(urls, "//127.0.0.1:2379,") || strings.Contains(urls, "//[::1]:2379,"))
}

// probeFromNode adds whether a member that works is empty. It prefers this node's.
func (o Observer) probeFromNode(ctx context.Context, f *health.Observation) {
	working := f.Working()
	// At its first start, etcd is empty for a while. In an outage, the API server's manifest is often moved away.
	founded := f.Node.Founded
	if f.System.ID == distro.K3s && f.Disagree {
		own := o.foundedByOwn(ctx, f)
		f.OwnKept, founded = !own.IsZero() && !own.After(founded), cmp.Or(founded, own)
	}
	hadCluster := (f.System.ID == distro.K3s || f.Kubeadm) && !founded.IsZero()
	if !hadCluster && (f.Node.APIServer == nil || !f.Kubeadm && !f.System.Plain()) || len(working) == 0 {
		return
	}
	asked := working[max(0, slices.IndexFunc(working, func(m etcd.MemberView) bool { return m.Source == f.Own }))]
	db := f.Node.Data.Database
	if asked.Source != f.Own && founded.IsZero() && (db == nil || db.Revision <= 1) { // this node may never have had a cluster
		return
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	client, prefix := memberOf(o.Cluster, asked).Client, f.Node.Prefix()
	if f.Kubeadm && f.Node.APIServer == nil {
		prefix = keyPrefix(ctx, o.Cluster, client)
	}
	f.Probed, f.Empty = asked.Source, health.FactOf(startedAnew(ctx, client, prefix, founded, f.At))
	if f.Empty.Value && f.Kubeadm && prefix != "/registry" { // in a shared etcd, those would be another cluster's objects
		anew, err := startedAnew(ctx, client, "/registry", founded, f.At)
		f.UsualPrefix = err == nil && !anew
	}
}

// foundedByOwn returns a time by which the cluster of this node's member existed, if that is left without a leader. Otherwise it returns zero.
func (o Observer) foundedByOwn(ctx context.Context, f *health.Observation) (founded time.Time) {
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own && m.Status != nil && m.Status.Leader == 0 })
	if at < 0 {
		return founded
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	var system corev1.Namespace
	stored, _, err := memberOf(o.Cluster, f.Members[at]).Client.ValueAt(ctx, f.Node.Prefix()+"/namespaces/"+metav1.NamespaceSystem, 0)
	if err != nil || !decode(stored, &system) {
		return founded
	}
	return system.CreationTimestamp.Add(time.Second)
}

// lacks reports whether etcd has no key with any of the prefixes.
func lacks(ctx context.Context, client *etcd.Client, prefixes ...string) (bool, error) {
	for _, prefix := range prefixes {
		found := false
		if err := client.Scan(ctx, prefix, 1, 1, func(etcd.KeyValue) bool { found = true; return false }); err != nil || found {
			return false, err
		}
	}
	return true, nil
}

// startedAnew reports whether etcd has started empty on a node whose cluster existed at founded. Within seconds, the API
// servers and kubelets write their own objects into such an etcd, but nobody writes those of kubeadm again.
func startedAnew(ctx context.Context, client *etcd.Client, prefix string, founded, now time.Time) (bool, error) {
	if founded.After(now) {
		return false, nil
	}
	if blank, err := lacks(ctx, client, prefix+"/namespaces/"); blank || err != nil || founded.IsZero() {
		return blank, err
	}
	var system corev1.Namespace
	stored, written, err := client.ValueAt(ctx, prefix+"/namespaces/"+metav1.NamespaceSystem, 0)
	if err != nil {
		return false, err
	}
	// kube-system can't be deleted. If it is missing, an API server is just writing the first namespaces.
	if written != 0 && (!decode(stored, &system) || system.CreationTimestamp.Unix() < founded.Unix()) {
		return false, nil
	}
	return lacks(ctx, client, prefix+"/configmaps/kube-system/kubeadm-config", prefix+"/clusterrolebindings/kubeadm:")
}

const (
	needsDeep = "needs --deep: it reads every key"
	noReader  = "no member could be read: a client certificate is needed, or none answers"
	// surveyTime ends the reading of all keys from a member that has stopped answering.
	surveyTime = 30 * time.Minute
)

// Objects reads every key once, from a member that is not the leader, if Deep is set.
func (o Observer) Objects(ctx context.Context) health.Fact[etcd.ObjectSurvey] {
	if !o.Deep {
		return health.Unknown[etcd.ObjectSurvey](needsDeep)
	}
	client := o.Cluster.Reader(ctx, o.Timeout)
	if client == nil {
		return health.Unknown[etcd.ObjectSurvey](noReader)
	}
	finding, cancel := context.WithTimeout(ctx, 2*o.Timeout) // without a quorum, it would wait
	defer cancel()
	reading, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	member := source.Spec{}.Spare(backup.Download{Client: client, Silence: max(o.Timeout, time.Minute)})
	defer member.Close(ctx) //nolint:errcheck // its snapshot was only read
	return health.FactOf(etcd.ReadObjects(reading, member.Scan, keyPrefix(finding, o.Cluster, client)))
}
