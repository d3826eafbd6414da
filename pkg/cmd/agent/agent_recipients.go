package agent

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// keepRecipients adds the given keys to those of the installed agents. While the archive stays the same, a key goes only with
// --drop-recipient. installed is empty if there are no agents.
func (o *agentOptions) keepRecipients(installed corev1.PodSpec) error {
	if _, err := store.ParseRecipients(o.Recipients); err != nil {
		return cli.BadRecipient(err)
	}
	ids, err := store.ParseKeyIDs(o.DropRecipients)
	if err != nil {
		return cli.Usage(err).Hint("pass the public key (age1…) that should open no new backup: %s", rerun.Set("--drop-recipient", rerun.Key))
	}
	had := agent.Flags(installed, "--recipient")
	dropped := keysWithIDs(slices.Concat(had, agent.Flags(installed, "--node-files-recipient"), keysOf(o.Recipients), keysOf(o.files.recipients)), ids)
	o.files.dropped = dropped
	o.keys.named = len(o.Recipients)+len(o.files.recipients) > 0
	if len(o.Recipients) == 0 && !o.flags.Changed("no-encryption") {
		o.NoEncryption = hasSwitch(installed, "--no-encryption")
	}
	if o.NoEncryption {
		if len(had) > 0 && o.keepsArchive(installed) {
			return otherArchive("--no-encryption", "encrypted")
		}
		return nil
	}
	all := keysOf(slices.Concat(had, o.Recipients))
	if o.takesOnlyNamedKeys(installed) {
		if len(had) > 0 && len(o.Recipients) == 0 {
			return unnamedKeys("--recipient", had)
		}
		all = keysOf(o.Recipients)
		o.sayDropped("--recipient", withoutKeys(had, all))
	}
	o.Recipients = withoutKeys(all, dropped)
	if len(o.Recipients) == 0 && len(all) > 0 {
		return cli.Usagef("--drop-recipient would leave no key that opens the backup").Hint("name the new key too: %s", rerun.Set("--recipient", rerun.Key))
	}
	o.keys.rekeyed = o.leavesArchive(installed) && len(withoutKeys(had, o.Recipients)) > 0
	return nil
}

// keysWithIDs returns the public keys that have one of some IDs.
func keysWithIDs(keys []string, ids []store.KeyID) []string {
	return slices.DeleteFunc(keys, func(key string) bool {
		own, err := store.ParseKeyIDs([]string{key})
		return err != nil || !slices.Contains(ids, own[0])
	})
}

// unnamedNodeKeys refuses agents that would store the CA keys for the archive's recipients, although they have a key of their own.
func unnamedNodeKeys(lacking []store.KeyID) error {
	return cli.Usagef("in this archive, the node files are encrypted for a key that was not given: %s", store.JoinKeyIDs(lacking)).Hints(
		command.Textf("add the public key that begins with those characters: %s", rerun.Set("--node-files-recipient", rerun.Key)),
		command.Textf("or, if that key is no longer in use: %s", rerun.Set("--drop-recipient", rerun.From(&lacking[0]))))
}

// otherArchive refuses a flag that would end an archive's protection.
func otherArchive(flag, protection string) error {
	return cli.Usagef("%s needs a new archive, because this one is %s, and stays so", flag, protection).Hint(
		"begin a new one beside it: %s", rerun.Set("--archive-name", rerun.ArchiveName))
}

// keysOf returns the public keys of recipients, each once.
func keysOf(recipients []string) (keys []string) {
	for _, r := range recipients {
		for _, key := range publicKeys(r) {
			keys = append(keys, withoutKeys([]string{key}, keys)...)
		}
	}
	return keys
}

// withoutKeys returns the keys that are not among others. The comment of an SSH key doesn't count.
func withoutKeys(keys, others []string) []string {
	bare := func(key string) []string {
		words := strings.Fields(key)
		return words[:min(len(words), 2)]
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return slices.Equal(bare(key), bare(other)) })
	})
}

// publicKeys returns the keys of a recipient: the recipient itself, or the lines of its file, which does not
// exist in the pod. Both have already been parsed.
func publicKeys(recipient string) []string {
	content, err := input.ReadLines(recipient)
	if err != nil {
		return []string{string(input.Unquote([]byte(recipient)))}
	}
	return slices.DeleteFunc(input.List(string(content), "\n"), func(line string) bool { return strings.HasPrefix(line, "#") })
}
