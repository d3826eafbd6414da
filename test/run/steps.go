package main

import (
	"strings"
	"time"
)

// journeys are the tests of test/e2e that make test runs. They cover the main tasks of a user:
// status, backup, archive, restore in place, a lost node, replacing a member, working without
// an API server, the agent, undelete and recover. Each further one costs up to a minute per change.
const journeys = "^(TestStatusNeedsNothing|TestStatusThroughTheTunnel|TestBackupOfARunningCluster|TestArchiveJourney" +
	"|TestRestoreInPlace|TestStatusWithOneNodeDown|TestReplaceMember|TestOnNode|TestAgentJourney|TestQuickUndelete|TestQuickRecover)$"

// past are the journeys of undelete, history, revert, diff and at; recovery and matrix are those of recover;
// agents are those of the agent, and long the longest of the others.
const (
	past     = "^(TestUndelete.*|TestHistoryAndRevert|TestAtShowsWhatTheServerShows|TestEncryptedAtRest)$"
	recovery = "^TestRecover[ABS].*$"
	matrix   = "^TestRecoverInterrupted$"
	agents   = "^TestAgent(Changes|TakesOver|InAFolder|Failover|Alerts)$"
	long     = "^(TestExamples|TestEventsCluster)$"
)

// quick returns what make test runs. Journeys mostly wait, so the other tests run at the same time.
func quick() []step {
	return []step{{
		name: "make test",
		calls: []call{
			{args: []string{"-short", "-tags=e2e", "-run=" + journeys, "./test/e2e"}, again: true},
			{args: []string{"-short", "-parallel=8", "./..."}, nice: true, again: true},
		},
	}}
}

// rest returns what make test-all runs after that, the most valuable first.
func rest() []step {
	return []step{
		{"the journeys into the past", 17 * time.Minute, []call{{args: []string{"-vet=all", "-tags=e2e", "-run=" + past, "./test/e2e"}, again: true}}},
		{"the journeys of the agent", 30 * time.Minute, []call{{args: []string{"-short", "-vet=all", "-tags=e2e", "-run=" + agents, "./test/e2e"}, again: true}}},
		{"the other journeys", 29 * time.Minute, []call{{args: []string{"-vet=all", "-tags=e2e", "-skip=" + strings.Join([]string{journeys, agents, past, recovery, matrix, long}, "|"), "./test/e2e"}, again: true}}},
		{"the journeys of recover", 30 * time.Minute, []call{{args: []string{"-vet=all", "-tags=e2e", "-run=" + recovery, "./test/e2e"}, again: true}}},
		{"the longest journeys", 14 * time.Minute, []call{{args: []string{"-vet=all", "-tags=e2e", "-run=" + long, "./test/e2e"}, again: true}}},
		{"every version of etcd", 4 * time.Minute, []call{{args: []string{"-vet=all", "-tags=e2e", "./test/e2e/versions"}}}},
		{"the store's contract on MinIO and SeaweedFS", 3 * time.Minute, []call{{args: []string{"-vet=all", "-tags=stores", "-run=^TestContractOf(MinIO|SeaweedFS)$", "./pkg/store"}, again: true}}},
		{"everything without a cluster, with the race detector", 15 * time.Minute, []call{{args: []string{"-vet=all", "-race", "-parallel=8", "./..."}, again: true}}},
		{"the memory of at", 4 * time.Minute, []call{{args: []string{"-run=^TestMemory$", "./pkg/past/serve"}}}},
		{"the image and the k9s plugins", time.Minute, []call{
			{dir: "test/image", args: []string{"-vet=all", "./..."}},
			{dir: "test/k9s", args: []string{"-vet=all", "./..."}},
		}},
		{"the test cluster itself", 6 * time.Minute, []call{{args: []string{"-vet=all", "-tags=e2e", "-p=1", "./test/cluster/..."}, cached: true, again: true}}},
		{"the release", 15 * time.Minute, []call{{args: []string{"-vet=all", "-tags=release", "./test/release/..."}}}},
		{"interrupted recoveries", 18 * time.Minute, []call{{args: []string{"-short", "-tags=e2e", "-run=" + matrix, "./test/e2e"}, again: true}}},
	}
}
