package restore

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestCheckRoom(t *testing.T) {
	for _, c := range []struct {
		quota   Quota
		size    int64
		full    bool
		warning string
	}{
		{Quota{}, 1 << 30, false, ""},
		{Quota{Bytes: 8 << 30, From: "a"}, 3 << 30, true, ""},
		{Quota{}, 3 << 30, false, "if etcd has its default quota"},
		{Quota{}, 3 << 30, true, "etcd was full"},
		{Quota{Bytes: 3100 << 20, From: "a"}, 3 << 30, false, "nearly fills"},
		{Quota{Bytes: 2 << 30, From: "a"}, 3 << 30, false, "larger than the quota"},
	} {
		plan := Plan{Snapshot: snapshot.File{Size: c.size}, Bump: DefaultBump}
		if c.full {
			plan.Snapshot.Alarms = []etcd.Alarm{{Type: "NOSPACE"}}
		}
		plan.checkRoom(c.quota)
		got := strings.Join(warning.Strings(plan.Warnings), "")
		if !strings.Contains(got, c.warning) || strings.HasSuffix(got, "--quota-backend-bytes=8589934592") != (c.warning != "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
