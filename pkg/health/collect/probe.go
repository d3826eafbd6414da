package collect

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

const (
	// connectsPerPair is enough for a p99.
	connectsPerPair = 100
	// connectsLimit is the time limit per pair. The connections take a second, and a lost attempt adds another.
	connectsLimit = 30 * time.Second
)

// connects measures the connection time from each member on whose node we have a process to every other member. All pairs
// are measured at once: a connection mostly waits.
func connects(ctx context.Context, c *connect.Cluster, members []etcd.MemberView) []tune.RTT {
	listed := slices.DeleteFunc(slices.Clone(members), func(v etcd.MemberView) bool { return v.Member == nil })
	pairs := make([]tune.RTT, len(listed)*len(listed))
	var measuring sync.WaitGroup
	for i, from := range listed {
		at := slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Name == from.Source && m.Connects != nil })
		for j, to := range listed {
			if at >= 0 && i != j {
				measuring.Go(func() {
					took, missing := connectsTo(ctx, c.Members[at], connect.Addresses(to.Member.PeerURLs))
					pairs[i*len(listed)+j] = tune.FromConnects(from.Name, to.Name, took, missing)
				})
			}
		}
	}
	measuring.Wait()
	return slices.DeleteFunc(pairs, func(r tune.RTT) bool { return r.Method == "" })
}

// connectsTo measures the time to the first of a member's addresses that answers.
func connectsTo(ctx context.Context, member *connect.Member, addresses []string) (took []time.Duration, missing string) {
	ctx, cancel := context.WithTimeout(ctx, connectsLimit)
	defer cancel()
	missing = "its peer address is not known"
	for _, address := range addresses {
		took, err := member.Connects(ctx, address, connectsPerPair)
		if err == nil {
			return took, ""
		}
		missing = etcd.Shorten(err)
	}
	return nil, missing
}

// startLog is how much of the log is read; its beginning contains the settings.
const startLog = 256 << 10

// startLogs returns the settings that each member's process logged when it started, by pod. Logs that can't be
// read are left out, because there are other sources.
func startLogs(ctx context.Context, c *connect.Cluster, timeout time.Duration, log *slog.Logger) map[string]tune.Settings {
	if c.Kubernetes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	logged := parallel.Map(c.Pods, func(pod discover.Pod) tune.Settings {
		if pod.Name == "" {
			return nil
		}
		stream, err := c.Kubernetes.Client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{
			Container: pod.Container, LimitBytes: new(int64(startLog)),
		}).Stream(ctx)
		if err != nil {
			log.Info("log not read", "pod", pod.Name, "because", err)
			return nil
		}
		defer stream.Close() //nolint:errcheck // it was only read
		settings, err := tune.ParseStarted(io.LimitReader(stream, startLog))
		if err != nil {
			log.Info("the log does not show the settings", "pod", pod.Name, "because", err)
		}
		return settings
	})
	byPod := map[string]tune.Settings{}
	for i, pod := range c.Pods {
		byPod[pod.Name] = logged[i]
	}
	return byPod
}
