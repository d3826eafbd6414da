package recover

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// This part of the package finds what a restore does to the backup agents. Their DaemonSet and their Secrets are in etcd, so an
// older state has older agents, or none.
//
// [readAgents] finds the agents in a state, and [compareAgents] says what a restored state lacks, and how to get it back. Of a
// Secret, they keep only the store's address and a short checksum.

// The usual name and namespace of the agents. The name is also the label of all agents.
const (
	usualName      = "kubectl-etcd-agent"
	usualNamespace = "kube-system"
)

// Agent is a DaemonSet of agents, or the Deployment of a single one.
type Agent struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Unread means that only the name is known.
	Unread bool `json:"unread,omitempty"`
	// Installed means that agent install has made it, and not a chart or a manifest.
	Installed bool `json:"installed,omitempty"`
	// Created is the revision that created it, and Generation counts its changes since.
	Created    int64 `json:"createRevision,omitempty"`
	Generation int64 `json:"generation,omitempty"`

	Location string `json:"location,omitempty"`
	// Place is Location with the server, the region or the account in its Secret. It is empty if that can't be read.
	Place string `json:"place,omitempty"`
	// Settings are the flags that give agent install the same settings, by the name of the first flag of each group.
	Settings map[string][]string `json:"settings,omitempty"`
	Program  string              `json:"program,omitempty"` // the copy that it runs; empty if that is in its image
	Node     string              `json:"node,omitempty"`    // the only one that it runs on
	StoreCA  bool                `json:"storeCA,omitempty"`
	Signs    bool                `json:"signs,omitempty"`
	// Secrets has the revision of the last change to each Secret that it uses, or 0 if that doesn't exist.
	Secrets map[string]int64 `json:"secrets,omitempty"`
	// Checksums are of the values in those Secrets that can be read. They are too short to give the values away.
	Checksums map[string]uint32 `json:"checksums,omitempty"`
	// LacksProgram is a node that doesn't have Program.
	LacksProgram string `json:"programMissingOn,omitempty"`

	envFrom string
}

// AgentStates are the agents in a backup, and in the newest state that is known.
type AgentStates struct {
	Restored []Agent `json:"restored,omitempty"`
	Latest   []Agent `json:"latest,omitempty"`
}

func (a Agent) sameAs(b Agent) bool { return a.Namespace == b.Namespace && a.Name == b.Name }

// ownSecret is the Secret into which agent install copies the store's keys.
func (a Agent) ownSecret() string { return a.Name + "-store" }

// ownSignKey is the Secret in which agent install puts the signing key again; "" if a chart or a manifest has made the agent.
func (a Agent) ownSignKey() string {
	if !a.Installed {
		return ""
	}
	return agent.SignSecret(a.Name)
}

// readAgents returns the agents in the newest revision of a state. prefix is that of all keys, with the last slash.
func readAgents(ctx context.Context, state past.Source, prefix string) (found []Agent, err error) {
	for _, resource := range []string{"daemonsets/", "deployments/"} {
		from := prefix + resource
		for kv, err := range state.Range(ctx, past.Span{From: from, End: clientv3.GetPrefixRangeEnd(from)}, 0) {
			if err != nil {
				return nil, err
			}
			if a, ok := parse(strings.TrimPrefix(kv.Key, from), kv); ok && !slices.ContainsFunc(found, a.sameAs) {
				found = append(found, a)
			}
		}
	}
	for i := range found {
		if err := found[i].readOthers(ctx, state, prefix); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// parse returns the agent in an object, which has the name NAMESPACE/NAME.
func parse(name string, kv past.KeyValue) (a Agent, ok bool) {
	a.Namespace, a.Name, _ = strings.Cut(name, "/")
	if !strings.Contains(a.Name, usualName) && !bytes.Contains(registry.Unpack(kv.Value), []byte(usualName)) {
		return a, false
	}
	var set appsv1.DaemonSet // a Deployment has the same fields, as far as they are used
	object, err := registry.Decode(kv.Value)
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &set) != nil {
		a.Unread = true
		return a, strings.Contains(a.Name, usualName)
	}
	pod, options := set.Spec.Template.Spec, agent.OptionsOf(set.Spec.Template.ObjectMeta, set.Spec.Template.Spec)
	a.Installed, a.Created, a.Generation = set.Labels["app.kubernetes.io/managed-by"] == "kubectl-etcd", kv.CreateRevision, set.Generation
	a.Program, a.Node, a.StoreCA, a.Settings, a.Secrets = options.Program, options.Node, options.StoreCA != "", settingsOf(a, pod, options), map[string]int64{}
	if place, err := store.ParseLocation(agent.Flag(pod, "--archive")); err == nil { // it drops keys in a URL
		a.Location = place.Text()
	}
	a.Signs = options.SignKey != ""
	a.envFrom, a.Checksums = options.EnvFrom, map[string]uint32{}
	for _, secret := range []string{options.EnvFrom, options.SignKey} {
		if secret != "" && secret != a.ownSignKey() {
			a.Secrets[secret] = 0
		}
	}
	return a, set.Spec.Template.Labels["app.kubernetes.io/name"] == usualName && set.DeletionTimestamp == nil
}

// keptTogether are the flags of an agent that agent install has too. A group is given as a whole.
var keptTogether = [][]string{
	{"--archive-name"}, {"--archive-etcd"}, {"--every"}, {"--flush"}, {"--prove-every"}, {"--spool-max"}, {"--rate"}, {"--metrics"}, {"--agent-port"},
	{"--recipient", "--no-encryption"}, {"--node-files-recipient"},
	{"--keep-within", "--keep-last", "--keep-hourly", "--keep-daily", "--keep-weekly", "--keep-monthly", "--max-size", "--keep-all"},
}

func settingsOf(a Agent, pod corev1.PodSpec, o agent.Options) map[string][]string {
	settings := map[string][]string{}
	for _, group := range keptTogether {
		for _, flag := range group {
			if flag == "--no-encryption" || flag == "--keep-all" { // they have no value
				if slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool { return slices.Contains(c.Args, flag) }) {
					settings[group[0]] = append(settings[group[0]], flag)
				}
				continue
			}
			for _, value := range agent.Flags(pod, flag) {
				settings[group[0]] = append(settings[group[0]], flag, value)
			}
		}
	}
	set := func(flag, value string, applies bool) {
		if value != "" && applies {
			settings[flag] = []string{flag, value}
		}
	}
	if agent.Flag(pod, "--store-node-files") == "false" { // new agents would store the CA keys
		delete(settings, "--node-files-recipient") // install refuses both
		settings["--store-node-files"] = []string{"--store-node-files=false"}
	}
	set("--env-from", o.EnvFrom, o.EnvFrom != a.ownSecret())
	set("--sign-key-from", o.SignKey, o.SignKey != a.ownSignKey())
	set("--service-account", o.ServiceAccount, true)
	set("--image", o.Image, o.Program == "")
	set("--node", o.Node, o.Folder == "") // for a folder, install chooses the node
	return settings
}

// readOthers adds what the agent's Secrets and its CronJob say.
func (a *Agent) readOthers(ctx context.Context, state past.Source, prefix string) error {
	for name := range a.Secrets {
		secret, err := past.Get(ctx, state, prefix+"secrets/"+a.Namespace+"/"+name, 0)
		if err != nil {
			return err
		}
		if secret != nil {
			a.noteSecret(name, *secret)
		}
	}
	job, err := past.Get(ctx, state, prefix+"cronjobs/"+a.Namespace+"/"+a.Name+"-defrag", 0)
	if job == nil || a.Unread {
		return err
	}
	if object, err := registry.Decode(job.Value); err == nil {
		schedule, _, _ := unstructured.NestedString(object.Object, "spec", "schedule")
		a.Settings["--defrag"] = []string{"--defrag", "--schedule", schedule}
	}
	return nil
}

// noteSecret adds what a stored Secret says.
func (a *Agent) noteSecret(name string, stored past.KeyValue) {
	a.Secrets[name] = stored.ModRevision
	var secret corev1.Secret
	object, err := registry.Decode(stored.Value)
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &secret) != nil {
		return
	}
	env := map[string]string{}
	for key, value := range secret.Data {
		env[key] = string(value)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", env)) // fmt sorts the keys
	a.Checksums[name] = binary.BigEndian.Uint32(sum[:])
	if place, err := store.ParseLocation(a.Location); err == nil && name == a.envFrom {
		a.Place = place.With(env).String()
	}
}

// lookForPrograms records in each agent whether this machine, the node with a name, lacks its copy of the program.
func lookForPrograms(all []Agent, node string) {
	for i, a := range all {
		if a.Program == "" || a.Node != "" && a.Node != node {
			continue
		}
		if _, err := os.Stat(a.Program); errors.Is(err, fs.ErrNotExist) {
			all[i].LacksProgram = node
		}
	}
}

// agentsFromLogs returns the agents with the usual name whose pods have a log in the kubelet's folder. It is for a node that has
// lost its data.
func agentsFromLogs(folder string) (found []Agent) {
	pods, _ := filepath.Glob(filepath.Join(folder, "*_"+usualName+"-?????_*")) // the pattern is valid
	for _, pod := range pods {
		namespace, _, _ := strings.Cut(filepath.Base(pod), "_")
		if a := (Agent{Namespace: namespace, Name: usualName, Unread: true}); !slices.ContainsFunc(found, a.sameAs) {
			found = append(found, a)
		}
	}
	return found
}
