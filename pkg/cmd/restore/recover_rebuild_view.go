package restore

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func (o *recoverOptions) printRebuildPlan(ctx context.Context, whole *rebuild.MachinePlan) error {
	plan, archive := whole.Plan, whole.Archive
	if o.dryRun && o.Format.Structured() {
		return o.PrintData(render.Object{Kind: "RebuildPlan", Name: plan.Node, Value: plan})
	}
	lost := undone{unlisted: true}
	if archive != nil && archive.Revision == archive.Newest {
		lost.why = "they had not reached the archive"
	} else if archive != nil {
		loss, _ := archive.Loss(ctx) // damage after the restore point does not prevent the restore, and the view says so
		lost = undoneInArchive(archive, loss, 0)
	}
	if archive != nil && !archive.Archive.AsOf().IsZero() { // more may have reached the archive since
		lost.unlisted, lost.why = true, "the bucket is read as it was at "+render.Time(archive.Archive.AsOf())
	}
	return o.ShowPlan(func(s *render.Screen) {
		viewRebuildPlan(s, plan, func() { o.viewRebuildSource(s, plan, archive) })
		lost.view(s)
		o.viewLaterState(s, plan.Later)
		if o.dryRun {
			cli.NothingChanged(s)
		}
	})
}

// viewLaterState shows how to rebuild from the bucket as it is now. later may be nil.
func (o *recoverOptions) viewLaterState(s *render.Screen, later *source.PresentState) {
	if later == nil {
		return
	}
	typed := input.WithoutLogin(o.source.spec.Archive.Location)
	present := store.WithoutAsOf(typed)
	s.Finding(render.Warn, "", "The bucket now has a later state, of "+whenAgo(s, later.Time)+".")
	s.Note("to rebuild from that one, if you trust what was written since:", render.Plain)
	s.Command(rerun.Set("--archive", rerun.From(&present)).Without(typed, "--at", "--to-revision", "--timeline").Add("--latest").With(o.HintFlags))
}

// viewRebuildSource shows the state that a rebuild restores. archive may be nil.
func (o *recoverOptions) viewRebuildSource(s *render.Screen, plan *rebuild.Plan, archive *source.Plan) {
	if archive == nil {
		s.Fact("backup", fmt.Sprintf("%s, revision %d", o.source.fromFile+o.source.fromDataDir, plan.Revision))
		return
	}
	from := archive.Archive.Location()
	if timeOf(archive).IsZero() {
		from += fmt.Sprintf(", revision %d", archive.Revision)
	}
	s.Fact("backup", from)
	viewMoment(s, archive)
}

// viewRebuildPlan shows a plan. viewBackup shows the state that is restored.
func viewRebuildPlan(s *render.Screen, p *rebuild.Plan, viewBackup func()) {
	s.Header()
	s.Title(fmt.Sprintf("plan: rebuild the control plane on %s (%s)", p.Node, p.Address))
	viewBackup()
	s.Fact("version", "Kubernetes "+p.Version+"; the kubelet pulls the images that it lacks")
	viewRebuildFiles(s, p)
	if !p.KnowsExtraArgs() {
		s.Fact("unknown", "KUBELET_EXTRA_ARGS; if the old node had any, set them first in "+strings.Join(nodefiles.KubeletExtras(), " or "))
	}
	if p.Replaces {
		s.Fact("replaces", "the old Node "+p.Node+", whose pods start on this machine")
	}
	if len(p.OldNodes) > 0 {
		s.Fact("lost", firstNames(p.OldNodes)+"; they must never start again")
	}
	switch address := p.Endpoint.Address; {
	case address == p.APIServer:
		s.Fact("endpoint", address+", the machine itself")
	case p.Endpoint.Virtual != "":
		s.Fact("endpoint", fmt.Sprintf("%s, which %s held; give its address to this machine%s, best before you go on:", address, p.Endpoint.HeldBy, andItsPort(p)))
		s.Command(ipAddress("add", p.Endpoint.Virtual, p.Interface))
	case p.Endpoint.OldAddress != "":
		s.Fact("endpoint", address+", an old node's address; give it to this machine too, best before you go on")
	default:
		s.Fact("endpoint", address+"; make it lead to "+p.APIServer+", best before you go on")
	}
	cli.ViewWarnings(s, p.Warnings)
}

// viewRebuildFiles shows which files the machine gets, and which it doesn't.
func viewRebuildFiles(s *render.Screen, p *rebuild.Plan) {
	outside := slices.DeleteFunc(slices.Clone(p.Files), func(path string) bool { return strings.HasPrefix(path, nodecheck.Kubernetes+"/") })
	files := fmt.Sprint("those of ", p.NodeFiles)
	if s.Wide {
		files += fmt.Sprintf(": 4 manifests and %s in %s", etcd.Count(len(p.Files)-len(outside), "other file"), nodecheck.Kubernetes)
	}
	if len(outside) > 0 {
		files += "; also " + strings.Join(outside, ", ")
	}
	s.Fact("files", files)
	list := func(name, format string, items []string) {
		if len(items) > 0 {
			s.Fact(name, fmt.Sprintf(format, firstNames(items)))
		}
	}
	list("kept", "the machine's own %s", p.Kept)
	list("left out", "%s", p.LeftOut)
	list("review", "%s: put into "+rebuild.ReviewDir+", and not started", p.StaticPods)
	if !s.Wide {
		return
	}
	if len(p.KubeletFlags) > 0 {
		s.Fact("kubelet", strings.Join(p.KubeletFlags, " "))
	}
	s.Fact("images", strings.Join(p.Images, ", "))
}

// ipAddress returns the command that adds or deletes a further address of an interface.
func ipAddress(verb, address, device string) string {
	ip, _ := netip.ParseAddr(address) // the plan has checked it
	return command.Join([]string{"ip", "address", verb, netip.PrefixFrom(ip, ip.BitLen()).String(), "dev", device})
}

// andItsPort continues a sentence if the endpoint's address is not enough, because a proxy has listened there.
func andItsPort(p *rebuild.Plan) string {
	if _, port, _ := net.SplitHostPort(p.Endpoint.Address); !strings.HasSuffix(p.APIServer, ":"+port) {
		return fmt.Sprintf(", and make its port %s lead to %s", port, p.APIServer)
	}
	return ""
}

// viewRebuilt shows what works after a rebuild, and what remains to do. way are the flags that choose the cluster.
func viewRebuilt(s *render.Screen, r *rebuild.Result, way []string) {
	s.Header()
	proof := *r.Proof
	// The steps below say what to do about these.
	expected := func(node string) bool { return slices.Contains(r.OldNodes, node) || !r.Reached && node != r.Node }
	proof.Silent, proof.Strays = slices.DeleteFunc(slices.Clone(proof.Silent), expected), map[string][]string{}
	for node, pods := range r.Proof.Strays {
		if len(pods) > 0 || !expected(node) {
			proof.Strays[node] = pods
		}
	}
	viewProof(s, &proof)
	if !r.Tested && len(proof.Problems) == 0 {
		s.Fact("tested", "only that the API server answers")
	}
	steps := beginRemains(s, way)
	steps.endpoint(r)
	if len(r.StaticPods) > 0 {
		steps.add("Check the addresses and interfaces in %s, in %s on %s. Then move each to %s/manifests, and the files that it needs to their places.",
			strings.Join(r.StaticPods, ", "), rebuild.ReviewDir, r.Node, nodecheck.Kubernetes)
	}
	if slices.Contains(r.StaticPods, r.Endpoint.HeldBy) {
		s.Note("Just before you move "+r.Endpoint.HeldBy+", remove the address if you have added it, or two nodes may have it later:", render.Plain)
		steps.Command(ipAddress("del", r.Endpoint.Virtual, r.Interface))
	}
	steps.deleteNodes(r.OldNodes)
	steps.join(r)
	steps.agents(r.Proof.Agents)
	s.Gap()
	switch runs := fmt.Sprintf("the control plane runs on %s (%s)", r.Node, r.Address); {
	case len(proof.Problems) > 0:
		s.Result(render.Warn, "rebuilt", "on "+r.Node+", but not everything works"+stepsAbove(steps.count))
		viewProblems(s, &proof)
	case !r.Reached:
		s.Result(render.Warn, "rebuilt", runs+", but its endpoint doesn't lead there yet; do step 1 now, and then the others")
	default:
		s.Result(render.Good, "ok", runs+stepsAbove(steps.count))
	}
}

func (s *remains) endpoint(r *rebuild.Result) {
	const hurry = "Do it now: Kubernetes may evict the pods of workers that can't reach it for 5 minutes."
	switch old, err := netip.ParseAddr(r.Endpoint.OldAddress); {
	case r.Reached:
	case r.Endpoint.Virtual != "":
		s.add("Give %s the endpoint's address %s%s. %s On %[1]s:", r.Node, r.Endpoint.Virtual, andItsPort(&r.Plan), hurry)
		s.Command(ipAddress("add", r.Endpoint.Virtual, r.Interface))
	case err == nil:
		s.add("Give %s the old address %s too, which workers and kubeconfigs use. %s Until its next reboot, on %[1]s:", r.Node, old, hurry)
		s.Command(ipAddress("add", r.Endpoint.OldAddress, r.Interface))
		s.Note(fmt.Sprintf("If it can't have that address, write %s into each kubeconfig, "+
			"each worker's kubelet.conf, and the ConfigMaps kube-proxy and cluster-info.", r.APIServer), render.Plain)
	default:
		s.add("Make the endpoint %s lead to %s: change its load balancer or DNS record, or start what holds that address, such as kube-vip. %s Meanwhile, %s on %s works.",
			r.Endpoint.Address, r.APIServer, hurry, rebuild.AdminFile, r.Node)
	}
	if host, _, _ := net.SplitHostPort(r.Endpoint.Address); !r.Reached && net.ParseIP(host) == nil {
		s.Note(fmt.Sprintf("If the nodes have %s in /etc/hosts, check it on each of them, and add it on %s.", host, r.Node), render.Plain)
	}
}

func (s *remains) join(r *rebuild.Result) {
	if !r.Endpoint.Configured {
		s.add("Without a controlPlaneEndpoint, only workers can join. On %s, this prints the command for them:", r.Node)
		s.Command(printJoinCommand)
		return
	}
	if r.EncryptsByHand {
		s.add("Add --encryption-provider-config and its volume to the ConfigMap kubeadm-config. Only this node's manifest has them, so a node that joins could not read encrypted objects:")
		s.Command("kubectl edit configmap kubeadm-config -n kube-system")
	}
	s.joinByKubeadm(r.Node, r.JoinFiles, "--config", rebuild.ConfigFile)
}
