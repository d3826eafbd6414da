package rollout

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// Where kubeadm keeps the settings from which an upgrade writes new manifests.
const (
	configMap = "kubeadm-config"
	configKey = "ClusterConfiguration"
)

// Remember sets flags in kubeadm's ClusterConfiguration, and reports whether that changes it. With dryRun, it only asks
// the API server whether it may.
func Remember(ctx context.Context, client coreclient.ConfigMapsGetter, flags Flags, dryRun bool) (changed bool, err error) {
	configMaps, options := client.ConfigMaps(metav1.NamespaceSystem), metav1.UpdateOptions{}
	if dryRun {
		options.DryRun = []string{metav1.DryRunAll}
	}
	err = retry.RetryOnConflict(retry.DefaultRetry, func() error {
		config, err := configMaps.Get(ctx, configMap, metav1.GetOptions{})
		if err != nil {
			return err
		}
		var text string
		if text, changed, err = withExtraArgs(config.Data[configKey], flags); err != nil || !changed {
			return err
		}
		config.Data[configKey] = text
		_, err = configMaps.Update(ctx, config, options)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("update kubeadm's %s: %w", configKey, err)
	}
	return changed, nil
}

// errAPIAway means that a node's API server doesn't work at the moment.
var errAPIAway = errors.New("no API server works")

// remembrance is the result of [Remember] on a node.
type remembrance struct {
	Changed bool
	Failure string
	MayPass bool
}

// Remember is [Remember] for a caller without a kubeconfig. It tries one node after the other.
func (r *Rollout) Remember(ctx context.Context, flags Flags, dryRun bool) (changed bool, err error) {
	for _, n := range r.Nodes {
		if err := r.ask(ctx, n, request{Remember: flags, DryRun: dryRun}, patience); err != nil {
			return false, err
		}
		switch result := n.Remembered; {
		case result.Failure == "":
			return result.Changed, nil
		case result.MayPass:
			err = errAPIAway
		case err == nil:
			err = errors.New(result.Failure)
		}
	}
	return false, err
}

// rememberHere asks the node's own API server, as its administrator.
func rememberHere(ctx context.Context, n *recover.Node, flags Flags, dryRun bool) remembrance {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	config, err := clientcmd.BuildConfigFromFlags("https://"+n.APIServer, filepath.Join(n.Kubernetes, "admin.conf"))
	if err != nil {
		return remembrance{Failure: err.Error()}
	}
	client, err := coreclient.NewForConfig(config)
	if err != nil {
		return remembrance{Failure: err.Error()}
	}
	changed, err := Remember(ctx, client, flags, dryRun)
	if err != nil {
		return remembrance{Failure: err.Error(), MayPass: MayPass(err)}
	}
	return remembrance{Changed: changed}
}

// object is a part of the configuration. It keeps the fields that we don't know.
type object map[string]json.RawMessage

// withExtraArgs sets flags in etcd.local.extraArgs.
func withExtraArgs(config string, flags Flags) (text string, changed bool, err error) {
	var (
		top, etcd, local object
		version          string
	)
	if err := yaml.Unmarshal([]byte(config), &top); err != nil {
		return "", false, err
	}
	if json.Unmarshal(top["etcd"], &etcd) != nil || json.Unmarshal(etcd["local"], &local) != nil || local == nil {
		return "", false, errors.New("it has no etcd.local, so kubeadm doesn't write etcd's manifests")
	}
	_ = json.Unmarshal(top["apiVersion"], &version) // without it, the newest form is taken
	set := setInList
	if version == "kubeadm.k8s.io/v1beta3" || version == "kubeadm.k8s.io/v1beta2" {
		set = setInMap
	}
	before := local["extraArgs"]
	if before == nil {
		before = []byte("null")
	}
	if local["extraArgs"], err = set(before, flags); err != nil {
		return "", false, fmt.Errorf("read etcd.local.extraArgs: %w", err)
	}
	etcd["local"], _ = json.Marshal(local) // all parts are valid JSON
	top["etcd"], _ = json.Marshal(etcd)
	after, err := yaml.Marshal(top)
	return string(after), !bytes.Equal(before, local["extraArgs"]), err
}

func setInMap(before json.RawMessage, flags Flags) (json.RawMessage, error) {
	var args Flags
	if err := json.Unmarshal(before, &args); err != nil {
		return nil, err
	}
	after := Flags{}
	maps.Copy(after, args)
	maps.Copy(after, flags)
	return json.Marshal(after)
}

// setInList is for v1beta4, where a flag may be in the list several times.
func setInList(before json.RawMessage, flags Flags) (json.RawMessage, error) {
	type arg struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	}
	var args []arg
	if err := json.Unmarshal(before, &args); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		found := false
		for i := range args {
			if args[i].Name == name {
				args[i].Value, found = flags[name], true
			}
		}
		if !found {
			args = append(args, arg{name, flags[name]})
		}
	}
	return json.Marshal(args)
}
