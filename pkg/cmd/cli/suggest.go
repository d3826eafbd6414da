package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// secretFlags are never suggested, or printed with their value.
var secretFlags = []string{"token", "username", "password"}

// etcdctlFlags has our names for flags of etcdctl and etcdutl.
var etcdctlFlags = map[string]string{
	"password": "etcd-user", "command-timeout": "timeout", "dial-timeout": "timeout", "write-out": "output",
	"name": "member", "cert-file": "cert", "key-file": "key",
}

// momentFlags take a moment. For one that a command lacks, the last of these that it has is suggested.
var momentFlags = []string{"until", "since", "at"}

// flagError returns a usage error. For an unknown flag it suggests the most similar one, as cobra does for
// commands.
func flagError(c *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) && strings.Contains(unknown.GetSpecifiedShortnames(), ":") { // it may be -uNAME:PASSWORD
		err = fmt.Errorf("unknown shorthand flag: -%s", unknown.GetSpecifiedName())
	}
	if unknown != nil && unknown.GetSpecifiedName() == "f" {
		files := slices.DeleteFunc([]string{"from-file", "manifest"}, func(name string) bool { return c.Flags().Lookup(name) == nil })
		if len(files) > 0 {
			err = fmt.Errorf("%w; did you mean --%s?", err, strings.Join(files, " or --"))
		}
	}
	if unknown == nil || len(unknown.GetSpecifiedName()) < 2 {
		return Usage(err).seeHelp(c)
	}
	name, near, best := unknown.GetSpecifiedName(), "", 3
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if slices.Contains(secretFlags, f.Name) {
			return
		}
		distance := input.EditDistance(name, f.Name)
		if distance >= len(name) { // no letter matches
			distance = best
		}
		if strings.HasPrefix(f.Name, name) {
			distance = min(distance, 2)
		}
		if distance < best {
			near, best = f.Name, distance
		}
	})
	if owners := commandsWith(c.Root(), name); len(owners) > 0 && !strings.HasPrefix(near, name) { // so it is no typing error
		near = ""
		if len(owners) == 1 {
			err = fmt.Errorf("%w; it belongs to %s", err, owners[0])
		}
	}
	if ours := etcdctlFlags[name]; c.Flags().Lookup(ours) != nil {
		near = ours
	}
	for _, ours := range momentFlags {
		if slices.Contains(momentFlags, name) && c.Flags().Lookup(ours) != nil {
			near = ours
		}
	}
	if near != "" {
		err = fmt.Errorf("%w; did you mean --%s?", err, near)
	}
	return Usage(err).seeHelp(c)
}

// commandsWith returns the commands below parent whose help shows a flag.
func commandsWith(parent *cobra.Command, flag string) (names []string) {
	for _, c := range parent.Commands() {
		if f := c.Flags().Lookup(flag); f != nil && !f.Hidden && !c.Hidden {
			names = append(names, c.CommandPath())
		}
		names = append(names, commandsWith(c, flag)...)
	}
	return names
}
