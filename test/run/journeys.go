package main

import (
	"slices"
	"strings"
)

// The names of the journeys in test/e2e, without "Test". One that is not named here runs in the step "others".
const (
	// The main tasks of a user, in two halves that take about equally long.
	mainBackups = "ArchiveJourney AgentJourney BackupOfARunningCluster QuickUndelete TopNeedsNothing NodesAreFenced"
	mainOutages = "StatusNeedsNothing StatusThroughTheTunnel StatusWithOneNodeDown ReplaceMember OnNode QuickRecover"

	// What CI runs if the code of a feature has changed.
	recoverCore  = "RecoverSnapshot RecoverBySSH RecoverFromTheAgent"
	agentCore    = "AgentFailover"
	undeleteCore = "UndeleteNamespace UndeleteSelected UndeleteCollector HistoryAndRevert AtShowsWhatTheServerShows"
	maintainCore = "MemberRefusals MoveLeader Learner DefragByTheClock FullNeedsOnlyAKubeconfig"
	tuneCore     = "TuneApply TuneRaisesTheQuota"
	restoreCore  = "RestoreInPlace RestoreLive RestoreThreeMembers RestoreRefusesWhatIsNoSnapshot"
	accessCore   = "HelperServesWithoutACertificate RelayServesWithoutACertificate RelayWithoutAnImage NoRights StaticPodsOfAWorker"
	healthCore   = "HealthOfAHealthyCluster HealthFindsAGhost HealthWithOneMemberDown"

	// What make test-all adds.
	recoverMore  = "RecoverByPods RecoverAllLost RecoverBadBackup RecoverAfterPowerFailure RecoverAnOwnersCluster"
	interrupted  = "RecoverInterrupted RecoverGivesUp"
	agentMore    = "Agent AgentChanges AgentTakesOver AgentInAFolder AgentAlerts AgentOutlivesRepairs"
	undeleteMore = "UndeleteCases UndeleteFindsTheAgent UndeleteLargeDefinition UndeleteKilled UndeleteThenRelabel EncryptedAtRest"
	examples     = "Examples"
	ownClusters  = "Accident EventsCluster EventsMove TuneApplyToTheOnlyMember RecoverWithDefaultTimings"
	measuring    = "DefragUnderLoad TuneMeasuresDistances TuneAfterAnOutage HealthOfASlowDisk CopyToACrowdedNode"

	// What only make test-release runs.
	recoverRare = "RecoverSurvivor RecoverAnotherLayout RecoverAfterForceNewCluster RecoverAWalDirFromAPackedSnapshot Recovery"
	tuneRare    = "TuneApplyMeasured"
)

// journeySteps are the steps that run test/e2e. Within a suite, long ones come first, so that the lanes end together.
func journeySteps() []step {
	one := func(c call) []call { return []call{c} }
	steps := []step{
		{"cluster", "the main journeys on a real cluster", always, nil, []call{journeys(mainBackups), journeys(mainOutages)}},
		{"k3s", "a user's tasks on three real k3s servers", distributions, []string{
			"test/e2e/k3s", "test/cluster/k3s", "test/cluster/binaries/k3s",
		}, one(withK3s(ownCluster(journeys("K3s"))))},
		{"recover", "recover on each node and by SSH, with killed processes and undo", all, []string{
			"pkg/recover/", "internal/recover/", "internal/node/", "internal/cli/restorecmd/recover", "test/e2e/recover",
		}, one(journeys(recoverCore))},
		{"external", "a user's tasks with etcd as a service, in kubespray's layout", distributions, []string{
			"test/e2e/external", "test/e2e/tasks", "test/cluster/external", "test/cluster/node-systemd", "test/cluster/systemd",
		}, []call{ownCluster(journeys("External")), ownCluster(journeys("ExternalRecover"))}},
		{"rebuild", "a control plane that is lost for good, while a worker runs on", all, []string{
			"internal/recover/rebuild/", "internal/archive/nodefiles/", "internal/cli/restorecmd/recover_rebuild", "pkg/recover/bare", "test/e2e/rebuild",
		}, one(ownCluster(journeys("Rebuild")))},
		{"agent", "the agent's takeover", all, []string{
			"pkg/agent/", "internal/agent/", "internal/cli/agentcmd/", "pkg/backup/", "pkg/capture/", "test/e2e/agent",
		}, one(journeys(agentCore))},
		{"undelete", "undelete, history, revert and at", all, []string{
			"pkg/undelete/", "internal/undelete/", "pkg/past/", "internal/past/", "pkg/registry/", "internal/cli/pastcmd/", "test/e2e/undelete",
		}, one(journeys(undeleteCore))},
		{"tune", "tune --apply, with a member that fails and a command that is killed", all, []string{
			"internal/tune/", "internal/node/", "internal/maintain/", "internal/cli/inspectcmd/tune_apply", "test/e2e/tune",
		}, one(ownCluster(journeys(tuneCore)))},
		{"maintain", "member, defrag, and a full etcd", all, []string{
			"pkg/maintain/", "internal/maintain/", "internal/cli/maintaincmd/", "test/e2e/member", "test/e2e/defrag",
		}, one(journeys(maintainCore))},
		{"restore", "restore, and the steps that it prints", all, []string{
			"pkg/restore/", "pkg/snapshot/", "internal/cli/restorecmd/restore", "test/e2e/restore",
		}, one(journeys(restoreCore))},
		{"access", "the relay, the helper, and who is trusted", all, []string{
			"pkg/connect/", "pkg/discover/", "pkg/relay/", "pkg/tunnel/", "test/e2e/relay", "test/e2e/helper",
		}, one(journeys(accessCore))},
		{"health", "health on a healthy and a damaged cluster", all, []string{
			"pkg/health/", "internal/facts/", "internal/cli/inspectcmd/health", "test/e2e/health",
		}, one(alone(journeys(healthCore)))},

		{"recover-more", "recover through pods, after a power failure, with all data lost, and from a bad backup", all, nil, one(journeys(recoverMore))},
		{"rebuild-more", "rebuilds after kubeadm reset: with a rotated key, refused, and killed at each step", all, nil, one(ownCluster(journeys("RebuildAfterReset")))},
		{"interrupted", "a recovery with a fault after each step, and recoveries that give up", all, nil, one(journeys(interrupted))},
		{"agent-more", "changes of the agent, its chart, and repairs of its cluster", all, nil, one(journeys(agentMore))},
		{"undelete-more", "what is hard to bring back", all, nil, one(journeys(undeleteMore))},
		{"examples", "every command in the help and the manual", all, nil, one(journeys(examples))},
		{"emergencies", "every row of the README's first table, with no certificate", all, nil, one(ownCluster(journeys("Emergencies")))},
		{"layouts", "clusters of one node, with an etcd for events, and with the default timings", all, nil, one(ownCluster(journeys(ownClusters)))},
		{"measuring", "the journeys that measure round trips, disks and pauses", all, nil, one(alone(journeys(measuring)))},

		{"recover-rare", "recover in unusual layouts, and by hand", release, nil, one(journeys(recoverRare))},
		{"tune-rare", "tune --apply of measured timeouts", release, nil, one(ownCluster(journeys(tuneRare)))},
		{"laptop", "a release from krew on a laptop with another processor, without its registry", release, nil, one(journeys("AnotherLaptop"))},
	}
	return append(steps,
		step{"others", "the journeys that no other step names", all, nil, one(others(steps))},
		step{"every-case", "the cases that journeys leave out with -short", release, nil, []call{
			everyCase(journeys("RecoverInterrupted")), everyCase(journeys("AgentFailover AgentAlerts")), everyCase(ownCluster(journeys("TuneApply"))),
		}},
		step{"race-plugin", "the main journeys, with the race detector in the plugin", release, nil, one(racePlugin(journeys(mainBackups + " " + mainOutages)))},
	)
}

// journeys returns a call of the journeys with these names, which are separated by spaces.
func journeys(names string) call {
	return call{flags: []string{"-tags=e2e", "-short", "-run=" + pattern(names)}, packages: []string{"./test/e2e"}, cluster: true, servers: true, beside: true}
}

// others returns a call of the journeys that none of the steps runs.
func others(steps []step) call {
	var named []string
	for _, s := range steps {
		for _, c := range s.calls {
			named = append(named, strings.TrimPrefix(c.flags[len(c.flags)-1], "-run="))
		}
	}
	c := journeys(".*")
	c.flags = append(c.flags, "-skip="+strings.Join(named, "|"))
	return c
}

func ownCluster(c call) call {
	c.args = append(c.args, "-no-shared")
	return c
}

func withK3s(c call) call {
	c.k3s = true
	return c
}

func alone(c call) call {
	c.beside = false
	return c
}

func everyCase(c call) call {
	c.flags = slices.DeleteFunc(c.flags, func(flag string) bool { return flag == "-short" })
	return c
}

func racePlugin(c call) call {
	c.args = append(c.args, "-race-plugin")
	return alone(c)
}

// pattern matches the tests with these names.
func pattern(names string) string {
	return "^Test(" + strings.Join(strings.Fields(names), "|") + ")$"
}
