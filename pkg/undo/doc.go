// Package undo takes back what was done to Kubernetes objects. It brings deleted objects back, changes existing ones back, and
// deletes those that an action has created.
//
// # The calls
//
//	history              ListActionsFurther
//	undo                 Prepare, then Run
//	undelete TYPE/NAME   Prepare, then Run
//	undelete             List, and perhaps Deletions.PrepareNewest, then Run
//	revert               PrepareRevertAll, then Run; for one object PrepareRevert, then Revert
//	diff                 Compare, or CompareAll
//
// The first call decides all, changes nothing, and returns a value to show. The caller asks the user, and passes that value to the
// second. Each gets an [Env]: the running etcd, clients for its API server, where to read the past, and a [User]. The package
// prints nothing and connects to nothing. Its errors carry their hints, which are in hints_*.go.
//
// # The way of a request
//
//  1. Is this the etcd of the kubeconfig's cluster? The answer chooses the writer: mode.go.
//  2. What has happened? Package history reads one log from any [past.Source]. Names, labels, manifests, periods and actions only
//     filter it: find.go and actions.go. The values are then in memory, because etcd may forget them.
//  3. What can be taken back? Package planner decides for each deleted object, and package change for each existing one. The
//     plan is plain data, with a reason for each object that stays as it is.
//  4. If a deletion has not ended, the plan is the one that follows its end, and the wait is the first step of [Run]: wait.go.
//  5. Package writer carries out the plan, in etcd or through the API server, and then reads the cluster to judge the result.
package undo
