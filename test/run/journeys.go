package main

import (
	"io/fs"
	"slices"
	"strings"
)

// The names of the journeys in test/e2e, without "Test". One that is not named here runs in the step "others".
const (
	// The main tasks of a user, in two halves that take about equally long.
	mainBackups = "ArchiveJourney AgentJourney BackupOfARunningCluster QuickUndelete TopNeedsNothing NodesAreFenced"
	mainOutages = "StatusNeedsNothing StatusThroughTheTunnel StatusWithOneNodeDown ReplaceMember OnNode QuickRecover"

	// The core of each feature.
	recoverCore  = "RecoverSnapshot RecoverBySSH RecoverFromTheAgent"
	agentCore    = "AgentFailover"
	undeleteCore = "UndeleteNamespace UndeleteSelected UndeleteCollector HistoryAndRevert AtShowsWhatTheServerShows"
	maintainCore = "MemberRefusals MoveLeader Learner DefragByTheClock FullNeedsOnlyAKubeconfig"
	tuneCore     = "TuneApply TuneRaisesTheQuota"
	restoreCore  = "RestoreInPlace RestoreLive RestoreThreeMembers RestoreRefusesWhatIsNoSnapshot"
	accessCore   = "HelperServesWithoutACertificate RelayServesWithoutACertificate RelayWithoutAnImage NoRights StaticPodsOfAWorker"
	healthCore   = "HealthOfAHealthyCluster HealthFindsAGhost HealthWithOneMemberDown HealthBeforeAnUpgrade"

	// What make test-all adds.
	recoverMore  = "RecoverByPods RecoverAllLost RecoverBadBackup RecoverAfterPowerFailure RecoverAnOwnersCluster"
	interrupted  = "RecoverInterrupted RecoverGivesUp"
	agentMore    = "Agent AgentChanges AgentInAFolder AgentAlerts AgentOutlivesRepairs"
	undeleteMore = "UndeleteFindsTheAgent UndeleteLargeDefinition UndeleteKilled UndeleteThenRelabel EncryptedAtRest"
	manyCases    = "UndeleteCases" // beside another cluster, its namespaces are not deleted in time
	examples     = "Examples"
	ownClusters  = "Accident EventsCluster EventsMove TuneApplyToTheOnlyMember RecoverWithDefaultTimings RecoverKeepsMachines ReplaceBySSH"
	measuring    = "DefragUnderLoad TuneMeasuresDistances TuneAfterAnOutage CopyToACrowdedNode"
	slowDisk     = "HealthOfASlowDisk"

	// What only make test-release runs.
	recoverRare = "RecoverSurvivor RecoverAnotherLayout RecoverAfterForceNewCluster RecoverAWalDirFromAPackedSnapshot Recovery"
	tuneRare    = "TuneApplyMeasured"
)

// featureSteps are the steps that CI selects by the changed files. It runs one journey of each. Long ones come first, so
// that the lanes end together.
func featureSteps() []step {
	feature := func(name, about string, inCI call, calls []call, paths string) step {
		only := func(fs.FS, change) ([]call, error) { return []call{inCI}, nil }
		return step{name: name, about: about, suite: all, paths: strings.Fields(paths), calls: calls, inCI: only}
	}
	const (
		judges   = " pkg/health/rules pkg/health/cluster pkg/advice/ pkg/etcd/ pkg/maintain/fullness" // they decide what is wrong with etcd
		podless  = " pkg/distro/ pkg/connect/podless pkg/discover/localpodless test/e2e/tasks test/cluster/node-systemd test/cluster/systemd"
		nodeWork = " pkg/node/"
	)
	rebuild, agent := ownCluster(journeys("Rebuild")), journeys(agentCore)
	return []step{
		feature("rebuild", "a control plane that is lost for good, while a worker runs on", rebuild, []call{rebuild},
			"pkg/recover/rebuild/ pkg/node/files/ pkg/cmd/restore/recover_rebuild pkg/recover/bare test/e2e/rebuild"),
		feature("k3s", "a user's tasks on three real k3s servers",
			withK3s(kubeconfigTasks("K3s")), []call{withK3s(ownCluster(journeys("K3s")))},
			"pkg/discover/k3s test/e2e/k3s test/cluster/k3s test/cluster/binaries/k3s"+podless),
		feature("tune", "tune --apply, with a member that fails and a command that is killed",
			ownCluster(journeys("TuneApply")), []call{ownCluster(journeys(tuneCore))},
			"pkg/tune/rollout/ pkg/etcd/lock/ pkg/etcd/control pkg/cmd/inspect/tune_apply test/e2e/tune"+nodeWork),
		feature("recover", "recover on each node and by SSH, with killed processes and undo", journeys("RecoverBySSH"), []call{journeys(recoverCore)},
			"pkg/recover/ pkg/cmd/restore/recover test/e2e/recover"+nodeWork),
		feature("external", "a user's tasks with etcd as a service, in kubespray's layout",
			kubeconfigTasks("External"), []call{ownCluster(journeys("External")), ownCluster(journeys("ExternalRecover"))},
			"test/e2e/external test/cluster/external"+podless),
		feature("agent", "the agent's takeover", agent, []call{agent},
			"pkg/agent/ pkg/cmd/agent/ pkg/backup/ test/e2e/agent"),
		feature("undelete", "undelete, history, revert and at", journeys("UndeleteNamespace"), []call{journeys(undeleteCore)},
			"pkg/undo/ pkg/past/ pkg/registry/ pkg/cmd/past/ test/e2e/undelete"),
		feature("maintain", "member, defrag, and a full etcd", journeys("FullNeedsOnlyAKubeconfig"), []call{journeys(maintainCore)},
			"pkg/maintain/ pkg/cmd/maintain/ test/e2e/member test/e2e/defrag"+judges),
		feature("restore", "restore, and the steps that it prints", journeys("RestoreInPlace"), []call{journeys(restoreCore)},
			"pkg/restore/ pkg/archive/ pkg/snapshot/ pkg/cmd/restore/restore test/e2e/restore"),
		feature("access", "the relay, the helper, and who is trusted", journeys("RelayServesWithoutACertificate"), []call{journeys(accessCore)},
			"pkg/connect/ pkg/discover/ pkg/relay/ pkg/tunnel/ test/e2e/relay test/e2e/helper"),
		feature("health", "health on a healthy and a damaged cluster", journeys("HealthWithOneMemberDown"), []call{alone(journeys(healthCore))},
			"pkg/health/ pkg/distro/ pkg/cmd/inspect/health test/e2e/health"+judges),
	}
}

// journeySteps are the steps that run test/e2e. Within a suite, long ones come first, so that the lanes end together.
func journeySteps() []step {
	in := func(s suite, name, about string, calls ...call) step {
		return step{name: name, about: about, suite: s, calls: calls}
	}
	steps := slices.Concat([]step{
		in(always, "cluster", "the main journeys on a real cluster", journeys(mainBackups), journeys(mainOutages)),
	}, featureSteps(), []step{
		in(all, "kubernetes-1.30", "the main journeys, recover, tune --apply and the agent on Kubernetes 1.30 with etcd 3.5",
			oldest(journeys("RecoverBySSH RecoverFromTheAgent AgentFailover")), oldest(ownCluster(journeys("TuneApply"))),
			oldest(journeys(mainBackups)), oldest(journeys(mainOutages))),
		in(all, "recover-more", "recover through pods, after a power failure, with all data lost, and from a bad backup", journeys(recoverMore)),
		in(all, "rebuild-more", "rebuilds after kubeadm reset: with a rotated key, refused, and killed at each step", ownCluster(journeys("RebuildAfterReset"))),
		in(all, "interrupted", "a recovery with a fault after each step, and recoveries that give up", journeys(interrupted)),
		in(all, "agent-more", "changes of the agent, its chart, and repairs of its cluster", journeys(agentMore)),
		in(all, "recorder", "a day of recording where etcd is hidden, and an undo after it", ownCluster(journeys("Recorder"))),
		in(all, "undelete-more", "what is hard to bring back", journeys(undeleteMore), alone(journeys(manyCases))),
		in(all, "examples", "every command in the help and the manual", alone(journeys(examples))),
		in(all, "emergencies", "every row of the README's first table, with no certificate", ownCluster(journeys("Emergencies"))),
		in(all, "troubles", "the advice for a dead disk, a dead machine, and two dead machines", ownCluster(journeys("ThreeTroubles"))),
		in(all, "outlive", "a backup calls for help, and outlives its key, its bucket and its cluster", ownCluster(journeys("BackupOutlives"))),
		in(all, "layouts", "clusters of one node, with an etcd for events, the default timings, or new machines", ownCluster(journeys(ownClusters))),
		in(all, "measuring", "the journeys that measure round trips, disks and pauses", alone(journeys(measuring)), alone(onDisk(journeys(slowDisk)))),

		in(release, "recover-rare", "recover in unusual layouts, and by hand", journeys(recoverRare)),
		in(release, "tune-rare", "tune --apply of measured timeouts", ownCluster(journeys(tuneRare))),
		in(release, "laptop", "a release from krew on a laptop with another processor, without its registry", journeys("AnotherLaptop")),
	})
	return append(steps,
		in(all, "others", "the journeys that no other step names", others(steps)),
		in(release, "every-case", "the cases that journeys leave out with -short",
			everyCase(journeys("RecoverInterrupted")), everyCase(journeys("AgentFailover AgentAlerts")), everyCase(ownCluster(journeys("TuneApply")))),
		in(release, "race-plugin", "the main journeys, with the race detector in the plugin", racePlugin(journeys(mainBackups+" "+mainOutages))),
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

// kubeconfigTasks returns a call of the tasks in a distribution's journey that need only a kubeconfig, and change little.
func kubeconfigTasks(journey string) call {
	c := ownCluster(journeys(journey))
	c.flags[len(c.flags)-1] += "/^kubeconfig$/^(status|health|backup|tune|replace)$"
	return c
}

// oldest runs a call on the oldest release of Kubernetes that the test cluster has, with etcd 3.5.
func oldest(c call) call {
	c.version = "1.30"
	return c
}

func onDisk(c call) call {
	c.args = append(c.args, "-disk")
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
