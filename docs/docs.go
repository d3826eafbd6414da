// Package docs holds the texts that are both files for reading and part of the program.
package docs

import _ "embed"

// Emergency leads from the error text that an operator sees to the next command.
//
//go:embed emergency.md
var Emergency string

// Recovery has one command for each situation in which a control plane must be restored.
//
//go:embed recovery.md
var Recovery string

// RecoveryByHand is the way from one surviving member back to three, without that command.
//
//go:embed recovery-by-hand.md
var RecoveryByHand string

// EventsEtcd has the steps that move Kubernetes' Events to a second etcd.
//
//go:embed events-etcd.md
var EventsEtcd string
