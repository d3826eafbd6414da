package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

// OwnersPlan returns the restarts with which a distribution's own configuration gives all machines the goal. pods show the
// current settings, as far as they are known.
func OwnersPlan(s distro.System, machines []distro.Machine, pods []discover.Pod, goal Flags) (restarts []distro.Restart, err error) {
	first, err := firstPass(s, pods, goal)
	if err != nil {
		return nil, err
	}
	for _, flags := range []Flags{first, goal} {
		for _, m := range machines {
			// Only k3s and RKE2 show the settings with which a member was started. Another's file may have been edited since.
			has := func(pod discover.Pod) bool {
				return s.Rancher() && slices.Contains(pod.PeerURLs, m.URL) && flags.areIn(pod.Settings)
			}
			if len(flags) > 0 && (first != nil || !slices.ContainsFunc(pods, has)) {
				restarts = append(restarts, distro.Restart{Machine: m, Settings: flags.Settings()})
			}
		}
	}
	return restarts, nil
}

// Settings returns the flags, sorted.
func (f Flags) Settings() (settings []distro.Setting) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		settings = append(settings, distro.Setting{Flag: name, Value: f[name]})
	}
	return settings
}

func (f Flags) areIn(settings discover.Settings) bool {
	for name, value := range f {
		if settings[name].Value != value {
			return false
		}
	}
	return settings["listen-client-urls"].Value != "" // or else they were not all read
}

// firstPass returns the timeouts that all members need before the goal's, or nil. It refuses those with which etcd won't start.
func firstPass(s distro.System, pods []discover.Pod, goal Flags) (first Flags, err error) {
	if !goal.has(heartbeatFlag) && !goal.has(electionFlag) {
		return nil, nil
	}
	millis := func(text string) time.Duration {
		n, failed := strconv.ParseUint(text, 0, 31)
		if failed != nil {
			err = fmt.Errorf("%w: %s is not a number of milliseconds", ErrValue, text)
		}
		return time.Duration(n) * time.Millisecond
	}
	text := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	heartbeat, election := s.Timing()
	usualHeartbeat, usualElection := text(cmp.Or(heartbeat, 100*time.Millisecond)), text(cmp.Or(election, time.Second))
	if len(pods) == 0 {
		pods = []discover.Pod{{}}
	}
	for _, pod := range pods {
		h, e := cmp.Or(pod.Settings[heartbeatFlag].Value, usualHeartbeat), cmp.Or(pod.Settings[electionFlag].Value, usualElection)
		now := tune.Timing{Heartbeat: millis(h), Election: millis(e)}
		want := tune.Timing{Heartbeat: millis(goal.after(heartbeatFlag, h, usualHeartbeat)), Election: millis(goal.after(electionFlag, e, usualElection))}
		if err != nil {
			return nil, err
		}
		if err := want.Validate(); err != nil {
			return nil, fmt.Errorf("%w: in milliseconds, %w; set both if necessary", ErrValue, err)
		}
		if steps, _ := tune.Roll([]tune.MemberTiming{{Timing: now}}, want); len(steps) > 1 { // want is valid
			first = Flags{heartbeatFlag: text(steps[0].Set.Heartbeat), electionFlag: text(steps[0].Set.Election)}
		}
	}
	return first, nil
}
