package etcd

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var notSaved = command.Textf("nothing was saved; run this again: %s; if it fails again, choose another member: %s", rerun.Same(), hint.FromMember)

// waysToTrust is for [ErrUntrusted].
func waysToTrust(f hint.Failure) []command.Text {
	if f.Given("--relay", "--helper") {
		return hint.Texts("the node's CA has not signed this member's certificate; use files that fit: %s", hint.UseOwnFiles)
	}
	return hint.Texts("--cacert must be the CA that signed etcd's certificates: %s", rerun.Set("--cacert", rerun.File))
}
