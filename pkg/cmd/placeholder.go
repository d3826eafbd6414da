package cmd

import (
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// placeholders say what to write for a word in capitals in a printed command, and where to find it.
var placeholders = []struct {
	words   string // as in the command
	meaning command.Text
	unless  string // a hint that contains this already explains the placeholder
}{
	{words: "--archive LOCATION", meaning: command.Textf("LOCATION is the folder or bucket of your backups, such as /mnt/backups or s3://my-bucket/etcd"), unless: "s3://BUCKET"},
	{words: "--recipient KEY", meaning: command.Textf("KEY is the archive's public key (age1…); if you have none yet, this creates one: %s", createKey), unless: " keygen "},
	{words: "-f SIGN-KEY", meaning: command.Textf("SIGN-KEY is the file that the backup was given with --sign-key, and KEY is the line that ssh-keygen prints, in quotes")},
	{words: "--identity FILE", meaning: command.Textf("FILE is the file that agent install or keygen wrote when the backup was set up, such as archive-key.txt")},
	{words: "--from MEMBER", meaning: command.Textf("MEMBER is a name from this list: %s", seeMembers), unless: " list"},
	{words: "--out-dir DIR", meaning: command.Textf("DIR is any folder that does not exist yet, such as restored-2; to see which disk has space: df -h")},
	{words: "--to-revision REVISION", meaning: command.Textf("REVISION is a number; to restore all of a snapshot or data directory, leave out --to-revision"), unless: " revision"},
	{words: "--endpoints URL", meaning: command.Textf("each URL is a member's client address, such as https://10.0.0.1:2379")},
	{words: "--member NAME", meaning: command.Textf("NAME is the member's name; with kubeadm, that is the name of its node")},
	{words: "--archive-name NAME", meaning: command.Textf("NAME is any name that no other backup uses in this location, such as prod-2")},
	{words: "--ca-file FILE", meaning: command.Textf("FILE is the CA certificate in PEM format, such as ca.crt; the store's administrator has it")},
	{words: "--cacert FILE --cert FILE --key FILE", meaning: command.Textf("the files are etcd's CA certificate, a client certificate and its key; kubeadm has them in /etc/kubernetes/pki/etcd: ca.crt, healthcheck-client.crt, healthcheck-client.key")},
	{words: "--cacert FILE", meaning: command.Textf("with kubeadm, FILE is a copy of /etc/kubernetes/pki/etcd/ca.crt from a control plane node"), unless: "--cert FILE"},
	{words: "--encryption-config FILE", meaning: command.Textf("to find FILE, run on a control plane node: grep encryption-provider-config /etc/kubernetes/manifests/kube-apiserver.yaml")},
	{words: "--initial-cluster NAME=", meaning: command.Textf("write one NAME=URL for each control plane node: NAME is the node's name, and HOST its IP address")},
	{words: "root@NODE", meaning: command.Textf("for each NODE, write a control plane node's name or IP address, as you would for ssh")},
	{words: "--scratch-dir DIR", meaning: command.Textf("DIR is any folder on that disk; to see which disk has space: df -h")},
	{words: "--archive s3://BUCKET/PREFIX", meaning: command.Textf("write your own bucket and path, or a folder such as /mnt/backups")},
	{words: "--from-data-dir DIR", meaning: command.Textf("with kubeadm, DIR is /var/lib/etcd on a control plane node, or a copy of it")},
}

// explainPlaceholders returns one more hint for each placeholder that hints leave
// unexplained.
func explainPlaceholders(hints []string, flags command.Flags) (more []string) {
	says := func(words string) bool {
		return words != "" && slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(hint, words) })
	}
	for _, p := range placeholders {
		if says(p.words) && !says(p.unless) {
			more = append(more, p.meaning.With(flags).String())
		}
	}
	return more
}
