// Package replace gives lost members new data on their own machines, for member replace --ssh.
//
// [Open] looks at the machines. [Cluster.Plan] matches them with the members, and [Cluster.Run] removes each member, stops
// its etcd, adds a learner, starts etcd without data, and promotes it. [Serve] is a machine's side.
//
// There is no journal: the member list and the machine's files show what is left to do. Three rules make it safe to stop
// anywhere, and to run two commands at once:
//
//   - A machine stops its etcd only if the other members don't list it, and moves data only for a learner that they list.
//   - etcd is told to join before its data is moved, so whoever starts it can't found an empty cluster.
//   - The old data's folder is named after the learner. Once it exists, the data in place is that learner's, and stays. A
//     learner that doesn't run is replaced again, because raft allows no member to forget what it has confirmed.
package replace
