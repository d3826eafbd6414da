//go:build e2e

package rollout

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

// Only the real programs show where each version stops.
func TestEveryVersionRejects(t *testing.T) {
	const manifest = "{kind: Pod, spec: {containers: [{command: [etcd, --name=a, --data-dir=/var/lib/etcd, --cert-file=/absent.crt, --client-cert-auth, " +
		`"--listen-client-urls=https://$(IP):2379", --experimental-initial-corrupt-check=true]}]}}`
	for _, version := range []string{"3.5.12", "3.5.35", "3.6.16", binaries.EtcdVersion} {
		dir, err := binaries.Etcd(t.Context(), os.Stderr, version)
		if errors.Is(err, binaries.ErrNotServed) {
			t.Run(version, func(t *testing.T) { t.Skip(err) })
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		manifest := manifest
		if version == binaries.EtcdVersion {
			manifest = strings.Replace(manifest, "experimental-initial-corrupt-check=true", "feature-gates=InitialCorruptCheck=true", 1)
		}
		type trial struct {
			goal Flags
			says string
		}
		trials := []trial{
			{Flags{quotaFlag: "8589934592", "log-level": "fatal", metricsFlag: "http://0.0.0.0:2381", "absent": "", heartbeatFlag: "600"}, ""},
			{Flags{"absent": "1"}, "not defined"}, {Flags{"snapshot-count": "many"}, "invalid value"}, {Flags{"log-level": "loud"}, "loud"},
			{Flags{"tls-min-version": "TLS9"}, "TLS9"}, {Flags{"auto-compaction-mode": "daily"}, "daily"},
			{Flags{"tls-min-version": "TLS9", "log-level": "fatal"}, "TLS9|verify flags"},
			{Flags{"tls-min-version": "TLS1.3", "cipher-suites": "TLS_AES_128_GCM_SHA256"}, "cipher suites"},
		}
		if version == "3.6.16" {
			trials = append(trials, trial{Flags{"feature-gates": "InitialCorruptCheck=true"}, "InitialCorruptCheck"},
				trial{Flags{"feature-gates": "InitialCorruptCheck=true", "experimental-initial-corrupt-check": ""}, ""})
		}
		for _, test := range trials {
			got := rejected(t.Context(), filepath.Join(dir, "etcd"), manifest, test.goal)
			if (got == "") != (test.says == "") || !regexp.MustCompile(test.says).MatchString(got) {
				t.Errorf("%s with %v: %q", version, test.goal, got)
			}
		}
	}
}
