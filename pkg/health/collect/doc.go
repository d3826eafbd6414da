// Package collect collects what health, tune, defrag and compact need to know about a cluster. Their engines judge and
// plan from plain values, and know neither connections nor Kubernetes' API. This package stands between the two: it
// knows the names of metrics, the flags of API servers and the shape of CronJobs.
//
// It changes nothing, and prints nothing. What it can't find out is unknown, with the reason.
package collect
