package health

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestRulesFixesAreTheDistributions(t *testing.T) {
	foreign := regexp.MustCompile(`kubeadm|/etc/kubernetes|manifest|kubelet|crictl|%!|--rebuild`)
	for _, id := range []distro.ID{distro.K3s, distro.RKE2, distro.Kubespray, distro.External, distro.Talos, distro.K0s} {
		s := distro.System{ID: id}
		for name, test := range map[string]struct {
			change func(*facts)
			fix    string
		}{
			"a member is down":      {func(f *facts) { f.stop(2) }, "node2"},
			"no quorum":             {func(f *facts) { f.stop(1, 2) }, "node1 and node2"},
			"this node's is down":   {func(f *facts) { f.onNode().Distro = string(id); f.stop(0) }, s.Start()},
			"live data fills it":    {func(f *facts) { f.fill(maintain.Contents{Stored: 99 << 20}) }, s.Restart()},
			"a cluster of its own":  {func(f *facts) { f.Disagree, f.Members[2].Status.ClusterID, f.Members[2].Status.Leader = true, 8, 3 }, s.Halt()},
			"a certificate ends":    {func(f *facts) { f.Members[0].Certificates = []etcd.Certificate{{NotAfter: f.At}} }, s.Renew()},
			"the quota is too high": {func(f *facts) { f.Members[0].Quota = 9 << 30 }, s.Restart()},
			"force-new-cluster": {func(f *facts) {
				f.Pods, f.Flags = map[string]*discover.Pod{}, of("node1", map[string]string{"force-new-cluster": "true"})
			}, s.Place()},
		} {
			f := kubeadm(3)
			f.Kubeadm, f.System, f.ControlPlane.Value = false, s, nil
			for _, pod := range f.Pods {
				pod.Manifest = ""
			}
			test.change(f)
			v := f.judge()
			if text := strings.Join(append(v.Reasons, v.Summary, allWays(v)), "\n"); foreign.MatchString(text) || !strings.Contains(v.Fix.String(), test.fix) {
				t.Errorf("%s, %s: want %q in\n%s", id, name, test.fix, text)
			}
		}
	}
}

func TestRecoverIsAdvisedOnlyWhereItWorks(t *testing.T) {
	for _, id := range []distro.ID{distro.K3s, distro.RKE2, distro.Kubespray, distro.K0s} {
		f := kubeadm(3)
		f.onNode().Distro = string(id)
		f.Kubeadm, f.System = false, distro.System{ID: id}
		f.stop(0, 1)
		for _, action := range []advice.Action{f.orReplace(f.Members[0]), f.fixForLostData(f.Members[0])} {
			if fix := action.Text(siteOf(f.Observation)); strings.Contains(fix.String(), "kubectl etcd recover") != f.System.Recovers() {
				t.Errorf("%s: %s", id, fix)
			}
		}
	}
}

func TestAMachineIsNamedInPlaceOfItsMember(t *testing.T) {
	member := etcd.MemberView{Name: "web-1-0123abcd", Member: &etcd.Member{PeerURLs: []string{"https://10.0.0.7:2380"}}}
	for id, want := range map[distro.ID]string{"": "web-1-0123abcd", distro.K3s: "web-1", distro.Kubespray: "10.0.0.7"} {
		if got := (facts{Observation: &Observation{System: distro.System{ID: id}}}).machineOf(member); got != want {
			t.Errorf("%q: %s", id, got)
		}
	}
}

// troublesWithoutNodes returns the fixes for members that are called etcd0 to etcd2, on machines whose names are not known.
func troublesWithoutNodes(id distro.ID) map[string]string {
	fixes := map[string]string{}
	for name, change := range map[string]func(*facts){
		"no quorum":         func(f *facts) { f.stop(1, 2) },
		"a bad certificate": func(f *facts) { f.stop(2); f.Members[2].Err = etcd.ErrExpired },
		"empty":             func(f *facts) { f.Empty.Value = true },
		"force-new-cluster": func(f *facts) { f.Flags = of("node1", map[string]string{"force-new-cluster": "true"}) },
		"another address":   func(f *facts) { f.runsWith("node1", "https://10.0.0.9:2380", "https://10.0.0.9:2380") },
		"cut off": func(f *facts) {
			f.stop(2)
			f.Members[2].Status, f.Members[2].Error = &etcd.Status{ClusterID: 9}, "knows no leader"
		},
		"left behind": func(f *facts) {
			f.stop(2)
			f.Disagree, f.Members[2].Status = true, &etcd.Status{ClusterID: 9, Revision: 99}
		},
		"three clusters": func(f *facts) {
			f.Disagree, f.Members[1].Status.Leader, f.Members[2].Status.Leader = true, 2, 3
		},
	} {
		f := kubeadm(3)
		f.Kubeadm, f.Kubernetes, f.System, f.ControlPlane.Value, f.Pods = false, false, distro.System{ID: id}, nil, nil
		for i := range f.Members {
			f.Members[i].Name, f.Members[i].Node = fmt.Sprint("etcd", i), ""
		}
		change(f)
		fixes[name] = allWays(f.judge())
	}
	return fixes
}

func TestNoFixSendsTheUserToAMember(t *testing.T) {
	for name, fix := range troublesWithoutNodes(distro.Kubespray) {
		if fix == "" || strings.Contains(fix, "on etcd") {
			t.Errorf("%s: %q", name, fix)
		}
	}
	for address, want := range map[string]string{"10.0.0.7:2379": "10.0.0.7", "[fd00::7]:2379": "fd00::7"} {
		if got := (facts{Observation: &Observation{System: distro.System{ID: distro.External}}}).machineOf(etcd.MemberView{Name: address}); got != want {
			t.Errorf("the machine of %s is %s", address, got)
		}
	}
}

func TestNoFixNeedsAShellOnTalos(t *testing.T) {
	fixes := troublesWithoutNodes(distro.Talos)
	for name, fix := range fixes {
		if fix == "" || strings.Contains(fix, "--on-node") || strings.Contains(fix, "as root") {
			t.Errorf("%s: %q", name, fix)
		}
	}
	if fix := fixes["no quorum"]; !strings.Contains(fix, fmt.Sprint("--bump-revision ", restore.DefaultBump)) {
		t.Errorf("the revision is not raised: %s", fix)
	}
}

func TestAServiceAtAnotherAddress(t *testing.T) {
	for id, want := range map[distro.ID]etcd.Level{distro.K3s: etcd.LevelCritical, distro.Kubespray: etcd.LevelWarning} {
		f := kubeadm(1)
		f.Kubeadm, f.System, f.ControlPlane.Value, f.Pods["node0"].Manifest = false, distro.System{ID: id}, nil, ""
		f.onNode().Distro = string(id)
		if v := f.judge(); v.Level != etcd.LevelOK {
			t.Errorf("%s, at its address: %+v", id, v)
		}
		f.Pods["node0"].PeerURLs = []string{"https://10.0.0.77:2380"}
		if v := f.judge(); v.Level != want || !strings.Contains(v.Fix.String(), "--peer-urls=https://10.0.0.77:2380") {
			t.Errorf("%s, at another address: %+v", id, v)
		}
	}
}

// k3s serves its metrics on loopback, and etcd 3.5 has the quota nowhere else.
func TestAnUnknownQuotaIsLookedUpBeforeLittleIsFreed(t *testing.T) {
	for stored, want := range map[int64]string{90 << 20: "on node0: kubectl etcd status --on-node", 10 << 20: "defrag --compact"} {
		f := kubeadm(3)
		f.Kubeadm, f.Kubernetes, f.System = false, false, distro.System{ID: distro.K3s}
		f.fill(maintain.Contents{Stored: stored, HasHistory: true})
		for i := range f.Members {
			f.Members[i].Quota, f.Members[i].Status.DBSize = 0, 101<<20
		}
		if fix := f.judge().Fix.String(); !strings.Contains(fix, want) {
			t.Errorf("%d bytes of live data: want %q in %q", stored, want, fix)
		}
	}
}
