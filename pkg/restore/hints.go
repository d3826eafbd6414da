package restore

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var (
	otherDir     = rerun.Set("--out-dir", rerun.Dir).Without("--data-dir")
	otherDataDir = rerun.Set("--from-data-dir", rerun.Dir).Without("--from-file", "--from-wal-dir").For([]rerun.Value{}...)
)
