package main

import (
	"strings"
	"time"
)

// journeys are the tests of test/e2e that make test runs. They cover the main tasks of a user:
// status, backup, archive, restore in place, a lost node, replacing a member, working without
// an API server, the agent, undelete, recover and top. Each further one costs up to a minute per change.
const journeys = "^(TestStatusNeedsNothing|TestStatusThroughTheTunnel|TestBackupOfARunningCluster|TestArchiveJourney" +
	"|TestRestoreInPlace|TestStatusWithOneNodeDown|TestReplaceMember|TestOnNode|TestAgentJourney|TestQuickUndelete|TestQuickRecover|TestTopNeedsNothing|TestNodesAreFenced)$"

// past are the journeys of undelete, history, revert, diff and at; recovery and matrix are those of recover;
// agents are those of the agent, and long the longest of the others.
const (
	past     = "^(TestUndelete.*|TestHistoryAndRevert|TestAtShowsWhatTheServerShows|TestEncryptedAtRest)$"
	recovery = "^TestRecover[ABS].*$"
	matrix   = "^TestRecoverInterrupted$"
	agents   = "^TestAgent(Changes|TakesOver|InAFolder|Failover|Alerts)$"
	long     = "^(TestExamples|TestEventsCluster)$"
	accident = "^TestAccident$"
	tuning   = "^TestTuneApply.*$"
)

// unsteady returns the tests on a cluster that are repeated once if they fail, each with its reason. A test belongs here
// only if its failure is understood, and is no fault of the product or the test.
func unsteady() map[string]string {
	const slowRead = "on a busy machine, a read through etcdctl in a pod can take longer than the 5 s that it gets"
	return map[string]string{
		"TestMemberRefusals":        slowRead,
		"TestExamples":              slowRead,
		"TestTuneMeasuresDistances": "a busy machine adds milliseconds to the round trips that it estimates from reads",
		"TestDefragUnderLoad":       "on a busy machine, a member can pause for longer than the 7 s that etcd gives a write",
	}
}

// steps returns what make test-all runs, the most valuable first. make test runs the first step.
func steps() []step {
	return []step{
		{"test", "all packages without their slow tests, and the main journeys", 0, []call{
			{flags: []string{"-short", "-parallel=8"}, packages: []string{"./..."}, servers: true},
			e2e("-short", "-run="+journeys),
		}},
		// It has no price, so that no data race passes because the machine was slow.
		{"race", "the product's packages without their slow tests, with the race detector", 0, []call{
			{flags: []string{"-short", "-vet=off", "-race", "-parallel=8"}, packages: []string{"./cmd/...", "./internal/...", "./pkg/..."}, servers: true},
		}},
		{"past", "the journeys into the past", 17 * time.Minute, []call{e2e("-vet=all", "-run="+past)}},
		{"slow", "all packages with their slow tests and the race detector", 30 * time.Minute, []call{
			{flags: []string{"-vet=all", "-race", "-parallel=8"}, packages: []string{"./..."}, servers: true},
		}},
		{"agent", "the journeys of the agent", 30 * time.Minute, []call{e2e("-short", "-vet=all", "-run="+agents)}},
		{"accident", "whole accidents on a busy cluster", 12 * time.Minute, []call{e2e("-short", "-vet=all", "-run="+accident)}},
		{"others", "the other journeys", 33 * time.Minute, []call{
			e2e("-vet=all", "-skip="+strings.Join([]string{journeys, agents, past, recovery, matrix, long, accident, tuning}, "|")),
		}},
		{"recover", "the journeys of recover", 43 * time.Minute, []call{e2e("-vet=all", "-run="+recovery)}},
		{"tune", "tune --apply, with failures and interruptions", 16 * time.Minute, []call{e2e("-short", "-vet=all", "-run="+tuning)}},
		{"long", "the longest journeys", 14 * time.Minute, []call{e2e("-vet=all", "-run="+long)}},
		{"versions", "every version of etcd", 4 * time.Minute, []call{
			{flags: []string{"-vet=all", "-tags=e2e"}, packages: []string{"./test/e2e/versions"}, cluster: true},
		}},
		{"stores", "the store's contract on MinIO and SeaweedFS", 3 * time.Minute, []call{
			{flags: []string{"-vet=all", "-tags=stores", "-run=^TestContractOf(MinIO|SeaweedFS)$"}, packages: []string{"./pkg/store"}},
		}},
		{"older", "undelete, history, diff and at on older versions of Kubernetes and etcd", 8 * time.Minute, []call{
			{flags: []string{"-vet=all", "-tags=older"}, packages: []string{"./test/older"}},
		}},
		{"memory", "the memory of at", 4 * time.Minute, []call{{flags: []string{"-run=^TestMemory$"}, packages: []string{"./pkg/past/serve"}}}},
		{"image", "the image and the k9s plugins", time.Minute, []call{
			{dir: "test/image", flags: []string{"-vet=all"}, packages: []string{"./..."}},
			{dir: "test/k9s", flags: []string{"-vet=all"}, packages: []string{"./..."}},
		}},
		{"cluster", "the test cluster itself", 6 * time.Minute, []call{
			{flags: []string{"-vet=all", "-tags=e2e", "-p=1"}, packages: []string{"./test/cluster/..."}, cluster: true, cached: true},
		}},
		{"release", "the release", 25 * time.Minute, []call{{flags: []string{"-vet=all", "-tags=release"}, packages: []string{"./test/release/..."}}}},
		{"interrupted", "interrupted recoveries", 18 * time.Minute, []call{e2e("-short", "-run="+matrix)}},
	}
}

// e2e returns a call of the journeys.
func e2e(flags ...string) call {
	return call{flags: append([]string{"-tags=e2e"}, flags...), packages: []string{"./test/e2e"}, cluster: true}
}
