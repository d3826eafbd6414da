package cli

import (
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Lateness says why a backup is not on time.
func Lateness(v store.Freshness) string {
	switch v.State {
	case store.BackupMissing:
		return "there is none that can be restored"
	case store.WrongClock:
		return "the newest backup is from " + render.Time(v.Newest) + ", in the future, so its age is not known"
	}
	text := "the newest backup is from " + Ago(v.Age) + ", and the limit is " + duration.HumanDuration(v.LateAfter)
	if v.Every > 0 {
		text += "; one was stored every " + duration.HumanDuration(v.Every)
	}
	return text
}
