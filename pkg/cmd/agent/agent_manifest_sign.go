package agent

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// checkSigningFlags checks the flags by themselves.
func (o *manifestOptions) checkSigningFlags() error {
	if !o.sign && o.signFrom+o.writer != "" {
		return cli.AgainWithout(cli.Usagef("--sign=false can't be combined with --sign-key-from or --trusted-writer: leave out one"), "--sign")
	}
	if o.writer == "" {
		return nil
	}
	key, err := store.ParseWriter(o.writer)
	if err != nil { // it may be the private key, so it is not repeated
		return cli.AgainWithout(cli.Usagef("--trusted-writer takes the public key that agent sign-key prints: ssh-ed25519 …"), "--trusted-writer")
	}
	o.writer = store.WriterText(key)
	return nil
}

// findSignKey returns the Secret with which the agents sign, and its public key. Readers that find the archive through the
// agents need that key. Both are empty with --sign=false. replaced is empty if there are no agents.
func (o *manifestOptions) findSignKey(ctx context.Context, secrets coreclient.SecretsGetter, id store.ArchiveID, replaced corev1.PodTemplateSpec) (
	secret, writer string, err error,
) {
	was, stays := agent.OptionsOf(replaced.ObjectMeta, replaced.Spec), o.keepsArchive(replaced.Spec)
	switch {
	case !o.sign && stays && was.SignKey != "":
		return "", "", otherArchive("--sign=false", "signed")
	case !o.sign:
		return "", "", nil
	case o.inheritsOldSignKey():
		return "", "", o.refuseOldSignKey(id)
	}
	secret, writer = cmp.Or(o.signFrom, agent.SignSecret(o.name)), o.writer
	if secret == was.SignKey {
		writer = cmp.Or(writer, was.Writer)
	}
	key, err := agent.ReadSignKey(ctx, secrets, o.space, secret)
	switch {
	case err == nil:
		writer = signing{key: key}.writer()
	case writer == "" || !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err):
		return "", "", o.explainSignKey(err, id, secret)
	case apierrors.IsNotFound(err):
		o.Warn(warning.Note(warning.Next, "the agents start only when Secret %s/%s exists, with the signing key in its field sign-key", o.space, secret))
	}
	if o.writer != "" && o.writer != writer {
		return "", "", cli.AgainWithout(cli.Usagef("--trusted-writer is not the public key of the key in Secret %s", secret), "--trusted-writer")
	}
	if o.keys.rekeyed && writer == was.Writer {
		o.Warn(warning.Advisory(warning.Chosen, "Secret %s has the old signing key, which a dropped key can read in the old backups", secret))
	}
	otherKey := was.Writer != "" && was.Writer != writer
	if stays && (was.SignKey == "" || otherKey) {
		o.Warn(warning.Advisory(warning.Cost, orphansText))
	}
	return secret, writer, nil
}

// explainSignKey adds the next steps to an error of reading the signing key.
func (o *manifestOptions) explainSignKey(err error, id store.ArchiveID, secret string) error {
	unsigned := command.Textf("or add --sign=false; whoever can write to the store can then forge a backup")
	var more []string
	if o.signFrom != "" {
		more = []string{"--secret", secret}
	}
	create := o.signKeyCommand(id, more...)
	if !apierrors.IsNotFound(err) {
		return command.WithHints(fmt.Errorf("the manifest needs the public key with which the agents sign: %w", err),
			command.Textf("with a kubeconfig that may read Secrets, this prints it as trustedWriter: %s", create),
			command.Textf("then pass it: %s", rerun.Set("--trusted-writer", rerun.Key)), unsigned)
	}
	other := unsigned
	if o.signFrom != "" {
		other = command.Textf("or, if it is created later, give its public key: %s", rerun.Set("--trusted-writer", rerun.Key))
	}
	return cli.Usagef("the agents have no key to sign with: Secret %s/%s doesn't exist", o.space, secret).Hints(
		command.Textf("create it, and then run this again: %s", create), other)
}
