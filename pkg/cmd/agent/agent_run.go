package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"filippo.io/age"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// agentRunOptions are the options of "kubectl-etcd agent run", which the agents' pods run.
type agentRunOptions struct {
	backupcmd.Options
	port       int
	proveEvery time.Duration

	nodeFiles  bool
	filesRoot  string
	filesFor   []string
	recipients []age.Recipient // of the node files
}

func newAgentRunCommand(s *cli.Session) *cobra.Command {
	o := &agentRunOptions{Options: newAgentOptions(s).Options}
	c := &cobra.Command{
		Use: "run", Short: "Be one agent; its pod runs this", Hidden: true, Args: cobra.NoArgs,
		RunE: cli.Run(o.complete, o.run),
	}
	addDaemonFlags(c.Flags(), &o.port, &o.proveEvery)
	o.AddArchiveFlags(c.Flags())
	c.Flags().StringVar(&o.SignKey, "sign-key", "", "sign backups with this private key `FILE`")
	c.Flags().StringVar(&o.Heartbeat.File, "heartbeat-file", "", "`FILE` with the heartbeat's URL, which is read before each call")
	c.Flags().BoolVar(&o.nodeFiles, "store-node-files", false, "store this node's keys and manifests")
	c.Flags().StringArrayVar(&o.filesFor, "node-files-recipient", nil, "encrypt the node files for this public `KEY`, instead of --recipient")
	c.Flags().StringVar(&o.filesRoot, "node-files-root", "/", "`FOLDER` below which the node's paths are mounted")
	o.AddKeysCheck(c.Flags())
	o.AddRecording(c.Flags())
	o.AddFlags(c.Flags())
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName { // a new image may get the arguments of an old install
		return pflag.NormalizedName(agent.FlagName(name))
	})
	declareRun(s, c)
	return c
}

func (o *agentRunOptions) complete([]string) (err error) {
	o.Follow, o.InPod = true, true
	if o.Location == "" && o.Getenv(cli.ArchiveEnv) == "" {
		return cli.RunThis(cli.Usagef("--archive is missing: say where to store the backups"), rerun.Set("--archive", rerun.Location))
	}
	if len(o.Endpoints) == 0 && !o.ThroughAPI {
		return cli.RunThis(cli.Usagef("--endpoints is missing: name the member on this node"), rerun.Set("--endpoints", rerun.URL))
	}
	if err := errors.Join(o.Complete(nil), checkDaemonFlags(o.port, o.proveEvery)); err != nil {
		return err
	}
	if o.nodeFiles && !o.Writer.Encrypts() {
		return cli.AgainWithout(cli.Usagef("--store-node-files needs an encrypted archive, because the node files have the cluster's CA keys"), "--store-node-files")
	}
	if o.recipients = o.Writer.Recipients; len(o.filesFor) > 0 { // before the proof's key is added
		if o.recipients, err = store.ParseRecipients(o.filesFor); err != nil {
			return badFilesRecipient(err)
		}
		o.Record.NodeRecipients, err = store.KeyIDs(o.recipients)
		if err != nil {
			return err
		}
	}
	if o.proveEvery > 0 && !o.ThroughAPI {
		o.Writer, err = daemon.WithOwnKey(o.Writer)
	}
	return err
}

func (o *agentRunOptions) run(ctx context.Context) (err error) {
	if o.ThroughAPI {
		return o.record(ctx)
	}
	archive, bucket, err := o.CreateArchive(ctx, "", nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	log, written := &backupcmd.FollowLog{Out: render.Raw(o.Out), JSON: o.Format.Structured(), Every: o.Every}, &backupcmd.Metrics{}
	options := daemon.Options{
		Pod: o.Getenv(agent.PodEnv), Node: o.Getenv(agent.NodeEnv), Version: o.Version,
		Location: bucket.String(), ProveEvery: o.proveEvery, Timeout: deadline.ScaleTo(o.Timeout, daemon.DefaultTimeout),
		Open:   func(url string) (*etcd.Client, error) { return o.openMember(ctx, url) },
		Log:    func(event daemon.Event, text string) { log.Line(o.Now(), string(event), text, nil) },
		Backup: o.Observed(archive, log, written),
	}
	options.Heartbeat, err = o.NewCaller(log)
	if err != nil {
		return err
	}
	for _, u := range o.URLs {
		options.Endpoints = append(options.Endpoints, u.String())
	}
	if o.nodeFiles {
		host, _ := os.Hostname() // outside of a pod
		options.Files = &agent.FileKeeper{
			Node: cmp.Or(options.Node, strings.ToLower(host)), Root: o.filesRoot, Every: time.Minute, Patience: 10 * time.Minute,
			Wake:   make(chan struct{}, 1),
			Writer: nodefiles.Writer{Archive: archive.Archive, Recipients: o.recipients},
			Log: func(text string, problem bool) {
				options.Log(map[bool]daemon.Event{false: daemon.Files, true: daemon.Error}[problem], text)
			},
		}
	}
	a := daemon.New(options)
	written.JudgeBy(func() verdict.Verdict { return a.Report().Verdict() })
	stop, err := o.serve(a, archive.Archive.ID(), written, options.Log)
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
	options, err := o.ConnectOptions()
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
func (o *agentRunOptions) serve(a *daemon.Agent, id store.ArchiveID, written *backupcmd.Metrics, log func(daemon.Event, string)) (stop func(), err error) {
	page := promhttp.HandlerFor(agentMetrics(a, id, written), promhttp.HandlerOpts{})
	pages, public := a.Handler(), http.NewServeMux()
	pages.Handle(agent.MetricsPath, page)
	public.Handle(agent.MetricsPath, page)
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(o.port)))
	if err != nil {
		return nil, fmt.Errorf("use --agent-port %d: %w", o.port, err)
	}
	own := &http.Server{Handler: pages, ReadHeaderTimeout: 5 * time.Second}
	own.BaseContext = func(net.Listener) context.Context { return deadline.With(context.Background(), o.Timeout) } // a request can start a proof
	scraped := &http.Server{Addr: o.Metrics, Handler: public, ReadHeaderTimeout: 5 * time.Second}
	var serving sync.WaitGroup
	stopped := make(chan struct{})
	serving.Go(func() { _ = own.Serve(listener) }) // if it ends early, the liveness probe fails
	serving.Go(func() {
		// Another program may have the port for a while, and the backup must not wait for that.
		for o.Metrics != "" {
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
func agentMetrics(a *daemon.Agent, id store.ArchiveID, written *backupcmd.Metrics) prometheus.Gatherer {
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
