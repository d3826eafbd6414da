package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Target holds the flags that say which etcd to use and how to reach it. Every command's options
// embed it. Its connect methods turn the flags into connect.Options and open the members.
type Target struct {
	*Session

	Name         string // --etcd, or the argument CLUSTER
	all          bool
	several      bool // more than one cluster was opened
	Endpoints    []string
	allMembers   bool
	AskOthers    bool // as in connect.Options; it has no flag
	ReadSettings bool // the same
	ReadsKeys    bool // the same
	NoBudget     bool // --overrule member-memory
	OnNode       bool
	NodeRoot     string
	files        connect.Files
	certSecret   string
	user         string
	relay        bool
	relayImage   string
	Program      string
	helper       bool
	HelperImage  string
	Timeout      time.Duration

	URLs []*url.URL // endpoints, parsed

	answered  bool   // the user has allowed pods or a node's key at the terminal
	announced string // the last text of announce
}

// NewTarget returns a Target without flags.
func NewTarget(s *Session) Target { return Target{Session: s} }

// AddFlags adds the flags and marks them as target flags for the help.
func (t *Target) AddFlags(flags *pflag.FlagSet) {
	own := pflag.NewFlagSet("target", pflag.ContinueOnError)
	own.StringVar(&t.Name, "etcd", "", "`NAME` of the etcd, if there are several: main, events, NAME or NAMESPACE/NAME")
	own.BoolVarP(&t.all, "all-etcd", "A", false, "include every etcd in the cluster, not only the control plane's")
	own.StringSliceVar(&t.Endpoints, "endpoints", nil, "connect directly to these `URLS`, without Kubernetes; separate them with commas")
	own.BoolVar(&t.allMembers, "all-members", false, "with --endpoints: connect to the other members too, at the addresses that etcd lists")
	own.BoolVar(&t.OnNode, "on-node", false, "run as root on a control plane node; the API server is not needed")
	own.StringVar(&t.NodeRoot, "node-root", "/", "with --on-node: `DIR` where the node's disk is mounted")
	own.StringVar(&t.files.CA, "cacert", "", "CA certificate `FILE` of etcd (or ETCDCTL_CACERT)")
	own.StringVar(&t.files.Cert, "cert", "", "client certificate `FILE` for etcd (or ETCDCTL_CERT)")
	own.StringVar(&t.files.Key, "key", "", "client private key `FILE` for etcd (or ETCDCTL_KEY)")
	own.StringVar(&t.certSecret, "cert-secret", "", "read the certificates from this Secret: `NAMESPACE/NAME`")
	own.StringVar(&t.user, "etcd-user", "", "etcd user as `NAME:PASSWORD`, or NAME with ETCDCTL_PASSWORD (or ETCDCTL_USER)")
	own.BoolVar(&t.relay, "relay", false, "use the nodes' certificates through temporary pods; the keys stay on the nodes")
	own.StringVar(&t.relayImage, "relay-image", t.ReleaseImage, "container `IMAGE` for --relay; without one, this program is copied to the nodes")
	AddProgram(own, &t.Program)
	own.BoolVar(&t.helper, "helper", false, "read a node's certificate and key into memory, through a temporary pod")
	own.StringVar(&t.HelperImage, "helper-image", "", "container `IMAGE` for temporary pods: --helper needs cat, others nsenter too (default one that the node already has)")
	AddTimeout(own, &t.Timeout)
	own.VisitAll(func(f *pflag.Flag) {
		f.Annotations = map[string][]string{TargetGroup: {"true"}}
		if flags.ShorthandLookup(f.Shorthand) != nil { // the command needs the letter for something else
			f.Shorthand = ""
		}
	})
	flags.AddFlagSet(own)
}

// AddKeyReading declares that the command reads many keys or the history, and adds the flag that lifts the limits for that.
func (t *Target) AddKeyReading(flags *pflag.FlagSet) {
	t.ReadsKeys = true
	AddCheck(flags, &t.NoBudget, rerun.MemberMemory, "large answers may get a member killed")
}

// AddSomeFlags is AddFlags for a command that needs only the flags in a list. The others keep their defaults.
func (t *Target) AddSomeFlags(flags *pflag.FlagSet, names string) {
	all := pflag.NewFlagSet("target", pflag.ContinueOnError)
	t.AddFlags(all)
	for name := range strings.FieldsSeq(names) {
		flags.AddFlag(all.Lookup(name))
	}
}

// AddTimeout adds --timeout.
func AddTimeout(flags *pflag.FlagSet, timeout *time.Duration) {
	flags.DurationVar(timeout, "timeout", deadline.Default, "maximum `TIME` to wait for a member's answer; other short waits grow with it")
}

// CheckTimeout refuses a --timeout in which nothing can answer.
func CheckTimeout(timeout time.Duration) error {
	if timeout <= 0 {
		return RunThis(Usagef("--timeout must be more than 0"), rerun.Set("--timeout", rerun.Duration))
	}
	return nil
}

// Complete checks the arguments and parses the flags.
func (t *Target) Complete(args []string) error {
	if len(args) > 0 {
		if args[0] == "" {
			return AgainWithout(Usagef("the name of the cluster is empty: give one, or leave it out"), "")
		}
		if t.Name != "" && t.Name != args[0] {
			return AgainWithout(Usagef("both --etcd %s and the argument %s name a cluster: leave out one", t.Name, args[0]), args[0])
		}
		if n, err := strconv.Atoi(args[0]); err == nil && t.Verbosity > 0 {
			return Usagef("%d names a cluster here: write -v=%d", n, n).Hint("run this: %s", rerun.Set("--verbose", rerun.From(&n)).Without(args[0]))
		}
		if t.Name == "" {
			t.HintFlags.Cluster = append(t.HintFlags.Cluster, "--etcd", args[0])
		}
		t.Name = args[0]
	}
	if err := CheckTimeout(t.Timeout); err != nil {
		return err
	}
	if t.certSecret != "" && strings.Count(strings.Trim(t.certSecret, "/"), "/") != 1 {
		return RunThis(Usagef("--cert-secret %q is not NAMESPACE/NAME, such as kube-system/etcd-client", t.certSecret), rerun.Set("--cert-secret", rerun.CertSecret))
	}
	if t.certSecret != "" && t.files.Cert != "" {
		return AgainWithout(Usagef("--cert-secret and --cert can't be combined: leave out --cert-secret"), "--cert-secret")
	}
	if t.certSecret != "" && len(t.Endpoints) > 0 {
		return t.withFiles(Usagef("--cert-secret and --endpoints can't be combined: instead of --cert-secret, use --cacert, --cert and --key"), "--cert-secret")
	}
	if len(t.Endpoints) > 0 && (t.Name != "" || t.all) {
		return AgainWithout(Usagef("--endpoints already chooses the etcd: omit --etcd, --all-etcd and the cluster's name"), "--etcd", "--all-etcd", t.Name)
	}
	if files := t.certificateFiles(); t.files.Cert+t.files.Key != "" && (files.Cert == "" || files.Key == "") {
		m := Usagef("--cert and --key are needed together: add the missing one")
		if t.files.Cert == "" {
			return RunThis(m, rerun.Set("--cert", rerun.File))
		}
		return RunThis(m, rerun.Set("--key", rerun.File))
	}
	if err := t.checkOnNode(); err != nil {
		return err
	}
	if err := t.checkPods(); err != nil {
		return err
	}
	return t.parseEndpoints()
}

// checkOnNode refuses flags that make no sense with --on-node.
func (t *Target) checkOnNode() error {
	switch {
	case !t.OnNode && t.NodeRoot != "" && t.NodeRoot != "/":
		return RunThis(Usagef("--node-root works only with --on-node: add --on-node"), rerun.Add("--on-node"))
	case !t.OnNode:
		return nil
	case len(t.Endpoints) > 0:
		return AgainWithout(Usagef("--on-node and --endpoints can't be combined: leave out --endpoints"), "--endpoints")
	case t.certSecret != "":
		return AgainWithout(Usagef("--cert-secret and --on-node can't be combined: leave out --cert-secret, because the node has a certificate"), "--cert-secret")
	case t.relay:
		return AgainWithout(Usagef("--relay and --on-node can't be combined: leave out --relay, because the node has a certificate"), "--relay")
	case t.all:
		return AgainWithout(Usagef("--all-etcd and --on-node can't be combined: leave out --all-etcd"), "--all-etcd")
	}
	return nil
}

// checkPods refuses flags that make no sense with --relay and --helper.
func (t *Target) checkPods() error {
	given := t.files != connect.Files{} || t.certSecret != ""
	switch {
	case t.relay && len(t.Endpoints) > 0:
		return t.withFiles(Usagef("--relay and --endpoints can't be combined: leave out --relay, and use --cacert, --cert and --key"), "--relay")
	case t.relay && given:
		return AgainWithout(Usagef("--relay uses the nodes' certificates: leave out --cacert, --cert, --key and --cert-secret"), "--cacert", "--cert", "--key", "--cert-secret")
	case t.helper && t.relay:
		return AgainWithout(Usagef("--helper and --relay can't be combined: leave out --relay"), "--relay")
	case t.helper && len(t.Endpoints) > 0:
		return t.withFiles(Usagef("--helper and --endpoints can't be combined: leave out --helper, and use --cacert, --cert and --key"), "--helper")
	case t.helper && t.OnNode:
		return AgainWithout(Usagef("--helper and --on-node can't be combined: leave out --helper, because the node has a certificate"), "--helper")
	case t.helper && given:
		return AgainWithout(Usagef("--helper reads a node's certificate: leave out --cacert, --cert, --key and --cert-secret"), "--cacert", "--cert", "--key", "--cert-secret")
	}
	return nil
}

// withFiles adds to err the command line with certificate files instead of a flag.
func (t *Target) withFiles(m Mistake, instead string) error {
	if t.files != (connect.Files{}) {
		return AgainWithout(m, instead)
	}
	return m.Hint("run this: %s", rerun.Set("--cacert", rerun.File).Set("--cert", rerun.File).Set("--key", rerun.File).Without(instead))
}

// parseEndpoints takes an endpoint without a scheme for https if a certificate is given.
func (t *Target) parseEndpoints() error {
	t.URLs = nil
	for i, text := range t.Endpoints {
		if text == "" && i > 0 && i == len(t.Endpoints)-1 { // a list that a script has joined may end with a comma
			break
		}
		u, err := input.ParseEndpoint(text, t.certificateFiles() != connect.Files{})
		if err != nil {
			return RunThis(Usagef("--endpoints %q: %w", WithoutPassword(text), err), rerun.Set("--endpoints", rerun.URL))
		}
		t.URLs = append(t.URLs, u)
	}
	return nil
}

// WithoutPassword returns a URL without its password, to be shown.
func WithoutPassword(text string) string {
	if at := strings.LastIndex(text, "@"); at >= 0 {
		return "…" + text[at:]
	}
	return text
}

// certificateFiles returns the files that the flags name. As in etcdctl, a variable stands in for each missing flag.
//
// ETCDCTL_ENDPOINTS is not read, on purpose: a variable that another shell left behind
// must not change which cluster is looked at, or backed up.
func (t *Target) certificateFiles() connect.Files {
	if t.certSecret != "" {
		return t.files
	}
	return connect.Files{
		CA:   cmp.Or(t.files.CA, t.Getenv("ETCDCTL_CACERT")),
		Cert: cmp.Or(t.files.Cert, t.Getenv("ETCDCTL_CERT")),
		Key:  cmp.Or(t.files.Key, t.Getenv("ETCDCTL_KEY")),
	}
}

// Login returns etcd's user and password. The password may be in an environment variable.
func (t *Target) Login() (user, password string, err error) {
	text := cmp.Or(t.user, t.Getenv("ETCDCTL_USER"))
	if text == "" {
		return "", "", nil
	}
	user, password, given := strings.Cut(text, ":")
	if !given {
		password = t.Getenv("ETCDCTL_PASSWORD")
	}
	if user == "" || password == "" {
		return "", "", RunThis(Usagef("--etcd-user needs a password, too"), rerun.Set("--etcd-user", rerun.User))
	}
	return user, password, nil
}

// Secrets returns the password and the token that the user has given. Either may be empty.
func (t *Target) Secrets() []string {
	_, password, _ := t.Login() // then there is none
	return []string{password, *t.Kube.BearerToken}
}

// ConnectOptions turns the flags into what package connect takes.
func (t *Target) ConnectOptions() (o connect.Options, err error) {
	o = connect.Options{
		Endpoints: t.URLs, AllMembers: t.allMembers, AskOthers: t.AskOthers, ReadSettings: t.ReadSettings, ReadsKeys: t.ReadsKeys, NoBudget: t.NoBudget,
		Name: t.Name, Namespace: *t.Kube.Namespace, All: t.all,
		Files: t.certificateFiles(), Secret: t.certSecret,
		RelayImage: t.relayImage, HelperImage: t.HelperImage, Program: t.NodeProgram(t.Program), Builds: t.Builds(),
		Timeout: t.Timeout, Logger: t.Log,
		Announce: t.announce, Notice: t.Warn, Wait: t.wait,
	}
	t.noteSystem(distro.ByPath(o.Files.CA))
	o.Admit = func(c discover.Cluster) error { t.noteCluster(c); return nil }
	o.Username, o.Password, err = t.Login()
	if err != nil {
		return o, err
	}
	if t.relay {
		o.Transport = connect.Relay
	}
	if t.helper {
		o.Transport = connect.Helper
	}
	if t.AtTerminal() || t.yes() {
		o.Offer = t.offer
	}
	if t.OnNode {
		o.NodeRoot = t.NodeRoot
	}
	if len(t.URLs) > 0 && t.Kube.Insecure != nil && *t.Kube.Insecure {
		t.Warn(warning.Note(warning.Chosen,
			"--insecure-skip-tls-verify is only for the API server; etcd's certificate is always verified, so pass its CA with --cacert"))
	}
	if len(t.URLs) == 0 && !t.OnNode {
		if o.Kubernetes, err = t.RESTConfig(); t.Getenv("ETCDCTL_ENDPOINTS") != "" {
			t.Warn(warning.Note(warning.Chosen, `ETCDCTL_ENDPOINTS is not read; to use it, add --endpoints "$ETCDCTL_ENDPOINTS"`))
		}
	}
	return o, err
}

// Connect opens every cluster that the flags name, for reading.
func (t *Target) Connect(ctx context.Context) ([]*connect.Cluster, error) {
	options, err := t.ConnectOptions()
	if err != nil {
		return nil, err
	}
	options.ReadOnly = true
	return t.openAll(ctx, options)
}

// openAll is [connect.Open]. If that finds several clusters, the commands in hints name theirs.
func (t *Target) openAll(ctx context.Context, options connect.Options) ([]*connect.Cluster, error) {
	clusters, err := connect.Open(ctx, options)
	t.several = len(clusters) > 1
	return clusters, err
}

// ConnectToRead opens the one cluster that the flags name, for reading. If they name none, and there are several, it
// opens the one called preferred, if there is one.
func (t *Target) ConnectToRead(ctx context.Context, preferred string) (*connect.Cluster, error) {
	options, err := t.ConnectOptions()
	if err != nil {
		return nil, err
	}
	options.ReadOnly = true
	cluster, err := connect.OpenOne(ctx, options)
	if several, ok := errors.AsType[*connect.SeveralError](err); ok && options.Name == "" && slices.Contains(several.Clusters, preferred) {
		options.Name = preferred
		return connect.OpenOne(ctx, options)
	}
	return cluster, err
}

// ConnectOne opens the one cluster that the flags name.
func (t *Target) ConnectOne(ctx context.Context) (*connect.Cluster, error) {
	options, err := t.ConnectOptions()
	if err != nil {
		return nil, err
	}
	c, err := connect.OpenOne(ctx, options)
	if errors.Is(err, connect.ErrNeedsCertificate) && t.isFull(ctx, options) {
		err = fmt.Errorf("%w; %w, so no pod can start to get one", err, errEtcdFull)
	}
	return c, err
}

// isFull reports whether a cluster is seen to have the alarm NOSPACE, without a certificate.
func (t *Target) isFull(ctx context.Context, options connect.Options) bool {
	options.ReadOnly = true
	c, err := connect.OpenOne(ctx, options)
	if err != nil {
		return false
	}
	defer c.Close() //nolint:errcheck // it was only read
	return rollout.Full(etcd.Observe(ctx, c.Sources(), t.Timeout))
}

// ConnectToChange opens the one cluster that a command changes. It refuses a
// cluster that something else manages: the parameter what names the refused change, and advice
// returns how the owner makes that change.
func (t *Target) ConnectToChange(ctx context.Context, f UpkeepFlags, what string, advice OwnersWay) (*connect.Cluster, error) {
	options, err := t.ConnectOptions()
	if err != nil {
		return nil, err
	}
	if !f.overrideOwner {
		options.Admit = func(c discover.Cluster) error {
			t.noteCluster(c)
			return errManagedBy(c, what, advice)
		}
	}
	c, err := openToChange(ctx, options, f.DryRun)
	if err != nil {
		return nil, err
	}
	if c.Transport == connect.Exec && !t.Given("timeout") { // a slow start of etcdctl must not stop a change halfway
		t.Timeout *= 2
	}
	if err := c.Obstacle(ctx, t.Timeout); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// WithoutSearch returns the way to the kubeconfig's cluster, without its etcd.
func (t *Target) WithoutSearch() (*connect.Kubernetes, error) {
	config, err := t.RESTConfig()
	if err != nil {
		return nil, err
	}
	return connect.WithoutEtcd(connect.Options{Kubernetes: config, Logger: t.Log})
}

// Find looks for the clusters that the flags name in Kubernetes, and opens none.
func (t *Target) Find(ctx context.Context) (*connect.Kubernetes, error) {
	config, err := t.RESTConfig()
	if err != nil {
		return nil, err
	}
	return connect.Find(ctx, connect.Options{Kubernetes: config, Name: t.Name, Namespace: *t.Kube.Namespace, All: t.all, Logger: t.Log})
}
