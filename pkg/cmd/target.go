package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// programEnv corresponds to --program.
const programEnv = "KUBECTL_ETCD_PROGRAM"

// nodeProgram returns the file to copy to nodes, given the value of --program. It is empty for the running program.
func (s *session) nodeProgram(flag string) string { return cmp.Or(flag, s.getenv(programEnv)) }

// target holds the flags that say which etcd to use and how to reach it. Every command's options
// embed it. Its connect methods turn the flags into connect.Options and open the members.
type target struct {
	*session

	name        string // --etcd, or the argument CLUSTER
	all         bool
	endpoints   []string
	allMembers  bool
	onNode      bool
	nodeRoot    string
	files       connect.Files
	certSecret  string
	user        string
	relay       bool
	relayImage  string
	program     string
	helper      bool
	helperImage string
	timeout     time.Duration

	urls []*url.URL // endpoints, parsed
}

func newTarget(s *session) target { return target{session: s} }

// addFlags adds the flags and marks them as target flags for the help.
func (t *target) addFlags(flags *pflag.FlagSet) {
	own := pflag.NewFlagSet("target", pflag.ContinueOnError)
	own.StringVar(&t.name, "etcd", "", "`NAME` of the etcd, if there are several: main, events, NAME or NAMESPACE/NAME")
	own.BoolVarP(&t.all, "all-etcd", "A", false, "include every etcd in the cluster, not only the control plane's")
	own.StringSliceVar(&t.endpoints, "endpoints", nil, "connect directly to these `URLS`, without Kubernetes; separate them with commas")
	own.BoolVar(&t.allMembers, "all-members", false, "with --endpoints: connect to the other members too, at the addresses that etcd lists")
	own.BoolVar(&t.onNode, "on-node", false, "run as root on a control plane node; the API server is not needed")
	own.StringVar(&t.nodeRoot, "node-root", "/", "with --on-node: `DIR` where the node's disk is mounted")
	own.StringVar(&t.files.CA, "cacert", "", "CA certificate `FILE` of etcd (or ETCDCTL_CACERT)")
	own.StringVar(&t.files.Cert, "cert", "", "client certificate `FILE` for etcd (or ETCDCTL_CERT)")
	own.StringVar(&t.files.Key, "key", "", "client private key `FILE` for etcd (or ETCDCTL_KEY)")
	own.StringVar(&t.certSecret, "cert-secret", "", "read the certificates from this Secret: `NAMESPACE/NAME`")
	own.StringVar(&t.user, "etcd-user", "", "etcd user as `NAME:PASSWORD`, or NAME with ETCDCTL_PASSWORD (or ETCDCTL_USER)")
	own.BoolVar(&t.relay, "relay", false, "use the nodes' certificates through temporary pods; the keys stay on the nodes")
	own.StringVar(&t.relayImage, "relay-image", t.releaseImage, "container `IMAGE` for --relay; without one, this program is copied to the nodes")
	own.StringVar(&t.program, "program", "", "`FILE` of kubectl-etcd for the nodes, if this one can't run on them (or "+programEnv+")")
	own.BoolVar(&t.helper, "helper", false, "read a node's certificate and key into memory, through a temporary pod")
	own.StringVar(&t.helperImage, "helper-image", "", "container `IMAGE` for --helper; it must contain cat (default one that the node already has)")
	own.DurationVar(&t.timeout, "timeout", 5*time.Second, "maximum `TIME` to wait for a member's answer")
	own.VisitAll(func(f *pflag.Flag) {
		f.Annotations = map[string][]string{targetGroup: {"true"}}
		if flags.ShorthandLookup(f.Shorthand) != nil { // the command needs the letter for something else
			f.Shorthand = ""
		}
	})
	flags.AddFlagSet(own)
}

// complete checks the arguments and parses the flags.
func (t *target) complete(args []string) error {
	if len(args) > 0 {
		if args[0] == "" {
			return againWithout(usagef("the name of the cluster is empty: give one, or leave it out"), "")
		}
		if t.name != "" && t.name != args[0] {
			return againWithout(usagef("both --etcd %s and the argument %s name a cluster: leave out one", t.name, args[0]), args[0])
		}
		if n, err := strconv.Atoi(args[0]); err == nil && t.verbosity > 0 {
			return usagef("%d names a cluster here: write -v=%d", n, n).hint("run this: %s", rerun.Set("--verbose", rerun.From(&n)).Without(args[0]))
		}
		if t.name == "" {
			t.hintFlags.Cluster = append(t.hintFlags.Cluster, "--etcd", args[0])
		}
		t.name = args[0]
	}
	if t.timeout <= 0 {
		return runThis(usagef("--timeout must be more than 0"), rerun.Set("--timeout", rerun.Duration))
	}
	if t.certSecret != "" && strings.Count(strings.Trim(t.certSecret, "/"), "/") != 1 {
		return runThis(usagef("--cert-secret %q is not NAMESPACE/NAME, such as kube-system/etcd-client", t.certSecret), rerun.Set("--cert-secret", rerun.CertSecret))
	}
	if t.certSecret != "" && t.files.Cert != "" {
		return againWithout(usagef("--cert-secret and --cert can't be combined: leave out --cert-secret"), "--cert-secret")
	}
	if t.certSecret != "" && len(t.endpoints) > 0 {
		return t.withFiles(usagef("--cert-secret and --endpoints can't be combined: instead of --cert-secret, use --cacert, --cert and --key"), "--cert-secret")
	}
	if len(t.endpoints) > 0 && (t.name != "" || t.all) {
		return againWithout(usagef("--endpoints already chooses the etcd: omit --etcd, --all-etcd and the cluster's name"), "--etcd", "--all-etcd", t.name)
	}
	if (t.files.Cert == "") != (t.files.Key == "") {
		m := usagef("--cert and --key are needed together: add the missing one")
		if t.files.Cert == "" {
			return runThis(m, rerun.Set("--cert", rerun.File))
		}
		return runThis(m, rerun.Set("--key", rerun.File))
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
func (t *target) checkOnNode() error {
	switch {
	case !t.onNode && t.nodeRoot != "" && t.nodeRoot != "/":
		return runThis(usagef("--node-root works only with --on-node: add --on-node"), rerun.Add("--on-node"))
	case !t.onNode:
		return nil
	case len(t.endpoints) > 0:
		return againWithout(usagef("--on-node and --endpoints can't be combined: leave out --endpoints"), "--endpoints")
	case t.certSecret != "":
		return againWithout(usagef("--cert-secret and --on-node can't be combined: leave out --cert-secret, because the node has a certificate"), "--cert-secret")
	case t.relay:
		return againWithout(usagef("--relay and --on-node can't be combined: leave out --relay, because the node has a certificate"), "--relay")
	case t.all:
		return againWithout(usagef("--all-etcd and --on-node can't be combined: leave out --all-etcd"), "--all-etcd")
	}
	return nil
}

// checkPods refuses flags that make no sense with --relay and --helper.
func (t *target) checkPods() error {
	given := t.files != connect.Files{} || t.certSecret != ""
	switch {
	case t.relay && len(t.endpoints) > 0:
		return t.withFiles(usagef("--relay and --endpoints can't be combined: leave out --relay, and use --cacert, --cert and --key"), "--relay")
	case t.relay && given:
		return againWithout(usagef("--relay uses the nodes' certificates: leave out --cacert, --cert, --key and --cert-secret"), "--cacert", "--cert", "--key", "--cert-secret")
	case t.helper && t.relay:
		return againWithout(usagef("--helper and --relay can't be combined: leave out --relay"), "--relay")
	case t.helper && len(t.endpoints) > 0:
		return t.withFiles(usagef("--helper and --endpoints can't be combined: leave out --helper, and use --cacert, --cert and --key"), "--helper")
	case t.helper && t.onNode:
		return againWithout(usagef("--helper and --on-node can't be combined: leave out --helper, because the node has a certificate"), "--helper")
	case t.helper && given:
		return againWithout(usagef("--helper reads a node's certificate: leave out --cacert, --cert, --key and --cert-secret"), "--cacert", "--cert", "--key", "--cert-secret")
	}
	return nil
}

// withFiles adds to err the command line with certificate files instead of a flag.
func (t *target) withFiles(m mistake, instead string) error {
	if t.files != (connect.Files{}) {
		return againWithout(m, instead)
	}
	return m.hint("run this: %s", rerun.Set("--cacert", rerun.File).Set("--cert", rerun.File).Set("--key", rerun.File).Without(instead))
}

// parseEndpoints accepts what etcdctl accepts: URLs, host:port, and host for port 2379. Without a scheme, the URL
// is https if a certificate is given.
func (t *target) parseEndpoints() error {
	t.urls = nil
	for _, text := range t.endpoints {
		u, err := parseEndpoint(strings.TrimSpace(text), t.certificateFiles() != connect.Files{})
		if err != nil {
			return runThis(usagef("--endpoints %q: %w", withoutPassword(text), err), rerun.Set("--endpoints", rerun.URL))
		}
		t.urls = append(t.urls, u)
	}
	return nil
}

// withoutPassword returns a URL without its password, to be shown.
func withoutPassword(text string) string {
	if at := strings.LastIndex(text, "@"); at >= 0 {
		return "…" + text[at:]
	}
	return text
}

func parseEndpoint(text string, secure bool) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		scheme := "http://"
		if secure {
			scheme = "https://"
		}
		text = scheme + text
	}
	u, err := url.Parse(text)
	if err != nil {
		var parse *url.Error
		if errors.As(err, &parse) {
			err = parse.Err
		}
		return nil, err
	}
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("scheme %s is neither http nor https", u.Scheme)
	case u.Hostname() == "":
		return nil, errors.New("it has no host")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil:
		return nil, errors.New("only scheme, host and port are allowed")
	}
	port := u.Port()
	if port == "" {
		port = "2379"
	}
	return &url.URL{Scheme: u.Scheme, Host: net.JoinHostPort(u.Hostname(), port)}, nil
}

// certificateFiles returns the files that the flags name, else those in etcdctl's environment variables.
//
// ETCDCTL_ENDPOINTS is not read, on purpose: a variable that another shell left behind
// must not change which cluster is looked at, or backed up.
func (t *target) certificateFiles() connect.Files {
	if t.files != (connect.Files{}) || t.certSecret != "" {
		return t.files
	}
	return connect.Files{CA: t.getenv("ETCDCTL_CACERT"), Cert: t.getenv("ETCDCTL_CERT"), Key: t.getenv("ETCDCTL_KEY")}
}

// login returns etcd's user and password. The password may be in an environment variable.
func (t *target) login() (user, password string, err error) {
	text := t.user
	if text == "" {
		text = t.getenv("ETCDCTL_USER")
	}
	if text == "" {
		return "", "", nil
	}
	user, password, given := strings.Cut(text, ":")
	if !given {
		password = t.getenv("ETCDCTL_PASSWORD")
	}
	if user == "" || password == "" {
		return "", "", runThis(usagef("--etcd-user needs a password, too"), rerun.Set("--etcd-user", rerun.User))
	}
	return user, password, nil
}

// connectOptions turns the flags into what package connect takes.
func (t *target) connectOptions() (o connect.Options, err error) {
	o = connect.Options{
		Endpoints: t.urls, AllMembers: t.allMembers,
		Name: t.name, Namespace: *t.kube.Namespace, All: t.all,
		Files: t.certificateFiles(), Secret: t.certSecret,
		RelayImage: t.relayImage, HelperImage: t.helperImage, Program: t.nodeProgram(t.program),
		Timeout: t.timeout, Logger: t.log,
		Notice: func(text string) { t.notice("%s", text) },
	}
	if o.Username, o.Password, err = t.login(); err != nil {
		return o, err
	}
	if t.relay {
		o.Transport = connect.Relay
	}
	if t.helper {
		o.Transport = connect.Helper
	}
	if t.atTerminal() {
		o.Offer = t.offer
	}
	if t.onNode {
		o.NodeRoot = t.nodeRoot
	}
	if len(t.urls) == 0 && !t.onNode {
		o.Kubernetes, err = t.restConfig()
	}
	return o, err
}

// connect opens every cluster that the flags name, for reading.
func (t *target) connect(ctx context.Context) ([]*connect.Cluster, error) {
	options, err := t.connectOptions()
	if err != nil {
		return nil, err
	}
	options.ReadOnly = true
	return connect.Open(ctx, options)
}

// connectOne opens the one cluster that the flags name.
func (t *target) connectOne(ctx context.Context) (*connect.Cluster, error) {
	options, err := t.connectOptions()
	if err != nil {
		return nil, err
	}
	return connect.OpenOne(ctx, options)
}

// connectToChange opens the one cluster that a command changes; a dry run only reads. It refuses a
// cluster that something else manages: the parameter what names the refused change, and advice
// returns how the owner makes that change.
func (t *target) connectToChange(ctx context.Context, f upkeepFlags, what string, advice func(discover.Owner) string) (*connect.Cluster, error) {
	options, err := t.connectOptions()
	if err != nil {
		return nil, err
	}
	options.ReadOnly = f.dryRun
	if !f.overrideOwner {
		options.Admit = func(c discover.Cluster) error { return errManagedBy(c, what, advice(c.Owner)) }
	}
	return connect.OpenOne(ctx, options)
}

// find looks for the clusters that the flags name in Kubernetes, and opens none.
func (t *target) find(ctx context.Context) (*connect.Kubernetes, error) {
	config, err := t.restConfig()
	if err != nil {
		return nil, err
	}
	return connect.Find(ctx, connect.Options{Kubernetes: config, Name: t.name, Namespace: *t.kube.Namespace, All: t.all, Logger: t.log})
}

// offer explains how a node's own certificate can be used, and asks for permission.
func (t *target) offer(ctx context.Context, access connect.Access) (bool, error) {
	nodes := make([]string, len(access.Places))
	for i, place := range access.Places {
		nodes[i] = place.Node
	}
	first := access.Places[0]
	if access.Transport == connect.Relay {
		t.notice("etcd %q needs a client certificate.\n"+
			"The nodes have one. While this command runs, a temporary pod %s/kubectl-etcd-relay-… on each of %s\n"+
			"(image %s) can use it:\n"+
			"%s, %s and %s.\n"+
			"The keys stay on the nodes. The pods are deleted when this command ends, or stop within a minute if it is killed.",
			access.Cluster, first.Namespace, strings.Join(nodes, ", "), access.Image, first.CA, first.Cert, first.Key)
		return t.confirm(ctx, "Start these temporary pods, to reach etcd?")
	}
	t.notice("etcd %q needs a client certificate.\n"+
		"It can be read from node %s: %s, %s and %s.\n"+
		"This may start a temporary pod %s/kubectl-etcd-helper-… (image %s).\n"+
		"The key stays in this program's memory, and is never written to a disk here.",
		access.Cluster, first.Node, first.CA, first.Cert, first.Key, first.Namespace, access.Image)
	return t.confirm(ctx, "Read etcd's client certificate from this node?")
}
