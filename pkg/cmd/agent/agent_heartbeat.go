package agent

import (
	"cmp"
	"context"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// completeHeartbeat checks the flags for the heartbeat. --heartbeat-from takes the place of the variable.
func (o *agentOptions) completeHeartbeat() error {
	switch {
	case o.heartbeatFrom == "":
		return o.Heartbeat.Complete(o.Getenv)
	case len(validation.IsDNS1123Subdomain(o.heartbeatFrom)) > 0: // it may be the URL, so it is not repeated
		return cli.RunThis(cli.Usagef("--heartbeat-from takes the name of a Secret; a URL belongs to --heartbeat-url"),
			rerun.Set("--heartbeat-from", rerun.Secret).Without("--heartbeat-url"))
	case o.Given(cli.HeartbeatFlag):
		return cli.AgainWithout(cli.Usagef("--heartbeat-url can't be combined with --heartbeat-from: leave out one"), "--heartbeat-url")
	}
	return nil
}

// heartbeatSecret returns the Secret with the heartbeat's URL, or "" for no heartbeat. installed is the one that the agents have now.
func (o *agentOptions) heartbeatSecret(installed string) string {
	switch {
	case o.Heartbeat.Off:
		return ""
	case !o.Heartbeat.Address.IsZero():
		return agent.HeartbeatSecret(o.name)
	}
	return cmp.Or(o.heartbeatFrom, installed)
}

// addHeartbeat adds the heartbeat to a request. It reads a Secret that install doesn't write, so that a wrong one changes nothing.
func (o *installOptions) addHeartbeat(ctx context.Context, site *agentSite, r *agent.Request) error {
	r.Options.Heartbeat, r.Heartbeat = o.heartbeatSecret(site.installed.Options().Heartbeat), o.Heartbeat.Address
	if r.Options.Heartbeat == "" || !r.Heartbeat.IsZero() {
		return nil
	}
	if err := agent.CheckHeartbeatSecret(ctx, site.Client.CoreV1(), o.space, r.Options.Heartbeat); err != nil {
		return command.WithHint(err, "give the URL, or off for no heartbeat: %s", rerun.Set("--heartbeat-url", rerun.Heartbeat).Without("--heartbeat-from"))
	}
	return nil
}

// refuseHeartbeatURL refuses a URL for a manifest, which is meant to be stored in Git.
func (o *manifestOptions) refuseHeartbeatURL() error {
	if o.Heartbeat.Address.IsZero() {
		return nil
	}
	return cli.Usagef("the URL in %s is a secret, so a manifest can't contain it", o.Heartbeat.From).Hints(
		command.Textf("put it into a Secret: kubectl create secret generic etcd-heartbeat -n %s --from-literal=url=HEARTBEAT-URL", command.Quote(o.space)),
		command.Textf("then name that Secret: %s", rerun.Set("--heartbeat-from", rerun.Secret).Without("--heartbeat-url")))
}

// viewHeartbeatPlan shows when the agents will call, and where the URL comes from.
func (o *installOptions) viewHeartbeatPlan(s *render.Screen, installed agent.Installed, p *agent.Plan) {
	if p.Heartbeat == "" {
		if installed.Options().Heartbeat != "" {
			s.Finding(render.Warn, "heartbeat", "no longer: pause its check, or the service pages you")
		}
		return
	}
	while := "current and proven"
	if o.ThroughAPI {
		while = "current and complete"
	} else if o.proveEvery == 0 {
		while = "current; there is no proof"
	}
	s.Fact("heartbeat", "every "+deadline.Setting.Format(heartbeat.Every)+", while the backup is "+while)
	switch {
	case !o.Heartbeat.Address.IsZero():
		s.Note("copies the URL in "+o.Heartbeat.From+" into Secret "+p.Heartbeat, render.Plain)
	case s.Wide || o.heartbeatFrom != "":
		s.Note("to the URL in Secret "+p.Heartbeat, render.Plain)
	}
}

// viewHeartbeat shows the writer's heartbeat, unless one of the reasons does.
func viewHeartbeat(s *render.Screen, h *heartbeat.State, reasons []string) {
	switch {
	case h == nil || mentions(reasons, "the heartbeat "):
	case h.Silent != "":
		s.Fact("heartbeat", "silent: "+h.Silent)
	case h.Problem != "":
		s.Fact("heartbeat", "fails: "+h.Problem)
	case h.Age != nil:
		s.Fact("heartbeat", "accepted "+cli.Ago(*h.Age))
	default:
		s.Fact("heartbeat", "waiting for the service's first answer")
	}
}
