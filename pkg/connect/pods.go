package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// openPods opens the members in a cluster's pods. With a certificate, or if etcd needs none, it uses
// port-forwards. Otherwise it depends on the options.
func (o *opener) openPods(ctx context.Context, k *Kubernetes, cluster discover.Cluster) (*Cluster, error) {
	wanted := needsCertificate(cluster)
	switch {
	case len(cluster.ClientNodes) > 0:
		return o.openPodless(ctx, k, cluster)
	case wanted && o.Transport == Relay:
		return o.openRelays(ctx, k, cluster)
	case wanted && o.Transport == Helper:
		return o.openHelped(ctx, k, cluster)
	}
	certificate, err := o.podCertificate(ctx, k, cluster)
	if err != nil {
		return nil, err
	}
	transport := PortForward
	if wanted && certificate.empty() {
		if !o.ReadOnly {
			return o.offer(ctx, k, cluster, Access{Image: o.RelayImage})
		}
		transport = Exec
	}
	if err := o.preflight(ctx, k.Client, needs(transport, cluster.Namespace)); err != nil {
		return nil, err
	}
	c, err := o.openThrough(k, cluster, transport, certificate)
	if err != nil || transport != Exec {
		return c, err
	}
	return o.offerIfLarge(ctx, k, c)
}

// openThrough opens every pod with exec or port-forwards.
func (o *opener) openThrough(k *Kubernetes, cluster discover.Cluster, transport Transport, certificate *Certificate) (*Cluster, error) {
	options, err := o.clientOptions(certificate)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Cluster: cluster, Transport: transport}
	for _, pod := range cluster.Pods {
		m := k.member(pod)
		if transport == Exec {
			m.exec(k.dialer, &c.refused)
		} else {
			m.forward(k.dialer, &c.refused, options)
		}
		c.Members = append(c.Members, m)
	}
	return c, nil
}

// podCertificate returns the certificate for a cluster's pods. With ReadOnly, it is not an error if
// the user may not read the distribution's Secret, because the etcdctl in the pods doesn't need it.
func (o *opener) podCertificate(ctx context.Context, k *Kubernetes, cluster discover.Cluster) (*Certificate, error) {
	if o.Secret != "" {
		namespace, name := o.secretName()
		secret := Right{Namespace: namespace, Verb: "get", Resource: "secrets", Name: name}
		if err := o.preflight(ctx, k.Client, append(needs(PortForward, cluster.Namespace), secret)); err != nil {
			return nil, err
		}
	}
	certificate, err := o.certificate(ctx, k.Client, cluster)
	switch {
	case o.ReadOnly && o.Secret == "" && apierrors.IsForbidden(err):
		o.Logger.Info("ask etcdctl in the pods instead", "cluster", cluster.Name, "because", err)
		return nil, nil
	case err != nil && unreachable(err):
		return nil, apiError(ctx, k.Host, err)
	case err == nil && certificate.empty() && needsCertificate(cluster):
		o.Logger.Info("no client certificate was given or found", "cluster", cluster.Name)
	}
	return certificate, err
}

// needsCertificate reports whether the cluster uses TLS. Then we need at least its CA, because we never
// skip verification.
func needsCertificate(cluster discover.Cluster) bool {
	return slices.ContainsFunc(cluster.Pods, func(pod discover.Pod) bool { return pod.TLS })
}

// member returns the member that runs in pod, with its metrics URL.
func (k *Kubernetes) member(pod discover.Pod) *Member {
	m := newMember(pod)
	if pod.Name == "" {
		m.Name = cmp.Or(pod.Node, firstAddress(pod.ClientURLs))
	} else if pod.MetricsPort > 0 {
		m.MetricsPage = func(ctx context.Context, path string) (etcd.Page, error) {
			return etcd.PageAt(ctx, func(ctx context.Context) (net.Conn, error) {
				return k.dialer.DialContext(ctx, podID(pod), pod.MetricsPort)
			}, path)
		}
	}
	return m
}

func podID(pod discover.Pod) tunnel.Pod { return tunnel.Pod{Namespace: pod.Namespace, Name: pod.Name} }

// forward opens the member through a port-forward to its pod.
func (m *Member) forward(dialer dialer, refused *refusals, options etcd.Options) {
	scheme := "http"
	if m.Pod.TLS {
		scheme = "https"
	}
	m.open(etcd.Endpoint{
		Name:       m.Name,
		URL:        fmt.Sprintf("%s://127.0.0.1:%d", scheme, m.Pod.ClientPort),
		ServerName: m.Pod.ServerName,
		Dial: func(ctx context.Context) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, podID(*m.Pod), m.Pod.ClientPort)
			refused.note(err, "pods/portforward", m.Pod.Namespace)
			return conn, err
		},
	}, options)
}

// etcdctlArgv returns the command line of a pod's etcdctl with args. Its own limit grows with the user's timeout, or it
// would give up first.
func etcdctlArgv(ctx context.Context, etcdctl, args []string) []string {
	const flag = "--command-timeout="
	argv := slices.Concat(etcdctl, args)
	for i, arg := range etcdctl {
		value, isLimit := strings.CutPrefix(arg, flag)
		if usual, err := time.ParseDuration(value); isLimit && err == nil {
			argv[i] = flag + deadline.Scale(ctx, usual).String()
		}
	}
	return argv
}

// exec reads the member through the etcdctl in its pod. etcdctl does not report how long its own call
// took, so there is no latency.
func (m *Member) exec(dialer dialer, refused *refusals) {
	if len(m.Pod.Exec) == 0 {
		m.Err = errors.New("no certificate was given, and its image has no etcdctl")
		return
	}
	m.Etcdctl = etcd.NewEtcdctl(func(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
		err := dialer.Pipe(ctx, podID(*m.Pod), m.Pod.ExecContainer, etcdctlArgv(ctx, m.Pod.Exec, args), stdin, stdout)
		refused.note(err, "pods/exec", m.Pod.Namespace)
		return err
	})
	m.Reader = &etcd.Ctl{MetricsPage: m.MetricsPage, Run: func(ctx context.Context, args ...string) ([]byte, error) {
		argv := etcdctlArgv(ctx, m.Pod.Exec, args)
		var out answer
		err := dialer.Exec(ctx, podID(*m.Pod), m.Pod.ExecContainer, argv, &out)
		refused.note(err, "pods/exec", m.Pod.Namespace)
		return out.text.Bytes(), err
	}}
}
