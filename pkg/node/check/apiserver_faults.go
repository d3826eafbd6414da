package check

import (
	"bytes"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Within these times an API server logs an error again, if it lasts: its cache lists anew, and it compacts.
const (
	relistsWithin  = 70 * time.Second
	compactsWithin = 6 * time.Minute
)

// readLog keeps only times, because the lines name objects. log is in the format of CRI.
func (a *APIServer) readLog(log []byte) {
	for line := range bytes.Lines(log) {
		stamp, text, _ := bytes.Cut(line, []byte(" "))
		has := func(words ...string) bool {
			return slices.ContainsFunc(words, func(w string) bool { return bytes.Contains(text, []byte(w)) })
		}
		at, _ := time.Parse(time.RFC3339Nano, string(stamp)) // without a time, it is out of date
		switch {
		case has("storage compression"): // from Kubernetes 1.38 on, it is a transformer too, and no key helps
		case has("unable to transform key", "identity transformer tried to read encrypted data", // k8s.io/apiserver, storage/etcd3
			"data from the storage is not transformable"): // its words from 1.37 on
			a.Undecryptable = at
		case has("etcdserver: permission denied", "etcdserver: user name is empty"):
			a.Denied = at
		}
	}
}

func (s *State) apiServerFaults(now time.Time) (faults []Fault) {
	a := s.APIServer
	if a == nil {
		return nil
	}
	add := func(cause string, fix advice.Action) {
		faults = append(faults, Fault{Kind: APIServerDown, Level: etcd.LevelWarning, Cause: "the API server on this node " + cause, Fix: fix})
	}
	if a.Process.Stopped {
		add("is frozen", say("let it continue, on this node: kill -CONT %d", a.Process.PID))
	}
	if now.Sub(a.Undecryptable) < relistsWithin {
		add("logs that it can't decrypt stored objects, so it can't list their kind", advice.ShareEncryptionKeys())
	}
	if now.Sub(a.Denied) < compactsWithin {
		add("logs that etcd's authentication refuses its requests, which may be those that compact the history", advice.GrantRoot())
	}
	return faults
}
