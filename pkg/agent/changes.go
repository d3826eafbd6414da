package agent

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// A Setting names something that installed agents have. Most are flags of their pod, without the dashes.
type Setting string

// The settings that are treated specially.
const (
	ArchiveSetting    Setting = "archive"
	RecipientSetting  Setting = "recipient"
	FilesKeySetting   Setting = "node-files-recipient"
	StoreFilesSetting Setting = "store-node-files"
	PlainSetting      Setting = "no-encryption"
	HostPathsSetting  Setting = "host-paths"
	ImageSetting      Setting = "image"
	HeartbeatSetting  Setting = "heartbeat-from"
	keepAllSetting    Setting = "keep-all"
	nodeSetting       Setting = "node"
	defragSetting     Setting = "defrag"
	programSetting    Setting = "build"
	signKeySetting    Setting = "sign-key-from"
	writerSetting     Setting = "writer"
	storeCASetting    Setting = "store-ca"
	envFromSetting    Setting = "env-from"
	accountSetting    Setting = "service-account"
)

// containerPaths are the flags whose values are paths in the container. What is mounted there is a setting of its own.
var containerPaths = []Setting{"cacert", "cert", "key", "scratch-dir", "sign-key", "store-ca", "heartbeat-file", "node-files-root"}

// Change is a setting that an update changes. Old is empty if the setting is added, and New if it is removed.
type Change struct {
	Setting Setting  `json:"setting"`
	Old     []string `json:"old,omitempty"`
	New     []string `json:"new,omitempty"`
}

// Compare returns the settings in which a request differs from the installed agents, sorted by name. It returns none if there
// are no agents.
func Compare(installed Installed, r Request) (changes []Change) {
	if installed.Template() == nil {
		return nil
	}
	was, next := settingsOf(*installed.Template()), settingsOf(r.Options.Template())
	if r.Options.Folder != "" && r.Options.Node == "" { // Install chooses the node
		next[nodeSetting] = was[nodeSetting]
	}
	if installed.Defrag != nil {
		was[defragSetting] = []string{installed.Defrag.Spec.Schedule}
	}
	if r.DefragSchedule != "" {
		next[defragSetting] = []string{r.DefragSchedule}
	}
	if installed.Defrag != nil && r.DefragSchedule != "" {
		was.addDefrag(installed.Defrag)
		next.addDefrag(Defragmentation(Options{Args: r.DefragArgs}, r.DefragSchedule)[0].(*batchv1.CronJob))
	}
	was.leaveOutDrops(next)
	all := maps.Clone(was)
	maps.Copy(all, next)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !slices.Equal(slices.Sorted(slices.Values(was[name])), slices.Sorted(slices.Values(next[name]))) {
			changes = append(changes, Change{Setting: name, Old: was[name], New: next[name]})
		}
	}
	return changes
}

// settings has the values of each setting that is set.
type settings map[Setting][]string

// leaveOutDrops removes the flags that end a rule or a key in the archive's record, where they are no change of their own: from the
// installed settings, because they are done, and from the next ones if that rule or key changes anyway.
func (s settings) leaveOutDrops(next settings) {
	const rules, keys, checks Setting = "drop-rule", "drop-recipient", "overrule"
	delete(s, rules)
	delete(s, keys)
	delete(s, checks)
	next[rules] = slices.DeleteFunc(input.List(strings.Join(next[rules], ","), ","), func(rule string) bool {
		return !slices.Equal(s[Setting(rule)], next[Setting(rule)])
	})
	had, _ := store.ParseKeyIDs(slices.Concat(s[RecipientSetting], s[FilesKeySetting])) // the agents run with them
	next[keys] = slices.DeleteFunc(next[keys], func(id string) bool { return slices.Contains(had, store.KeyID(id)) })
}

func settingsOf(template corev1.PodTemplateSpec) settings {
	s, o := flagsOf(template.Spec), OptionsOf(template.ObjectMeta, template.Spec)
	if place, err := store.ParseLocation(Flag(template.Spec, "--archive")); err == nil {
		s[ArchiveSetting] = []string{place.String()}
	}
	for name, value := range map[Setting]string{
		envFromSetting: o.EnvFrom, accountSetting: o.ServiceAccount, signKeySetting: o.SignKey, writerSetting: o.Writer,
		HeartbeatSetting: o.Heartbeat, nodeSetting: o.Node,
	} {
		if value != "" {
			s[name] = []string{value}
		}
	}
	if o.Program == "" {
		s[ImageSetting] = []string{o.Image}
	} else { // its folder is named after its hash, and the image only gives it a place to run
		s[programSetting] = []string{fmt.Sprintf("%.12s", path.Base(path.Dir(o.Program)))}
	}
	if o.StoreCA != "" {
		s[storeCASetting] = []string{fmt.Sprintf("sha256:%.6x", sha256.Sum256([]byte(o.StoreCA)))}
	}
	for _, v := range template.Spec.Volumes {
		if v.HostPath != nil && v.HostPath.Path != o.Program && v.HostPath.Path != o.Folder {
			s[HostPathsSetting] = append(s[HostPathsSetting], v.HostPath.Path)
		}
	}
	return s
}

func (s settings) addDefrag(job *batchv1.CronJob) {
	for name, values := range flagsOf(job.Spec.JobTemplate.Spec.Template.Spec) {
		s[defragSetting+" "+name] = values
	}
}

// flagsOf returns all flags of a pod, so that a change of one that this build doesn't write is seen too.
func flagsOf(pod corev1.PodSpec) settings {
	s := settings{}
	for _, c := range pod.Containers {
		for i, arg := range c.Args {
			written, value, joined := strings.Cut(arg, "=")
			stored, isFlag := strings.CutPrefix(written, "--")
			name := Setting(FlagName(stored))
			switch {
			case !isFlag || slices.Contains(containerPaths, name):
				continue
			case joined:
			case i+1 < len(c.Args) && !strings.HasPrefix(c.Args[i+1], "--"):
				value = c.Args[i+1]
			default:
				value = "true"
			}
			s[name] = append(s[name], strings.ReplaceAll(value, "$$", "$"))
		}
	}
	return s
}
