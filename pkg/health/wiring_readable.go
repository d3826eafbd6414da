package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func judgeReadable(f *Facts, _ Limits, o *outcome) {
	if f.Observation == nil {
		o.unknown("", "the objects were not read")
		return
	}
	survey := f.Observation.Objects.Value
	switch {
	case !f.Observation.Objects.Known():
		o.unknown("", f.Observation.Objects.Reason)
		return
	case survey.Decoded+survey.Encrypted == 0:
		o.unknown("", "it has no object of Kubernetes")
		return
	case survey.Damaged > 0:
		for _, key := range survey.DamagedKeys {
			o.critical("%s can't be decoded, so lists of its resource fail", command.Quote(key))
		}
		o.shows("%d of %d objects can't be decoded", survey.Damaged, survey.Damaged+survey.Decoded)
		o.fix("%s", f.fixForDamaged(survey.DamagedKeys[0]))
	case survey.Decoded > 0:
		o.ok("%s can be decoded", etcd.Count(survey.Decoded, "object"))
	}
	if survey.Unknown > 0 {
		o.warn("the format of %s is not known to this program, such as that of %s", etcd.Count(survey.Unknown, "value"), command.Quote(survey.UnknownKeys[0]))
		o.fixSummary("delete nothing, because a newer Kubernetes may have written it; update this program; "+
			"if the API server can't read it either, compare the members: %s", command.New(command.Cluster, "health", "--check", "H40", "--deep"))
	}
	if survey.Encrypted > 0 {
		o.unknown(etcd.Count(survey.Encrypted, "object"), "encrypted")
	}
}

// fixForDamaged removes a value only if all voters are known to have the same one. Another member may have it intact.
func (f *Facts) fixForDamaged(key string) command.Text {
	compared := outcome{level: Unmeasured}
	judgeHashes(f, Limits{}, &compared)
	if len(f.voters()) != 1 && (compared.level != OK || len(compared.doubted) > 0) {
		return command.Textf("remove nothing yet, because another member may have it intact; compare them: %s",
			command.New(command.Cluster, "health", "--check", "H40", "--deep"))
	}
	return command.Textf("take a backup: %s; then remove the value, which the API server can't do: %s; then create the object again",
		backupNow, command.Join(slices.Concat(f.Observation.Etcdctl, []string{"del", key})))
}
