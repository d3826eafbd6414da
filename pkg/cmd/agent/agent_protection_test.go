package agent

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

func TestRulesAddUp(t *testing.T) {
	t.Chdir(t.TempDir())
	const usual = "--keep-daily 14 --keep-within 48h"
	for _, test := range []struct{ installed, flags, want, refusal string }{
		{flags: "--keep-monthly 12", want: "--keep-daily 14 --keep-monthly 12 --keep-within 48h"},
		{flags: "--keep-last 3 --keep-daily 0 --keep-within 0", want: "--keep-last 3 --drop-rule keep-within,keep-daily"},
		{flags: "--max-size 1GiB", want: "--max-size 1GiB"},
		{installed: usual, flags: "--keep-monthly 12", want: "--keep-daily 14 --keep-monthly 12 --keep-within 48h"},
		{installed: usual, flags: "--max-size 1GiB", want: usual + " --max-size 1GiB"},
		{installed: usual + " --max-size 1GiB", flags: "--max-size 0 --keep-daily 0", want: "--keep-within 48h --drop-rule keep-daily,max-size"},
		{installed: usual, flags: "--keep-daily 0 --keep-within 0", refusal: "no rule is left"},
		{installed: usual, flags: "--keep-all", want: "--keep-all"},
		{installed: "--keep-last 9", flags: "--keep-weekly 2", want: "--keep-last 9 --keep-weekly 2"},
		{installed: "--keep-all", want: "--keep-all"},
		{installed: "--keep-all", flags: "--keep-monthly 12", refusal: "keep all backups"},
		{installed: "--keep-all", flags: "--max-size 1GiB", refusal: "keep all backups"},
		{installed: "--keep-all", flags: "--keep-all=false", want: usual + " --drop-rule keep-all"},
		{installed: "--max-size 1GiB", want: "--max-size 1GiB"},
		{installed: "--max-size 1GiB", flags: "--keep-last 1", refusal: "keep all backups"},
		{installed: "--max-size 1GiB", flags: "--keep-last 1 --keep-all=false", want: "--keep-last 1 " + usual + " --max-size 1GiB --drop-rule keep-all"},
	} {
		var installed []string
		if test.installed != "" {
			installed = strings.Fields("--no-encryption " + test.installed)
		}
		o, err := settled(t, "--archive /a "+test.flags, installed)
		if test.refusal != "" {
			clitest.CheckUsage(t, test.flags, err, test.refusal)
		} else if got := strings.Join(o.Keep.Args(), " "); err != nil || got != test.want {
			t.Errorf("%+v: got %q, %v", test, got, err)
		}
	}
}

func TestKeysAddUp(t *testing.T) {
	t.Chdir(t.TempDir())
	old, next := newIdentity(t).Recipient().String(), newIdentity(t).Recipient().String()
	installed := []string{"--archive", "/a", "--recipient", old, "--keep-all"}
	for flags, want := range map[string][]string{
		"--recipient " + old:                               {old},
		"--drop-recipient " + next:                         {old},
		"--recipient " + next:                              {old, next},
		"--recipient " + next + " --drop-recipient " + old: {next},
	} {
		o, err := settled(t, flags, installed)
		if err != nil || !slices.Equal(o.Recipients, want) {
			t.Fatalf("%s: got %v, %v", flags, o.Recipients, err)
		}
		var out bytes.Buffer
		s := render.NewScreen(&out, render.Terminal{})
		o.key.viewEarlier(s)
		err = s.Flush()
		if says := strings.Contains(out.String(), "keep the old key") && strings.Contains(out.String(), old); err != nil || says != slices.Contains(want, next) {
			t.Errorf("%s: it says %q, %v", flags, &out, err)
		}
	}
	for flags, want := range map[string]string{"--drop-recipient " + old: "would leave no key", "--no-encryption": "needs a new archive"} {
		_, err := settled(t, flags, installed)
		clitest.CheckUsage(t, flags, err, want)
	}
}

func TestManifestKeepsRulesAndKeys(t *testing.T) {
	old, next := newIdentity(t).Recipient().String(), newIdentity(t).Recipient().String()
	o, err := settled(t, "--archive /a --keep-all --recipient "+next, nil)
	if err != nil {
		t.Fatal(err)
	}
	m := manifestOptions{agentOptions: o.agentOptions}
	installed := agent.DaemonSet(agent.Options{SignKey: "signer", Args: []string{"--recipient", old, "--cluster-uid", "uid"}})
	if err := m.keepProtection(installed.Spec.Template.Spec); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(m.Recipients, []string{old, next}) || m.signFrom != "signer" || m.installedUID != "uid" {
		t.Errorf("it encrypts for %v, signs with %q, and accepts the cluster %q", m.Recipients, m.signFrom, m.installedUID)
	}
}

func TestOnlyChosenCredentialsAreCopied(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, test := range []struct{ flags, variable, says string }{
		{variable: "ID", says: "the key ID from AWS_ACCESS_KEY_ID"},
		{flags: "--copy-credentials", says: "the key ID from your AWS profile default"},
		{},
		{variable: "OTHER"}, // a profile in the location comes before the variables
	} {
		o, err := settled(t, "--archive s3://bucket/etcd "+test.flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		o.Getenv = func(name string) string { return map[string]string{"AWS_ACCESS_KEY_ID": test.variable}[name] }
		err = o.checkCredentials(map[string]string{"AWS_ACCESS_KEY_ID": "ID", "AWS_SECRET_ACCESS_KEY": "secret"})
		if test.says == "" {
			clitest.CheckUsage(t, test.variable, err, "your AWS profile default")
		} else if err != nil || o.way.login != test.says {
			t.Errorf("%+v: %q, %v", test, o.way.login, err)
		}
	}
}
