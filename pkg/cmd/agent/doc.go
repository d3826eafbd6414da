// Package agent has the commands for this program in a pod: agent and relay.
//
// An agent is backup --follow, so it takes the flags of package backupcmd.
package agent
