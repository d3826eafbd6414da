package health

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// hiddenFullAt is the share of a provider's limit, in percent, from which a hidden etcd gets a warning. It never gets more than that,
// because the limit may have been raised, and the file's size includes free pages.
const hiddenFullAt = 80

// HiddenVerdict judges an etcd of which only the size is known. Both numbers may be 0.
func HiddenVerdict(summary string, size, quota int64) Verdict {
	v := Verdict{Level: etcd.LevelUnmeasured, State: etcd.Unknown, Summary: summary}
	if quota > 0 && 100*size >= hiddenFullAt*quota {
		v.Level = etcd.LevelWarning
		v.Reasons = []string{fmt.Sprintf("the database's file has %.1f%% of the provider's usual limit, including its free pages",
			100*float64(size)/float64(quota))}
		v.Fix = command.Textf("see what fills it: %s", command.New(command.Kubernetes, "top"))
	}
	return v
}
