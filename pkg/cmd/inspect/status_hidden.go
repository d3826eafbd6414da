package inspect

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// hiddenStatus is what the API server shows of a cluster whose etcd is hidden.
type hiddenStatus struct {
	Size int64 `json:"size,omitempty"` // of the database; 0 if it is not known
	// Quota is the limit that the provider documents for its usual clusters; 0 if it is not known.
	Quota int64 `json:"quota,omitempty"`
	// Recordings are for undo. They are no backups of etcd.
	Recordings []agent.Backup `json:"recordings"`

	instead command.Text // another way to etcd
	lately  command.Text // what works without a recording
}

// hiddenBy returns why an etcd is hidden, or nil if that is not why it can't be opened.
func hiddenBy(t *cli.Target, failure error) *discover.NotFoundError {
	if t.WhyNoEtcd(failure, false) == "" || !cli.IsHidden(failure) {
		return nil
	}
	missing, _ := errors.AsType[*discover.NotFoundError](failure)
	return missing
}

func (o *statusOptions) runHidden(ctx context.Context, missing *discover.NotFoundError) error {
	k, err := o.WithoutSearch()
	if err != nil {
		return err
	}
	observe := func() ([]clusterStatus, error) { return []clusterStatus{o.observeHidden(ctx, k, missing)}, ctx.Err() }
	if o.watch {
		return o.repeat(ctx, observe)
	}
	o.Stepf("asking the API server")
	clusters, err := observe()
	if err != nil {
		return err
	}
	return errors.Join(o.print(clusters, false), o.verdict(clusters))
}

func (o *statusOptions) observeHidden(ctx context.Context, k *connect.Kubernetes, missing *discover.NotFoundError) clusterStatus {
	h := &hiddenStatus{lately: command.Textf("see what was deleted in the last minutes: %s", command.New(command.Kubernetes, "undelete")).With(o.HintFlags)}
	var asking sync.WaitGroup
	asking.Go(func() { h.Recordings = collect.AskRecorders(ctx, k, o.Timeout) })
	storage := collect.HiddenStorage(ctx, k, missing.Provider, max(o.Timeout, connect.APITimeout))
	asking.Wait()
	h.Size, h.Quota = storage.Value.Size, storage.Value.Quota
	summary := missing.Provider + " hides its etcd"
	if missing.Provider == "" {
		summary, h.instead = missing.Reason, missing.Instead.With(o.HintFlags)
	}
	c := clusterStatus{Provider: missing.Provider, Hidden: h, Overview: etcd.Overview{At: time.Now(), Members: []etcd.MemberView{}}}
	c.Verdict = health.HiddenVerdict(summary, h.Size, h.Quota)
	c.Verdict.Fix = c.Verdict.Fix.With(o.HintFlags)
	if !storage.Known() {
		c.Notes = []string{"the database's size is not known: " + storage.Reason}
	} else if h.Size == 0 {
		c.Notes = []string{"the API server's metrics don't have the database's size"}
	}
	inDoubt := func(b agent.Backup) bool { return collect.InDoubt(b) || b.State == agent.Degraded } // there is no other agent to take over
	b := h.Recordings[max(slices.IndexFunc(h.Recordings, inDoubt), 0)]
	if o.skipBackup {
		return c
	}
	if inDoubt(b) {
		word, _ := cli.BackupWord(b)
		c.Verdict.Level, c.Verdict.Reasons = etcd.LevelWarning, append(c.Verdict.Reasons, "the recording is "+word)
	}
	c.backupFix = cli.BackupFix(b).With(o.HintFlags)
	return c
}

// viewHidden is viewCluster for a hidden etcd.
func viewHidden(s *render.Screen, c clusterStatus) {
	h := c.Hidden
	if h.Size > 0 {
		s.Finding(render.Plain, "database", sizeText(h.Size, h.Quota))
	}
	for _, b := range h.Recordings {
		cli.BackupLine(s, b)
	}
	cli.ViewNotes(s, warning.State, c.Notes)
	s.Gap()
	if c.Verdict.Level == etcd.LevelWarning {
		s.Result(render.Warn, string(etcd.Attention), strings.Join(c.Verdict.Reasons, "; "))
	} else {
		s.Result(render.Good, "ok", "the API server answers; no member is checked, because "+c.Verdict.Summary)
	}
	cli.ViewFix(s, c.Verdict.Fix)
	if h.Recordings[0].Name == "" {
		s.Next("After an accident", h.lately.String())
	}
	s.Next("For undo", c.backupFix.String())
	s.Next("For the database", h.instead.String())
}

func sizeText(size, quota int64) string {
	if quota == 0 {
		return render.Bytes(size)
	}
	return render.Bytes(size) + ", " + render.Percent(size, quota) + " of the provider's usual limit"
}

// hiddenText is verdictText for a hidden etcd.
func hiddenText(c clusterStatus) string {
	switch b := c.Hidden.Recordings[0]; {
	case len(c.Verdict.Reasons) > 0:
		return c.Verdict.Reasons[0]
	case b.State == agent.Good:
		return c.Verdict.Summary + "; recorded"
	}
	return c.Verdict.Summary
}
