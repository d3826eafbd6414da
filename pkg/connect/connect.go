// Package connect finds etcd clusters and opens a connection to each of their members.
//
// [Open] finds the clusters that [Options] describe: at given endpoints, on the disk of a control plane
// node, or in Kubernetes. It chooses a client certificate, checks the rights that it needs, and opens
// every member through a [Transport], for example a port-forward.
//
// It doesn't print anything. The caller passes funcs for questions and notices, and gets typed errors
// for what is missing, for example [MissingRightsError].
package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Options describe which clusters to open, and how.
type Options struct {
	// Where to find etcd. Endpoints take precedence over NodeRoot, and NodeRoot over Kubernetes.
	Endpoints  []*url.URL   // the members' client URLs
	NodeRoot   string       // where the disk of a control plane node is mounted: "/" on the node itself
	Kubernetes *rest.Config // how to reach the API server

	// AllMembers also opens the members that those at Endpoints list, at their client URLs.
	AllMembers bool
	// AskOthers is AllMembers, but only if the client URLs can be reached from here. Behind a tunnel, a member that
	// doesn't answer there may still be running.
	AskOthers bool

	// Which clusters to open, of those in Kubernetes or on the node.
	Name      string // NAME or NAMESPACE/NAME; by default all clusters
	Namespace string // search this namespace; by default the control plane's namespaces
	All       bool   // search all namespaces

	// Credentials for etcd. Files take precedence over Secret. Without either, the certificate comes
	// from a Secret that the cluster's distribution is known to have.
	Files              Files
	Secret             string // NAMESPACE/NAME; only Files.CA may be combined with it
	Username, Password string // for etcd's own authentication

	// ReadOnly means that the caller needs no client, for example because it only reads. If there is no
	// certificate, members are then reached with the etcdctl in their pods.
	ReadOnly bool
	// ReadsKeys means that the caller reads many keys or the history. etcdctl can do that only slowly for a large member, so
	// Offer is asked then, in spite of ReadOnly.
	ReadsKeys bool
	// NoBudget lets the members of [OpenOne] be asked for more than [etcd.Budget].
	NoBudget bool
	// ReadSettings means that the caller judges etcd's settings. On kubespray, further pods then read them from the nodes.
	ReadSettings bool
	// Measure means that the caller times the network. Members in pods then get Connects through the backup agents that run.
	Measure bool
	// Transport is Relay or Helper to use the certificates on the nodes. If it is empty, Offer is asked.
	Transport   Transport
	RelayImage  string // relays are only offered if it is set; without it, Relay copies Program to the nodes
	Program     string // a file of kubectl-etcd; by default the running one
	HelperImage string // by default an image that is already on the node
	// Builds finds the builds that Relay copies. If RelayImage is its Image, nodes that can't pull that get a copy too.
	Builds node.ProgramFinder

	Timeout time.Duration // for each request to a member

	// Admit can refuse a cluster before anything is created to reach it. It is optional.
	Admit func(discover.Cluster) error
	// Offer asks the user for permission to use a node's certificate if none was given. If it is nil,
	// the answer is no.
	Offer func(context.Context, Access) (bool, error)
	// Announce says that pods start, or that a node's key is read. It is optional, as are Notice and Wait.
	Announce func(text string)
	// Notice says what is not as usual, such as a member that can't be asked.
	Notice func(warning.Warning)
	// Wait says what is waited for, until done is called.
	Wait   func(text string) (done func())
	Logger *slog.Logger // may be nil
}

// Transport is the way to connect to a member.
type Transport string

// The transports, as -o json names them.
const (
	Direct      Transport = "direct"
	PortForward Transport = "port-forward"
	Exec        Transport = "exec"    // runs etcdctl in the member's pod, which needs no certificate
	OnNode      Transport = "on-node" // from a control plane node, with the certificates on its disk
	Relay       Transport = "relay"   // a short-lived pod on the member's node uses the certificate there
	Helper      Transport = "helper"  // port-forward, with a certificate that was read from a node
)

// Cluster is an etcd cluster with a connection to each of its members.
type Cluster struct {
	discover.Cluster // only a name when it was opened by Endpoints
	Transport        Transport
	Members          []*Member
	Kubernetes       *Kubernetes            // nil unless it was found in Kubernetes
	Node             *discover.LocalCluster // nil unless it was found on a node's disk
	Notes            []string               // what could not be read, and why
	// WritesBack means that what is read from a member's history gets into the cluster again. [Cluster.CheckMember] then
	// compares all of it at any size, and needs a majority.
	WritesBack bool

	saidDisputed atomic.Bool
	comparing    sync.Mutex
	compared     map[comparison]hashes.Verdict
	refused      refusals
	others       *others // nil unless it was opened by Endpoints
	closeRelays  []func() error
	notice       func(warning.Warning)
}

// Open opens all clusters that options describe. A member that can't be opened stays in the list with
// its Err. If one of several clusters can't be opened, all its members have the reason as Err.
func Open(ctx context.Context, options Options) ([]*Cluster, error) {
	return newOpener(options).open(ctx)
}

// OpenOne opens exactly one cluster. It returns a [SeveralError], and opens none, if options describe more.
func OpenOne(ctx context.Context, options Options) (*Cluster, error) {
	o := newOpener(options)
	o.one = true
	clusters, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range clusters[0].Members {
		if keys := m.Keys(); keys != nil && o.NoBudget {
			keys.LiftBudget()
		}
	}
	return clusters[0], nil
}

func (o *opener) open(ctx context.Context) ([]*Cluster, error) {
	switch {
	case len(o.Endpoints) > 0:
		c, err := o.endpoints(ctx)
		if err != nil {
			return nil, err
		}
		return []*Cluster{c}, nil
	case o.NodeRoot != "":
		return o.openOnNode(ctx)
	}
	k, err := o.search(ctx)
	if err != nil {
		return nil, err
	}
	clusters, err := o.openEach(k.Clusters, k.member, func(i int) (*Cluster, error) { return o.openPods(ctx, k, k.Clusters[i]) })
	for _, c := range clusters {
		c.Kubernetes, c.Notes = k, k.Notes
		if o.Measure && c.Transport != Relay && len(c.Members) > 1 {
			o.measureInAgents(ctx, k, c)
		}
	}
	return clusters, err
}

// openEach opens every found cluster. If one of several fails, it stays in the list, and the members
// that member returns for its pods have the error.
func (o *opener) openEach(found []discover.Cluster, member func(discover.Pod) *Member, open func(i int) (*Cluster, error)) (clusters []*Cluster, err error) {
	if o.one && len(found) > 1 {
		return nil, &SeveralError{clusterNames(found)}
	}
	for i, cluster := range found {
		if o.Admit != nil {
			if err := o.Admit(cluster); err != nil {
				return nil, errors.Join(err, Close(clusters))
			}
		}
		c, err := open(i)
		if err != nil && len(found) == 1 {
			return nil, err
		}
		if err != nil {
			c = &Cluster{Cluster: cluster}
			for _, pod := range cluster.Pods {
				m := member(pod)
				m.Err = err
				c.Members = append(c.Members, m)
			}
		}
		c.notice = o.Notice
		clusters = append(clusters, c)
	}
	return clusters, nil
}

// endpoints opens the members at Endpoints.
func (o *opener) endpoints(ctx context.Context) (*Cluster, error) {
	certificate, err := o.readFiles()
	if err != nil {
		return nil, err
	}
	options, err := o.clientOptions(certificate)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Cluster: discover.Cluster{Name: endpointAt(o.Endpoints[0]).Name}, Transport: Direct, notice: o.Notice}
	for _, u := range o.Endpoints {
		c.Members = append(c.Members, memberAt(u, options))
	}
	if len(c.Members) == 1 && c.balanced(ctx, o.Endpoints[0], options, o.Timeout) {
		if err := c.bypass(ctx, options, o.Timeout); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	if o.AllMembers {
		if err := c.addListed(ctx, options, o.Timeout); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	} else if o.AskOthers && c.listedURLsWork(ctx, options, o.Timeout) {
		_ = c.addListed(ctx, options, o.Timeout) // without the list, the others count as not asked
	}
	c.others = &others{cluster: c, options: options, timeout: o.Timeout}
	for _, m := range c.Members {
		m.Others = c.others.sources
	}
	return c, nil
}

// clientOptions returns what all clients of a cluster share.
func (o *opener) clientOptions(certificate *Certificate) (etcd.Options, error) {
	var config *tls.Config
	if !certificate.empty() {
		var err error
		if config, err = certificate.TLSConfig(time.Now()); err != nil {
			return etcd.Options{}, err
		}
	}
	return etcd.Options{Logger: o.Logger, TLS: config, Username: o.Username, Password: o.Password}, nil
}

// Close closes the members' clients, then the relays. A relay that can't be deleted only causes a
// notice: the work that it was started for is done.
func (c *Cluster) Close() error {
	errs := []error{closeMembers(c.Members)}
	if c.others != nil {
		errs = append(errs, c.others.close())
	}
	left := parallel.Map(c.closeRelays, func(closeRelay func() error) error { return closeRelay() })
	for _, err := range left {
		if err != nil {
			c.notice(warning.Note(warning.Leftover, "a temporary pod could not be deleted; it stops within a minute: %s", err.Error()))
		}
	}
	return errors.Join(errs...)
}

func closeMembers(members []*Member) error {
	var errs []error
	for _, m := range members {
		if m.Client != nil {
			errs = append(errs, m.Client.Close())
		}
	}
	return errors.Join(errs...)
}

// Close closes all clusters.
func Close(clusters []*Cluster) error {
	var errs []error
	for _, c := range clusters {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
