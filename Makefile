# Every target can be repeated. The test cluster needs root on Linux.
MODULE  := github.com/kubectl-etcd/kubectl-etcd
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)
# The output of make image, NAME@sha256:DIGEST. With it, --relay needs no --relay-image.
RELAY_IMAGE ?=
LDFLAGS := -s -w -X $(MODULE)/pkg/cmd.version=$(VERSION) -X $(MODULE)/pkg/cmd.relayImage=$(RELAY_IMAGE)

CLUSTER ?= dev
NODES   ?= 3
TESTCLUSTER = bin/testcluster

.DEFAULT_GOAL := help
.PHONY: help build test test-all test-unit test-e2e test-release test-azure soak release push-image lint bench demo demo-cluster test-vm docs clean linux image test-cluster-tool cluster cluster-kubeconfig cluster-certs cluster-shell cluster-down cluster-load cluster-line

help: ## show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-20s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: build ## show the main tasks on three real etcd members; needs only Go
	@CGO_ENABLED=0 go run -trimpath ./test/demo

demo-cluster: build test-cluster-tool ## show them on a real control plane, with the agent and recover; needs root on Debian or Ubuntu
	@test/demo/cluster.sh

docs: build test-cluster-tool ## draw the pictures in docs/images from real runs on a cluster of three nodes; needs script(1)
	@mkdir -p docs/images
	@test/docs/pictures.sh

# test/run/steps.go lists what runs, in order.
test: ## run what every change must pass, with a real control plane of three nodes if you are root on Debian or Ubuntu
	go run ./test/run

test-all: ## run all tests, before a release; WITHIN=75m runs those that fit into that time
	go run ./test/run -all $(if $(WITHIN),-within $(WITHIN))

test-unit: ## run the tests that need no cluster, with the race detector
	go test -race -parallel 8 ./...

test-e2e: ## run the tests on a real cluster, and those of the test cluster itself
	go test -tags e2e -count=1 -p 1 -timeout 5h ./test/cluster/... ./test/e2e/...

test-vm: build test-cluster-tool ## run the test cluster and recover with cgroup v2 and systemd, in qemu; needs root on Debian
	@test/vm/vm.sh

test-azure: ## test archives in Azure's storage, with the emulator Azurite; needs npm and node 10 or newer
	go test -race -tags azurite -count=1 -run Azure ./pkg/store

SEEDS ?= 200
soak: ## archive random work on real etcds, restore it and compare (SEEDS=200)
	SEEDS=$(SEEDS) go test -race -count=1 -timeout 6h -v -run TestRandomWork ./test/property

lint: ## run golangci-lint, pinned in test/lint (NEW_SINCE=COMMIT reports only newer code)
	go tool -modfile=test/lint/go.mod golangci-lint run --build-tags e2e,azurite,release,stores,older $(if $(NEW_SINCE),--new-from-rev '$(NEW_SINCE)') ./...

bench: build test-cluster-tool ## measure the binary's size and speed, and compare it with kubectl port-forward and etcdctl
	go run ./test/bench

clean: ## delete bin and dist; the cache of built binaries stays
	rm -rf bin dist

build: ## build bin/kubectl-etcd
	CGO_ENABLED=0 go build -trimpath -ldflags '$(LDFLAGS)' -o bin/kubectl-etcd ./cmd/kubectl-etcd

IMAGE ?= kubectl-etcd.dev/kubectl-etcd:$(VERSION)
IMAGE_TAR ?= bin/image.tar

linux: ## build bin/linux-amd64/kubectl-etcd and bin/linux-arm64/kubectl-etcd, for nodes
	for arch in amd64 arm64; do GOOS=linux GOARCH=$$arch CGO_ENABLED=0 go build -trimpath -ldflags '$(LDFLAGS)' -o bin/linux-$$arch/kubectl-etcd ./cmd/kubectl-etcd || exit; done

# The binaries in the image need no digest of it, because the relay is started by name.
image: linux ## write bin/image.tar for --relay-image, for amd64 and arm64 (IMAGE=name:tag)
	cd test/image && go run . -name '$(IMAGE)' -out '$(abspath $(IMAGE_TAR))' linux/amd64=../../bin/linux-amd64/kubectl-etcd linux/arm64=../../bin/linux-arm64/kubectl-etcd

# A commit without a tag becomes v0.0.0-gCOMMIT, because krew and goreleaser need a semantic version.
RELEASE ?= $(if $(filter v%,$(VERSION)),$(VERSION),v0.0.0-g$(VERSION))
RELEASE_IMAGE ?= kubectl-etcd.dev/kubectl-etcd

release: ## build a release in dist, without publishing it: archives, SBOMs, checksums, the image, the chart, krew's manifest (VERSION=v1.2.3, RELEASE_IMAGE=registry/name)
	@test/release/release.sh '$(RELEASE)' '$(RELEASE_IMAGE)'

test-release: ## run make release and test the result: krew installs, upgrades and removes it, for every platform
	go test -tags release -count=1 -timeout 60m ./test/release/...

push-image: ## push the image from dist to its registry, with docker's login (VERSION=v1.2.3, RELEASE_IMAGE=registry/name)
	cd test/image && go run . -name '$(RELEASE_IMAGE):$(RELEASE)' -push '$(abspath dist)/kubectl-etcd_$(RELEASE)_image.tar'

# go build itself decides what is up to date.
test-cluster-tool:
	@go build -o $(TESTCLUSTER) ./test/cluster/cmd/testcluster

cluster: test-cluster-tool ## start a real control plane and leave it running (NODES=3, CLUSTER=name, EVENTS=1 adds an etcd for events)
	@$(TESTCLUSTER) up --cluster '$(CLUSTER)' --nodes '$(NODES)' $(if $(EVENTS),--events)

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
