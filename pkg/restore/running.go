package restore

import (
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Running is what a restore takes from the cluster that it is for. The zero value means that none was asked.
type Running struct {
	Members []Target // its voters
	Highest int64    // the highest revision of any member
	Quota   Quota    // the smallest
	Seats   []Seat   // of its static pods
	// Etcd is its name, such as "main" or "events", if it is one of a control plane.
	Etcd string
}

// ReadRunning sums up what the members of a cluster have answered.
func ReadRunning(cluster discover.Cluster, overview etcd.Overview) Running {
	found := Running{Seats: seatsOf(cluster)}
	if cluster.ControlPlane {
		found.Etcd = cluster.Name
	}
	var listed []etcd.Member
	for _, view := range overview.Members {
		if view.Status != nil {
			found.Highest = max(found.Highest, view.Status.Revision)
		}
		if view.Member != nil {
			listed = append(listed, *view.Member)
		}
		found.Quota = found.Quota.Min(view.Quota, "the running "+view.Name)
	}
	for _, m := range completeSeats(listed, found.Seats) {
		if !m.Learner && m.Name != "" {
			found.Members = append(found.Members, Target{Name: m.Name, PeerURLs: m.PeerURLs})
		}
	}
	return found
}

func seatsOf(cluster discover.Cluster) (seats []Seat) {
	for _, pod := range cluster.Pods {
		seat := Seat{Name: pod.Settings["name"].Value, PeerURLs: pod.PeerURLs, Flags: map[string]string{}}
		for name, setting := range pod.Settings {
			if setting.From == discover.FromFlag {
				seat.Flags[name] = setting.Value
			}
		}
		if pod.Manifest != "" && seat.Name != "" && len(seat.PeerURLs) > 0 {
			seats = append(seats, seat)
		}
	}
	return seats
}

// Check returns an error if the answers lack what a restore needs. given are the members that the user has named.
func (r Running) Check(overview etcd.Overview, given []Target) error {
	switch {
	case r.Highest == 0:
		return withReasons("no member answers", overview)
	case overview.Disagree:
		return errors.New("its members disagree about the member list")
	case len(r.Members) == 0 && len(given) == 0:
		return withReasons("no member could list the members", overview)
	}
	return nil
}

// withReasons returns an error that also says what is wrong with each member.
func withReasons(text string, overview etcd.Overview) error {
	errs := []error{errors.New(text)}
	for _, m := range overview.Members {
		if m.Error != "" {
			errs = append(errs, fmt.Errorf("%s: %s", m.Name, m.Error))
		}
	}
	return errors.Join(errs...)
}

// OtherEtcdError refuses a snapshot of another etcd of the same control plane, because it would replace the wrong data.
type OtherEtcdError struct{ Running string }

func (e *OtherEtcdError) Error() string {
	if e.Running == "main" {
		return "the snapshot contains no namespaces, so it is not from the main etcd"
	}
	return fmt.Sprintf("the snapshot contains a whole Kubernetes cluster and %s does not, so it is from the main etcd", e.Running)
}

func (r Running) checkContents(contents etcd.Contents) error {
	main := r.Etcd == "main"
	if r.Etcd == "" || !contents.Kubernetes || main != contents.Partial {
		return nil
	}
	return &OtherEtcdError{r.Etcd}
}
