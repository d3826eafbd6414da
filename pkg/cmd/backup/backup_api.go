package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// RecordingFlags are the flags for a backup through the API server.
type RecordingFlags struct {
	ThroughAPI bool
	LeaveOut   []string
}

// NoTypes in --leave-out starts a new list. Otherwise the flag adds to what the archive leaves out so far.
const NoTypes = "none"

// AddRecording adds the flags.
func (f *RecordingFlags) AddRecording(flags *pflag.FlagSet) {
	flags.BoolVar(&f.ThroughAPI, "through-api", false, "record objects for undo; this is no backup of etcd")
	flags.StringSliceVar(&f.LeaveOut, "leave-out", nil, "don't record these `TYPES`, such as secrets")
}

// checkRecording refuses what a recording can't be.
func (o *Options) checkRecording() error {
	switch {
	case !o.ThroughAPI:
	case !o.toArchive():
		return cli.RunThis(cli.Usagef("--through-api needs an archive, because a recording is no snapshot of etcd"),
			rerun.Set("--archive", rerun.Location).Without("--file", o.file))
	case o.NoEncryption:
		return cli.RunThis(cli.Usagef("a recording is always encrypted, because the API server shows Secrets as plain text"),
			rerun.Set("--recipient", rerun.Key).Without("--no-encryption"))
	case len(o.Recipients) == 0:
		return cli.Usagef("--recipient is required, because a recording is always encrypted").Hints(
			command.Textf("create a key, and keep the file away from the archive: %s", hint.CreateKey),
			command.Textf("then pass the public key that it prints: %s", rerun.Set("--recipient", rerun.Key)))
	case o.Name != "":
		return cli.AgainWithout(cli.Usagef("--through-api reads the kubeconfig's cluster, and takes no name of an etcd"), "--etcd", o.Name)
	}
	return nil
}

func (o *Options) recordingConfig() (*rest.Config, error) {
	config, err := o.RESTConfig()
	if err == nil && o.InPod {
		config.Proxy = http.ProxyURL(nil) // a pod's HTTPS_PROXY is for the store
	}
	return config, err
}

// TypeNames returns the full names of the types in --leave-out. It refuses one that the API server doesn't have: what was meant would
// be recorded.
func (o *Options) TypeNames(ctx context.Context, given []string) ([]string, error) {
	given = slices.DeleteFunc(slices.Clone(given), func(name string) bool { return name == NoTypes || name == "" })
	config, err := o.recordingConfig()
	if err != nil || len(given) == 0 {
		return nil, err
	}
	names, err := apiserver.TypeNames(ctx, config, given)
	if _, unknown := errors.AsType[*apiserver.UnknownTypeError](err); unknown {
		return nil, cli.Usagef("--leave-out: %w", err).Hint("use a name from this list: kubectl api-resources")
	}
	return names, err
}

// openRecorder checks the user's rights, and returns what reads the cluster.
func (o *Options) openRecorder(ctx context.Context) (*apiserver.Recorder, error) {
	config, err := o.recordingConfig()
	if err != nil {
		return nil, err
	}
	o.Stepf("finding the types of objects")
	defer o.EndStep()
	types, err := o.TypeNames(ctx, o.LeaveOut)
	if unknown, is := errors.AsType[*apiserver.UnknownTypeError](err); is && o.InPod && strings.Contains(unknown.Type, ".") {
		o.Warn(warning.Note(warning.State, "--leave-out: %v; it is left out if it gets one", unknown)) // a definition that is deleted must not stop the agent
		types, err = slices.DeleteFunc(slices.Clone(o.LeaveOut), func(name string) bool { return name == NoTypes }), nil
	}
	if err != nil {
		return nil, err
	}
	recorder, err := apiserver.OpenRecorder(ctx, config, apiserver.RecordOptions{
		Namespace: *o.Kube.Namespace, LeaveOut: types, OnlyThese: slices.Contains(o.LeaveOut, NoTypes),
	})
	refusal, forbidden := errors.AsType[*apiserver.ForbiddenError](err)
	switch {
	case !forbidden:
		return recorder, err
	case *o.Kube.Namespace != "":
		return nil, command.WithHint(fmt.Errorf("nothing is recorded, because you may list and watch nothing in namespace %s", *o.Kube.Namespace),
			"ask your administrator, or name a namespace in which you have rights: %s", rerun.Set("--namespace", rerun.Namespace))
	}
	hints := []command.Text{command.Textf("record one namespace in which you have rights: %s", rerun.Set("--namespace", rerun.Namespace))}
	if types := strings.Join(append(o.LeaveOut, refusal.Types...), ","); len(refusal.Types) <= fewRows {
		hints = append(hints, command.Textf("or do without these types: %s", rerun.Set("--leave-out", rerun.From(&types))))
	}
	return nil, command.WithHints(fmt.Errorf("nothing is recorded, because %w", err), hints...)
}

// recordingID returns the archive of a recording. Each namespace has its own.
func (o *Options) recordingID(ctx context.Context, recorder *apiserver.Recorder) (id store.ArchiveID, uid string, err error) {
	cluster, err := recorder.Identify(ctx)
	id = store.ArchiveID{Name: o.ArchiveName, Etcd: store.RecordingFolder}
	if id.Name == "" {
		name := strings.TrimSuffix(kubeClusterName(o.Session)+"-"+recorder.Namespace(), "-")
		id.Name = archiveFolder(name, cmp.Or(cluster.KubeSystemUID, cluster.Cluster.String()))
	}
	return id, cmp.Or(o.uid, cluster.KubeSystemUID), err
}

// RunRecording stores all objects once, or follows all changes. starting gets the writer that follows, and its archive's location.
func (o *Options) RunRecording(ctx context.Context, starting func(writer *daemon.Single, location string)) (err error) {
	recorder, err := o.openRecorder(ctx)
	if err != nil {
		return err
	}
	id, uid, err := o.recordingID(ctx, recorder)
	if err != nil {
		return err
	}
	options, bucket, err := o.createArchive(ctx, id, uid)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	options.Recorder, options.WaitWhenFull = recorder, o.InPod
	if o.Follow {
		return o.followInto(ctx, nil, options, func(writer *daemon.Single) { starting(writer, bucket.String()) })
	}
	return o.addBase(ctx, nil, options, bucket)
}

// viewRecorded says that an archive is a recording, and what it has. r may be nil.
func viewRecorded(s *render.Screen, r *store.Recorded) {
	if r == nil {
		return
	}
	where := "all namespaces"
	if r.Namespace != "" {
		where = "namespace " + r.Namespace
	}
	s.Fact("recording", s.Count(int64(len(r.Types)), "type")+" in "+where+"; it is for undo, and no backup of etcd")
	if s.Wide {
		s.Fact("types", strings.Join(r.Types, ", "))
	}
	if len(r.LeftOut) > 0 && s.Wide {
		s.Fact("left out", strings.Join(r.LeftOut, ", "))
	} else if len(r.LeftOut) > 0 {
		s.Fact("left out", store.FirstOf(r.LeftOut))
	}
}
