package agent

import (
	"crypto/ed25519"
	"os"
	"testing"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestInstallChoosesTheSigningKey(t *testing.T) {
	t.Chdir(t.TempDir())
	identity, id, own := newIdentity(t), store.ArchiveID{Name: "prod", Etcd: "main"}, agent.SignSecret(agentName)
	if err := os.WriteFile("key", []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	derived, stored := store.Signers([]age.Identity{identity}, id)[0], ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	withKey, withoutKey := "--identity key ", "--recipient "+identity.Recipient().String()+" "
	unsigned := signingFacts{stays: true, installed: agent.Installed{DaemonSet: agent.DaemonSet(agent.Options{})}}
	signedBefore := signingFacts{bases: []store.Base{{Signer: store.PublicSigningKey(derived)}}}
	byAnother := signingFacts{bases: []store.Base{{Signer: store.PublicSigningKey(stored)}}}
	noted := signingFacts{noted: []string{store.WriterText(store.PublicSigningKey(derived))}}
	recovered := unsigned
	recovered.bases = signedBefore.bases
	for name, test := range map[string]struct {
		flags           string
		facts           signingFacts
		secret, refusal string
		key             ed25519.PrivateKey // nil for any
		orphans         bool
	}{
		"new":                            {flags: withKey, secret: own, key: derived},
		"new, without a key file":        {flags: withoutKey, secret: own},
		"not wanted":                     {flags: withKey + "--sign=false"},
		"the user's Secret":              {flags: withKey + "--sign-key-from mine", secret: "mine", key: stored},
		"interrupted, or repeated":       {flags: withoutKey, facts: signingFacts{installed: agent.Installed{SignKey: &corev1.Secret{}}}, secret: own, key: stored},
		"installed without a key":        {flags: withKey, facts: unsigned},
		"an unsigned archive":            {flags: withKey, facts: signingFacts{bases: []store.Base{{}}}},
		"an unsigned folder":             {flags: withKey, facts: signingFacts{noted: []string{""}}},
		"asked to sign":                  {flags: withKey + "--sign", facts: unsigned, secret: own, key: derived, orphans: true},
		"after an uninstall":             {flags: withKey, facts: signedBefore, secret: own, key: derived},
		"recovered to before the key":    {flags: withKey, facts: recovered, secret: own, key: derived},
		"signed, and the key is missing": {flags: withoutKey, facts: signedBefore, refusal: "would not know a new signing key"},
		"signed, and a new key is meant": {flags: withoutKey + "--sign", facts: signedBefore, secret: own, orphans: true},
		"the user's Secret has our name": {flags: withKey, facts: signingFacts{installed: agent.Installed{UsersSignKey: true}}, secret: own, key: stored},
		"signed with another key":        {flags: withKey, facts: byAnother, refusal: "would not know a new signing key"},
		"the change of keys is meant":    {flags: withKey + "--sign", facts: byAnother, secret: own, key: derived, orphans: true},
		"a folder that was signed":       {flags: withKey, facts: noted, secret: own, key: derived},
		"signed, and not wanted":         {flags: withKey + "--sign=false", facts: signedBefore, refusal: "needs a new archive"},
	} {
		o, err := settled(t, "--archive /a "+test.flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		test.facts.id, test.facts.read = id, func(string) (ed25519.PrivateKey, error) { return stored, nil }
		s, err := o.chooseSigning(test.facts)
		if test.refusal != "" {
			clitest.CheckUsage(t, name, err, test.refusal)
			continue
		}
		if err != nil || s.secret != test.secret || s.orphans != test.orphans {
			t.Errorf("%s: Secret %q, orphans %t, %v", name, s.secret, s.orphans, err)
		}
		if (s.key == nil) != (test.secret == "") || test.key != nil && !test.key.Equal(s.key) {
			t.Errorf("%s: it signs with %q", name, s.writer())
		}
	}
}
