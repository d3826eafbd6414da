package check

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// kubernetesParts are the parts that have the version of Kubernetes.
var kubernetesParts = []node.Part{node.APIServer, node.ControllerManager, node.Scheduler}

// minor is the 33 of Kubernetes 1.33, or 0 if it is not known.
type minor int

func (m minor) String() string { return "1." + strconv.Itoa(int(m)) }

var (
	// A tag below 1.20 is more likely the number of a custom build.
	checksMinorVersion = regexp.MustCompile(`^v?1\.([2-9][0-9])($|[^0-9])`)
	fullVersion        = regexp.MustCompile(`v?1\.[0-9]+[-+.\w]*`)
)

func checksMinorOf(version string) minor {
	found := checksMinorVersion.FindStringSubmatch(version)
	if found == nil {
		return 0
	}
	number, _ := strconv.Atoi(found[1]) // it has two digits
	return minor(number)
}

// reference returns the end of an image's name: ":TAG", "@DIGEST", both, or "".
func reference(image string) string {
	if at := strings.IndexAny(path.Base(image), ":@"); at >= 0 {
		return path.Base(image)[at:]
	}
	return ""
}

func minorOfImage(image string) minor {
	return checksMinorOf(strings.TrimPrefix(reference(image), ":"))
}

// newestAPIServer returns the highest version in the tags of the API servers among some pods' images, or "".
func newestAPIServer(images map[string]string) (version string) {
	for _, pod := range slices.Sorted(maps.Keys(images)) {
		if strings.HasPrefix(pod, string(node.APIServer)) && minorOfImage(images[pod]) > checksMinorOf(version) {
			version = fullVersion.FindString(reference(images[pod]))
		}
	}
	return version
}

// Versions compares the version of Kubernetes on a node with that of some data.
type Versions struct {
	Host   node.Host
	Member string
	Origin Origin
	// Running asks the node's API server for its version, or returns "". It is called only if the image doesn't say it.
	Running func() string
}

// then returns the image that a part had on this node when the data was written, or "".
func (v Versions) then(p node.Part) string { return v.Origin.Images[string(p)+"-"+v.Member] }

// apiServer returns the version of the node's API server.
func (v Versions) apiServer() minor {
	image := v.Host.Image(node.APIServer)
	switch tagged := minorOfImage(image); {
	case tagged != 0:
		return tagged
	case image == v.then(node.APIServer):
		return checksMinorOf(v.Origin.Version)
	}
	return checksMinorOf(v.Running())
}

// ranWith reports whether the data is from the middle of an upgrade, in which this node's part had this version. kubeadm
// writes the new version into its config after the first node, long before the last one.
func (v Versions) ranWith(p node.Part, has minor) bool {
	rolling := v.Origin.Own
	for pod, image := range v.Origin.Images {
		rolling = rolling || strings.HasPrefix(pod, string(node.APIServer)) && minorOfImage(image) == checksMinorOf(v.Origin.Version)
	}
	return rolling && minorOfImage(v.then(p)) == has
}

// Other finds that the node would run another minor version on the data. older is set if the data has the older one.
func (v Versions) Other() (found []Obstacle, older bool) {
	want := checksMinorOf(v.Origin.Version)
	if want == 0 {
		return nil, false
	}
	server := v.apiServer()
	for _, p := range kubernetesParts {
		has := server
		if p != node.APIServer {
			if has = minorOfImage(v.Host.Image(p)); has <= server || has < want { // they may be older than their API server
				continue
			}
		}
		if has == 0 || has == want || v.ranWith(p, has) {
			continue
		}
		problem := fmt.Sprintf("%s is version %s, but %s is from Kubernetes %s", p, has, v.Origin.name(), want)
		if minorOfImage(v.then(p)) == has {
			problem += ", by its kubeadm-config; it may be from the middle of an upgrade"
		}
		return []Obstacle{NewObstacle(VersionKind, problem, v.wayTo(want, has))}, want < has
	}
	return nil, false
}

// Warnings returns what a user should know even if [Versions.Other] finds nothing.
func (v Versions) Warnings() []warning.Warning {
	want, server := checksMinorOf(v.Origin.Version), v.apiServer()
	if image := v.Host.Image(node.APIServer); want == 0 && image != "" && image != v.then(node.APIServer) { // k3s has no image
		return []warning.Warning{warning.Advisory(warning.Cost, "can't tell which version of Kubernetes %s is from; check that it has the minor version of %s",
			v.Origin.name(), image)}
	}
	if want != 0 && server == 0 {
		return []warning.Warning{warning.Advisory(warning.Cost, "can't tell the version of %s from its image; check that it is %s, as in %s",
			node.APIServer, want, v.Origin.name())}
	}
	if nodes := v.newerKubelets(max(want, server)); nodes != "" && want != 0 {
		return []warning.Warning{warning.Advisory(warning.Next,
			"the kubelet of %s was last seen with a newer version than %s; after the recovery, downgrade it and restart it",
			nodes, max(want, server))}
	}
	return nil
}

// NewerKubelets finds the kubelets that would be newer than the data's API server. Member lists their nodes, and may be empty.
func (v Versions) NewerKubelets() Obstacle {
	want := checksMinorOf(v.Origin.Version)
	return Obstacle{
		Kind: VersionKind, Member: v.newerKubelets(want),
		Problem: fmt.Sprintf("the kubelet is newer than %s, which an API server of that version doesn't support", want),
		Fix:     fmt.Sprintf("downgrade the kubelet to %s after the recovery, and restart it", v.Origin.Version),
	}
}

func (v Versions) newerKubelets(than minor) string {
	const shown = 10
	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(v.Origin.Kubelets)), func(name string) bool { return checksMinorOf(v.Origin.Kubelets[name]) <= than })
	if len(nodes) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(nodes[:shown], ", "), len(nodes)-shown)
	}
	return strings.Join(nodes, ", ")
}
