package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const atExample = `  # List the pods of two minutes ago
  kubectl etcd at 2m -- kubectl get pods -A

  # Start a shell in which kubectl shows the cluster at 14:03; exit returns to now
  kubectl etcd at 14:03

  # Look further back than etcd remembers, with an archive
  kubectl etcd at 1h --archive archive --identity archive-key.txt -- kubectl get deployments -A

  # Look into a snapshot file
  kubectl etcd at --from-file snapshot.db -- kubectl get pods -A

  # Serve it for another program: prints the path of a kubeconfig, and runs until Ctrl-C
  kubectl etcd at 2m --serve`

const atLong = `Runs kubectl, or any other client, against the cluster as it was at an earlier time. It is read-only.
Without a command it starts a shell.

The time can be a time of day (14:03), an age (1h), a timestamp such as 2026-07-25T14:30:00Z, or an
etcd revision. etcd itself remembers the last 5 to 10 minutes; an archive reaches further back.
Without a time, --from-file and --archive show the end of that backup.

` + withoutEtcd

// atOptions are the options of "kubectl etcd at".
type atOptions struct {
	objectOptions
	serve   bool
	typed   string   // the moment; empty for the end of a backup
	command []string // empty for a shell
}

// served is the result of --serve.
type served struct {
	Kubeconfig string `json:"kubeconfig"` // its path
	Revision   int64  `json:"revision"`
}

// NewAtCommand builds "kubectl etcd at".
func NewAtCommand(s *cli.Session) *cobra.Command {
	o := &atOptions{objectOptions: newObjectOptions(s)}
	c := &cobra.Command{
		Use: "at [TIME|REVISION] [-- COMMAND]", Short: "Run kubectl against the cluster as it was earlier",
		Long: atLong, Example: atExample,
		Args: func(c *cobra.Command, args []string) error {
			if namesBackup(c.Flags().Changed) {
				return nil
			}
			return cobra.MinimumNArgs(1)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args, c.ArgsLenAtDash(), c.Flags().Changed); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	c.Flags().BoolVar(&o.serve, "serve", false, "print the path of a kubeconfig, and serve that time until Ctrl-C")
	c.Flags().StringVarP(&o.namespace, "namespace", "n", "", "`NAMESPACE` that kubectl uses if the command names none (default from the context)")
	o.addSource(c.Flags(), "snapshot `FILE` to read; it contains the minutes before it")
	declareAt(s, c)
	return c
}

func namesBackup(given func(flag string) bool) bool { return given("from-file") || given("archive") }

// hasTime reports whether the first argument is meant as the time. dash is the number of arguments before --, or -1.
func (o *atOptions) hasTime(args []string, dash int) bool {
	if len(args) == 0 || dash == 0 {
		return false
	}
	_, err := source.ParseMoment(args[0], o.now())
	return err == nil || len(args) == 1 || !isClient(args[0])
}

func (o *atOptions) complete(args []string, dash int, given func(flag string) bool) (err error) {
	o.command = args
	if o.hasTime(args, dash) {
		o.typed, o.command = args[0], args[1:]
	}
	before := len(args) - len(o.command)
	switch {
	case before == 0 && !namesBackup(given):
		return cli.RunThis(cli.Usagef("the time is missing: put it before --"), atLine(args, rerun.Moment))
	case len(o.command) > 0 && dash != before:
		if given("all-etcd") { // at has no use for these two, so they were meant for the command
			o.command = append(o.command, "-A")
		}
		if given("output") {
			o.command = append(o.command, "-o", o.Output)
		}
		return cli.RunThis(cli.Usagef("-- is missing between the time and the command"), o.lineWith(o.command).Without("--all-etcd", "--output"))
	case len(o.command) > 0 && o.serve:
		return cli.RunThis(cli.Usagef("--serve runs no command: leave out %s", command.Join(o.command)), o.lineWith(nil))
	}
	if err := o.completeType(""); err != nil {
		return err
	}
	o.namespace = cmp.Or(o.namespace, namespaceIn(o.command)) // a user with few rights gets only one namespace read
	if before == 0 && o.spec.NamesBackup() {
		o.moment = source.Latest()
		return nil
	}
	o.moment, err = source.ParseMoment(o.typed, o.now())
	if err == nil {
		err = o.moment.CheckPast()
	}
	if err != nil {
		return cli.RunThis(cli.Usage(err), atLine(o.command, rerun.Moment))
	}
	return nil
}

// isClient reports whether a program is known to be a client of Kubernetes, with kubectl's flag for the namespace.
func isClient(program string) bool {
	return slices.Contains([]string{"kubectl", "oc", "kubecolor", "helm", "k9s"}, strings.TrimSuffix(filepath.Base(program), ".exe"))
}

// namespaceIn returns the namespace that the command line of a client names, or "".
func namespaceIn(argv []string) (namespace string) {
	if len(argv) == 0 || !isClient(argv[0]) {
		return ""
	}
	for i, arg := range argv {
		attached, isShort := strings.CutPrefix(arg, "-n")
		switch {
		case arg == "--":
			return namespace
		case arg == "-n" || arg == "--namespace":
			if i+1 < len(argv) {
				namespace = argv[i+1]
			}
		case isShort:
			namespace = strings.TrimPrefix(attached, "=")
		case strings.HasPrefix(arg, "--namespace="):
			namespace = strings.TrimPrefix(arg, "--namespace=")
		}
	}
	return namespace
}

// lineWith returns the user's command line with another command to run, which may be empty.
func (o *atOptions) lineWith(argv []string) rerun.Line {
	if o.typed == "" {
		return atLine(argv)
	}
	return atLine(argv, rerun.From(&o.typed))
}

// atLine returns the user's command line with a command to run, which may be empty, and with at most one moment.
func atLine(argv []string, moment ...rerun.Value) rerun.Line {
	if len(argv) == 0 {
		return rerun.For(append([]rerun.Value{}, moment...)...) // nil would keep the arguments
	}
	return rerun.For(slices.Concat(moment, []rerun.Value{rerun.Dash}, rerun.Each(argv))...)
}

func (o *atOptions) run(ctx context.Context) (err error) {
	// Ctrl-C cancels the search for the revision. After that, it goes to the running command.
	searching, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	detach := context.AfterFunc(ctx, cancel)
	namespace, _, err := o.Kube.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return fmt.Errorf("read the context's namespace: %w", err)
	}
	if !o.spec.NamesBackup() {
		var c *connect.Cluster
		c, err = o.openEtcd(searching, "main")
		switch {
		case err != nil:
			err = o.ArchiveInstead(searching, &o.spec, err)
		case c == nil:
			err = o.openOneState(searching)
		default:
			defer func() { err = errors.Join(err, c.Close(), o.spared.Close(ctx)) }()
			err = o.readFrom(searching, c)
		}
		if err != nil {
			return err
		}
	}
	var server *serve.Server
	o.Stepf("reading the earlier state")
	state, err := source.Open(searching, o.spec, o.moment, func(state *source.State) (err error) {
		server, err = serve.Start(searching, serve.Options{
			Source: state.Coverage.Strict(state.Source), Revision: state.Revision, Time: state.Time, Prefix: state.Prefix,
			Name: o.momentName(state.Revision), Namespace: cmp.Or(o.namespace, namespace),
		})
		return err
	})
	if errors.Is(err, past.ErrForgotten) && !o.spec.NamesBackup() {
		return command.WithHint(err, "etcd remembers 5 to 10 minutes; an archive reaches further back: %s", rerun.Set("--archive", rerun.Location))
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close(), state.Close()) }()
	if state.Coverage != nil && state.Coverage.Namespace != "" {
		o.Warn(warning.Note(warning.Scope, "this recording has only namespace %s", state.Coverage.Namespace))
	}
	if o.serve {
		o.Endless = true
		if err := o.printServed(server); err != nil {
			return err
		}
		<-ctx.Done()
		return ctx.Err()
	}
	detach()
	child, err := server.Command(o.command...)
	if err != nil {
		return err
	}
	if len(o.command) == 0 {
		if err := o.aside(func(s *render.Screen) { viewShell(s, o.backupName(), server.Name) }); err != nil {
			return err
		}
		o.Detailf("that is revision %d", server.Revision)
	}
	child.Stdin, child.Stdout, child.Stderr = o.In, o.Stdout(), o.ErrOut
	code, err := server.Run(child)
	if err == nil && code != 0 {
		return cli.ExitWith(code)
	}
	if errors.Is(err, exec.ErrNotFound) && len(o.command) > 0 && o.command[0] != "kubectl" {
		return command.WithHint(err,
			"after -- comes a whole command; for one of kubectl's: %s", o.lineWith(append([]string{"kubectl"}, o.command...)))
	}
	return err
}

// printServed prints only the path of the kubeconfig on stdout, because another program reads it.
func (o *atOptions) printServed(server *serve.Server) error {
	if o.Format.Structured() {
		return o.PrintData(render.Object{Kind: "ServedState", Name: server.Name, Value: served{server.Kubeconfig(), server.Revision}})
	}
	if _, err := fmt.Fprintln(o.Stdout(), server.Kubeconfig()); err != nil || !o.ScreenOn(o.ErrOut).TTY {
		return err
	}
	return o.aside(func(s *render.Screen) { viewServed(s, o.backupName(), server.Name, server.Kubeconfig()) })
}

// backupName returns the snapshot or the archive that is read, or "" for the running etcd.
func (o *atOptions) backupName() string {
	if !o.spec.NamesArchive() {
		return o.file
	}
	location, _ := store.ParseLocation(o.spec.Archive.Location) // it has been opened
	return location.String()
}

func viewShell(s *render.Screen, backup, moment string) {
	s.Header(backup, "read-only")
	s.Result(render.Good, "ok", "this shell sees the cluster as it was at "+moment+"; to leave it, type: exit")
}

func viewServed(s *render.Screen, backup, moment, kubeconfig string) {
	s.Header(backup, "read-only")
	s.Result(render.Good, "ok", "serving the cluster as it was at "+moment+", until Ctrl-C")
	s.Next("Next", "in another shell: export KUBECONFIG="+command.Quote(kubeconfig))
}

// readFrom makes the running etcd the source.
func (o *atOptions) readFrom(ctx context.Context, c *connect.Cluster) error {
	if types := inOtherEtcds(c); len(types) > 0 {
		o.Warn(warning.Note(warning.Scope, "this does not show %s, which are in another etcd; to see only those, add --etcd with its name, such as --etcd events",
			strings.Join(types, ", ")))
	}
	live, err := readerOf(ctx, &o.Target, c)
	if err != nil {
		return err
	}
	if prefix := collect.KeyPrefix(c); prefix != "" && o.spec.Prefix == "" {
		o.spec.Prefix = strings.TrimSuffix(prefix, "/") + "/"
	}
	o.AddEtcd(&o.spec, c, o.spare(live, false))
	return nil
}

// momentName returns what the shell's prompt calls the moment.
func (o *atOptions) momentName(revision int64) string {
	switch at := o.moment.Time(); {
	case at.IsZero():
		return fmt.Sprintf("revision %d", revision)
	case o.now().Sub(at) >= 24*time.Hour:
		return at.Local().Format(time.DateTime)
	default:
		return at.Local().Format(time.TimeOnly)
	}
}
