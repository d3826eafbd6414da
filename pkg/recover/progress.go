package recover

import (
	"slices"
	"strings"
)

// What a node says when it begins a step that all nodes take. Some have "new" or "old" data.
const (
	sayPrepare  = "preparing and checking the %s data"
	sayStop     = "stopping the control plane"
	sayStart    = "starting etcd with the %s data"
	sayQuorum   = "etcd has a quorum"
	sayAPI      = "starting the API server"
	sayKubelets = "the API server answers; waiting for the kubelets"
	sayReturn   = "putting the old data back"
	sayReturned = "the old data is back in place"
	sayDone     = "the data is in place; keep the old data until the test of the control plane has passed"
	sayKeep     = "the control plane does not work on %s; keep the old data until it does"
)

// IsStep reports whether a notice only says that a node has come to a step that all nodes take.
func IsStep(notice string) bool {
	steps := []string{sayPrepare, sayStop, sayStart, sayQuorum, sayAPI, sayKubelets, sayReturn, sayReturned, sayDone, sayKeep}
	return slices.ContainsFunc(steps, func(format string) bool {
		before, after, varies := strings.Cut(format, "%s")
		return notice == format || varies && strings.HasPrefix(notice, before) && strings.HasSuffix(notice, after)
	})
}
