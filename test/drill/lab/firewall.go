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
	n.firewall = fmt.Sprintf(ruleset, arriving, leaving)
	return n.loadFirewall()
}

func (n *Node) loadFirewall() error {
	if n.firewall == "" || n.PID() == 0 {
		return nil
	}
	cmd := exec.Command("nsenter", "-t", fmt.Sprint(n.PID()), "-n", "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(n.firewall)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft, of the package nftables: %w: %s", err, out)
	}
	return nil
}
