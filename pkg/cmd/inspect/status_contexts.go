package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// forAllContexts are the flags of the connection that mean the same for every cluster.
const forAllContexts = "all-etcd etcd kubeconfig timeout"

// checkAllContexts refuses the flags that name one cluster, or would start pods.
func (o *statusOptions) checkAllContexts() error {
	for _, flag := range forOneContext() {
		if flag == "n" {
			flag = "namespace"
		}
		if o.allContexts && o.Given(flag) {
			return cli.RunThis(cli.Usagef("--all-contexts asks each cluster as its context says, and starts no pod: leave out --%s", flag), rerun.Without("--"+flag))
		}
	}
	return nil
}

func (o *statusOptions) runAllContexts(ctx context.Context) error {
	names, err := o.Contexts()
	if err != nil {
		return err
	}
	observe := func() ([]clusterStatus, error) { return o.observeContexts(ctx, names), ctx.Err() }
	if o.watch {
		return o.repeat(ctx, observe)
	}
	o.Stepf("asking %s", etcd.Count(len(names), "cluster"))
	clusters, err := observe()
	if err != nil {
		return err
	}
	if err := o.print(clusters, false); err != nil {
		return err
	}
	if o.failOn != "never" && !anyAnswers(clusters) {
		return cli.ExitWith(cli.ExitFindings)
	}
	return o.verdict(clusters)
}

// anyAnswers reports whether a member of any cluster has answered. Otherwise nothing was checked.
func anyAnswers(clusters []clusterStatus) bool {
	return slices.ContainsFunc(clusters, func(c clusterStatus) bool { return c.answers() > 0 })
}

// observeContexts asks all contexts side by side, and returns their clusters with the worst first.
func (o *statusOptions) observeContexts(ctx context.Context, names []string) []clusterStatus {
	found := make([][]clusterStatus, len(names))
	logins := make(chan struct{}, mostLogins)
	var group sync.WaitGroup
	for i, name := range names {
		group.Go(func() { found[i] = o.in(name).observeContext(ctx, name, logins) })
	}
	group.Wait()
	all := slices.Concat(found...)
	slices.SortStableFunc(all, func(a, b clusterStatus) int {
		return cmp.Or(cmp.Compare(b.level().Rank(), a.level().Rank()), cmp.Compare(b.Verdict.Level.Rank(), a.Verdict.Level.Rank()))
	})
	return all
}

// in returns the options for one context, so that its fixes name it.
func (o *statusOptions) in(context string) *statusOptions {
	one, session := *o, *o.Session
	session.HintFlags.Cluster = append(slices.Clone(session.HintFlags.Cluster), "--context", context)
	one.Session = &session
	return &one
}

func (o *statusOptions) observeContext(ctx context.Context, name string, logins chan struct{}) []clusterStatus {
	clusters, err := o.askContext(ctx, name, logins)
	if err != nil {
		clusters = []clusterStatus{o.notAsked(err)}
	}
	for i := range clusters {
		clusters[i].Context = name
		clusters[i].alone = command.New(command.Cluster, "status").With(o.HintFlags)
	}
	return clusters
}

// askContext has no [connect.Options.Offer], so it starts no pod. It leaves out the variables of etcdctl, whose certificate
// is that of one cluster.
func (o *statusOptions) askContext(ctx context.Context, name string, logins chan struct{}) ([]clusterStatus, error) {
	config, err := o.ConfigOf(name)
	if err != nil {
		return nil, err
	}
	if err := logIn(ctx, config, logins, max(o.Timeout, connect.APITimeout)); err != nil {
		return nil, err
	}
	search := rest.CopyConfig(config)
	search.Timeout = o.Timeout
	reached, err := connect.Open(ctx, connect.Options{
		Kubernetes: search, Name: o.Name, All: o.Line().Has("all-etcd"), ReadOnly: true, Timeout: o.Timeout, Logger: o.Log.With("context", name),
		Notice: func(w warning.Warning) { o.Detailf("%s: %s", name, w.Line()) },
	})
	if missing := hiddenBy(&o.Target, err); missing != nil {
		k, err := connect.WithoutEtcd(connect.Options{Kubernetes: config, Logger: o.Log.With("context", name)})
		if err != nil {
			return nil, err
		}
		return []clusterStatus{o.observeHidden(ctx, k, missing)}, nil
	}
	if err != nil {
		return nil, err
	}
	defer connect.Close(reached) //nolint:errcheck // they were only read
	o.surveys = make([]collect.Survey, len(reached))
	return o.observeWith(ctx, reached, config)
}

// mostLogins is how many login programs run at a time. Those of the clouds each take a core for about a second.
const mostLogins = 16

// logIn doesn't wait for a login that needs a person, such as one in a browser. The limit of a program begins when it has got a
// place in running.
func logIn(ctx context.Context, config *rest.Config, running chan struct{}, limit time.Duration) error {
	if config.ExecProvider != nil {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := tunnel.AwaitLogin(bounded, config)
	if err != nil && bounded.Err() != nil {
		return fmt.Errorf("the kubeconfig's login has not ended in %s", limit)
	}
	return err
}

// notAsked returns the row of a context whose members could not be asked.
func (o *statusOptions) notAsked(err error) clusterStatus {
	c := clusterStatus{Overview: etcd.Overview{At: time.Now(), Members: []etcd.MemberView{}}}
	c.Verdict = health.Verdict{Level: etcd.LevelUnmeasured, State: etcd.Unknown, Summary: o.Explain(err, cli.CommandName+" status").Message}
	switch missing, _ := errors.AsType[*discover.NotFoundError](err); {
	case missing != nil && missing.Provider != "":
		c.Provider, c.Verdict.Summary = missing.Provider, missing.Provider+" hides its etcd"
		return c
	case apierrors.IsUnauthorized(err):
		c.Verdict.Level, c.Verdict.Reasons, c.Verdict.Summary = etcd.LevelCritical, []string{c.Verdict.Summary}, "the login has failed"
	case errors.Is(err, tunnel.ErrUnreachable):
		c.Verdict.Level, c.Verdict.Reasons, c.Verdict.Summary = etcd.LevelCritical, []string{c.Verdict.Summary}, "the API server doesn't answer"
	case errors.Is(err, connect.ErrNeedsPods):
		c.Verdict.Summary = "not asked: that needs pods"
	}
	c.Verdict.Fix = command.Textf("look at it alone: %s", command.New(command.Cluster, "status")).With(o.HintFlags)
	return c
}

// level returns the level for --fail-on. What could not be asked is a warning, unless no user can ask it.
func (c clusterStatus) level() etcd.Level {
	if c.Verdict.Level == etcd.LevelUnmeasured && c.Provider == "" && c.Hidden == nil {
		return etcd.LevelWarning
	}
	return c.Verdict.Level
}
