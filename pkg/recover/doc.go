// Package recover restores a running control plane in place: on all its nodes, at the same time.
//
// # Plan, then run
//
// A [Request] says what to restore: a snapshot, a state of an archive, the data from before the last recovery (an undo), or
// else the newest data that a node or a known archive has. There are two ways to carry it out:
//
//   - From another machine: [Reach] copies this program to the nodes, [PlanCluster] plans, and [ClusterPlan.Run] starts a job
//     on each node and follows it. [ServeCaller] is the nodes' side.
//   - On each node by itself: [Here] reads the node, [PlanNode] plans, and [NodePlan.Run] does its part.
//
// Planning stops nothing. It reports through [Progress], and returns a refusal as an error. The caller shows the plan, and
// asks its Question. The same request later finds the recovery that it has started, and goes on with it.
//
// Package rebuild prepares a bare machine, and then runs a recovery of one node with the jobs of this package.
//
// # On the nodes
//
// Both ways end in [Worker.Work] on every control plane node, in any order. One node has the snapshot. The nodes find each
// other, agree on a [Plan], and each follows the same table of steps, which depends only on what all nodes have recorded in
// their journals. No node gives orders to another. So any process may be killed, and any machine restarted: when run
// again, it resumes where it left off. docs/architecture.md has the protocol and its safety rule.
//
// # Where to read
//
//   - planning_*.go: the request, both plans, and the choice of the data (chooseData).
//   - remote*.go: requests to nodes, and their jobs.
//   - look.go, check.go and needs.go: what a node has, what a backup contains, and whether they fit.
//   - plan.go and journal.go: the protocol (next), and what a node remembers. recover.go and steps.go take the steps.
//   - members*.go: who takes part. machines*.go and agents*.go: the Nodes and backup agents that the restored state lacks.
//   - correct.go and fence.go: changes to the restored state before an API server sees it. proof.go: the test at the end.
//
// # Limits of time
//
// A node gives up early if it sees one of these for five seconds. It always waits for a pod that is only slow.
//
//   - etcd or the API server has exited three times, each within 15 seconds of its start.
//   - etcd refuses writes, runs on other data, or its certificates are rejected.
//   - The new data can't be moved into place.
//
// In a pod, an API server that has closed its port gets two seconds to finish its requests, and etcd gets one. A kubelet
// that has not reached an API server since it started stops no pod. So what still runs after 25 seconds is killed, but
// only if the kubelet answers on its default health port, 10248.
//
// A transfer is given up after 3 minutes of silence, or 30 for a node that verifies data. Through a pod, client-go
// waits only 61 seconds for a heartbeat, which queues behind the data.
//
// # A restart by tune --apply
//
// Both change etcd's manifest, so they exclude each other on each node. If a recovery ends the restart, the member
// keeps its new manifest only if it works with it at that moment.
//
// # Starting again
//
// The etcd pods start in turn (turn.go). Services start together, and may wait for each other in etcd's initial corruption
// check. A job that is killed goes on from its journal up to 20 times.
//
// On k3s, the API server and the controllers are one process. So the recovery holds the Leases of the controller manager
// and the scheduler, for at most 13 minutes. k3s's own controllers don't wait.
//
// In a rebuild, the API server starts only once the data is in place. On an empty etcd, it would make every kubelet stop its
// pods.
//
// # A revision from the clock
//
// If no member knows the last revision, the new one starts from the microseconds since 2026, so that a second restore ends
// above the first. Each restore in between adds 1,000,000,000, and the clock needs 17 minutes to catch up.
package recover
