package check

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

const quotaFlag = "quota-backend-bytes"

// firstWrites is the room that etcd needs to start, and to take a write at all.
const firstWrites = 64 << 10

// QuotaOf returns the quota with which this node's etcd starts.
func QuotaOf(host node.Host) restore.Quota {
	text := host.Setting(node.Etcd, quotaFlag)
	if text == "" {
		return restore.Quota{From: "etcd's default"}
	}
	bytes, err := strconv.ParseInt(text, 0, 64)
	if err != nil { // a variable that only the container knows
		return restore.Quota{}
	}
	if !host.Pod(node.Etcd) {
		return restore.Quota{Bytes: bytes, From: "etcd's settings"}
	}
	return restore.Quota{Bytes: bytes, From: "the manifest"}
}

var (
	quotaSetting = regexp.MustCompile(`--` + quotaFlag + `=[0-9]`)
	dataSetting  = regexp.MustCompile(`(?m)^ *- --data-dir=`)
)

// Size returns the bytes of a database that count for the quota. Its file may be longer.
func Size(database string) (int64, error) {
	file, err := os.Open(database)
	if err != nil {
		return 0, err
	}
	defer file.Close() //nolint:errcheck // only read
	head, err := io.ReadAll(io.LimitReader(file, snapshot.HeadSize))
	_, size, _ := snapshot.Start(head)
	return size, err
}

// Quota finds that etcd would refuse writes with a database of this size.
func Quota(host node.Host, size int64) []Obstacle {
	quota, manifest := QuotaOf(host), host.Config(node.Etcd)
	if quota.From == "" || quota.Holds(size+firstWrites) {
		return nil
	}
	setting := fmt.Sprintf("--%s=%d", quotaFlag, restore.QuotaNeeded(size))
	fix := fmt.Sprintf("set %s in %s, one node after the other", setting, manifest)
	script := ""
	switch text, _ := os.ReadFile(manifest); { // without it, there is no command
	case !host.Pod(node.Etcd):
		fix = host.System().Set(quotaFlag, fmt.Sprint(restore.QuotaNeeded(size)))
	case quotaSetting.Match(text):
		script = "s/--" + quotaFlag + "=[0-9]*/" + setting + "/"
	case dataSetting.Match(text):
		script = `s/^\( *- \)--data-dir=.*/&\n\1` + setting + "/"
	}
	if script != "" {
		fix = "raise the quota, one node after the other: " + command.Join([]string{"sed", "-i", script, manifest})
	}
	return []Obstacle{NewObstacle(QuotaKind, "etcd would refuse writes, because the data needs "+quota.Describe(size), fix)}
}
