package agentcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/agent/handover"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/views"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// storeWay is what the plan says about the agents' way to the store, besides their login.
type storeWay struct {
	cas   []string // that are copied from this machine, without --ca-file
	proxy string
}

func (w storeWay) view(s *render.Screen) {
	if len(w.cas) > 0 {
		views.Fact(s, "CA", "the agents will trust %s, as this machine does", strings.Join(w.cas, " and "))
	}
	if w.proxy != "" {
		views.Fact(s, "proxy", "%s", w.proxy)
	}
}

// ownsSecret reports whether install writes the agents' Secret, if they need one.
func (o *installOptions) ownsSecret(installed agent.Installed) bool {
	return o.envFrom == "" || installed.Secret != nil && installed.Secret.Name == o.envFrom
}

// completePlace writes the server, the region or the account that this machine's settings name into a new location. With
// a service account, no Secret would take them to the agents. A location that stays gets them from the Secret that goes.
func (o *installOptions) completePlace(ctx context.Context, installed agent.Installed) error {
	template := installed.Template()
	kept := template != nil && agent.Flag(template.Spec, "--archive") == o.Location
	if kept && o.serviceAccount != "" && o.envFrom == "" && installed.Secret != nil {
		env := map[string]string{}
		for name, value := range installed.Secret.Data {
			env[name] = string(value)
		}
		o.place = o.place.With(env)
	}
	if scheme := o.place.Scheme(); o.serviceAccount == "" || kept || !o.ownsSecret(installed) || scheme == "" || scheme == "gs" {
		return nil
	}
	bucket, err := store.OpenBucket(ctx, o.place.Text(), false)
	if err != nil {
		return err
	}
	o.place, err = store.ParseLocation(bucket.String())
	return errors.Join(err, bucket.Close())
}

// handOver adds the CAs and the proxy to a request whose store was tried.
func (o *installOptions) handOver(ctx context.Context, site *agentSite, r *agent.Request) (err error) {
	if o.place.Scheme() == "" {
		return nil
	}
	r.Options.StoreCA += r.Store.CA
	o.way.cas = handover.Names([]byte(r.Store.CA))
	env := r.Store.Credentials
	if o.envFrom != "" {
		if env, err = agent.SecretEnv(ctx, site.Client.CoreV1(), o.space, o.envFrom); err != nil {
			return err
		}
	}
	proxy, err := o.agentsProxy(site.installed, env)
	if err != nil {
		return err
	}
	if proxy != handover.ProxyIn(env) {
		r.Store.Credentials = proxy.Into(env)
	}
	server := handover.Server(o.place)
	theirs, onNode := proxy.For(server)
	mine, onlyHere := handover.ProxyOf(o.Getenv).For(server)
	switch {
	case onNode:
		r.Store.Warnings = append(r.Store.Warnings, "for each agent, the proxy "+theirs+" is its own node, and not this machine")
	case theirs != "" && o.copyProxy:
		o.way.proxy = theirs + "; its address and any password are copied into the Secret"
	case theirs != "":
		o.way.proxy = theirs + ", from the Secret"
	case mine != "" && r.Store.Bucket != nil && site.installed.Template() == nil:
		r.Store.Warnings = append(r.Store.Warnings, fmt.Sprintf("the store was tried through the proxy %s, which the agents don't get. %s", mine, o.howToProxy(site.installed, onlyHere)))
	case mine != "":
		o.way.proxy = fmt.Sprintf("none: the agents don't get yours, %s. %s", mine, o.howToProxy(site.installed, onlyHere))
	}
	return nil
}

// agentsProxy returns the proxy that the agents will have. It stays when their keys are replaced.
func (o *installOptions) agentsProxy(installed agent.Installed, env map[string]string) (none handover.Proxy, err error) {
	mine := handover.ProxyOf(o.Getenv)
	switch owned := o.ownsSecret(installed); {
	case o.copyProxy && !owned:
		return none, cli.AgainWithout(cli.Usagef("--copy-proxy doesn't change your Secret %s: add HTTPS_PROXY to it yourself", o.envFrom), "--copy-proxy", "--yes")
	case o.copyProxy && mine == none:
		return none, cli.AgainWithout(cli.Usagef("--copy-proxy has nothing to copy: set HTTPS_PROXY, or leave it out"), "--copy-proxy", "--yes")
	case o.copyProxy:
		return mine, nil
	case owned && o.flags.Changed("copy-proxy"):
		return none, nil
	case owned && installed.Secret != nil:
		return handover.ProxyOf(func(name string) string { return string(installed.Secret.Data[name]) }), nil
	}
	return handover.ProxyIn(env), nil
}

func (o *installOptions) howToProxy(installed agent.Installed, onlyHere bool) string {
	switch {
	case !o.ownsSecret(installed):
		return "If the nodes need one, add HTTPS_PROXY to Secret " + o.envFrom
	case onlyHere:
		return "If the nodes need one, set HTTPS_PROXY to theirs and add --copy-proxy"
	}
	return "If the nodes need it too, add --copy-proxy"
}
