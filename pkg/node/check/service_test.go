package check

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func TestLastExit(t *testing.T) {
	const (
		begins = "Starting k3s.service - Lightweight Kubernetes...\n"
		ready  = "Started k3s.service - Lightweight Kubernetes.\n"
		stops  = "Stopping k3s.service - Lightweight Kubernetes...\n"
		fatal  = `time="2026-01-02T03:04:05Z" level=fatal msg="Error: bad \"flag\""` + "\n"
		k0s    = `time="2026-01-02 03:04:05" level=info msg="{\"level\":\"fatal\",\"msg\":\"of etcd\"}" component=etcd` + "\n"
	)
	for journal, want := range map[string]string{
		begins + fatal:                   `bad "flag"`,
		begins + fatal + begins:          `bad "flag"`,
		begins + fatal + begins + ready:  "",
		begins + fatal + begins + begins: "",
		begins + ready + stops + fatal:   "",
		ready + k0s:                      "of etcd",
		"":                               "",
	} {
		got := ""
		if exit := lastExit([]byte(journal)); exit != nil {
			got = exit.Text
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", journal, got, want)
		}
	}
}

// A unit of Type=simple that crashes again and again is often seen just after a start.
func TestLastExitWithoutSystemdsLines(t *testing.T) {
	const start, crash = "Started etcd.service.\n" + `{"level":"info","msg":"Running: ","args":["etcd"]}` + "\n", "panic: broken\n"
	for last, blamed := range map[string]bool{
		"": true, crash: true, start: false,
		`{"msg":"ready to serve client requests"}`:                         false,
		`{"msg":"failed to publish local member to cluster through raft"}`: false,
	} {
		if exit := lastExit([]byte(start + crash + start + last)); exit != nil != blamed {
			t.Errorf("after %q: got %v", last, exit)
		}
	}
}

func TestTheCertificateOfK3ssAPIServerIsChecked(t *testing.T) {
	dir, end := t.TempDir(), time.Now().Add(time.Hour)
	client := certs.NewAuthority("ca").Issue(certs.Leaf{CommonName: "etcd-client", NotAfter: end})
	for name, content := range map[string][]byte{"client.crt": client.CertPEM, "client.key": client.KeyPEM} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := &State{}
	s.Distro, s.Pods = "k3s", []discover.Pod{{Settings: discover.Settings{"cert-file": {Value: "/server-client.crt"}}}}
	s.readCertificates(dir)
	before, after := s.certificateFault(s.Certificates, end.Add(-time.Minute)), s.certificateFault(s.Certificates, end.Add(time.Minute))
	if len(before) > 0 || len(after) != 1 {
		t.Errorf("before its end: %q; after it: %q", causesOf(before), causesOf(after))
	}
}

func TestReadService(t *testing.T) {
	proc := t.TempDir()
	for name, text := range map[string]string{
		"1/cmdline": "/usr/local/bin/k3s server\x00\x00\x00",
		"2/cmdline": "/usr/local/bin/etcd\x00", "2/environ": "ETCD_DATA_DIR=/events\x00",
		"3/cmdline": "/usr/local/bin/etcd\x00", "3/environ": "ETCD_DATA_DIR=/d\x00", "3/status": "Name:\tetcd\nState:\tT (stopped)\n",
		"4/cmdline": "etcdctl\x00--data-dir=/other\x00",
	} {
		name = filepath.Join(proc, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct {
		id   distro.ID
		dir  string
		want Process
	}{{distro.K3s, "/k", Process{PID: 1}}, {distro.Kubespray, "/d", Process{3, true}}, {distro.External, "/other", Process{}}, {distro.RKE2, "/r", Process{}}} {
		got, runs := readService(proc, distro.System{ID: test.id}, discover.Settings{"data-dir": {Value: test.dir}})
		if got != test.want || runs != (got.PID != 0) {
			t.Errorf("%s: got %v and %v, want %v", test.id, got, runs, test.want)
		}
	}
}

// No fault of a service names a manifest, the kubelet or kubeadm.
func TestFaultsOfServices(t *testing.T) {
	for _, test := range []struct {
		id         distro.ID
		change     func(*State)
		cause, fix string // of the first fault
	}{
		{distro.K3s, func(*State) {}, "k3s, which runs etcd, is stopped", "systemctl start --no-block mine; if it ends again, read its log: journalctl -u mine"},
		{distro.Kubespray, func(*State) {}, "the service mine does not run", "systemctl start --no-block mine"},
		{distro.K3s, func(s *State) { s.Log = &Exit{Other, "bad token"} }, "the log of k3s on this node says: bad token", "systemctl restart mine"},
		{distro.K3s, func(s *State) { s.Data.Written = time.Time{} }, "has no write-ahead log", ""},
		{distro.K3s, func(s *State) { s.LostAddress = "10.0.0.1" }, "10.0.0.1", "old address"},
		{distro.External, func(s *State) { s.LostAddress = "10.0.0.1" }, "10.0.0.1", "into /settings"},
		{distro.External, func(s *State) { s.Log = &Exit{Flags, "flag provided but not defined: -x"} }, "not defined", "remove the flag --x from /settings"},
		{distro.External, func(s *State) { s.Log = &Exit{DiskFull, "no space left"} }, "no longer so", "systemctl start"},
		{distro.Kubespray, func(s *State) { s.Data.Written, s.Elsewhere.Dir = time.Time{}, "/e" }, "the data is in /e", "in /settings and kubespray's inventory back to /e"},
		{distro.K3s, func(s *State) { s.Certificates = []Certificate{{Role: Peer, File: "/p.crt", Err: os.ErrInvalid}} }, "/p.crt can't be loaded", "move /p.crt and its key away"},
	} {
		s := &State{Live: true, NoService: true, Disk: &Disk{Free: 5 << 30, Size: 10 << 30}, Data: Data{Dir: "/d", Written: time.Unix(1, 0), Database: &snapshot.DataDir{Revision: 9}}}
		s.Pods, s.Distro, s.DataDir, s.Unit, s.SettingsFile = []discover.Pod{{}}, string(test.id), "/d", "mine.service", "/settings"
		test.change(s)
		f := s.Faults(time.Now())[0]
		if text := f.Cause + words(f.Fix); !strings.Contains(f.Cause, test.cause) || !strings.Contains(words(f.Fix), test.fix) ||
			strings.Contains(text, "manifest") || strings.Contains(text, "kubelet") || strings.Contains(text, "kubeadm") {
			t.Errorf("%s: %q, fix %q; want %q and %q", test.id, f.Cause, words(f.Fix), test.cause, test.fix)
		}
	}
}
