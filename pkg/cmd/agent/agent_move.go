package agent

import (
	"net/url"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Keys add up while the agents stay in their archive. But an archive is often moved to shut an old key out, so agents that move
// get only the keys that the user names. If the user names none, they keep all.

// keyChange is what the command line does to the keys of the installed agents.
type keyChange struct {
	named   bool // it has a recipient, for the archive or for the node files
	rekeyed bool // the agents move into another archive, and leave a recipient behind
}

// keepsArchive reports whether the new agents go on with the archive of the installed ones.
func (o *agentOptions) keepsArchive(installed corev1.PodSpec) bool {
	sameName := o.ArchiveName == "" || o.ArchiveName == agent.Flag(installed, "--archive-name")
	return sameName && placeName(o.Location) == placeName(agent.Flag(installed, "--archive"))
}

// leavesArchive reports whether there are installed agents, and the new ones write into another archive.
func (o *agentOptions) leavesArchive(installed corev1.PodSpec) bool {
	return agent.Flag(installed, "--archive") != "" && !o.keepsArchive(installed)
}

// placeName returns the same text for different spellings of a location.
func placeName(location string) string {
	place, err := store.ParseLocation(location)
	if err != nil {
		return location
	}
	if folder := place.Folder(); folder != "" {
		return path.Clean(folder)
	}
	name, query, _ := strings.Cut(place.String(), "?")
	options, _ := url.ParseQuery(query) // String has encoded it
	options.Del("region")
	return name + "?" + options.Encode()
}

func (o *agentOptions) takesOnlyNamedKeys(installed corev1.PodSpec) bool {
	return o.keys.named && o.leavesArchive(installed)
}

// sayDropped names the keys of a flag that stay behind in the old archive.
func (o *agentOptions) sayDropped(flag string, keys []string) {
	for _, key := range keys {
		o.Warn(warning.Advisory(warning.Cost, "the archive changes, so the agents drop %s %s; to keep that key, name it too", flag, key))
	}
}

// unnamedKeys refuses to guess whether the keys of a flag go along into another archive.
func unnamedKeys(flag string, had []string) error {
	return cli.Usagef("another archive gets only the keys that you name, and %s is missing; the installed agents have %s",
		flag, strings.Join(had, " and ")).Hint(
		"name each key that should open the new backups: %s", rerun.Set(flag, rerun.Key))
}

// chooseFiles decides on the node files and their keys. installed is nil if there is no agent yet.
func (o *agentOptions) chooseFiles(cluster discover.Cluster, installed *corev1.PodSpec) error {
	f := &o.files
	f.onlyNamed = installed != nil && o.takesOnlyNamedKeys(*installed)
	if err := f.choose(cluster, installed, o.NoEncryption); err != nil || !f.onlyNamed {
		return err
	}
	had := agent.Flags(*installed, "--node-files-recipient")
	if f.on() && len(had) > 0 && len(f.recipients) == 0 { // the archive's recipients would get the CA keys
		return unnamedKeys("--node-files-recipient", had)
	}
	o.sayDropped("--node-files-recipient", withoutKeys(had, f.recipients))
	return nil
}

// inheritsOldSignKey reports whether agents that leave a recipient behind would go on signing with their old key, unasked.
func (o *agentOptions) inheritsOldSignKey() bool {
	return o.keys.rekeyed && o.signFrom != "" && !o.flags.Changed("sign-key-from")
}

func (o *agentOptions) refuseOldSignKey(id store.ArchiveID) error {
	return cli.Usagef("the signing key in Secret %s is in the old backups, which a dropped key can read", o.signFrom).Hints(
		command.Textf("create a new one from the new key file, and not from the old one: %s", o.signKeyCommand(id, "--identity", rerun.File.String())),
		command.Textf("then name its Secret: %s", rerun.Set("--sign-key-from", rerun.Secret)))
}

// enterCopy refuses agents that would bring their old keys into an archive that a copy has encrypted for other ones.
func (o *installOptions) enterCopy(copied store.CopiedKeys) error {
	if !o.keys.named {
		if err := sameAsCopy("--recipient", o.Recipients, copied.Recipients); err != nil {
			return err
		}
		if err := sameAsCopy("--node-files-recipient", o.files.recipients, copied.NodeFiles); err != nil {
			return err
		}
	}
	o.key.earlier = nil // the copy has no backups for them
	return nil
}

// sameAsCopy returns an error unless the keys of a flag have the digest that a copy has recorded.
func sameAsCopy(flag string, keys []string, copied string) error {
	recipients, err := store.ParseRecipients(keys)
	if err != nil {
		return cli.BadRecipient(err)
	}
	if digest, err := store.DigestRecipients(recipients); err != nil || digest == copied {
		return err
	}
	return cli.Usagef("this archive was copied for other keys than the agents have in %s", flag).Hint(
		"name the copy's public key: %s", rerun.Set(flag, rerun.Key))
}
