package check

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func words(fix advice.Action) string {
	var ways []string
	for _, way := range fix.Ways(advice.Site{}) {
		ways = append(ways, way.String())
	}
	return strings.Join(ways, "; or ")
}

func causesOf(faults []Fault) (all []string) {
	for _, f := range faults {
		all = append(all, f.Cause)
	}
	return all
}

func parsed(t *testing.T, text []byte) []*x509.Certificate {
	t.Helper()
	block, _ := pem.Decode(text)
	all, err := x509.ParseCertificates(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Each change is named alone, and in any pair the result doesn't depend on the order in which the faults were found.
func TestEachCauseIsNamed(t *testing.T) {
	now, ca, other := time.Now(), certs.NewAuthority("ca"), parsed(t, certs.NewAuthority("other").CertPEM)
	leaf := ca.Issue(certs.Leaf{CommonName: "a", Names: []string{"10.0.0.1"}, NotAfter: now.Add(time.Hour)}).CertPEM
	well := func() *State {
		own := []string{"https://10.0.0.1:2380"}
		members := []etcd.Member{{ID: 1, Name: "a", PeerURLs: own}, {ID: 2, Name: "b", PeerURLs: []string{"https://10.0.0.2:2380"}}}
		s := &State{Live: true, Run: Run{Member: 1}, Data: Data{Dir: "/d", Written: now, Database: &snapshot.DataDir{Revision: 9, Members: members}}}
		s.Distro, s.MemberName = "kubeadm", "a"
		s.Pods = []discover.Pod{{PeerURLs: own, Settings: discover.Settings{"listen-peer-urls": {Value: "https://0.0.0.0:2380"}}}}
		s.Certificates = []Certificate{{Role: Peer, File: "peer.crt", Chain: parsed(t, leaf), Calls: true}}
		s.Trusts = []Trust{{FileFlag: FileFlag{Name: "peer-trusted-ca-file", File: "ca.crt"}, Checks: Peer, CAs: parsed(t, ca.CertPEM)}}
		return s
	}
	set := func(flag, value string) func(*State) {
		return func(s *State) { s.Pods[0].Settings[flag] = discover.Setting{Value: value} }
	}
	logs := func(text string) func(*State) { return func(s *State) { s.Log = &Exit{KindOf(text), text} } }
	apiLogs := func(text string) func(*State) {
		return func(s *State) {
			const over = "2020-01-01T00:00:00Z stderr F unable to transform key\n2020-01-01T00:00:00Z stderr F etcdserver: permission denied\n"
			s.APIServer = &APIServer{}
			s.APIServer.readLog([]byte(over + now.Format(time.RFC3339Nano) + " stderr F " + text))
		}
	}
	usage := func(only x509.ExtKeyUsage) func(*State) {
		return func(s *State) { s.Certificates[0].Chain[0].ExtKeyUsage = []x509.ExtKeyUsage{only} }
	}
	changes := map[string]func(*State){
		"listen-peer-urls are https://127.0.0.1": set("listen-peer-urls", "https://127.0.0.1:2380"),
		"listen-peer-urls are http://10.0.0.1":   set("listen-peer-urls", "http://10.0.0.1:2380"),
		"both have 0.0.0.0:2380":                 set("listen-metrics-urls", "http://0.0.0.0:2380"),
		"allows only x":                          func(s *State) { set("peer-cert-allowed-cn", "x")(s); s.Run.Unwelcome = now },
		"10.0.0.2, which is no address of": func(s *State) {
			set("listen-client-urls", "https://10.0.0.2:2379")(s)
			s.LostAddress, s.Addresses = "10.0.0.2", []string{"10.0.0.1"}
		},
		"run the newest 3.5 on every member": func(s *State) {
			logs("membership: too many learner members in cluster")(s)
			s.Pods[0].Image, s.Data.Database.Version = "etcd:3.6.4-0", "3.5.0"
		},
		"etcd waits for a write": func(s *State) {
			s.Process.PID, s.Run.SlowSyncs = 7, slices.Repeat([]SlowSync{{now.Add(time.Second), 2 * time.Second}}, slowSyncs)
		},
		"two manifests":                     func(s *State) { s.Rival = "etcd.bak" },
		"in no volume":                      func(s *State) { s.Unmounted = []FileFlag{{Name: "cert-file"}} },
		"not for servers":                   usage(x509.ExtKeyUsageClientAuth),
		"not for clients":                   usage(x509.ExtKeyUsageServerAuth),
		"the CA ca.crt can't be loaded":     func(s *State) { s.Trusts[0].Err = fs.ErrNotExist },
		"the CA ca.crt is not the one":      func(s *State) { s.Trusts[0].CAs, s.Trusts[0].OtherKey = other, true },
		"the CA ca.crt expired":             func(s *State) { s.Trusts[0].CAs = parsed(t, ca.CertPEM); s.Trusts[0].CAs[0].NotAfter = now.Add(-1) },
		"but etcd's CA is ca.crt":           func(s *State) { s.Trusts = append(s.Trusts, Trust{Checks: Peer, CAs: other}) },
		"a copy of that on 10.0.0.2":        func(s *State) { s.Run.Member = 2 },
		"has no write-ahead log":            func(s *State) { s.Data.Written = time.Time{} },
		"hangs or is slow":                  func(s *State) { s.WaitsForDisk = true },
		"API server on this node is frozen": func(s *State) { s.APIServer = &APIServer{Process: Process{7, true}} },
		"kill 66":                           func(s *State) { s.Kernel.LockedBy = 66 },
		"890 open files of 1024":            func(s *State) { s.Kernel.OpenFiles, s.Kernel.MaxFiles = 890, 1024 },
		"can't decrypt":                     apiLogs(`unable to transform key "/registry/secrets/a/b": invalid padding on input`),
		"authentication refuses":            apiLogs("compact failed: etcdserver: permission denied"),
		"data is damaged":                   logs("proto: Record: illegal tag 0 (wire type 1)"),
		"is older than":                     logs("tocommit(90) is out of range [lastIndex(40)]"),
		"without its write-ahead log":       logs("tocommit(90) is out of range [lastIndex(0)]"),
		"other data than its peers":         logs("checkInitialHashKV failed: 1 found data inconsistency with peers"),
		"than what this member":             logs("failed to update; member unknown"),
		"the owner of that file":            logs("failed to open database: open /var/lib/etcd/member/snap/db: permission denied"),
		"repair etcd's disk":                logs("failed to read WAL, cannot be repaired: read 0.wal: input/output error"),
		"stop the other program":            logs("failed to open WAL: fileutil: file already locked"),
		"raise that limit":                  logs("failed to open database: cannot allocate memory"),
	}
	if faults := well().Faults(now); len(faults) > 0 {
		t.Fatal(causesOf(faults))
	}
	for want, change := range changes {
		s := well()
		change(s)
		if faults := s.Faults(now); len(faults) != 1 || !strings.Contains(faults[0].Cause+words(faults[0].Fix), want) {
			t.Errorf("got %q, want %q", causesOf(faults), want)
		}
		for _, second := range changes {
			s := well()
			change(s)
			second(s)
			faults := s.Faults(now)
			sorted := causesOf(faults)
			slices.Reverse(faults)
			if got := causesOf(ranked(faults)); len(got) == 0 || !slices.Equal(got, sorted) {
				t.Errorf("got %q in one order, and %q in the other", sorted, got)
			}
		}
	}
}

// The API server's CA file may even be the one that has signed the wrong certificate.
func TestAWrongFlagOfTheAPIServerHidesNoPeerCertificate(t *testing.T) {
	right, wrong := certs.NewAuthority("etcd"), certs.NewAuthority("kubernetes")
	s, cas := &State{}, parsed(t, right.CertPEM)
	s.Distro = "kubeadm"
	s.Certificates = []Certificate{
		{Role: Server, File: "server.crt", Chain: parsed(t, right.Issue(certs.Leaf{CommonName: "a"}).CertPEM), Authority: parsed(t, wrong.CertPEM)},
		{Role: Peer, File: "peer.crt", Chain: parsed(t, wrong.Issue(certs.Leaf{CommonName: "a"}).CertPEM), Authority: cas},
	}
	s.Trusts = []Trust{
		{FileFlag: FileFlag{Name: "trusted-ca-file", File: "etcd/ca.crt"}, Checks: APIClient, CAs: cas},
		{FileFlag: FileFlag{Name: "peer-trusted-ca-file", File: "etcd/ca.crt"}, Checks: Peer, CAs: cas},
		{FileFlag: FileFlag{Name: "etcd-cafile", File: "ca.crt"}, Checks: Server, CAs: parsed(t, wrong.CertPEM)},
	}
	got := causesOf(s.certificateFaults(time.Now()))
	if len(got) != 2 || !strings.HasPrefix(got[0], "--etcd-cafile") || !strings.Contains(got[1], "peer.crt is not signed") {
		t.Errorf("got %q", got)
	}
}

func TestAWrongCAHidesOnlyTheCertificateThatItChecks(t *testing.T) {
	right, wrong := certs.NewAuthority("etcd-ca"), certs.NewAuthority("other")
	flags := map[Role]string{Server: "etcd-cafile", Peer: "peer-trusted-ca-file", APIClient: "trusted-ca-file"}
	for unchecked := range flags {
		for foreign := range flags {
			s := &State{}
			for role, flag := range flags {
				trust, issuer := Trust{FileFlag: FileFlag{Name: flag, File: flag + ".crt"}, Checks: role, CAs: parsed(t, right.CertPEM)}, right
				if role == unchecked {
					trust.Err = errors.New("it is gone")
				}
				if role == foreign {
					issuer = wrong
				}
				chain := parsed(t, issuer.Issue(certs.Leaf{CommonName: "a"}).CertPEM)
				s.Trusts = append(s.Trusts, trust)
				s.Certificates = append(s.Certificates, Certificate{Role: role, File: string(role), Chain: chain, Authority: trust.CAs})
			}
			got := strings.Join(causesOf(s.certificateFaults(time.Now())), "\n")
			if !strings.Contains(got, "it is gone") || strings.Contains(got, string(foreign)+" is not signed") != (foreign != unchecked) {
				t.Errorf("without the CA for %s, and with a foreign %s: %s", unchecked, foreign, got)
			}
		}
	}
}

func TestWhatTheLogNoLongerSays(t *testing.T) {
	const (
		listens = `{"level":"info","msg":"now serving peer/client/metrics","local-member-id":"a1"}` + "\n"
		fatal   = `{"level":"fatal","msg":"it ends"}` + "\n"
		probe   = `{"level":"warn","ts":"2026-01-02T04:04:05.678+0100","msg":"prober detected unhealthy status","remote-peer-id":"b2","error":"EOF"}`
	)
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for runs, counts := range map[[2]string]bool{{listens + fatal, ""}: true, {fatal, listens}: false, {listens + fatal, listens}: true, {}: false} {
		root := t.TempDir()
		dir := filepath.Join(root, "var/log/pods/kube-system_etcd-a_1/etcd")
		for i, text := range runs {
			file := filepath.Join(dir, fmt.Sprint(i, ".log"))
			err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(file, []byte(text), 0o600), os.Chtimes(file, at, at.Add(time.Duration(i)*time.Minute)))
			if err != nil {
				t.Fatal(err)
			}
		}
		exit, run := readLogs(root, discover.Pod{Namespace: "kube-system", Name: "etcd-a", Container: "etcd"})
		if blank := runs == [2]string{}; (exit != nil) != counts || run.Blank != blank || !blank && run.Member != 0xa1 {
			t.Errorf("%q: got %v, %+v", runs, exit, run)
		}
	}
	r := readRun([]byte(listens + "2026-01-02T03:04:05Z stderr F " + probe))
	if r.Member != 0xa1 || r.ComplaintAbout(0xb2, at.Add(time.Second)) != "EOF" || r.ComplaintAbout(0xb2, at.Add(time.Minute)) != "" {
		t.Errorf("got %+v", r)
	}
}

func TestRefusedCallerThatHasConnectedSince(t *testing.T) {
	const refused = `{"ts":"2020-01-01T00:00:00Z","msg":"rejected connection","remote-addr":"10.1.1.1:5","error":"does not match any of DNSNames"}` + "\n"
	const connected = `{"msg":"established TCP streaming connection with remote peer"}` + "\n"
	for log, want := range map[string]string{connected + refused: "10.1.1.1", refused + connected: ""} {
		if got := readRun([]byte(log)).MisnamedCaller(time.Date(2020, 1, 1, 0, 0, 1, 0, time.UTC)); got != want {
			t.Errorf("got %q for\n%s", got, log)
		}
	}
}

func TestANameIsRefusedInBothDirections(t *testing.T) {
	for message, want := range map[string]bool{
		"prober detected unhealthy status": true, "rejected connection on peer endpoint": true, "rejected connection on client endpoint": false,
		"failed to get cluster response": true,
	} {
		if run := readRun([]byte(`{"ts":"2027-01-02T15:28:49Z","msg":"` + message + `","error":"` + nameRefused + `"}`)); run.Unwelcome.IsZero() == want {
			t.Errorf("%s: got %+v", message, run)
		}
	}
}
