//go:build linux

package lab

import (
	"fmt"
	"os/exec"
	"strings"
)

// ruleset spares loopback, as firewalls do.
const ruleset = `flush ruleset
table ip drill {
	chain arriving { type filter hook input priority 0; iifname lo accept; %s
	}
	chain leaving { type filter hook output priority 0; oifname lo accept; %s
	}
}
`

// Filter sets the node's firewall, which outlasts a restart. Each argument is a rule of nftables, or "".
func (n *Node) Filter(arriving, leaving string) error {
	n.arriving, n.leaving = arriving, leaving
	return LoadFirewall(n.PID(), arriving, leaving)
}

// restoreFirewall gives a node that has booted the rules that it had.
func (n *Node) restoreFirewall() error {
	if n.arriving == "" && n.leaving == "" {
		return nil
	}
	return LoadFirewall(n.PID(), n.arriving, n.leaving)
}

// LoadFirewall replaces all rules in the network of a node's process. It does nothing if pid is 0.
func LoadFirewall(pid int, arriving, leaving string) error {
	if pid == 0 {
		return nil
	}
	cmd := exec.Command("nsenter", "-t", fmt.Sprint(pid), "-n", "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(ruleset, arriving, leaving))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft, of the package nftables: %w: %s", err, out)
	}
	return nil
}
