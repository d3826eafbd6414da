package rebuild

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// encryption is an API server's encryption config. The zero value is an API server without one.
type encryption struct {
	id    string // the same for the same file and text
	file  string
	all   registry.Keys
	rules map[schema.GroupResource]rule // with "*" for all groups or resources
}

// rule says what an API server can read of a resource.
type rule struct {
	keys  registry.Keys
	plain bool
}

func parseEncryption(file string, text []byte) (*encryption, error) {
	all, err := registry.ParseProviders(text)
	if err != nil {
		return nil, err
	}
	type provider map[string]json.RawMessage
	var config struct {
		Resources []struct {
			Resources []string   `json:"resources"`
			Providers []provider `json:"providers"`
		} `json:"resources"`
	}
	if input.UnmarshalYAML(text, &config) != nil { // the error might quote a key
		return nil, registry.ErrNoKeys
	}
	providers := map[schema.GroupResource][]provider{}
	for _, entry := range config.Resources {
		for _, pattern := range entry.Resources {
			name := schema.ParseGroupResource(pattern)
			providers[name] = append(providers[name], entry.Providers...)
		}
	}
	e := &encryption{id: file + "\n" + string(text), file: file, all: all, rules: map[schema.GroupResource]rule{}}
	for name, its := range providers {
		list, err := json.Marshal(its)
		if err != nil {
			return nil, err
		}
		keys, err := registry.ParseProviders(fmt.Appendf(nil, `{"kind": "EncryptionConfiguration", "resources": [{"providers": %s}]}`, list))
		if err != nil {
			return nil, err
		}
		e.rules[name] = rule{keys, slices.ContainsFunc(its, func(p provider) bool { return p["identity"] != nil })}
	}
	return e, nil
}

// rule finds a resource's rule as API servers do (k8s.io/apiserver's encryptionconfig.transformerFromOverrides).
func (e *encryption) rule(name schema.GroupResource) rule {
	for _, pattern := range []schema.GroupResource{name, {Group: name.Group, Resource: "*"}, {Group: "*", Resource: "*"}} {
		if r, ok := e.rules[pattern]; ok {
			return r
		}
	}
	return rule{plain: true}
}

// rulesFor returns the rules of which one applies to a resource as keys name it. If the resource is not known, such as
// the API server's own masterleases, any key may be the right one.
func (e *encryption) rulesFor(name schema.GroupResource, builtIn map[string][]string) (rules []rule) {
	if name.Group != "" {
		return []rule{e.rule(name)}
	}
	for _, group := range builtIn[name.Resource] {
		rules = append(rules, e.rule(schema.GroupResource{Group: group, Resource: name.Resource}))
	}
	if len(rules) == 0 {
		return []rule{{e.all, true}}
	}
	return rules
}

// builtInGroups returns the groups of each built-in resource.
func builtInGroups() map[string][]string {
	groups := map[string][]string{}
	for kind := range scheme.Scheme.AllKnownTypes() {
		plural, _ := meta.UnsafeGuessKindToResource(kind)
		if kind.Group != "extensions" && !slices.Contains(groups[plural.Resource], kind.Group) { // nothing has been stored in that group since 1.22
			groups[plural.Resource] = append(groups[plural.Resource], kind.Group)
		}
	}
	return groups
}

// readAll decrypts every encrypted object, and returns a *Rejection for the first object that an API server could not
// read. Of KMS plugins it compares only the names, and returns those that are needed.
func (e *encryption) readAll(ctx context.Context, b *backup) (plugins []string, err error) {
	builtIn := builtInGroups()
	for _, r := range b.resources {
		rules := e.rulesFor(r.name, builtIn)
		if r.plain != "" && !slices.ContainsFunc(rules, func(r rule) bool { return r.plain }) {
			return nil, reject(Unreadable, "add the provider identity to that file, and pass all files as a tar file with --node-files",
				"%s is not encrypted, and %s has no provider identity for it", r.plain, e.file)
		}
		for kv, err := range b.data.Range(ctx, r.encrypted, 0) {
			if err != nil {
				return nil, err
			}
			key := registry.EncryptionKey(kv.Value)
			if key == "" {
				continue
			}
			if !slices.ContainsFunc(rules, func(r rule) bool { return r.keys.Cover(kv.Key, kv.Value) }) {
				return nil, e.lacksKey(kv)
			}
			if name := key[strings.LastIndexByte(key, ':')+1:]; strings.HasPrefix(key, "k8s:enc:kms:") && !slices.Contains(plugins, name) {
				plugins = append(plugins, name)
			}
		}
	}
	return plugins, nil
}

// lacksKey says why a value can't be decrypted.
func (e *encryption) lacksKey(kv past.KeyValue) *Rejection {
	key := registry.EncryptionKey(kv.Value)
	_, named := e.all[key]
	why := e.file + " lacks this key"
	switch {
	case e.file == "":
		why = "kube-apiserver has no --encryption-provider-config"
	case e.all.Cover(kv.Key, kv.Value):
		why = e.file + " has this key only for other resources"
	case named:
		why = e.file + " has another key with this name"
	}
	return reject(Unreadable, "pass files whose API server has this key, as a tar file with --node-files",
		"reading %s needs the encryption key %s, and %s", kv.Key, strings.TrimPrefix(key, "k8s:enc:"), why)
}
