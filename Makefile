# Every target can be repeated. The test cluster needs root on Linux.
MODULE  := github.com/kubectl-etcd/kubectl-etcd
# For the targets that start a cluster, VERSION on the command line is that of Kubernetes, not of the program.
ifeq ($(origin VERSION) $(if $(filter cluster demo-cluster drills accidents test-%,$(MAKECMDGOALS)),cluster),command line cluster)
export KUBECTL_ETCD_KUBERNETES := $(VERSION)
override undefine VERSION
MAKEOVERRIDES := $(filter-out VERSION=%,$(MAKEOVERRIDES))
endif
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)
# The output of make image, NAME@sha256:DIGEST. With it, --relay needs no --relay-image.
RELAY_IMAGE ?=
LDFLAGS := -s -w -X $(MODULE)/pkg/cmd.version=$(VERSION) -X $(MODULE)/pkg/cmd.relayImage=$(RELAY_IMAGE)

# Everything is built with the same settings, so that the program, the tests, vet and the linter compile a package once.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
# The tags of the tests that make test leaves out.
TAGS := e2e,azurite,release,stores,older,tools,slow,drills

CLUSTER ?= dev
NODES   ?= $(if $(filter external,$(KIND)),2,3)
TESTCLUSTER = bin/testcluster

.DEFAULT_GOAL := help
.PHONY: help build test test-cluster test-changed test-all test-release test-azure soak drills accidents backup-drills life release push-image vet lint bench demo demo-cluster test-vm docs clean linux image test-cluster-tool cluster cluster-kubeconfig cluster-certs cluster-shell cluster-down cluster-load cluster-line

help: ## show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-20s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: build ## show the main tasks on three real etcd members; needs only Go
	@go run ./test/demo

demo-cluster: build test-cluster-tool ## show them on a real control plane, with the agent and recover; needs root on Debian or Ubuntu
	@test/demo/cluster.sh

docs: build test-cluster-tool ## draw the pictures in docs/images from real runs on a cluster of three nodes; needs script(1)
	@mkdir -p docs/images
	@test/docs/pictures.sh

# test/run has the steps of these targets.
test: ## run the tests that need only Go
	go run ./test/run

test-cluster: ## run the main journeys on a real control plane; needs root on Debian or Ubuntu (VERSION=1.30 or 1.34)
	go run ./test/run -steps cluster

test-changed: ## run the tests of CI: those two, and the races and journeys of what has changed; needs micromamba (STEPS=tune runs only that part)
	go run ./test/run -ci $(if $(STEPS),-steps '$(STEPS)')

test-all: ## run the tests for every day, or only some steps of any target (STEPS=race,recover)
	go run ./test/run $(if $(STEPS),-steps '$(STEPS)',-all)

test-release: ## run what make test-all leaves out: rare cases, other versions, and the release with krew (STEPS=release)
	go run ./test/run $(if $(STEPS),-steps '$(STEPS)',-release)

test-vm: build test-cluster-tool ## run the test cluster and recover with cgroup v2 and systemd, in qemu; needs root on Debian
	@test/vm/vm.sh

test-azure: ## test archives in Azure's storage, with the emulator Azurite; needs npm and node 10 or newer
	CGO_ENABLED=1 go test -race -tags azurite -count=1 -run Azure ./pkg/store

soak: ## archive random work on real etcds, restore it and compare (SEEDS=200)
	SEEDS=$(or $(SEEDS),200) CGO_ENABLED=1 go test -race -count=1 -timeout 6h -v -run TestRandomWork ./test/property

drills: $(if $(PROGRAM)$(filter -unforeseen,$(FLAGS)),,build) ## follow the program's advice in random troubles; needs root on Linux (SEEDS=20 FROM=1, or SEED=17; ACCESS=kubeconfig, PROGRAM=file, KEEP=folder, FLAGS=-help)
	@go build -o bin/drill ./test/drill
	@bin/drill $(if $(SEEDS),-seeds '$(SEEDS)') $(if $(FROM),-from '$(FROM)') $(if $(SEED),-seed '$(SEED)') $(if $(ACCESS),-access '$(ACCESS)') \
		$(if $(PROGRAM),-program '$(PROGRAM)') $(if $(KEEP),-keep '$(KEEP)') $(FLAGS)

accidents: ## undelete random accidents and undo random actions on real API servers (SEEDS=20 FROM=1, or SEED=17; ONLY=Accidents or Actions; PROGRAM=file; without etcd: ROLE=admin or ROLE=user, and RECORDED=1)
	go test -tags drills -count=1 -timeout 0 $(if $(SEED),-v) -run '^Test($(or $(ONLY),Accidents|Actions))$$' ./test/drill/accident -seeds '$(if $(SEED),1,$(or $(SEEDS),20))' -from '$(or $(SEED),$(FROM),0)' \
		-as '$(ROLE)' $(if $(RECORDED),-recorded) $(if $(PROGRAM),-program '$(abspath $(PROGRAM))')

backup-drills: ## take backups for weeks, with random rules and outages, and restore them; needs root on Linux (SEEDS=20 FROM=1, or SEED=17)
	go test -tags drills -count=1 -timeout 0 -parallel 4 $(if $(SEED),-v) -run TestBackups ./test/drill/backups \
		-seeds '$(if $(SEED),1,$(or $(SEEDS),20))' -from '$(or $(SEED),$(FROM),0)'

life: ## do ten ordinary things in a row to a real cluster; needs root on Debian or Ubuntu (SEEDS=1 FROM=1, or SEED=17; KIND=k3s, DEEDS=defrag,recover)
	go test -tags e2e,drills -count=1 -timeout 0 -v -run '^TestLife$$' ./test/e2e -no-shared \
		-seeds '$(if $(SEED),1,$(or $(SEEDS),1))' -from '$(or $(SEED),$(FROM),0)' -deeds '$(DEEDS)' -kind '$(or $(KIND),kubeadm)'

vet: ## run go vet, also on the tests that make test leaves out, and check that make test compiles on macOS and Windows
	go vet -tags $(TAGS) ./...
	go run ./test/portable darwin/arm64 windows/amd64

lint: ## run test/newcode on the code after 29df98e8, deadcode and golangci-lint; needs micromamba (with NEW_SINCE=COMMIT, only on newer code)
	go run ./test/newcode 29df98e8
	go run ./test/deadcode
	linter=$$(go run ./test/lint) && "$$linter" run --build-tags $(TAGS) $(if $(NEW_SINCE),--new-from-rev '$(NEW_SINCE)') ./...

bench: build test-cluster-tool ## measure the binary's size and speed, and compare it with kubectl port-forward and etcdctl
	go run ./test/bench

clean: ## delete bin and dist; the cache of built binaries stays
	rm -rf bin dist

build: ## build bin/kubectl-etcd
	go build -ldflags '$(LDFLAGS)' -o bin/kubectl-etcd ./cmd/kubectl-etcd

IMAGE ?= kubectl-etcd.dev/kubectl-etcd:$(VERSION)
IMAGE_TAR ?= bin/image.tar

linux: ## build bin/linux-amd64/kubectl-etcd and bin/linux-arm64/kubectl-etcd, which bin/kubectl-etcd copies to nodes
	for arch in amd64 arm64; do GOOS=linux GOARCH=$$arch go build -ldflags '$(LDFLAGS)' -o bin/linux-$$arch/kubectl-etcd ./cmd/kubectl-etcd || exit; done

# The binaries in the image need no digest of it, because the relay is started by name.
image: linux ## write bin/image.tar for --relay-image, for amd64 and arm64 (IMAGE=name:tag)
	cd test/image && go run . -name '$(IMAGE)' -out '$(abspath $(IMAGE_TAR))' linux/amd64=../../bin/linux-amd64/kubectl-etcd linux/arm64=../../bin/linux-arm64/kubectl-etcd

# A commit without a tag becomes v0.0.0-gCOMMIT, because krew and goreleaser need a semantic version.
RELEASE ?= $(if $(filter v%,$(VERSION)),$(VERSION),v0.0.0-g$(VERSION))
RELEASE_IMAGE ?= kubectl-etcd.dev/kubectl-etcd

release: ## build a release in dist, without publishing it: archives, SBOMs, checksums, the image, the chart, krew's manifest (VERSION=v1.2.3, RELEASE_IMAGE=registry/name)
	@test/release/release.sh '$(RELEASE)' '$(RELEASE_IMAGE)'

push-image: ## push the image from dist to its registry, with docker's login (VERSION=v1.2.3, RELEASE_IMAGE=registry/name)
	cd test/image && go run . -name '$(RELEASE_IMAGE):$(RELEASE)' -push '$(abspath dist)/kubectl-etcd_$(RELEASE)_image.tar'

# go build itself decides what is up to date.
test-cluster-tool:
	@go build -o $(TESTCLUSTER) ./test/cluster/cmd/testcluster

cluster: test-cluster-tool ## start a real control plane and leave it running (NODES=3, VERSION=1.30 or 1.34, CLUSTER=name, KIND=k3s or external, WORKERS=1, ENCRYPTED=1 encrypts Secrets, EVENTS=1 adds an etcd for events, HIDDEN=1 shows only the workers)
	@$(TESTCLUSTER) up --cluster '$(CLUSTER)' --nodes '$(NODES)' $(if $(KIND),--kind '$(KIND)') $(if $(WORKERS),--workers '$(WORKERS)') $(if $(ENCRYPTED),--encrypted) $(if $(EVENTS),--events) $(if $(HIDDEN),--hidden)

cluster-kubeconfig: test-cluster-tool ## print the path of its kubeconfig (make -s)
	@$(TESTCLUSTER) kubeconfig --cluster '$(CLUSTER)'

cluster-certs: test-cluster-tool ## print the folder of its etcd client certificate (make -s)
	@$(TESTCLUSTER) certs --cluster '$(CLUSTER)'

cluster-shell: test-cluster-tool ## open a root shell on one of its nodes (NODE=node0)
	@$(TESTCLUSTER) node-shell '$(or $(NODE),node0)' --cluster '$(CLUSTER)'

cluster-load: test-cluster-tool ## write to it like a busy Kubernetes (RATE=50, DURATION=1m)
	@$(TESTCLUSTER) load --cluster '$(CLUSTER)' --rate '$(or $(RATE),50)' --duration '$(or $(DURATION),1m)'

cluster-line: test-cluster-tool ## slow down the network between two nodes (A=node0 B=node1 RTT=20ms JITTER=2ms LOSS=1, in percent), or undo that without RTT, JITTER and LOSS
	@$(TESTCLUSTER) line '$(or $(A),node0)' '$(or $(B),node1)' --cluster '$(CLUSTER)' $(if $(RTT),--rtt '$(RTT)') $(if $(JITTER),--jitter '$(JITTER)') $(if $(LOSS),--loss '$(LOSS)')

cluster-down: test-cluster-tool ## remove the cluster and all its files
	@$(TESTCLUSTER) down --cluster '$(CLUSTER)'
