package agent

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const signKeyExample = `  # See what it would do with the key in archive-key.txt
  kubectl etcd agent sign-key s3://bucket/etcd --dry-run`

const signKeyLong = `Creates the Secret with which the agents of agent manifest and the Helm chart sign their backups, and
prints the flags and values that name it. agent install does this by itself.

The signing key is derived from the private key in archive-key.txt, which stays on this machine. That
file gets the archive's location and the public signing key as comments, so that it is enough for a
restore.

It never changes a Secret that exists. To sign with a key of your own, put it into the field sign-key
of a Secret, and name that with --secret.`

// signKeyOptions are the options of "kubectl etcd agent sign-key".
type signKeyOptions struct {
	agentOptions
	yes, random bool
	key         archiveKey
}

// signKeyResult is the plan and the result of "kubectl etcd agent sign-key".
type signKeyResult struct {
	Namespace string `json:"namespace"`
	Secret    string `json:"secret"`
	Creates   bool   `json:"creates"` // the Secret didn't exist
	// CreatesNamespace is only set for --through-api.
	CreatesNamespace bool   `json:"createsNamespace,omitempty"`
	Writer           string `json:"writer"`
	Archive          string `json:"archive"`
	ArchiveName      string `json:"archiveName"`
}

func newAgentSignKeyCommand(s *cli.Session) *cobra.Command {
	o := &signKeyOptions{agentOptions: newAgentOptions(s)}
	c := &cobra.Command{
		Use: "sign-key LOCATION", Short: "Create the signing key for agent manifest and the chart", Long: signKeyLong, Example: signKeyExample,
		Args: cobra.MaximumNArgs(1),
		RunE: cli.Run(o.complete, o.run),
	}
	o.flags = c.Flags()
	cli.AddYes(o.flags, &o.yes)
	o.flags.BoolVar(&o.DryRun, "dry-run", false, "show the plan, and change nothing")
	o.flags.StringArrayVar(&o.Identities, "identity", nil, "the archive's private key `FILE` (default "+defaultKeyFile+", or "+cli.IdentityEnv+")")
	o.flags.BoolVar(&o.random, "random", false, "create a random signing key, because there is no private key file on this machine")
	o.flags.StringVar(&o.signFrom, "secret", "", "`NAME` of the Secret (default: that of the installed agents, or "+agent.SignSecret(agentName)+")")
	o.flags.StringVar(&o.ArchiveName, "archive-name", "", "`NAME` of this cluster in the archive (default: as installed, or as in agent manifest)")
	o.flags.StringVar(&o.envFrom, "env-from", "", "`SECRET` with the store's credentials, if it also names the store's server")
	o.flags.StringVar(&o.CAFile, "store-ca", "", "`FILE` with the store's private CA, which is noted in the key file")
	o.addAgentName(o.flags)
	o.addThroughAPI()
	o.AddSomeFlags(o.flags, findFlags)
	declareInCluster(s, c, "agent-name agent-namespace archive-name dry-run random secret through-api", onlyForEtcd(""),
		cli.Mode{Name: "without --random", On: cli.Without("random"), Uses: "env-from identity store-ca"})
	return c
}

// signKeyCommand returns the command line that creates the signing key of these agents.
func (o *agentOptions) signKeyCommand(id store.ArchiveID, more ...string) command.Command {
	args := []string{"agent", "sign-key", o.place.Text(), "--archive-name", id.Name}
	if o.ThroughAPI {
		args = append(args, "--through-api")
	} else if id.Etcd != "main" {
		args = append(args, "--etcd", id.Etcd)
	}
	flags := []string{"agent-name", "agent-namespace", "env-from", "store-ca"}
	if o.NoEncryption {
		args, flags = append(args, "--random"), flags[:2]
	}
	for _, name := range flags {
		if o.flags.Changed(name) {
			args = append(args, "--"+name, o.flags.Lookup(name).Value.String())
		}
	}
	return command.New(command.Kubernetes, append(args, more...)...)
}

func (o *signKeyOptions) complete(args []string) error {
	if len(args) > 0 {
		o.Location = args[0]
	}
	fix := command.Textf("name the location as the agents will have it: %s", command.New(command.Kubernetes, "agent", "sign-key", rerun.Location.String()))
	if o.Take(o.Getenv); o.Location == "" {
		return cli.Usagef("the archive's location is missing").Hints(fix)
	}
	if err := o.parsePlace(fix); err != nil {
		return err
	}
	if o.signFrom != "" && len(validation.IsDNS1123Subdomain(o.signFrom)) > 0 {
		return cli.RunThis(cli.Usagef("--secret takes the name of a Secret"), rerun.Set("--secret", rerun.Secret))
	}
	if err := o.readKeyFiles(); err != nil {
		return err
	}
	return o.Target.Complete(nil)
}

func (o *signKeyOptions) readKeyFiles() error {
	if o.random {
		return nil
	}
	if len(o.Identities) == 0 {
		if _, err := os.Lstat(defaultKeyFile); errors.Is(err, fs.ErrNotExist) {
			return cli.Usagef("%s is not in this folder, and the signing key is derived from it", defaultKeyFile).Hints(
				command.Textf("for a new archive, create it: %s", hint.CreateKey),
				command.Textf("or name the archive's private key: %s", rerun.Set("--identity", rerun.File)),
				command.Textf("or, without a private key on this machine: %s", rerun.Add("--random").Without("--env-from", "--store-ca")))
		}
		o.Identities = []string{defaultKeyFile}
	}
	for _, path := range o.Identities {
		identities, text, err := store.ReadKeyFile(path, o.AskPassphrase)
		if err != nil {
			return err
		}
		o.key.opening, o.key.identities = append(o.key.opening, keyFile{path, identities, text}), append(o.key.identities, identities...)
	}
	return nil
}

func (o *signKeyOptions) run(ctx context.Context) error {
	cluster, k, err := o.findCluster(ctx)
	if err != nil {
		return err
	}
	pod, _, installed, err := o.installedAgent(ctx, cluster, k)
	if err != nil {
		return fmt.Errorf("check how the installed agents sign: %w", err)
	}
	if pod != nil {
		installed.Spec = *pod // a Helm release may have another name
	}
	if err := o.describeArchive(ctx, cluster.Name, k, installed); err != nil {
		return err
	}
	s, err := o.chooseKey(installed, func(secret string) (ed25519.PrivateKey, error) {
		key, err := agent.ReadSignKey(ctx, k.Client.CoreV1(), o.space, secret)
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		return key, err
	})
	if err != nil {
		return err
	}
	o.key.archive.Writer = s.writer()
	result := signKeyResult{
		Namespace: o.space, Secret: s.secret, Creates: s.create, Writer: s.writer(), Archive: o.key.archive.Location, ArchiveName: o.key.archive.ID.Name,
	}
	if o.ThroughAPI && s.create {
		result.CreatesNamespace, err = agent.LacksNamespace(ctx, k.Client.CoreV1(), o.space)
		if err != nil {
			return err
		}
	}
	object, files := render.Object{Kind: "AgentSignKey", Name: s.secret, Value: result}, o.key.changes()
	if s.create || len(files) > 0 {
		if agreed, err := o.Propose(ctx, cli.UpkeepFlags{DryRun: o.DryRun, Yes: o.yes}, cli.Proposal{
			Result:   object,
			View:     func(screen *render.Screen) { result.viewPlan(screen, files, s.orphans) },
			Question: fmt.Sprintf("Prepare the signing key in context %q?", o.ContextName()),
		}); !agreed {
			return err
		}
	}
	if result.CreatesNamespace {
		if err := agent.CreateNamespace(ctx, k.Client.CoreV1(), o.space, nil); err != nil {
			return err
		}
	}
	if err := o.save(ctx, k, s); err != nil {
		return err
	}
	return o.Print(object, result.view)
}

// describeArchive sets what the key files are to say about the archive, except for its writer.
func (o *signKeyOptions) describeArchive(ctx context.Context, etcdName string, k *connect.Kubernetes, installed corev1.PodTemplateSpec) error {
	o.ArchiveName = cmp.Or(o.ArchiveName, agent.Flag(installed.Spec, "--archive-name"))
	id, uid, err := o.ArchiveIdentity(ctx, etcdName, k)
	if err != nil {
		return err
	}
	if err := id.Validate(); err != nil {
		return cli.BadArchiveName(err)
	}
	file, err := source.ReadCA(o.CAFile)
	if err != nil {
		return err
	}
	ca := agent.Certificates(file)
	if o.keepsArchive(installed.Spec) {
		was := agent.OptionsOf(installed.ObjectMeta, installed.Spec)
		o.envFrom, ca = cmp.Or(o.envFrom, was.EnvFrom), cmp.Or(ca, was.StoreCA)
	}
	var env map[string]string
	if o.envFrom != "" {
		env, err = agent.SecretEnv(ctx, k.Client.CoreV1(), o.space, o.envFrom)
		if err != nil {
			return command.WithHint(err, "create that Secret first; or, if it names no server: %s", rerun.Without("--env-from"))
		}
	}
	_, place := agent.StoreProfile(o.place)
	o.place = place.With(env)
	o.key.archive = store.KeyFileArchive{Location: o.place.String(), ID: id, Cluster: uid, CA: []byte(ca)}
	return nil
}

// chooseKey decides on the Secret and its key. read returns nil for a Secret that doesn't exist.
func (o *signKeyOptions) chooseKey(installed corev1.PodTemplateSpec, read func(secret string) (ed25519.PrivateKey, error)) (s signing, err error) {
	id, was := o.key.archive.ID, agent.OptionsOf(installed.ObjectMeta, installed.Spec)
	writers := o.key.writersOf(o.place, id)
	s.secret = o.signFrom
	if o.keepsArchive(installed.Spec) {
		s.secret = cmp.Or(s.secret, was.SignKey)
		if was.SignKey == "" || was.Writer != "" {
			writers = append(writers, was.Writer)
		}
	}
	known := func(key ed25519.PrivateKey) bool { return slices.Contains(writers, signing{key: key}.writer()) }
	signed := slices.ContainsFunc(writers, func(writer string) bool { return writer != "" })
	derived := store.Signers(o.key.identities, id)
	fresh, err := firstSigner(derived, known)
	if err != nil {
		return s, err
	}
	chosen := s.secret != ""
	s.secret = cmp.Or(s.secret, agent.SignSecret(o.name))
	s.key, err = read(s.secret)
	if err != nil {
		return s, err
	}
	// The usual Secret may be left from an archive with other keys. Its agents still need it, so the new key gets another name.
	foreign := s.key != nil && !known(s.key) && !fresh.Equal(s.key)
	mayBeOlder := len(derived) > 0 || o.leavesArchive(installed.Spec)
	if foreign && mayBeOlder && !chosen {
		s.secret += fmt.Sprintf("-%.4x", []byte(store.PublicSigningKey(fresh)))
		s.key, err = read(s.secret)
		if err != nil {
			return s, err
		}
	}
	if s.key == nil {
		s.key, s.create = fresh, true
	}
	if signed && !known(s.key) {
		return s, cli.Usagef("this archive is signed with another key, and its readers would not know the new one").Hints(
			command.Textf("sign as before, with the key file that was used then: %s", rerun.Set("--identity", rerun.File).Without("--random", "--secret")),
			command.Textf("or name the Secret that has its key: %s", rerun.Set("--secret", rerun.Secret)),
			command.Textf("or begin a new archive beside it: %s", rerun.Set("--archive-name", rerun.ArchiveName)))
	}
	s.orphans = !signed && len(writers) > 0
	return s, nil
}

// firstSigner returns the derived key that is known to have signed before, or else the first one, or else a random key.
func firstSigner(derived []ed25519.PrivateKey, known func(ed25519.PrivateKey) bool) (ed25519.PrivateKey, error) {
	if len(derived) > 0 {
		return derived[max(slices.IndexFunc(derived, known), 0)], nil
	}
	_, key, err := ed25519.GenerateKey(nil)
	return key, err
}

// save creates the Secret, and then names its key in the key files.
func (o *signKeyOptions) save(ctx context.Context, k *connect.Kubernetes, s signing) error {
	if s.create {
		text, err := s.pem()
		if err != nil {
			return err
		}
		if err := agent.StoreSignKey(ctx, k.Client.CoreV1(), o.space, s.secret, text); err != nil {
			return err
		}
	}
	o.key.addLocation(o.Session)
	return nil
}

// viewPlan shows what will change. files are the key files that get a comment.
func (r signKeyResult) viewPlan(s *render.Screen, files []string, orphans bool) {
	s.Header("plan: prepare the agents' signing key")
	s.Fact("archive", command.Quote(r.Archive)+", under the name "+r.ArchiveName)
	if r.Creates {
		s.Fact("signs", "with a key that it puts into Secret "+r.Namespace+"/"+r.Secret)
	} else {
		s.Fact("signs", "with the key in Secret "+r.Namespace+"/"+r.Secret)
	}
	if r.CreatesNamespace {
		s.Note("creates the namespace "+r.Namespace, render.Plain)
	}
	if orphans {
		s.Note(orphansText, render.Warn)
	}
	if len(files) > 0 {
		s.Fact("key", "adds the archive's location and writer to "+strings.Join(files, ", ")+", as comments")
	}
}

// view shows what a manifest and the chart need. YAML joins the two lines of the public key with a space.
func (r signKeyResult) view(s *render.Screen) {
	s.Note("flags for agent manifest:", render.Plain)
	s.Command("--archive-name " + r.ArchiveName + " --sign-key-from " + r.Secret)
	s.Note("values for the chart, which may go into Git:", render.Plain)
	s.Command(fmt.Sprintf("archiveName: %q\nsignKeySecret: %q\ntrustedWriter: %s", r.ArchiveName, r.Secret, strings.Replace(r.Writer, " ", "\n  ", 1)))
	s.Result(render.Good, "ok", "the signing key is in Secret "+r.Namespace+"/"+r.Secret)
}
