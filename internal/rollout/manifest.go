package rollout

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// Edit is a change of a manifest.
type Edit struct {
	Removed []string `json:"removed,omitempty"` // arguments of etcd
	Added   []string `json:"added"`
	// Rewritten means that the file gets kubeadm's format, and loses its comments.
	Rewritten bool `json:"rewritten,omitempty"`

	before, after string
}

func parsePod(manifest string) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	if err := yaml.Unmarshal([]byte(manifest), pod); err != nil {
		return nil, err
	}
	if len(pod.Spec.Containers) == 0 || len(pod.Spec.Containers[0].Command) == 0 || !isEtcd(pod.Spec.Containers[0].Command[0]) {
		return nil, errors.New("its first container doesn't start etcd directly")
	}
	return pod, nil
}

func isEtcd(program string) bool { return program == "etcd" || strings.HasSuffix(program, "/etcd") }

func argv(pod *corev1.Pod) []string {
	return slices.Concat(pod.Spec.Containers[0].Command, pod.Spec.Containers[0].Args)
}

// edit sets flags in a manifest. It changes only their lines, if the file has one argument on each line.
func edit(manifest string, flags Flags) (Edit, error) {
	e := Edit{before: manifest, after: manifest}
	pod, err := parsePod(manifest)
	if err != nil {
		return e, err
	}
	c := &pod.Spec.Containers[0]
	if slices.ContainsFunc(argv(pod), func(arg string) bool { return flagOf(arg) == "config-file" }) {
		return e, errors.New("etcd reads its settings from a --config-file")
	}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		now, arg := discover.StaticSetting(pod, name), "--"+name+"="+flags[name]
		if now.Value == flags[name] {
			continue
		}
		if now.Value != "" && now.From != discover.FromFlag {
			return e, fmt.Errorf("%s is set in the %s", name, now.From)
		}
		e.Added = append(e.Added, arg)
		old := slices.Concat(replace(&c.Command, name, arg), replace(&c.Args, name, arg))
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
	if err := yaml.UnmarshalStrict([]byte(manifest), &corev1.Pod{}); err != nil {
		return e, fmt.Errorf("it can't be written again without loss: %w", err)
	}
	text, err := yaml.Marshal(pod)
	e.after, e.Rewritten = string(text), true
	return e, err
}

// flagOf returns the name of the flag in an argument, or "".
func flagOf(arg string) string {
	if !strings.HasPrefix(arg, "-") {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	return name
}

// replace puts arg in the place of each use of a flag, and returns the arguments that it has removed.
func replace(list *[]string, name, arg string) (removed []string) {
	for i := 0; i < len(*list); i++ {
		if flagOf((*list)[i]) != name {
			continue
		}
		end := i + 1
		if !strings.Contains((*list)[i], "=") && end < len(*list) && flagOf((*list)[end]) == "" { // the value is the next argument
			end++
		}
		removed = append(removed, (*list)[i:end]...)
		*list = slices.Replace(*list, i, end, arg)
	}
	return removed
}

// editLine writes arg instead of the list item old, or after it. It returns the text unchanged if it finds no such line.
func editLine(text, old, arg string, instead bool) string {
	lines := strings.SplitAfter(text, "\n")
	for i, line := range lines {
		var item []string
		if yaml.Unmarshal([]byte(line), &item) != nil || !slices.Equal(item, []string{old}) {
			continue
		}
		if yaml.Unmarshal([]byte("- "+arg), &item) != nil || !slices.Equal(item, []string{arg}) {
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
