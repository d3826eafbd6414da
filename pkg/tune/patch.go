package tune

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// KubeadmPatch returns the part of kubeadm's ClusterConfiguration that sets the changes; empty if
// there are none. In v1beta4 extraArgs is a list, which may contain a flag more than once.
func KubeadmPatch(changes []Change) string {
	if len(changes) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd:\n  local:\n    extraArgs:\n")
	for _, c := range changes {
		if gone, removed := removals()[c.Flag]; removed {
			fmt.Fprintf(&b, "    # remove this before the upgrade to etcd %s, which doesn't start with it\n", gone.in)
		}
		fmt.Fprintf(&b, "    - name: %s\n      value: %s\n", c.Flag, strconv.Quote(c.Value))
	}
	return b.String()
}

// ManifestPatch returns the changes to a member's static pod in the form of a unified diff; empty
// if there are none. Each change is made where the setting is now. etcd doesn't start with both a
// flag and a variable of the same name (etcd's pkg/flags, verifyEnv), and it ignores flags if there
// is a config file.
func ManifestPatch(m Member, changes []Change) string {
	where := "/etc/kubernetes/manifests/etcd.yaml"
	file, fromFile := m.Settings["config-file"]
	if fromFile {
		where = oneLine(file.Value)
	}
	var lines []string
	for _, c := range changes {
		now, set := m.Settings[c.Flag]
		if set && now.Value == c.Value {
			continue
		}
		if now.From == FromConfigMap {
			lines = append(lines, fmt.Sprintf("# %s is in a ConfigMap: change it there, from %s to %s", c.Flag, oneLine(now.Value), c.Value))
			continue
		}
		from := now.From
		if fromFile {
			from = FromFile
		}
		if set {
			lines = append(lines, "-"+line(from, c.Flag, now.Value))
		}
		lines = append(lines, "+"+line(from, c.Flag, c.Value))
	}
	if lines == nil {
		return ""
	}
	host := oneLine(cmp.Or(m.Node, m.Name))
	return fmt.Sprintf("--- %s (%s)\n+++ %s (%s)\n%s\n", where, host, where, host, strings.Join(lines, "\n"))
}

// line formats a setting for its place: the pod's command, its environment, or a config file.
func line(from Origin, flag, value string) string {
	switch from {
	case FromFile:
		return flag + ": " + yamlScalar(value)
	case FromEnvironment:
		variable := "ETCD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
		return "    - {name: " + variable + ", value: " + strconv.Quote(value) + "}"
	}
	return "    - " + oneLine("--"+flag+"="+value)
}

// oneLine quotes text from a member if it has line breaks, so that it can't add lines to the patch.
func oneLine(text string) string {
	if strings.ContainsAny(text, "\r\n") {
		return strconv.Quote(text)
	}
	return text
}

// yamlScalar quotes strings, but not numbers and booleans, as etcd's config file requires.
func yamlScalar(value string) string {
	if _, err := strconv.ParseInt(value, 10, 64); err == nil {
		return value
	}
	if value == "true" || value == "false" {
		return value
	}
	return strconv.Quote(value)
}
