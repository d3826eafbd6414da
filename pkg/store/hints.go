package store

import (
	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

const storeVariables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for s3://, AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY for azblob://, " +
	"GOOGLE_APPLICATION_CREDENTIALS for gs://"

var (
	otherServerHint = command.Textf("s3://BUCKET means AWS, unless an endpoint is set; for another S3 server, write https://HOST/BUCKET/PREFIX")
	newArchiveHint  = command.Textf("or begin another archive: %s", rerun.Set("--archive-name", rerun.ArchiveName))
)

// Hint implements [hint.Error].
func (plainError) Hint() hint.Hint {
	return hint.Forgery.Say("nothing was restored; see which objects are not encrypted: %s; restore another time from this list: %s", hint.SeeDamage,
		hint.SeeBackups).
		And("%s", hint.OrReadUnprotected)
}

// waysToIdentity is for [ErrIdentity].
func waysToIdentity(f hint.Failure) []command.Text {
	if f.Is(age.ErrIncorrectIdentity) { // the key file's own passphrase
		return []command.Text{hint.RetypePassphrase}
	}
	return hint.Texts("pass the file with the backup's private key, because a new key can't open an existing backup: %s", rerun.Set("--identity", rerun.File))
}

// waysToLocation is for [ErrNotFound].
func waysToLocation(f hint.Failure) []command.Text {
	return hint.Texts("correct the location or the name; to see what the location contains: %s", f.SeeLocation())
}
