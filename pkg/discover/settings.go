package discover

import (
	"maps"
	"slices"
	"strings"
)

// Settings are etcd's settings by name of the flag, for example "quota-backend-bytes". As in etcd, flags
// take precedence over ETCD_* environment variables, and a config file replaces both.
//
// $(VAR) and, in scripts, ${VAR} are expanded if the pod shows their values.
type Settings map[string]Setting

// Setting is the value of a setting, and where it was found.
type Setting struct {
	Value string
	From  Origin
}

// Origin is the place where a setting was found.
type Origin string

// The origins of etcd's settings.
const (
	FromFlag   Origin = "flag"
	FromScript Origin = "script"      // a flag inside a shell script
	FromEnv    Origin = "environment" // ETCD_*
	FromFile   Origin = "file"        // --config-file, which is on the node's disk
	FromConfig Origin = "configmap"
)

// readSettings returns the settings of an etcd process. Flags take precedence over variables in a script,
// and those over the container's environment.
func readSettings(p process) Settings {
	run, _ := p.etcd()
	settings, origin, env := Settings{}, FromFlag, maps.Clone(p.env)
	settings.addEnv(p.configMap, FromConfig)
	settings.addEnv(p.env, FromEnv)
	if run.script {
		origin = FromScript
		for name, value := range run.env {
			env[name] = expandVariables(value, p.env)
			settings.addEnv(map[string]string{name: env[name]}, FromScript)
		}
	}
	for _, f := range parseFlags(run.args) {
		value := f.value
		if run.script {
			value = expandVariables(value, env)
		}
		settings[f.name] = Setting{value, origin}
	}
	return settings.orFile(p.config)
}

// EnvSettings returns the settings in the text of an environment file, such as kubespray's /etc/etcd.env.
func EnvSettings(text []byte) Settings {
	settings := Settings{}
	settings.addEnv(unitVariables(text), FromEnv)
	return settings.orFile(nil)
}

// addEnv adds the settings in ETCD_* variables. It omits empty ones, because etcd ignores them.
func (s Settings) addEnv(env map[string]string, from Origin) {
	for variable, value := range env {
		if name, ok := settingOf(variable); ok && value != "" {
			s[name] = Setting{value, from}
		}
	}
}

// settingOf returns the name of the flag for a variable: quota-backend-bytes for ETCD_QUOTA_BACKEND_BYTES. It
// returns false for variables of distributions that are not settings of etcd. Some of those are passwords,
// which must never become a setting.
func settingOf(variable string) (string, bool) {
	name, ok := strings.CutPrefix(variable, "ETCD_")
	foreign := name == "" || slices.Contains(foreignVariables, name) ||
		strings.HasPrefix(name, "MANAGER_") || strings.Contains(name, "PASSWORD")
	return strings.ToLower(strings.ReplaceAll(name, "_", "-")), ok && !foreign
}

// foreignVariables are variables that begin with ETCD_ but are not settings of etcd, without the prefix. The
// first two are OpenShift's, the others Bitnami's (rootfs/opt/bitnami/scripts/etcd-env.sh).
var foreignVariables = []string{
	"IMAGE", "STATIC_POD_VERSION",
	"ON_K8S", "CLUSTER_DOMAIN", "START_FROM_SNAPSHOT", "DISASTER_RECOVERY", "INIT_SNAPSHOT_FILENAME",
	"INIT_SNAPSHOTS_DIR", "SNAPSHOTS_DIR", "SNAPSHOT_HISTORY_LIMIT", "DISABLE_STORE_MEMBER_ID", "DISABLE_PRESTOP",
	"VOLUME_DIR", "CONF_FILE",
}

// orFile returns s if there is no config file. Otherwise it returns only the path of the file, because etcd
// then ignores flags and environment, and the file's settings if config can read it.
func (s Settings) orFile(config func(path string) Settings) Settings {
	file, ok := s["config-file"]
	if !ok {
		return s
	}
	settings := Settings{"config-file": {file.Value, FromFile}}
	if config != nil {
		maps.Copy(settings, config(file.Value))
	}
	return settings
}

// isTrue reports whether a boolean setting is on.
func (s Settings) isTrue(name string) bool {
	value := s[name].Value
	return value == "true" || value == "1" || strings.EqualFold(value, "t")
}
