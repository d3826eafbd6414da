package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// ErrOtherDistro means that no node of a cluster runs the etcd of k3s or RKE2.
var ErrOtherDistro = errors.New("the cluster has no server of k3s or RKE2")

// nativeCached is the resource version that an API server answers from its cache. That also works while etcd has no quorum.
const nativeCached = "0"

// object has the fields of an ETCDSnapshotFile that are used here: https://github.com/k3s-io/api/blob/main/k3s.cattle.io/v1/types.go
type object struct {
	Metadata struct {
		Name              string
		DeletionTimestamp *time.Time
	}
	Spec struct {
		SnapshotName, NodeName, Location string
		S3                               *s3Server
	}
	Status struct {
		Size         resource.Quantity
		CreationTime time.Time
		ReadyToUse   bool
	}
}

// ListNative returns the snapshots that a cluster's objects call ready.
func ListNative(ctx context.Context, core coreclient.CoreV1Interface) (NativeSet, error) {
	set, err := servers(ctx, core)
	if err != nil {
		return set, err
	}
	page, err := core.RESTClient().Get().AbsPath("/apis/k3s.cattle.io/v1/etcdsnapshotfiles").Param("resourceVersion", nativeCached).
		SetHeader("Accept", "application/json").DoRaw(ctx)
	if apierrors.IsNotFound(err) { // before the first server has added the type
		return set, nil
	}
	if err != nil {
		return set, fmt.Errorf("list etcdsnapshotfiles: %w", err)
	}
	var list struct{ Items []object }
	if err := json.Unmarshal(page, &list); err != nil {
		return set, fmt.Errorf("read etcdsnapshotfiles: %w", err)
	}
	for _, o := range list.Items {
		s := NativeSnapshot{
			Name: o.Spec.SnapshotName, Location: strings.TrimPrefix(o.Spec.Location, "file://"), Time: o.Status.CreationTime,
			Bytes: o.Status.Size.Value(), object: o.Metadata.Name, s3: o.Spec.S3,
		}
		if !s.InS3() {
			s.Node = o.Spec.NodeName
		}
		if o.Status.ReadyToUse && o.Metadata.DeletionTimestamp == nil && !s.Time.IsZero() {
			set.Snapshots = append(set.Snapshots, s)
		}
	}
	set.sort()
	return set, nil
}

// servers returns a Set without snapshots. Only a node with the role counts, because each kubelet writes its own annotations.
func servers(ctx context.Context, core coreclient.NodesGetter) (NativeSet, error) {
	nodes, err := core.Nodes().List(ctx, metav1.ListOptions{LabelSelector: "node-role.kubernetes.io/etcd", ResourceVersion: nativeCached})
	if err != nil {
		return NativeSet{}, fmt.Errorf("list the nodes: %w", err)
	}
	set := NativeSet{Servers: map[string]NativeFlags{}}
	for _, node := range nodes.Items {
		for _, id := range []distro.ID{distro.K3s, distro.RKE2} {
			args, has := node.Annotations[string(id)+".io/node-args"]
			if has || strings.Contains(node.Status.NodeInfo.KubeletVersion, "+"+string(id)) {
				set.Distro, set.Servers[node.Name] = cmp.Or(set.Distro, id), parseArgs(args)
			}
		}
	}
	if set.Distro == "" {
		return set, ErrOtherDistro
	}
	return set, nil
}

// parseArgs reads the annotation node-args, a list in JSON. The last value of a flag counts.
func parseArgs(annotation string) NativeFlags {
	var args []string
	_ = json.Unmarshal([]byte(annotation), &args) // then the defaults count
	return command.ParseFlags(args).Map()
}
