package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// storeWay is what the plan says about the agents' way to the store.
type storeWay struct {
	cas   []string // that are copied from this machine, without --store-ca
	proxy string
	login string // which of the caller's credentials are copied
}

func (w storeWay) view(s *render.Screen) {
	if len(w.cas) > 0 {
		s.Fact("CA", "the agents will trust "+strings.Join(w.cas, " and ")+", as this machine does")
	}
	if w.proxy != "" {
		s.Fact("proxy", w.proxy)
	}
}

// ownsSecret reports whether install writes the agents' Secret, if they need one.
func (o *installOptions) ownsSecret(installed agent.Installed) bool {
	return o.envFrom == "" || installed.Secret != nil && installed.Secret.Name == o.envFrom
}

// keepsPlace reports whether the location is the installed agent's.
func (o *installOptions) keepsPlace(installed agent.Installed) bool {
	template := installed.Template()
	return template != nil && agent.Flag(template.Spec, "--archive") == o.Location
}

// serverVariables name the server of a kind of store.
var serverVariables = map[string][]string{
	"s3": {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, "azblob": {"AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_CONNECTION_STRING"},
}

// keepServer completes a location that stays from the Secret that goes, unless the new login names a server itself.
func (o *installOptions) keepServer(ctx context.Context, secrets coreclient.SecretsGetter, old string) error {
	names := serverVariables[o.place.Scheme()]
	if old == "" || old == o.envFrom || names == nil {
		return nil
	}
	getenv := o.Getenv
	if o.envFrom != "" || o.serviceAccount != "" {
		var next map[string]string
		if o.envFrom != "" {
			next, _ = agent.SecretEnv(ctx, secrets, o.space, o.envFrom) // the test of the store reports it
		}
		getenv = func(name string) string { return next[name] }
	}
	if slices.ContainsFunc(names, func(name string) bool { return getenv(name) != "" }) {
		return nil
	}
	env, err := agent.SecretEnv(ctx, secrets, o.space, old)
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	if whole := o.place.With(env); whole.String() != o.place.String() {
		o.place = whole
	}
	return nil
}

// completePlace writes the server, the region or the account that this machine's settings name into a new location. With
// a service account, no Secret would take them to the agents. A location that stays gets them from the Secret that goes.
func (o *installOptions) completePlace(ctx context.Context, secrets coreclient.SecretsGetter, installed agent.Installed) error {
	kept := o.keepsPlace(installed)
	if kept {
		if err := o.keepServer(ctx, secrets, installed.Options().EnvFrom); err != nil {
			return err
		}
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

// checkCredentials names the caller's credentials for the plan, and refuses those that the caller has not chosen. Call it
// while o.place has its profile.
func (o *installOptions) checkCredentials(env map[string]string) error {
	profile, _ := agent.StoreProfile(o.place)
	from := agent.LoginSourceOf(env, profile, o.Getenv)
	o.way.login = from.Text
	if !from.Found || o.copyCredentials {
		return nil
	}
	return cli.Usagef("the only login for the store is %s, which would get into the cluster and its backups", from.Text).Hints(
		command.Textf("put keys that may use only this bucket into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and run this again: %s", rerun.Same()),
		command.Textf("or copy the profile's key: %s", rerun.Add("--copy-credentials")))
}

// handOver adds the CAs and the proxy to a request whose store was tried.
func (o *installOptions) handOver(ctx context.Context, site *agentSite, r *agent.Request) (err error) {
	if o.place.Scheme() == "" {
		return nil
	}
	r.Options.StoreCA += r.Store.CA
	o.way.cas = agent.LoginNames([]byte(r.Store.CA))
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
	if proxy != agent.ProxyIn(env) {
		r.Store.Credentials = proxy.Into(env)
	}
	server := agent.StoreServer(o.place)
	theirs, onNode := proxy.For(server)
	mine, onlyHere := agent.ProxyOf(o.Getenv).For(server)
	switch {
	case onNode:
		r.Store.Warnings = append(r.Store.Warnings, warning.Advisory(warning.Cost, "for each agent, the proxy %s is its own node, and not this machine", theirs))
	case theirs != "" && o.copyProxy:
		o.way.proxy = theirs + "; its address and any password are copied into the Secret"
	case theirs != "":
		o.way.proxy = theirs + ", from the Secret"
	case mine != "" && r.Store.Bucket != nil && site.installed.Template() == nil:
		r.Store.Warnings = append(r.Store.Warnings, warning.Advisory(warning.Cost, "the store was tried through the proxy %s, which the agents don't get. %s",
			mine, o.howToProxy(site.installed, onlyHere)))
	case mine != "":
		o.way.proxy = fmt.Sprintf("none: the agents don't get yours, %s. %s", mine, o.howToProxy(site.installed, onlyHere))
	}
	return nil
}

// agentsProxy returns the proxy that the agents will have. It stays when their keys are replaced.
func (o *installOptions) agentsProxy(installed agent.Installed, env map[string]string) (none agent.Proxy, err error) {
	mine := agent.ProxyOf(o.Getenv)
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
		return agent.ProxyOf(func(name string) string { return string(installed.Secret.Data[name]) }), nil
	}
	return agent.ProxyIn(env), nil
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
