package rollout

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// Edit is a change of a manifest.
type Edit struct {
	Removed []string `json:"removed,omitempty"` // arguments of etcd
	Added   []string `json:"added,omitempty"`
	// Rewritten means that the file gets kubeadm's format, and loses its comments.
	Rewritten bool `json:"rewritten,omitempty"`

	before, after string
}

func parsePod(manifest string) (*corev1.Pod, error) {
	pod, err := discover.ParseStaticPod(manifest)
	if err != nil {
		return nil, err
	}
	if container(pod) == nil {
		return nil, errors.New("it doesn't start etcd directly")
	}
	return pod, nil
}

// container returns the container whose command is etcd, or nil. A sidecar may come before it.
func container(pod *corev1.Pod) *corev1.Container {
	if c := discover.StaticContainer(pod); c != nil && len(c.Command) > 0 && path.Base(c.Command[0]) == string(node.Etcd) {
		return c
	}
	return nil
}

func commandLine(pod *corev1.Pod) []string {
	c := container(pod)
	return slices.Concat(c.Command, c.Args)
}

// WithFlags returns etcd's manifest with some flags set.
func WithFlags(manifest string, flags Flags) (string, error) {
	e, err := edit(manifest, flags)
	return e.after, err
}

// edit sets and removes flags in a manifest. It changes only their lines, if the file has one argument on each line.
func edit(manifest string, flags Flags) (Edit, error) {
	e := Edit{before: manifest, after: manifest}
	pod, err := parsePod(manifest)
	if err != nil {
		return e, err
	}
	c := container(pod)
	if command.ParseFlags(commandLine(pod)).Value("config-file") != "" {
		return e, errors.New("etcd reads its settings from a --config-file")
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		now, arg := discover.StaticSetting(pod, name), "--"+name+"="+flags[name]
		// Also with the same value: kubeadm would add the flag at an upgrade, and etcd doesn't start with both.
		if now.Value != "" && now.From != discover.FromFlag {
			return e, fmt.Errorf("%s is set in the %s", name, now.From)
		}
		if flags.removes(name) {
			for _, old := range slices.Concat(command.ReplaceFlags(&c.Command, name), command.ReplaceFlags(&c.Args, name)) {
				e.Removed, e.after = append(e.Removed, old), editLine(e.after, old, "", true)
			}
			continue
		}
		if now.Value == flags[name] {
			continue
		}
		if name == metricsFlag {
			if err := checkProbes(c, now.Value, flags[name]); err != nil {
				return e, err
			}
		}
		e.Added = append(e.Added, arg)
		old := slices.Concat(command.ReplaceFlags(&c.Command, name, arg), command.ReplaceFlags(&c.Args, name, arg))
		e.Removed = append(e.Removed, old...)
		if len(old) > 0 {
			e.after = editLine(e.after, old[0], arg, true)
			continue
		}
		list := &c.Command
		if len(c.Args) > 0 {
			list = &c.Args
		}
		e.after, *list = editLine(e.after, (*list)[len(*list)-1], arg, false), append(*list, arg)
	}
	if edited, err := parsePod(e.after); err == nil && reflect.DeepEqual(edited, pod) {
		return e, nil
	}
	if err := input.UnmarshalYAMLStrict([]byte(manifest), &corev1.Pod{}); err != nil {
		return e, fmt.Errorf("it can't be written again without loss: %w", err)
	}
	text, err := yaml.Marshal(pod)
	if isJSON(manifest) {
		text, err = json.MarshalIndent(pod, "", "  ")
	}
	e.after, e.Rewritten = string(text), true
	return e, err
}

// isJSON reports whether a manifest is in JSON. It stays so, because whatever has written it may read it again.
func isJSON(manifest string) bool { return json.Valid([]byte(manifest)) }

// editLine writes arg instead of the list item old, or after it. An empty arg removes the item. It returns the text
// unchanged if it finds no such line.
func editLine(text, old, arg string, instead bool) string {
	if isJSON(text) && arg == "" {
		return regexp.MustCompile(`,\s*`+regexp.QuoteMeta(strconv.Quote(old))).ReplaceAllLiteralString(text, "")
	}
	if isJSON(text) {
		item, added := strconv.Quote(old), strconv.Quote(arg) // edit notices if JSON quotes them otherwise
		if !instead {
			added = item + ", " + added
		}
		return strings.Replace(text, item, added, 1)
	}
	lines := strings.SplitAfter(text, "\n")
	for i, line := range lines {
		var item []string
		if input.UnmarshalYAML([]byte(line), &item) != nil || !slices.Equal(item, []string{old}) {
			continue
		}
		if arg == "" {
			lines[i] = ""
			break
		}
		if input.UnmarshalYAML([]byte("- "+arg), &item) != nil || !slices.Equal(item, []string{arg}) {
			arg = strconv.Quote(arg)
		}
		indent, _, _ := strings.Cut(line, "-")
		added := indent + "- " + arg + line[len(strings.TrimRight(line, "\r\n")):]
		if !instead {
			added = line + added
		}
		lines[i] = added
		break
	}
	return strings.Join(lines, "")
}
