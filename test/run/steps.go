package main

import "slices"

// steps returns all steps. make test runs the first.
func steps() []step {
	return slices.Concat(packageSteps(), journeySteps(), releaseSteps())
}

// packageSteps are the tests that need no cluster. They wait about as much as they compute, so more of them run at a
// time than a small machine has cores.
func packageSteps() []step {
	return []step{
		{name: "unit", about: "all packages; needs only Go", calls: recoverApart(call{
			flags: []string{"-p=3", "-parallel=8"}, packages: []string{"./..."}, cached: true,
		})},
		{name: "race", about: "the product's packages with the race detector", inCI: racesOf, calls: recoverApart(
			raceCall("./cmd/...", "./pkg/..."),
		)},
		{name: "tools", about: "the tests that need helm, kubectl, Prometheus, a storage server or root", calls: []call{
			{flags: []string{"-tags=tools", "-parallel=8", "-run=^TestTool"}, packages: toolPackages(), cluster: true, servers: true},
		}},
		{name: "drills", about: "a few drills with fixed seeds", calls: []call{
			{flags: []string{"-tags=drills", "-run=^TestFixedSeeds$"}, packages: []string{"./test/drill"}, cluster: true},
			{flags: []string{"-tags=drills", "-run=^TestBackups$"}, packages: []string{"./test/drill/backups"}, cluster: true},
			{
				flags:    []string{"-tags=drills", "-run=^Test(Accidents|Actions|StoredForms|Recording.*)$"},
				packages: []string{"./test/drill/accident"}, cluster: true, beside: true,
			},
		}},
		{
			name: "memory", about: "every command that only reads, against a member with a memory limit", suite: all,
			calls: []call{{flags: []string{"-tags=e2e", "-run=" + memoryTest}, packages: []string{"./test/e2e/versions"}, cluster: true}},
		},
	}
}

const memoryTest = "^TestAMemberWithAMemoryLimitSurvivesEveryReader$"

// crowded is the package whose tests start dozens of processes. Beside them, the etcds of another package miss their time
// limits.
const crowded = "pkg/recover"

// recoverApart runs the crowded package after the other packages of a call.
func recoverApart(c call) []call {
	apart := c
	c.except, apart.packages = crowded, []string{"./" + crowded}
	return []call{c, apart}
}

// toolPackages are the packages that have tests with the tag tools.
func toolPackages() []string {
	return []string{
		"./pkg/etcd", "./pkg/maintain", "./pkg/node", "./pkg/past/serve", "./pkg/recover", "./pkg/restore", "./pkg/store",
		"./test/archive", "./test/chart", "./test/deadcode", "./test/docs", "./test/lint", "./test/newcode", "./test/onnode",
		"./test/prometheus", "./test/promises", "./test/run", "./test/s3",
	}
}

// releaseSteps are too slow for every day.
func releaseSteps() []step {
	tagged := func(tag string, packages ...string) call {
		return call{flags: []string{"-tags=" + tag}, packages: packages, cluster: tag == "e2e"}
	}
	only := func(tests string, c call) call {
		c.flags = append(c.flags, "-run="+tests)
		return c
	}
	rare := func(name, about string, calls ...call) step {
		return step{name: name, about: about, suite: release, calls: calls}
	}
	return []step{
		rare("slow", "the mutants, the memory of at, tune without pods, and every failure of every request",
			only("^(TestMemory|TestMutantsAreSeen)$", tagged("slow", "./pkg/past/serve", "./test/mutants")),
			tagged("slow", "./test/tuning"),
			only("^TestSweep(InFull|WithoutAnswers|OfEtcdctl)$", tagged("slow", "./pkg/cmd")),
			call{flags: []string{"-tags=slow", "-short"}, packages: []string{"./test/sweep"}, cluster: true}),
		rare("versions", "every version of etcd",
			call{flags: []string{"-tags=e2e", "-skip=" + memoryTest}, packages: []string{"./test/e2e/versions"}, cluster: true},
			only("^TestEveryVersionRejects$", tagged("e2e", "./pkg/tune/rollout"))),
		rare("stores", "the store's contract on MinIO, SeaweedFS and Ceph, and a month in a locked bucket",
			only("^TestContractOf(MinIO|SeaweedFS|Ceph)$", tagged("stores", "./pkg/store")),
			only("^TestMonthInALockedBucket$", tagged("stores", "./pkg/agent/daemon"))),
		rare("older", "undelete, history, diff and at on older versions of Kubernetes and etcd", tagged("older", "./test/older")),
		rare("upgrade", "a kubeadm upgrade of three nodes is rolled back", tagged("older", "./test/upgrade")),
		rare("image", "the image and the k9s plugins", call{dir: "test/image", packages: []string{"./..."}}, call{dir: "test/k9s", packages: []string{"./..."}}),
		rare("testcluster", "the test cluster itself",
			call{flags: []string{"-tags=e2e", "-p=1"}, packages: []string{"./test/cluster/..."}, cluster: true, cached: true}),
		rare("release", "the release: archives, krew, SBOMs, the image, the workflows", tagged("release", "./test/release/...")),
	}
}
