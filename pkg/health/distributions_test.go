package health

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

var systems = []distro.ID{distro.RKE2, distro.K3s, distro.Kubespray, distro.External, distro.Talos, distro.K0s} // with pods first

// become turns the facts of kubeadm into those of a distribution.
func become(f *Facts, id distro.ID) {
	f.System, f.HandMade = distro.System{ID: id}, Known[[]HandEdits](nil)
	observeAccess(f)
	for i := range f.Members {
		m := &f.Members[i]
		if f.System.Podless() && m.Pod != nil {
			m.View.Pod, m.Pod.Name, m.Pod.PriorityClass, m.Pod.MemoryLimit = "", "", "", 0
		}
	}
}

// In every state of the tables, a distribution gets its own files and commands.
func TestFixesAreTheDistributions(t *testing.T) {
	needs.Time(t, "it judges many situations")
	t.Parallel()
	foreign := regexp.MustCompile(`kubeadm|/etc/kubernetes[/ ](manifests|pki|tmp|&)|crictl|%!|''|tune --apply`)
	ofPods := regexp.MustCompile(`component=etcd|containerd|logs --previous|has no pod|priority`)
	for _, c := range allCases() {
		if !c.level.AtLeast(Info) {
			continue
		}
		facts := healthy(3)
		c.change(facts)
		for _, id := range systems {
			become(facts, id)
			for _, r := range Judge(facts, []Check{checkOf(t, c.id)}, DefaultLimits()).Results {
				text := strings.Join(slices.Concat([]string{r.Summary, r.Remedy.String(), r.Source}, r.Evidence), "\n")
				if foreign.MatchString(text) || facts.System.Podless() && ofPods.MatchString(text) || r.Level.AtLeast(Warning) && r.Remedy.IsZero() {
					t.Errorf("%s, %s %s:\n%s", id, c.id, c.name, text)
				}
			}
		}
	}
	for _, id := range systems {
		for _, c := range Checks() {
			if remedy := c.remedyAt(advice.Site{System: distro.System{ID: id}}).String(); c.ID != "H59" && foreign.MatchString(remedy) {
				t.Errorf("%s, %s: %s", id, c.ID, remedy)
			}
		}
	}
}

// etcd doesn't start with both a flag and its variable.
func TestFixesSpellSettingsAsTheirFileDoes(t *testing.T) {
	t.Parallel()
	for want, system := range map[string]distro.System{
		"set ETCD_CLIENT_CERT_AUTH=true and ETCD_TRUSTED_CA_FILE=/":   {ID: distro.Kubespray},
		"/etc/default/etcd, set ETCD_CLIENT_CERT_AUTH=true and":       {ID: distro.External, File: "/etc/default/etcd"},
		"set --client-cert-auth=true and --trusted-ca-file=":          {ID: distro.External, File: "/etc/systemd/system/etcd.service"},
		"set client-transport-security.client-cert-auth: true and":    {ID: distro.External, File: "/etc/etcd.yaml"},
		"--trusted-ca-file=CA-FILE; change a setting where it is set": {ID: distro.External},
		"set client-cert-auth=true and trusted-ca-file=/":             {ID: distro.K3s},
	} {
		facts := healthy(1)
		allWith("client-cert-auth=false", "trusted-ca-file=/ca.crt")(facts)
		facts.System = system
		observeAccess(facts)
		if got := Judge(facts, []Check{checkOf(t, "H46")}, DefaultLimits()).Results[0].Remedy.String(); !strings.Contains(got, want) {
			t.Errorf("the fix lacks %q: %s", want, got)
		}
	}
}

func TestADefaultInstallHasNoFinding(t *testing.T) {
	t.Parallel()
	for id, left := range map[distro.ID]string{distro.K3s: "[H58 H59]", distro.RKE2: "[H59]", distro.Kubespray: "[H06 H58 H59]"} {
		facts := healthy(3)
		become(facts, id)
		for i := range facts.Members {
			m := &facts.Members[i]
			m.Settings.Value["experimental-initial-corrupt-check"], m.Settings.Value["election-timeout"] = "true", "5000"
			if id == distro.Kubespray && i == 2 {
				m.Pod, m.View.Node = nil, ""
				facts.Kubernetes.Servers = facts.Kubernetes.Servers[:2]
			}
		}
		report := Judge(facts, Checks(), DefaultLimits())
		if got := fmt.Sprint(sortedKeys(report.NotApplicable)); got != left || report.Counts[OK] != len(Checks())-len(report.NotApplicable) {
			t.Errorf("%s: %s don't apply; %v; %+v", id, got, report.Counts, report.Results[0])
		}
	}
}

func TestUnreadSettingsAreNotJudged(t *testing.T) {
	t.Parallel()
	tls := []string{"listen-client-urls", "https://10.0.0.1:2379", "cert-file", "/pki/a.crt", "listen-peer-urls", "https://10.0.0.1:2380"}
	for _, test := range []struct {
		name            string
		settings        []string
		onlyFlags, cert bool
		want            Level
	}{
		{"a config file", []string{"config-file", "/etc/etcd.yaml", "election-timeout", "5000"}, false, true, Unmeasured},
		{"few flags", []string{"name", "a"}, true, true, Unmeasured},
		{"the demand for certificates may be in the environment", tls, true, true, Unmeasured},
		{"we were let in without a certificate", tls, true, false, Critical},
		{"everything was read", tls, false, true, Critical},
		{"plain HTTP in a flag", []string{"listen-client-urls", "http://10.0.0.1:2379"}, true, false, Critical},
	} {
		facts := healthy(1)
		m := &facts.Members[0]
		m.Settings, m.OnlyFlags = Known(map[string]string{}), test.onlyFlags
		for pair := range slices.Chunk(test.settings, 2) {
			m.Settings.Value[pair[0]] = pair[1]
		}
		if test.cert {
			m.View.Certificates = append(m.View.Certificates, etcd.Certificate{Side: etcd.ClientSide})
		}
		if r := checkOf(t, "H46").run(facts, DefaultLimits()); r.Level != test.want {
			t.Errorf("%s: %s: %s", test.name, r.Level, r.Summary)
		}
	}
}
