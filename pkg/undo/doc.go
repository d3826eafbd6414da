// Package undo brings deleted Kubernetes objects back, and changes existing ones back to an earlier state.
//
// A deleted object comes back exactly as it was: its stored bytes are written into etcd again, under the same key. The API
// servers' watches then deliver it like a new object, with its old UID. So owner references still resolve, a released volume
// binds to its claim again, tokens stay valid, and no controller builds anything twice.
//
// # The calls
//
//	undelete TYPE/NAME   Prepare, then Run
//	undelete             List, and perhaps Deletions.PrepareNewest, then Run
//	revert               PrepareRevert, then Revert
//	diff                 Compare, or CompareAll
//
// The first call decides all, and returns a value to show. The caller asks the user, and passes that value to the second.
// Each gets an [Env]: the running etcd, clients for its API server, where to read the past, and a [User]. The package prints
// nothing and connects to nothing. Its errors carry their hints. It reads the past only through [past.Source], so etcd's own
// history, a snapshot and an archive are all the same to it.
//
// # The way of an undelete
//
//  1. Is this the etcd of the kubeconfig's cluster? The answer chooses the mode of the write: mode.go.
//  2. What was deleted? Package history reads one log, and names, labels, manifests and periods only filter it: find.go. The
//     values are then in memory (kept.go), because etcd may forget them.
//  3. What may come back? judge.go decides for each object, and gives a reason for each that stays deleted.
//  4. A deletion that has not ended is cancelled (cancel.go), or waited for (wait.go and terminating.go). [Prepare] changes
//     nothing: it plans as if that deletion had ended, and the wait is the first step of [Run].
//  5. [Run] has two writers. That for etcd (write.go) writes owners together with their dependents, and ahead of Kubernetes'
//     garbage collector. It takes back what the API server can't read. That for the API server (write_api.go) creates copies with
//     a copier (api_*.go). Both then check that the objects stay.
//
// hints_*.go have the next step for each way in which this can fail. revert_*.go write only through the API server.
//
// # Why a write waits
//
//   - The garbage collector remembers deleted owners. A temporary ConfigMap in kube-system makes it forget them, which takes
//     about 15 seconds.
//   - A kubelet that is still stopping a Pod that was deleted by force would mark it as failed. The wait is up to 80 seconds.
//   - Webhooks and APIServices come back last, after up to 30 seconds for the Pods behind them.
//
// The objects are then watched until the collector has caught up, or for a minute if that can't be seen.
//
// # Encrypted values
//
// Their owners can't be read without a key. So an encrypted object comes back if it was deleted up to about 30 seconds
// after another returning object of its namespace. There is no guess if the time is unknown, as in a snapshot, or if the
// owner would be a Secret or a built-in object without a namespace.
//
// One with a finalizer comes back as it was before its deletion began, if etcd still remembers that and the API server
// answers. Such a deletion is ended only if the earlier value is proven to be readable. If the API server can't read a
// namespace, a CRD or a claim that was written, the objects and volumes that were written for it are removed too.
package undo
