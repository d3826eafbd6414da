package main

import "slices"

// unsteady returns the tests on a cluster that are repeated once if they fail, each with its reason. A test belongs here
// only if its failure is understood, and is no fault of the product or the test.
func unsteady() map[string]string {
	const slowRead = "on a busy machine, a read through etcdctl in a pod can take longer than the 5 s that it gets"
	const stall = "the members share one disk with the cluster beside them, and status rightly reports a read that waits 5 s for it"
	return map[string]string{
		"TestStatusNeedsNothing":     stall,
		"TestStatusThroughTheTunnel": stall,
		"TestMemberRefusals":         slowRead,
		"TestExamples":               slowRead,
		"TestTuneMeasuresDistances":  "a busy machine adds milliseconds to the round trips that it estimates from reads",
		"TestDefragUnderLoad":        "on a busy machine, a member can pause for longer than the 7 s that etcd gives a write",
	}
}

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
		// With the race detector they mostly compute, and more at a time would only make them miss the product's time limits.
		{name: "race", about: "the product's packages with the race detector", calls: recoverApart(call{
			flags: []string{"-race", plainFlate, "-p=2", "-parallel=4"}, packages: []string{"./cmd/...", "./internal/...", "./pkg/..."}, cached: true,
		})},
		{name: "tools", about: "the tests that need helm, kubectl, Prometheus, a storage server or root", calls: []call{
			{flags: []string{"-tags=tools", "-parallel=8", "-run=^TestTool"}, packages: toolPackages(), cluster: true, servers: true},
		}},
		{name: "drills", about: "a few drills with fixed seeds", calls: []call{
			{flags: []string{"-tags=drills", "-run=^TestFixedSeeds$"}, packages: []string{"./test/drill"}, cluster: true},
			{flags: []string{"-tags=drills", "-run=^TestAccidents$"}, packages: []string{"./test/drill/accident"}, cluster: true, beside: true},
		}},
	}
}

// plainFlate leaves the inner loops of gzip without the race detector. Several tests compress their own program for a node,
// which otherwise takes over a minute each time. The gzip.Writer around them is still watched.
const plainFlate = "-gcflags=github.com/klauspost/compress/flate=-race=false"

// recoverApart runs pkg/recover after the other packages of a call. Its tests start dozens of processes, beside which the
// etcds of another package miss their time limits.
func recoverApart(c call) []call {
	apart := c
	c.except, apart.packages = "pkg/recover", []string{"./pkg/recover"}
	return []call{c, apart}
}

// toolPackages are the packages that have tests with the tag tools.
func toolPackages() []string {
	return []string{
		"./pkg/maintain", "./pkg/past/serve", "./pkg/recover", "./pkg/recover/remote", "./pkg/restore", "./pkg/store", "./pkg/store/gcs",
		"./test/archive", "./test/chart", "./test/docs", "./test/onnode", "./test/prometheus", "./test/run", "./test/s3",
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
	return []step{
		{"slow", "the mutants, and the memory of at", release, []string{"test/mutants/"}, []call{
			only("^(TestMemory|TestMutantsAreSeen)$", tagged("slow", "./pkg/past/serve", "./test/mutants")),
		}},
		{"versions", "every version of etcd", release, []string{"test/e2e/versions/", "internal/tune/rollout/trial"}, []call{
			tagged("e2e", "./test/e2e/versions"), only("^TestEveryVersionRejects$", tagged("e2e", "./internal/tune/rollout")),
		}},
		{"stores", "the store's contract on MinIO and SeaweedFS, and a month in a locked bucket", release, []string{"pkg/store/s3", "pkg/store/note.go", "pkg/store/record.go", "internal/agent/daemon/board"}, []call{
			only("^TestContractOf(MinIO|SeaweedFS)$", tagged("stores", "./pkg/store")),
			only("^TestMonthInALockedBucket$", tagged("stores", "./internal/agent/daemon")),
		}},
		{"older", "undelete, history, diff and at on older versions of Kubernetes and etcd", release, []string{"test/older/"}, []call{
			tagged("older", "./test/older"),
		}},
		{"released", "the released programs read and prune today's archive", release, nil, []call{tagged("older", "./test/released")}},
		{"upgrade", "a kubeadm upgrade of three nodes is rolled back", release, nil, []call{tagged("older", "./test/upgrade")}},
		{"image", "the image and the k9s plugins", release, []string{"test/image/", "test/k9s/", "plugins.yaml"}, []call{
			{dir: "test/image", packages: []string{"./..."}}, {dir: "test/k9s", packages: []string{"./..."}},
		}},
		{"testcluster", "the test cluster itself", release, nil, []call{
			{flags: []string{"-tags=e2e", "-p=1"}, packages: []string{"./test/cluster/..."}, cluster: true, cached: true},
		}},
		{"release", "the release: archives, krew, SBOMs, the image, the workflows", release, nil, []call{tagged("release", "./test/release/...")}},
	}
}
