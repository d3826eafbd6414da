package check

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// renewalTime is how long it takes to see that a holder renews the lock.
const renewalTime = 6 * time.Second

// Lock finds another command that is at work on the members. A recovery takes over the lock of one that was killed.
func Lock(ctx context.Context, host node.Host) []Obstacle {
	config, err := node.LoadTLS(checksFile{node.APIServer, "etcd-cafile"}.on(host), checksFile{node.APIServer, "etcd-certfile"}.on(host), checksFile{node.APIServer, "etcd-keyfile"}.on(host))
	if err != nil {
		return nil
	}
	url, _, _ := strings.Cut(host.Setting(node.APIServer, "etcd-servers"), ",")
	client, err := etcd.Open(etcd.Endpoint{Name: url, URL: url}, etcd.Options{TLS: config})
	if err != nil {
		return nil
	}
	defer client.Close() //nolint:errcheck // only read
	return liveHolder(ctx, []etcd.Source{{Client: client}}, deadline.Scale(ctx, renewalTime))
}

func liveHolder(ctx context.Context, members []etcd.Source, limit time.Duration) []Obstacle {
	var before lock.Holder
	for began := time.Now(); time.Since(began) < limit; _ = deadline.Sleep(ctx, time.Second/4) {
		h, err := lock.Look(ctx, members, deadline.Scale(ctx, 3*time.Second))
		switch {
		case err != nil, h.Work == 0, h.Work == lock.Recovery:
			return nil
		case h.Work == before.Work && h.Left > before.Left:
			return []Obstacle{NewObstacle(LockKind, fmt.Sprintf("%v: %s", lock.ErrHeld, h.Work), "wait until that command has finished, or stop it")}
		}
		before = h
	}
	return nil
}
