package restore

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// This part of the package completes the member list of a backup with what the members' manifests say.

// Seat is a member as its manifest describes it.
type Seat struct {
	Name     string
	PeerURLs []string
	Flags    map[string]string // of etcd's command line, by name; may be nil
	Quota    int64             // 0 if it is not known, negative if there is none
}

// StoredPods returns the seats of kubeadm's etcd pods in a backup. Pods that can't be read, such as encrypted ones, are left out.
func StoredPods(file *snapshot.File) (seats []Seat) {
	for _, value := range file.EtcdPods() {
		if seat, ok := DecodePod(value); ok {
			seats = append(seats, seat)
		}
	}
	return seats
}

// DecodePod returns the seat of a stored pod, if that is one of kubeadm's etcd pods.
func DecodePod(value []byte) (Seat, bool) {
	object, err := registry.Decode(value)
	var pod corev1.Pod
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &pod) != nil {
		return Seat{}, false
	}
	return seatOf(&pod)
}

// seatOf reads only the pod itself: a configuration file that it names is on another machine.
func seatOf(pod *corev1.Pod) (Seat, bool) {
	for _, container := range pod.Spec.Containers {
		flags := discover.EtcdFlags(slices.Concat(container.Command, container.Args))
		name, peers := flags["name"], flags["initial-advertise-peer-urls"]
		if pod.Name != "etcd-"+pod.Spec.NodeName || name == "" || peers == "" || strings.Contains(name+peers, "$") || flags["config-file"] != "" {
			continue
		}
		quota := cmp.Or(flags["quota-backend-bytes"], "0")
		for _, variable := range container.Env {
			if variable.Name == "ETCD_QUOTA_BACKEND_BYTES" {
				quota = variable.Value
			}
		}
		seat := Seat{Name: name, PeerURLs: strings.Split(peers, ","), Flags: flags}
		if bytes, err := strconv.ParseInt(quota, 10, 64); err == nil {
			seat.Quota = cmp.Or(bytes, etcd.DefaultQuota)
		}
		return seat, true
	}
	return Seat{}, false
}

// seatAt returns the seat that has one of these peer URLs.
func seatAt(seats []Seat, peerURLs []string) (Seat, bool) {
	for _, seat := range seats {
		if slices.ContainsFunc(seat.PeerURLs, func(url string) bool { return slices.Contains(peerURLs, url) }) {
			return seat, true
		}
	}
	return Seat{}, false
}

// defaultPeer is the peer URL of the only member that etcdutl restores without flags. It stays in the member list.
const defaultPeer = "http://localhost:2380"

// completeSeats returns the members with the names of their seats where they have none: etcd 3.5.12 stores no name for a member
// that joined later. A member that etcdutl has restored with its defaults also gets the peer URLs of its seat.
func completeSeats(members []etcd.Member, seats []Seat) []etcd.Member {
	members = slices.Clone(members)
	for i := range members {
		m := &members[i]
		if seat, ok := seatAt(seats, m.PeerURLs); ok && m.Name == "" {
			m.Name = seat.Name
		}
		if len(members) > 1 || !slices.Equal(m.PeerURLs, []string{defaultPeer}) {
			continue
		}
		for _, seat := range seats {
			if seat.Name == m.Name || len(seats) == 1 {
				m.Name, m.PeerURLs = seat.Name, seat.PeerURLs
			}
		}
	}
	return members
}
