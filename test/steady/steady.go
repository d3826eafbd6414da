// Package steady configures the etcd members of a test so that a busy machine causes no election.
package steady

import "go.etcd.io/etcd/server/v3/embed"

// Leader is for etcdtest.Options.Configure, in tests that expect the leader to stay unless they move or stop it. The usual
// election timeout of tests is half a second, and a busy machine can keep a leader from running for longer. With Leader,
// the first election takes a second or two more.
func Leader(config *embed.Config) { config.ElectionMs = 5000 }
