package check

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// readRival returns another file in a manifest's folder that defines the same pod in another way, or "".
func readRival(manifest string) string {
	own, err := discover.ReadStaticPod(manifest)
	if err != nil {
		return ""
	}
	for _, f := range newest(filepath.Join(filepath.Dir(manifest), "[^.]*")) {
		if pod, err := discover.ReadStaticPod(f.path); err == nil && pod.Name == own.Name && pod.Namespace == own.Namespace && !reflect.DeepEqual(pod.Spec,
			own.Spec) {
			return f.path
		}
	}
	return ""
}

// settingFaults returns where etcd's settings contradict each other, or what its peers need.
func (s *State) settingFaults(now time.Time) []Fault {
	if !s.Live {
		return nil
	}
	own, faults := s.Pods[0], s.sharedPortFaults()
	if s.Rival != "" {
		faults = append(faults, Fault{Kind: Flags, Level: etcd.LevelWarning, Fix: advice.KeepOneManifest(filepath.Dir(s.Rival)),
			Cause: fmt.Sprintf("two manifests define etcd's pod, and the kubelet may run either: %s and %s", s.Manifest, s.Rival)})
	}
	if len(s.peerURLs()) == 0 {
		return faults
	}
	for flag, advertised := range map[string][]string{"listen-peer-urls": own.PeerURLs, "listen-client-urls": own.ClientURLs} {
		if listens := own.Settings[flag].Value; isDeaf(strings.Split(listens, ","), advertised) {
			faults = append(faults, Fault{Kind: Flags, Level: etcd.LevelWarning, Stops: flag == "listen-peer-urls", Fix: advice.ListenAt(flag, advertised[0]),
				Cause: fmt.Sprintf("other machines can't reach this node's etcd at %s, because its %s are %s", advertised[0], flag, listens)})
		}
	}
	refuses := now.Sub(s.Run.Unwelcome) < repeatsWithin || !s.Run.Unwelcome.IsZero() && s.Log.Unanswered() // a new member ends at once
	for _, flag := range []string{"peer-cert-allowed-cn", "peer-cert-allowed-hostname"} {
		if name := own.Settings[flag].Value; name != "" && refuses {
			faults = append(faults, Fault{Kind: Flags, Level: etcd.LevelWarning, Stops: true, Fix: advice.CorrectFlag(flag, "this node"),
				Cause: fmt.Sprintf("this node's etcd refuses peers, because its %s allows only %s", flag, name)})
		}
	}
	return faults
}

// rejection returns why etcd doesn't start with the flags in its manifest, whatever data it gets, or "". A log that is older
// than the manifest is about other flags.
func rejection(root string, c discover.LocalCluster) string {
	if faults := (&State{LocalCluster: c}).sharedPortFaults(); len(faults) > 0 {
		return faults[0].Cause
	}
	logs := lastLogs(root, c.Pods[0])
	manifest, err := os.Stat(c.Manifest)
	if err != nil || len(logs) == 0 || manifest.ModTime().After(logs[len(logs)-1].ModTime()) {
		return ""
	}
	if exit, _ := readLogs(root, c.Pods[0]); exit != nil && exit.Kind == Flags {
		return "its log says: " + exit.Text
	}
	return ""
}

// isDeaf reports whether no listener can serve any advertised URL. Other addresses and ports may be translated on the way.
func isDeaf(listeners, advertised []string) bool {
	local := func(u *url.URL) bool { return u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback() }
	return len(advertised) > 0 && !slices.ContainsFunc(advertised, func(text string) bool {
		wanted, err := url.Parse(text)
		return err != nil || local(wanted) || slices.ContainsFunc(listeners, func(text string) bool {
			u, err := url.Parse(text)
			return err != nil || u.Host == "" || u.Scheme == wanted.Scheme && !local(u)
		})
	})
}

// sharedPortFaults finds an etcd that takes its own port away.
func (s *State) sharedPortFaults() []Fault {
	taken := map[string]string{}
	for _, flag := range []string{"listen-client-urls", "listen-peer-urls", "listen-metrics-urls"} {
		for text := range strings.SplitSeq(s.Pods[0].Settings[flag].Value, ",") {
			address := hostOf(text)
			if other := taken[address]; other != "" && other != flag && address != "" {
				return []Fault{{Kind: PortTaken, Stops: true, Fix: advice.CorrectFlag(flag, "this node"),
					Cause: fmt.Sprintf("etcd's %s and %s both have %s", other, flag, address)}}
			}
			taken[address] = flag
		}
	}
	return nil
}
