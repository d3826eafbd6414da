package backup

import (
	"slices"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// RecordFlags are the flags that change the keys in the archive's record, for a [cli.Mode].
const RecordFlags = "drop-recipient overrule=archive-keys"

// recordFlags change the keys in the archive's record.
type recordFlags struct {
	DropRecipients []string
	AdmitKeys      bool
}

func (f *recordFlags) addRecord(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.DropRecipients, "drop-recipient", nil, "let this public `KEY` or file of keys open no new backup")
}

// AddKeysCheck lets --overrule admit a key. It is apart from [Options.AddArchiveFlags], because a command may have other checks.
func (o *Options) AddKeysCheck(flags *pflag.FlagSet) {
	cli.AddCheck(flags, &o.AdmitKeys, rerun.ArchiveKeys, "a new signing key or a dropped recipient joins the archive's keys")
}

// Settings returns what a writer with some keys brings to the archive's record.
func (o *Options) Settings(keys store.Keys) (store.Settings, error) {
	dropped, err := store.ParseKeyIDs(o.DropRecipients)
	if err != nil {
		return store.Settings{}, cli.Usage(err).Hint("pass the public key (age1…) that should open no new backup: %s", rerun.Set("--drop-recipient", rerun.Key))
	}
	own, err := keys.RecipientIDs()
	if err != nil {
		return store.Settings{}, err
	}
	if i := slices.IndexFunc(own, func(id store.KeyID) bool { return slices.Contains(dropped, id) }); i >= 0 {
		return store.Settings{}, cli.AgainWithout(cli.Usagef("the key %s is given as --recipient and as --drop-recipient: leave out one", own[i]), "--drop-recipient")
	}
	s := o.Keep.settings()
	s.DropKeys, s.AdmitKeys = dropped, o.AdmitKeys
	return s, nil
}
