// Package recover restores a running control plane in place: on all its nodes, at the same time.
//
// [Run] is started on every control plane node, in any order. One node has the snapshot. The nodes find each other,
// agree on a [Plan], and each follows the same table of steps, which depends only on what all nodes have recorded in
// their journals. No node gives orders to another. So any process may be killed, and any machine restarted: when run
// again, it resumes where it left off.
//
// docs/architecture.md has the protocol and its safety rule.
//
// # Limits of time
//
// A node gives up early if it sees one of these for five seconds. It always waits for a pod that is only slow.
//
//   - etcd or the API server has exited three times, each within 15 seconds of its start.
//   - etcd refuses writes, runs on other data, or its certificates are rejected.
//   - The new data can't be moved into place.
//
// An API server that has closed its port gets two seconds to finish its requests. A kubelet that has not reached an API
// server since it started stops no pod. So what still runs after 25 seconds is killed, but only if the kubelet answers
// on its default health port, 10248.
//
// A transfer is given up after 3 minutes of silence, or 30 for a node that verifies data. Through a pod, client-go
// waits only 61 seconds for a heartbeat, which queues behind the data.
//
// # A restart by tune --apply
//
// Both change etcd's manifest, so they exclude each other on each node. If a recovery ends the restart, the member
// keeps its new manifest only if it works with it at that moment.
package recover
