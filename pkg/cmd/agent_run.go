package cmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/internal/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// agentRunOptions are the options of "kubectl-etcd agent run", which the agents' pods run.
type agentRunOptions struct {
	backupOptions
	port       int
	proveEvery time.Duration
}

func newAgentRunCommand(s *session) *cobra.Command {
	o := &agentRunOptions{backupOptions: newAgentOptions(s).backupOptions}
	c := &cobra.Command{
		Use: "run", Short: "Be one agent; its pod runs this", Hidden: true, Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.complete(); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	addDaemonFlags(c.Flags(), &o.port, &o.proveEvery)
	o.addArchiveFlags(c.Flags())
	c.Flags().StringVar(&o.signKey, "sign-key", "", "sign backups with this private key `FILE`")
	o.addFlags(c.Flags())
	return c
}

func (o *agentRunOptions) complete() (err error) {
	o.follow, o.dryRun = true, false
	if len(o.endpoints) == 0 {
		return runThis(usagef("--endpoints is missing: name the member on this node"), rerun.Set("--endpoints", rerun.URL))
	}
	if err := errors.Join(o.backupOptions.complete(nil), checkDaemonFlags(o.port, o.proveEvery)); err != nil {
		return err
	}
	if o.proveEvery > 0 {
		o.writer, err = daemon.WithOwnKey(o.writer)
	}
	return err
}

func (o *agentRunOptions) run(ctx context.Context) (err error) {
	id, uid, err := o.archiveIdentity(ctx, "", nil)
	if err != nil {
		return err
	}
	bucket, err := source.CreateBucket(ctx, o.sourceSpec(o.archiveFlags, ""))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	archive, err := store.NewArchive(bucket, id, o.writer)
	if err != nil {
		return badArchiveName(err)
	}
	dir, err := source.ScratchDir(o.scratchDir)
	if err != nil {
		return err
	}
	log, written := &followLog{out: render.Raw(o.Out), json: o.format.Structured(), every: o.every}, &metrics{}
	options := daemon.Options{
		Pod: o.getenv(agent.PodEnv), Node: o.getenv(agent.NodeEnv), Version: o.version,
		Location: bucket.String(), ProveEvery: o.proveEvery,
		Open: func(url string) (*etcd.Client, error) { return o.openMember(ctx, url) },
		Log:  func(event daemon.Event, text string) { log.line(o.now(), string(event), text, nil) },
		Backup: o.observed(backup.ArchiveOptions{
			Archive: archive, KubeSystemUID: uid, Every: o.every, Flush: o.flush, ScratchDir: dir, SpoolMax: o.spoolBytes, Rate: o.rateBytes,
			Snapshot: backup.Options{AbortAtQuota: o.quotaShare, Timeout: o.timeout}, Now: o.now, Random: rand.Uint32,
		}, log, written),
	}
	for _, u := range o.urls {
		options.Endpoints = append(options.Endpoints, u.String())
	}
	a := daemon.New(options)
	stop, err := o.serve(a, id, written, options.Log)
	if err != nil {
		return err
	}
	defer stop()
	if err := a.Run(ctx); ctx.Err() == nil {
		return err
	}
	return nil // a pod that is told to stop has not failed
}

// openMember returns a client for the member at a URL. It reads the certificate's files each time.
func (o *agentRunOptions) openMember(ctx context.Context, text string) (*etcd.Client, error) {
	options, err := o.connectOptions()
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(text)
	if err != nil {
		return nil, err
	}
	options.Endpoints = []*url.URL{u}
	c, err := connect.OpenOne(ctx, options)
	if err != nil {
		return nil, err
	}
	return c.Members[0].Client, c.Members[0].Err
}

// serve serves the agent's pages on the loopback address, and its metrics also at --metrics, until stop is called.
func (o *agentRunOptions) serve(a *daemon.Agent, id store.ArchiveID, written *metrics, log func(daemon.Event, string)) (stop func(), err error) {
	page := promhttp.HandlerFor(agentMetrics(a, id, written), promhttp.HandlerOpts{})
	pages, public := a.Handler(), http.NewServeMux()
	pages.Handle(agent.MetricsPath, page)
	public.Handle(agent.MetricsPath, page)
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(o.port)))
	if err != nil {
		return nil, fmt.Errorf("use --agent-port %d: %w", o.port, err)
	}
	own := &http.Server{Handler: pages, ReadHeaderTimeout: 5 * time.Second}
	scraped := &http.Server{Addr: o.metrics, Handler: public, ReadHeaderTimeout: 5 * time.Second}
	var serving sync.WaitGroup
	stopped := make(chan struct{})
	serving.Go(func() { _ = own.Serve(listener) }) // if it ends early, the liveness probe fails
	serving.Go(func() {
		// An older agent has the port until it is replaced, and the backup must not wait for that.
		for o.metrics != "" {
			if err := scraped.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
				log(daemon.Error, "serve metrics: "+err.Error())
			}
			select {
			case <-stopped:
				return
			case <-time.After(30 * time.Second):
			}
		}
	})
	return func() {
		close(stopped)
		_, _ = own.Close(), scraped.Close() // the process ends
		serving.Wait()
	}, nil
}

// agentMetrics returns an agent's own metrics, and those of a continuous backup while it writes. A standby's would
// look like a backup that has stopped.
func agentMetrics(a *daemon.Agent, id store.ArchiveID, written *metrics) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		registry := prometheus.NewRegistry() // a new one, because the set of metrics changes
		labelled := prometheus.WrapRegistererWith(prometheus.Labels{"archive": id.String()}, registry)
		err := labelled.Register(a.Metrics())
		if a.Report().Writes {
			err = errors.Join(err, labelled.Register(written))
		}
		if err != nil {
			return nil, err
		}
		return registry.Gather()
	})
}
