package facts

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

const (
	// fewConnects is enough for a p50, and is all that a distant pair gets; manyConnects
	// is enough for a p99 too.
	fewConnects, manyConnects = 40, 100
	// connectsLimit is the time limit per pair: at 100 ms, 40 connections take 4 s, and a
	// lost attempt adds 1 s.
	connectsLimit = 30 * time.Second
	// soon is the time within which fewConnects must finish for manyConnects to be run.
	soon = time.Second
)

// connects measures the connection time from each member in which we can run a command to every other member.
// Pairs from one member are measured one after the other, because load on its node would change the result.
func connects(ctx context.Context, c *connect.Cluster, f *health.Facts) []tune.RTT {
	rows := make([][]tune.RTT, len(c.Members))
	var measuring sync.WaitGroup
	for i, member := range c.Members {
		from := slices.IndexFunc(f.Members, func(m health.Member) bool { return m.View.Source == member.Name })
		if member.Connects == nil || from < 0 || f.Members[from].View.Member == nil {
			continue
		}
		measuring.Go(func() { rows[i] = connectsFrom(ctx, member, f.Members[from], f.Members) })
	}
	measuring.Wait()
	return slices.Concat(rows...)
}

func connectsFrom(ctx context.Context, member *connect.Member, from health.Member, all []health.Member) (row []tune.RTT) {
	for _, to := range all {
		if to.View.Member == nil || to.View.Member.ID == from.View.Member.ID {
			continue
		}
		took, missing := connectsTo(ctx, member, connect.Addresses(to.View.Member.PeerURLs))
		row = append(row, tune.FromConnects(from.View.Name, to.View.Name, took, missing))
	}
	return row
}

// connectsTo measures the time to the first of a member's addresses that answers.
func connectsTo(ctx context.Context, member *connect.Member, addresses []string) (took []time.Duration, missing string) {
	ctx, cancel := context.WithTimeout(ctx, connectsLimit)
	defer cancel()
	missing = "its peer address is not known"
	for _, address := range addresses {
		began := time.Now()
		took, err := member.Connects(ctx, address, fewConnects)
		if err != nil {
			missing = etcd.Shorten(err)
			continue
		}
		if time.Since(began) < soon {
			more, err := member.Connects(ctx, address, manyConnects-fewConnects)
			if err == nil {
				took = append(took, more...)
			}
		}
		return took, ""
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
	logged := make([]tune.Settings, len(c.Pods))
	var reading sync.WaitGroup
	for i, pod := range c.Pods {
		reading.Go(func() {
			stream, err := c.Kubernetes.Client.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{
				Container: pod.Container, LimitBytes: new(int64(startLog)),
			}).Stream(ctx)
			if err != nil {
				log.Info("log not read", "pod", pod.Name, "because", err)
				return
			}
			defer stream.Close() //nolint:errcheck // it was only read
			settings, err := tune.ParseStarted(io.LimitReader(stream, startLog))
			if err != nil {
				log.Info("the log does not show the settings", "pod", pod.Name, "because", err)
			}
			logged[i] = settings
		})
	}
	reading.Wait()
	byPod := map[string]tune.Settings{}
	for i, pod := range c.Pods {
		byPod[pod.Name] = logged[i]
	}
	return byPod
}
