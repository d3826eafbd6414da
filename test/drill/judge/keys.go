//go:build linux

package judge

import (
	"maps"
	"os"
	"slices"
	"strings"
)

// NoteKeys remembers the keys of a node. From then on, a member's node is well only if it has the same.
func (j *Judge) NoteKeys(n Node) { j.keys = n.keys() }

// ForgetKeys accepts any keys until the next [Judge.NoteKeys].
func (j *Judge) ForgetKeys() { j.keys = nil }

// keys returns the content of the files that can't be made anew: the layout's shared keys by their paths, and by their flags
// those that the API server is told to use.
func (n Node) keys() map[string]string {
	paths, flags := map[string]string{}, n.flags("kube-apiserver")
	for _, path := range n.glob(n.Layout.places().keys) {
		paths[path] = path
	}
	for flag := range strings.FieldsSeq("client-ca-file service-account-key-file service-account-signing-key-file encryption-provider-config") {
		paths["--"+flag] = flags[flag]
	}
	keys := map[string]string{}
	for name, path := range paths {
		if content, err := os.ReadFile(n.path(path)); err == nil {
			keys[name] = string(content)
		}
	}
	return keys
}

// differing returns the names of the wanted keys that are missing or different.
func differing(wanted, found map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(name string) bool { return found[name] == wanted[name] })
}
