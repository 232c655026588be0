# Allod. `make help` lists the targets; CI runs `make test`, then `make test-cluster`.
#
# Needed: Go, make, git. What else a target needs from Debian it installs
# through apt-get, if it is missing and we are root.
# Everything built for the tests lies in .tools, keyed by version and built once.

SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
MAKEFLAGS   += --no-builtin-rules
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.NOTPARALLEL:

ROOT    := $(CURDIR)
BIN     ?= bin
TOOLS   := $(ROOT)/.tools
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)

# The version comes from VERSION. Go's own look at git adds nothing to it, and
# fails where the tree belongs to another user.
# Programs are static, and have no paths of the build machine or debug tables. Tests, tools and
# the linter get the same flags, because Go compiles all dependencies again for each other set.
export GOFLAGS := $(filter-out -buildvcs% -trimpath,$(GOFLAGS)) -buildvcs=false -trimpath
export CGO_ENABLED := 0
LDFLAGS := -s -w -X main.version=$(VERSION)

# Versions are written in one place, the module files.
modver = $(shell awk '{ sub(/^require /, "") } $$1 == "$(2)" && $$2 ~ /^v/ { print $$2; exit }' $(1))
CNI_MOD  := github.com/containernetworking/plugins
CNI_VER  := $(call modver,test/tools/cniplugins/go.mod,$(CNI_MOD))
ETCD_VER := $(call modver,test/tools/etcd/go.mod,go.etcd.io/etcd/server/v3)
KUBE_VER := $(call modver,test/tools/kubernetes/go.mod,k8s.io/kubernetes)
CTRD_MOD := github.com/containerd/containerd/v2
CTRD_VER := $(call modver,test/tools/containerd/go.mod,$(CTRD_MOD))
LINT_VER := $(call modver,go.tools.mod,github.com/golangci/golangci-lint/v2)
FUMPT_VER := $(call modver,go.tools.mod,mvdan.cc/gofumpt)
CRDGEN_VER := $(call modver,test/tools/controllergen/go.mod,sigs.k8s.io/controller-tools)
PROM_VER := $(call modver,test/tools/promrules/go.mod,github.com/prometheus/prometheus)
WHERE_MOD := github.com/k8snetworkplumbingwg/whereabouts
WHERE_VER := $(call modver,test/tools/whereabouts/go.mod,$(WHERE_MOD))
METALLB_MOD := go.universe.tf/metallb
METALLB_VER := $(call modver,test/tools/metallb/go.mod,$(METALLB_MOD))
FLANNEL_MOD := github.com/flannel-io/flannel
FLANNEL_VER := $(call modver,test/tools/flannel/go.mod,$(FLANNEL_MOD))
FLANNEL_CNI_VER := $(call modver,test/tools/flannelcni/go.mod,$(CNI_MOD))
MULTUS_MOD := gopkg.in/k8snetworkplumbingwg/multus-cni.v4
MULTUS_VER := $(call modver,test/tools/multus/go.mod,$(MULTUS_MOD))
KUBEVIRT_MOD := kubevirt.io/kubevirt
KUBEVIRT_VER := $(call modver,test/tools/kubevirt/go.mod,$(KUBEVIRT_MOD))
DRANET_MOD := sigs.k8s.io/dranet
DRANET_VER := $(call modver,test/tools/dranet/go.mod,$(DRANET_MOD))
HELM_MOD := helm.sh/helm/v4
HELM_VER := $(call modver,test/tools/helm/go.mod,$(HELM_MOD))
COREDNS_VER := $(call modver,test/tools/coredns/go.mod,github.com/coredns/coredns)
VULN_VER := $(call modver,test/tools/vulncheck/go.mod,golang.org/x/vuln)

CNI_BIN  := $(TOOLS)/cniplugins-$(CNI_VER)/bin
# The tests of ./test/kube start these four, and name what builds them if they are not there.
export ETCD := $(TOOLS)/etcd-$(ETCD_VER)/bin/etcd
export KUBE_APISERVER := $(TOOLS)/kubernetes-$(KUBE_VER)/bin/kube-apiserver
export KUBE_PROXY := $(TOOLS)/kubernetes-$(KUBE_VER)/bin/kube-proxy
export KUBECTL := $(TOOLS)/kubernetes-$(KUBE_VER)/bin/kubectl
# The tests of test/kube/announcers start the programs of MetalLB.
export METALLB_BIN := $(TOOLS)/metallb-$(METALLB_VER)/bin
# The tests of a move from Flannel start its daemon and its CNI plugin.
export FLANNEL_BIN := $(TOOLS)/flannel-$(FLANNEL_VER)/bin
# test/kube/kubelet makes an image of these programs, and runs Multus's own manifests.
export MULTUS_BIN := $(TOOLS)/multus-$(MULTUS_VER)/bin
# test/conformance/kubevirt starts KubeVirt's programs. virt-manifests is ours, so its text is part of its version.
export VIRT_API := $(TOOLS)/kubevirt-$(KUBEVIRT_VER)/bin/virt-api
export VIRT_CONTROLLER := $(TOOLS)/kubevirt-$(KUBEVIRT_VER)/bin/virt-controller
export VIRT_MANIFESTS := $(TOOLS)/kubevirt-$(KUBEVIRT_VER)/bin/virt-manifests-$(firstword $(shell cksum test/tools/kubevirt/main.go))
# test/kube/kubelet runs DRANET, and test/kube/dranet its webhook client. That program is ours, so its text is part of its version.
export DRANET_BIN := $(TOOLS)/dranet-$(DRANET_VER)/bin
export DRANET_CLIENT := $(DRANET_BIN)/dranet-client-$(firstword $(shell cksum test/tools/dranet/main.go))
# Only test/kube/kubelet starts these. The other tests take Debian's containerd.
export KUBELET := $(TOOLS)/kubernetes-$(KUBE_VER)/bin/kubelet
export CONTAINERD_BIN := $(TOOLS)/containerd-$(CTRD_VER)/bin
# The tests of manifests/monitoring run this one. It is ours, so its text is part of its version.
export PROMRULES := $(TOOLS)/promrules-$(PROM_VER)-$(firstword $(shell cksum test/tools/promrules/main.go))/bin/promrules
# The kernel of test/kernel/vm: Debian's current one at the first run.
export ALLOD_KERNEL := $(TOOLS)/kernel-$(firstword $(shell cksum test/kernel/fetch.sh))
VM := $(TOOLS)/vm
# test/kube/whereabouts and test/bench run this plugin.
export WHEREABOUTS := $(TOOLS)/whereabouts-$(WHERE_VER)/bin/whereabouts
# test/kube/upgrade starts from the released version: its manifests, and its programs in bin.
RELEASED := 791aff3
export ALLOD_RELEASED := $(TOOLS)/allod-$(RELEASED)
# test/kube/kubelet upgrades from the files of the first release that has a chart.
CHART_RELEASED := 186699b
export ALLOD_RELEASED_CHART := $(TOOLS)/allod-$(CHART_RELEASED)/bin/release-native
# The tests of the chart render and install it with this one.
export HELM := $(TOOLS)/helm-$(HELM_VER)/bin/helm
# Only test/conformance/kubernetes and `make kubelet-test` run these. The suite and CoreDNS have a main file of ours, whose text is part of their version.
export KUBE_BIN := $(TOOLS)/kubernetes-$(KUBE_VER)/bin
export KUBE_E2E := $(KUBE_BIN)/e2e-$(firstword $(shell cksum test/tools/kubernetes/suite/suite_test.go)).test
export COREDNS := $(TOOLS)/coredns-$(COREDNS_VER)-$(firstword $(shell cksum test/tools/coredns/main.go))/bin/coredns
LINT     := $(TOOLS)/golangci-lint-$(LINT_VER)/bin/golangci-lint
FUMPT    := $(TOOLS)/gofumpt-$(FUMPT_VER)/bin/gofumpt
VULNCHECK := $(TOOLS)/govulncheck-$(VULN_VER)/bin/govulncheck
CRDGEN   := $(TOOLS)/controller-gen-$(CRDGEN_VER)/bin/controller-gen
# The reference plugins are those that test/tools/cniplugins/tools.go imports.
CNI_PKGS := $(shell sed -n 's/^\t_ "\(.*\)"$$/\1/p' test/tools/cniplugins/tools.go)
# A release has three of them. By "+allod", `allod-agent install` knows the copies that it may update.
BUNDLED_PKGS    := $(filter %/ptp %/portmap %/loopback,$(CNI_PKGS))
BUNDLED_LDFLAGS := -s -w -X $(CNI_MOD)/pkg/utils/buildversion.BuildVersion=$(CNI_VER)+allod
# The image also has kube-network-policies, which enforces NetworkPolicies. A module of its own pins it.
ENFORCER_DIR := install/enforcer
ENFORCER_PKG := sigs.k8s.io/kube-network-policies/cmd/kube-network-policies/standard

# Tests and the demo find the reference CNI plugins through CNI_PATH.
# They fail, and name `make cni-plugins`, if it is not set or the folder is not there.
export CNI_PATH := $(CNI_BIN)
# What `make build` made; tests that are run without make build their own.
export ALLOD_BIN := $(abspath $(BIN))
# What `make release-native` made: a release for this machine's architecture, and the name of its image.
NATIVE_VERSION := v0.0.0-test
export ALLOD_RELEASE := $(ALLOD_BIN)/release-native
export ALLOD_RELEASE_IMAGE := allod.test/allod:$(NATIVE_VERSION)

# The release program is a module of its own.
RELEASE_DIR := install/release
ARCHES      := amd64 arm64
# The systems of kubectl-allod.
PLUGIN_SYSTEMS := linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
RELEASE_OUT := $(BIN)/release
# The time of all files in a release is that of the last commit.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null)
# $(call quote,text): one word for the shell.
quote = '$(subst ','\'',$(1))'

SUMMARY  := $(TOOLS)/test-summary
TIER     := go run ./test/tier -summary $(SUMMARY)
KERNEL_TIER := $(TIER) -name kernel -race=false -exec $(VM)
# RUN=regexp selects tests and specs by name. Neither make nor the shell may expand the pattern.
unexport RUN
SELECT   := $(if $(value RUN),-list -run '$(subst ','\'',$(value RUN))')
FUZZTIME ?= 20s
CHECKS   ?= 10000
COUNT    ?= 5
ROUNDS   ?= 10
WRITES   ?= 100
SOAK     ?= 60s
# Packages whose tests make network namespaces, those that start an API server, and every
# other one but test/arch. The packages that need a kubelet, the released version, a whole
# release or the virtual machine are in none of them, nor are those of `make conformance`
# and `make bench-scale`.
KERNEL_PKGS = $$(go list ./test/kernel/... | grep -v '/vm$$')
HOST_PKGS   = go list ./... | grep -v -P '/kubelet$$|/upgrade$$|/test/release$$|/test/bench/scale$$|/test/conformance/|/test/kernel/(?!vm$$)'
NETNS_PKGS := ./test/netns/... ./test/fixture/... ./test/cri/...
# The longest packages start first, so that no core is idle at the end.
KUBE_PKGS   = $(addprefix ./test/kube/,movein node network whereabouts ctl sticky) $$(go list ./test/kube/... ./test/bench/... | grep -v -E '/(kubelet|upgrade|scale)$$')
UNIT_PKGS   = $$($(HOST_PKGS) | grep -v -x -F -f <(go list $(NETNS_PKGS) $(KUBE_PKGS) ./test/arch))

# One lost download must not end a run.
APT := apt-get -o Acquire::Retries=3

# $(call need,command that proves it is there,Debian packages)
define need
@$(1) >/dev/null 2>&1 || { \
  if [ "$$(id -u)" != 0 ]; then echo "missing Debian packages: run 'sudo apt-get install -y $(2)', then this again" >&2; exit 1; fi; \
  export DEBIAN_FRONTEND=noninteractive; \
  $(APT) update -q </dev/null && $(APT) install -q -y --no-install-recommends $(2) </dev/null; }
endef
# The race detector needs a C compiler and libc's headers.
need-cc = $(call need,gcc -E -include stdlib.h -x c /dev/null,gcc libc6-dev)
# Tests build networks with these programs. Allod itself needs none of them.
need-net = $(call need,PATH=$$PATH:/usr/sbin:/sbin hash ip nft iptables-nft ethtool conntrack,iproute2 nftables iptables ethtool conntrack)

# A container runtime for the tests, which start it themselves: the package must not.
define need-containerd
@containerd --version >/dev/null 2>&1 && runc --version >/dev/null 2>&1 || { \
  [ "$$(id -u)" = 0 ] || { echo "missing Debian packages: run 'sudo apt-get install -y containerd runc', then this again" >&2; exit 1; }; \
  policy=/usr/sbin/policy-rc.d; \
  if [ ! -e $$policy ]; then trap 'rm -f $$policy' EXIT; printf '#!/bin/sh\nexit 101\n' >$$policy; chmod +x $$policy; fi; \
  export DEBIAN_FRONTEND=noninteractive; \
  $(APT) update -q </dev/null && $(APT) install -q -y --no-install-recommends containerd runc </dev/null; }
endef

# $(call build-once,module folder or flags for go,package,ldflags[,test]): into a
# temporary file beside the target, then one rename: a target is whole or absent.
define build-once
@mkdir -p $(@D)
@echo "building $(@F) (once; kept in $(patsubst $(ROOT)/%,%,$(@D)))"
@tmp=$@.$$$$ && trap 'rm -f "$$tmp"' EXIT && \
  go $(or $(4),build) $(1) -ldflags "-s -w $(3)" -o "$$tmp" $(2) && mv "$$tmp" $@
endef

# $(call crdgen,folder for deep copies,folder for CRDs): from the types and markers of v1alpha1.
API_DIR := ipam/datastore/v1alpha1
CRD_DIR := manifests/crds
crdgen = $(CRDGEN) object:headerFile=<(echo "// SPDX-License-Identifier: Apache-2.0") crd paths=./$(API_DIR) output:object:dir=$(1) output:crd:dir=$(2)

# $(call release-run,package): runs a program of the release's module.
release-run = go run -C $(RELEASE_DIR) $(1)

##@ Build

.PHONY: help
help: ## list the targets (default)
	@awk 'BEGIN { FS = ":.*## " } /^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  %-22s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

.PHONY: build
build: ## bin/allod (CNI IPAM plugin), bin/allod-agent, the reference plugins ptp, portmap and loopback, and kube-network-policies; all static
	@mkdir -p $(BIN)
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/allod ./cni/allod
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/allod-agent ./agent/allod-agent
	go build -C test/tools/cniplugins -ldflags "$(BUNDLED_LDFLAGS)" -o $(abspath $(BIN))/ $(BUNDLED_PKGS)
	go build -C $(ENFORCER_DIR) -ldflags "-s -w" -o $(abspath $(BIN))/kube-network-policies $(ENFORCER_PKG)

.PHONY: kubectl-allod
kubectl-allod: ## bin/kubectl-allod, the plugin for kubectl; GOOS and GOARCH select another system
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/ ./agent/kubectl-allod

# The binaries stay beside the release, so that Go need not link unchanged ones again. After a failure
# they go: Go takes a binary that a killed run has cut short for up to date.
.PHONY: release
release: ## all files of a release in bin/release: VERSION=v0.1.0 [IMAGE=registry.example.com/allod] (docs/design/release.md)
	@$(call release-run,./check) $(call quote,$(VERSION)) $(call quote,$(IMAGE))
	@[[ $(call quote,$(SOURCE_DATE_EPOCH)) =~ ^[1-9][0-9]{0,9}$$ ]] && [ $(call quote,$(SOURCE_DATE_EPOCH)) -lt 4294967296 ] || \
	  { echo "release: the time of the files is unknown or after 2106: build in a git clone, or set SOURCE_DATE_EPOCH to seconds since 1970" >&2; exit 1; }
	@for arch in $(ARCHES); do \
	  GOOS=linux GOARCH=$$arch GOAMD64=v1 GOARM64=v8.0 $(MAKE) --no-print-directory build BIN=$(RELEASE_OUT)-binaries/$$arch; \
	done
	@for system in $(PLUGIN_SYSTEMS); do \
	  GOOS=$${system%/*} GOARCH=$${system#*/} GOAMD64=v1 GOARM64=v8.0 $(MAKE) --no-print-directory kubectl-allod BIN=$(RELEASE_OUT)-binaries/$$system; \
	done
	@rm -rf $(RELEASE_OUT)
	@$(call release-run,.) -version $(VERSION) -image $(call quote,$(IMAGE)) -time $(SOURCE_DATE_EPOCH) -arch '$(ARCHES)' \
	  -plugin-systems '$(PLUGIN_SYSTEMS)' -download-url $(call quote,$(DOWNLOAD_URL)) \
	  -root $(ROOT) -binaries $(abspath $(RELEASE_OUT))-binaries -out $(abspath $(RELEASE_OUT)) || \
	  { rm -rf $(RELEASE_OUT)-binaries; exit 1; }

.PHONY: release-native
release-native: ## a release for this machine's architecture in bin/release-native, for the tests
	@$(MAKE) --no-print-directory release VERSION=$(NATIVE_VERSION) IMAGE=$(ALLOD_RELEASE_IMAGE) ARCHES=$$(go env GOHOSTARCH) \
	  PLUGIN_SYSTEMS=linux/$$(go env GOHOSTARCH) RELEASE_OUT=$(ALLOD_RELEASE) SOURCE_DATE_EPOCH=$(or $(SOURCE_DATE_EPOCH),1)

.PHONY: demo
demo: build $(CNI_BIN)/ptp ## containers on one host get addresses, reach each other and release them (root); must fail with PLANT=1 (a leftover)
	go run ./test/demo

.PHONY: demo-cluster
demo-cluster: build $(CNI_BIN)/ptp etcd kube-apiserver ## pods on two nodes reach each other and the outside (root); must fail with PLANT=1 or NO_AGENT=1
	$(need-net)
	go run ./test/demo/cluster

.PHONY: generate
generate: $(CRDGEN) ## rewrite what is generated: deep copies, manifests/crds, the dependency lists
	$(call crdgen,$(API_DIR),$(CRD_DIR))
	go test ./test/arch -run '^TestDependencyLists$$' -update

.PHONY: fmt
fmt: $(FUMPT) ## format the Go files
	$(FUMPT) -w .

.PHONY: clean
clean: ## remove build output; .tools stays (rm -r .tools to build the tools again)
	rm -rf $(BIN) $(SUMMARY)

##@ Test

# $(call run-tiers,steps,tiers): stops at the first step that fails, but runs all tiers. Ends with the
# flaky tests, and with counts and minutes by tier.
define run-tiers
@mkdir -p $(TOOLS) && rm -f $(SUMMARY)
@for step in $(1); do \
  start=$$(date +%s); \
  $(MAKE) --no-print-directory $$step; \
  printf '{"name":"%s","seconds":%d}\n' $$step $$(( $$(date +%s) - start )) >> $(SUMMARY); \
done
@rc=0; \
for tier in $(2); do $(MAKE) --no-print-directory $$tier || rc=1; done; \
go run ./test/tier -table $(SUMMARY) || rc=1; \
exit $$rc
endef

.PHONY: test
test: ## all that needs no Kubernetes program: verify, lint, licences, arch, and the tiers unit, fault and netns (root)
	$(call run-tiers,verify lint licences,arch test-unit test-fault test-netns)

.PHONY: test-cluster
test-cluster: ## the tiers with an API server, a kubelet or QEMU: release, kube, kubelet, kernel (root)
	$(call run-tiers,tools,test-release test-kube test-kubelet test-kernel)

.PHONY: test-unit
test-unit: promrules ## every test that no other tier runs
	$(need-cc)
	@$(TIER) -name unit -skip Fault $(UNIT_PKGS)

.PHONY: test-release
test-release: release-native helm kubectl ## the release program, the files that it makes, and the chart with the real Helm; RUN=regexp selects
	$(need-cc)
	@go run -exec 'env -C $(RELEASE_DIR)' ./test/tier -summary $(SUMMARY) -name release -count=1 $(SELECT) ./...

# These tests choose the order of all store calls themselves, so the race detector has little to find and
# makes them many times slower. `make nightly` runs them with it.
.PHONY: test-fault
test-fault: ## the library against every fault at every write (tests named *Fault*)
	@$(TIER) -name fault -race=false -run Fault ./ipam/...

# A new embedded store records the IPs in every network namespace of the machine, also those of another package's
# tests. So the packages take turns.
.PHONY: test-netns
test-netns: build cni-plugins ## the built plugin under the reference plugins in network namespaces, and a real containerd; RUN=regexp selects (root)
	$(need-cc)
	$(need-net)
	$(need-containerd)
	@[ "$$(id -u)" = 0 ] || { echo "test-netns makes network namespaces: run it as root" >&2; exit 1; }
	@$(TIER) -name netns -serial $(SELECT) $(NETNS_PKGS)

# These tests drive built programs, so the race detector would watch little but the tests themselves.
# `make nightly` runs them with it.
.PHONY: test-kube
test-kube: build cni-plugins etcd kube-apiserver kubectl kube-proxy metallb flannel whereabouts dranet-client ## CRDs, store, agents and the pod network on a real API server that the tests start; RUN=regexp selects (root)
	$(need-net)
	@[ "$$(id -u)" = 0 ] || { echo "test-kube makes network namespaces: run it as root" >&2; exit 1; }
	@$(TIER) -name kube -race=false $(SELECT) $(KUBE_PKGS)

.PHONY: test-kubelet
test-kubelet: release-native helm cni-plugins etcd kube-apiserver kubectl kubelet containerd multus build ## the short form of kubelet-test: a release from helm install to an empty cluster; thin and thick Multus; RUN=regexp selects (root)
	$(need-net)
	$(need-containerd)
	@$(TIER) -name kubelet -race=false $(or $(SELECT),-run '^(A release|Multus) ') ./test/kube/kubelet

.PHONY: test-kernel
test-kernel: build cni-plugins etcd kube-apiserver kube-proxy vm ## IPIP, WireGuard, changes of mode and NetworkPolicies in Debian's kernel under QEMU; RUN=regexp selects (root)
	@$(KERNEL_TIER) $(SELECT) $(KERNEL_PKGS)

.PHONY: arch
arch: ## import direction, forbidden calls, sizes, comments, dependency lists, size of bin/allod
	$(need-cc)
	@$(TIER) -name arch ./test/arch

.PHONY: verify
verify: $(FUMPT) $(CRDGEN) ## formatting, generated files, go.mod, dependency lists; changes nothing
	@bad=$$($(FUMPT) -l .); \
	  [ -z "$$bad" ] || { printf 'not formatted (make fmt):\n%s\n' "$$bad" >&2; exit 1; }
	@tmp=$$(mktemp -d) && trap 'rm -rf "$$tmp"' EXIT && $(call crdgen,$$tmp,$$tmp/crds) && \
	  diff -u $(API_DIR)/zz_generated.deepcopy.go $$tmp/zz_generated.deepcopy.go && diff -ru $(CRD_DIR) $$tmp/crds || \
	  { echo 'generated files are not up to date (make generate)' >&2; exit 1; }
	go mod tidy -diff
	go -C $(RELEASE_DIR) mod tidy -diff
	go -C $(ENFORCER_DIR) mod tidy -diff
	go test ./test/arch -run '^TestDependency'

.PHONY: lint
lint: $(LINT) ## golangci-lint with .golangci.yml, which includes all checks of go vet
	$(LINT) run --allow-serial-runners ./...
	cd $(RELEASE_DIR) && $(LINT) run --allow-serial-runners ./...

.PHONY: licences
licences: ## every dependency has a known and permitted licence
	@$(call release-run,./licences/check) $(ROOT)

.PHONY: vulncheck
vulncheck: $(VULNCHECK) ## known vulnerabilities that the binaries or the release program reach; needs the network, or VULNDB=file:///folder
	$(VULNCHECK) $(VULNDB:%=-db %) ./cni/allod ./agent/allod-agent ./agent/kubectl-allod
	$(VULNCHECK) $(VULNDB:%=-db %) -C test/tools/cniplugins $(BUNDLED_PKGS)
	$(VULNCHECK) $(VULNDB:%=-db %) -C $(ENFORCER_DIR) $(ENFORCER_PKG)
	$(VULNCHECK) $(VULNDB:%=-db %) -C $(RELEASE_DIR) ./...

.PHONY: fuzz
fuzz: ## each fuzz target for FUZZTIME (20s)
	@targets=$$(go test -list '^Fuzz' $(UNIT_PKGS) | awk '/^Fuzz/ { name[n++] = $$1; next } \
	  /^ok/ { for (i = 0; i < n; i++) print $$2, name[i]; n = 0; next } !/no test files/ { print > "/dev/stderr" }'); \
	[ -n "$$targets" ] || { echo "no fuzz target found" >&2; exit 1; }; \
	while read -r pkg name; do \
	  echo "== $$pkg $$name"; \
	  go test -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) "$$pkg" </dev/null; \
	done <<< "$$targets"

.PHONY: bench
bench: build cni-plugins etcd kube-apiserver whereabouts ## figures of the design, each against another of the same run: ROUNDS (10) of WRITES (100)
	go test ./test/bench -count=1 -v -timeout 60m -long -rounds=$(ROUNDS) -writes=$(WRITES)

.PHONY: bench-scale
bench-scale: build cni-plugins etcd kube-apiserver ## the cost of agent, collector and commands at two sizes of a cluster; RUN=regexp selects, SCALE has flags, MEASURE=DIR has other programs (root)
	$(need-net)
	PATH=$$PATH:/usr/sbin:/sbin ALLOD_BIN=$(abspath $(or $(MEASURE),$(BIN))) \
	  go test -C test/bench/scale -count=1 -v -timeout 0 -run $(call quote,$(value RUN)) $(SCALE)

.PHONY: soak
soak: build cni-plugins etcd kube-apiserver ## all CNI verbs at random for SOAK (60s) while agents and API server are killed; ALLOD_SEED repeats (root)
	go test ./agent/node -run '^TestAtRandom$$' -count=1 -v -timeout 0 -random=$(SOAK)
	go test ./test/kube/node -run '^TestAgentSoak$$' -count=1 -v -timeout 0 -soak=$(SOAK)

.PHONY: kubelet-test
kubelet-test: build release-native released-chart helm cni-plugins etcd kube-apiserver kubectl kubelet containerd multus flannel dranet $(KUBE_BIN)/kube-controller-manager $(KUBE_BIN)/kube-scheduler ## the manifests on nodes with a real kubelet and containerd, which are killed; RUN=regexp selects (root)
	$(need-cc)
	$(need-net)
	$(need-containerd)
	@$(TIER) -name kubelet -timeout 60m $(SELECT) ./test/kube/kubelet

.PHONY: conformance
conformance: ## other projects' suites and heavy programs: conformance-kubernetes, conformance-kubevirt and conformance-dranet (root; docs/design/testing.md)
	@$(MAKE) --no-print-directory --keep-going conformance-kubernetes conformance-kubevirt conformance-dranet

.PHONY: conformance-kubernetes
conformance-kubernetes: release-native cni-plugins etcd kube-apiserver kubectl kubelet kube-proxy containerd metallb kube-e2e ## Kubernetes' own network specs on two nodes; GROUP=a,b and RUN=regexp select (root; docs/design/testing.md)
	$(need-net)
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash runc conntrack curl dig nc.openbsd wget,runc conntrack curl bind9-dnsutils netcat-openbsd wget)
	$(call need,hash busybox,busybox-static)
	@go test ./test/conformance/kubernetes
	@go build -o $(BIN)/conformance/kubernetes ./test/conformance/kubernetes
	@PATH=$$PATH:/usr/sbin:/sbin exec $(BIN)/conformance/kubernetes -logs $(BIN)/conformance/kubernetes-logs -group $(call quote,$(GROUP)) -run $(call quote,$(value RUN))

.PHONY: upgrade-test
upgrade-test: build released cni-plugins etcd kube-apiserver kubectl ## from the released version to this one and back, under load; RELEASED=186699b starts from that one; RUN=regexp selects (root)
	$(need-cc)
	$(need-net)
	@$(TIER) -name upgrade -timeout 60m -count=1 $(SELECT) ./test/kube/upgrade

.PHONY: record-release
record-release: build released cni-plugins etcd kube-apiserver kubectl helm ## write test/promises/testdata/COMMIT with the code of RELEASED=COMMIT (root)
	$(need-net)
	@[ "$(origin RELEASED)" = "command line" ] || { echo "no release is named: run 'make record-release RELEASED=COMMIT'" >&2; exit 1; }
	$(MAKE) --no-print-directory -C $(ALLOD_RELEASED) release-native
	go test -count=1 ./test/kube/upgrade -ginkgo.focus='Every kind of owner' -ginkgo.fail-on-empty -record $(RELEASED)
	go test -count=1 ./test/promises -run '^TestRecord$$' -record $(RELEASED)
	go test -C $(RELEASE_DIR) -count=1 ./chart -run '^TestReleasedValues$$' -record $(RELEASED)

.PHONY: release-test
release-test: ## `make release` twice gives the same bytes; the packages and podman on a host without systemctl; RUN=regexp selects (root)
	$(need-cc)
	$(need-net)
	@[ "$$(id -u)" = 0 ] || { echo "release-test makes a host in namespaces: run it as root" >&2; exit 1; }
	@apt-cache show podman >/dev/null 2>&1 || $(APT) update -q </dev/null
	@$(TIER) -name release-test -timeout 60m -count=1 $(SELECT) ./test/release

.PHONY: conformance-kubevirt
conformance-kubevirt: build cni-plugins etcd kube-apiserver kubevirt ## KubeVirt's real virt-controller starts, restarts, migrates and deletes VMs; RUN=regexp selects (root)
	$(need-cc)
	$(need-net)
	@$(TIER) -name kubevirt -timeout 30m -count=1 $(SELECT) ./test/conformance/kubevirt

.PHONY: conformance-dranet
conformance-dranet: build release-native helm cni-plugins etcd kube-apiserver kubectl kubelet containerd dranet $(KUBE_BIN)/kube-controller-manager $(KUBE_BIN)/kube-scheduler ## the real DRANET gives a pod an interface with an address from Allod (root)
	$(need-net)
	$(need-containerd)
	@$(TIER) -name dranet -race=false -timeout 30m -count=1 -run '^DRANET ' ./test/kube/kubelet

.PHONY: hammer
hammer: build etcd kube-apiserver ## 300 nodes of 30 pods come and go beside two collectors, the leading one killed twice (root)
	go test ./test/kube/collector -run '^TestHammer$$' -count=1 -v -timeout 0 -hammer.nodes=300 -hammer.pods=30

.PHONY: hammer-services
hammer-services: build etcd kube-apiserver kubectl ## 1,000 LoadBalancer Services beside two collectors, the leading one killed at its writes; ALLOD_SEED repeats
	@$(TIER) -name services -timeout 60m -count=1 ./test/kube/loadbalancer -exhaustive

.PHONY: hammer-recovery
hammer-recovery: build cni-plugins etcd kube-apiserver kubectl ## each kind of object is deleted, restored or created again under running pods; RUN=regexp selects, ALLOD_SEED repeats (root)
	$(need-net)
	@$(TIER) -name recovery -race=false -timeout 90m -count=1 $(SELECT) ./test/kube/recovery -exhaustive -ginkgo.timeout=90m

.PHONY: hammer-flannel
hammer-flannel: build cni-plugins etcd kube-apiserver kubectl flannel ## 5 nodes of 20 pods move from the real Flannel and back, killed after every write (root)
	$(need-net)
	@$(TIER) -name flannel -timeout 60m -count=1 ./test/kube/movein -exhaustive

.PHONY: hammer-whereabouts
hammer-whereabouts: build etcd kube-apiserver whereabouts ## 50 nodes of 30 pods move from the real whereabouts and back, while the command is killed (root)
	@$(TIER) -name whereabouts -timeout 60m -count=1 ./test/kube/whereabouts -exhaustive

.PHONY: hammer-dranet
hammer-dranet: build cni-plugins etcd kube-apiserver dranet-client ## 10,000 claims through a /24 with DRANET's webhook client, while agents are killed and releases are lost (root)
	$(need-net)
	@$(TIER) -name claims -race=false -timeout 60m -count=1 ./test/kube/dranet -exhaustive

.PHONY: nightly
nightly: verify lint build cni-plugins kube-apiserver kubectl kube-proxy etcd metallb flannel whereabouts dranet-client promrules vm ## long forms: COUNT (5) shuffled runs, CHECKS (10000) rapid checks, 5 min a fuzz target
	$(need-cc)
	$(need-net)
	@for dir in test/tools/*; do (cd $$dir && go mod tidy -diff); done
	@$(TIER) -name repeat -count=$(COUNT) -timeout 60m $$($(HOST_PKGS))
	@$(KERNEL_TIER) -count=$(COUNT) $(KERNEL_PKGS)
	@$(KERNEL_TIER) -count=1 ./test/kernel/policy -exhaustive
	@$(KERNEL_TIER) -count=1 -run "^ipam.probe " ./test/kernel/devices -long
	@$(TIER) -name timelines ./test/kube/kubevirt -exhaustive
	@pkgs=$$(go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' $$($(HOST_PKGS)) | awk '/pgregory.net\/rapid/ { print $$1 }'); \
	[ -n "$$pkgs" ] || { echo "no test uses rapid" >&2; exit 1; }; \
	$(TIER) -name rapid -timeout 60m $$pkgs -rapid.checks=$(CHECKS)
	@$(MAKE) --no-print-directory soak SOAK=10m
	@$(MAKE) --no-print-directory hammer hammer-services hammer-recovery hammer-flannel hammer-whereabouts hammer-dranet
	@$(MAKE) --no-print-directory bench-scale SCALE='-shrink=20 -samples=4 -churn=5s -idle=5s'
	@$(MAKE) --no-print-directory kubelet-test upgrade-test release-test conformance
	@$(MAKE) --no-print-directory upgrade-test RELEASED=186699b
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5m

##@ Tools (each built once)

.PHONY: tools
tools: cni-plugins etcd kube-apiserver kubectl kube-proxy metallb flannel whereabouts dranet-client multus helm kubelet containerd kernel ## all that `make test-cluster` runs beside our own binaries

.PHONY: cni-plugins
cni-plugins: $(addprefix $(CNI_BIN)/,$(notdir $(CNI_PKGS))) ## the reference CNI plugins, 25 s

.PHONY: etcd
etcd: $(ETCD) ## etcd for the API server, 1 min

.PHONY: kube-apiserver
kube-apiserver: $(KUBE_APISERVER) ## kube-apiserver, 6-10 min of two cores and 2.3 GiB

.PHONY: kubectl
kubectl: $(KUBECTL) ## kubectl, a minute after kube-apiserver

.PHONY: kube-proxy
kube-proxy: $(KUBE_PROXY) ## kube-proxy, half a minute after kube-apiserver

.PHONY: metallb
metallb: $(addprefix $(METALLB_BIN)/,speaker controller metallb-native.yaml) ## MetalLB's programs and manifest, 1.5 min after `make build`

.PHONY: flannel
flannel: $(addprefix $(FLANNEL_BIN)/,flanneld flannel bridge kube-flannel.yml) ## Flannel's daemon, CNI plugins and manifest, 2 min

.PHONY: multus
multus: $(addprefix $(MULTUS_BIN)/,multus multus-shim multus-daemon thin_entrypoint install_multus passthru-cni multus-daemonset.yml multus-daemonset-thick.yml) ## thin and thick Multus with their manifests, 2 min

.PHONY: kubevirt
kubevirt: $(VIRT_CONTROLLER) $(VIRT_API) $(VIRT_MANIFESTS) ## KubeVirt's virt-controller, virt-api and manifests, 4 min

.PHONY: dranet
dranet: $(DRANET_BIN)/dranet $(DRANET_BIN)/install.yaml ## DRANET and its manifest, 3 min

.PHONY: dranet-client
dranet-client: $(DRANET_CLIENT) ## calls a webhook with DRANET's client, 10 s after `make build`

.PHONY: kubelet
kubelet: $(KUBELET) ## the kubelet of the tests, 4 min of two cores

.PHONY: containerd
containerd: $(addprefix $(CONTAINERD_BIN)/,containerd containerd-shim-runc-v2 ctr) ## the container runtime of that kubelet, 2 min

.PHONY: kube-e2e
kube-e2e: $(addprefix $(KUBE_BIN)/,kube-controller-manager kube-scheduler ginkgo agnhost regression-issue-74839 localhost.crt localhost.key) $(KUBE_E2E) $(COREDNS) ## Kubernetes' network specs and what else they need, 5 min after the kubelet

.PHONY: promrules
promrules: $(PROMRULES) ## evaluates alerts with the engine of Prometheus, 1 min

.PHONY: helm
helm: $(HELM) ## Helm, for the tests of the chart, 2 min

.PHONY: whereabouts
whereabouts: $(WHEREABOUTS) ## the IPAM plugin from which the tests move, and with which `make bench` compares ours, 2 min

.PHONY: released
released: $(ALLOD_RELEASED)/bin/allod-agent ## manifests and programs of the released version, from the history of this repository, 1 min

.PHONY: released-chart
released-chart: $(ALLOD_RELEASED_CHART)/SHA256SUMS ## chart and image of the released version, 2 min

$(ALLOD_RELEASED_CHART)/SHA256SUMS:
	$(MAKE) --no-print-directory released RELEASED=$(CHART_RELEASED)
	$(MAKE) --no-print-directory -C $(TOOLS)/allod-$(CHART_RELEASED) release-native BIN=bin

.PHONY: kernel
kernel: $(ALLOD_KERNEL)/vmlinuz ## Debian's cloud kernel for `make test-kernel`, a download of 30 MB

.PHONY: vm
vm: kernel ## .tools/vm, which runs a program in that kernel
	$(need-net)
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash qemu-system-x86_64 wg modprobe,qemu-system-x86 wireguard-tools kmod)
	go build -ldflags "-s -w" -o $(VM) ./test/kernel/vm

$(ALLOD_KERNEL)/vmlinuz:
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash depmod,kmod)
	test/kernel/fetch.sh $(@D) </dev/null

$(ALLOD_RELEASED)/bin/allod-agent:
	@git cat-file -e $(RELEASED) 2>/dev/null || { echo "this clone lacks the commit $(RELEASED): run 'git fetch --unshallow'" >&2; exit 1; }
	@mkdir -p $(TOOLS) && src=$$(mktemp -d $(ALLOD_RELEASED).XXXXXX) && trap 'rm -rf "$$src"' EXIT && \
	  git archive $(RELEASED) | tar -x -C $$src && $(MAKE) --no-print-directory -C $$src build BIN=bin VERSION=$(RELEASED) && \
	  rm -rf $(ALLOD_RELEASED) && mv $$src $(ALLOD_RELEASED)

$(CNI_BIN)/%:
	$(call build-once,-C test/tools/cniplugins,$(filter %/$*,$(CNI_PKGS)),-X $(CNI_MOD)/pkg/utils/buildversion.BuildVersion=$(CNI_VER))

$(CONTAINERD_BIN)/%:
	$(call build-once,-C test/tools/containerd,$(CTRD_MOD)/cmd/$*,-X $(CTRD_MOD)/version.Version=$(CTRD_VER))

$(ETCD):
	$(call build-once,-C test/tools/etcd,go.etcd.io/etcd/server/v3)

$(HELM):
	$(call build-once,-C test/tools/helm,$(HELM_MOD)/cmd/helm,-X $(HELM_MOD)/internal/version.version=$(HELM_VER))

$(PROMRULES):
	$(call build-once,-C test/tools/promrules,.)

# Its CRDs lie beside it.
$(WHEREABOUTS):
	@dir=$$(cd test/tools/whereabouts && go mod download && go list -m -f '{{.Dir}}' $(WHERE_MOD)) && \
	  mkdir -p $(@D)/../crds && install -m 644 $$dir/doc/crds/whereabouts.*.yaml $(@D)/../crds
	$(call build-once,-C test/tools/whereabouts,$(WHERE_MOD)/cmd)

$(METALLB_BIN)/metallb-native.yaml:
	@dir=$$(cd test/tools/metallb && go mod download $(METALLB_MOD) && go list -m -f '{{.Dir}}' $(METALLB_MOD)) && \
	  install -D -m 644 $$dir/config/manifests/$(@F) $@

$(METALLB_BIN)/%:
	$(call build-once,-C test/tools/metallb,$(METALLB_MOD)/$*)

$(MULTUS_BIN)/%.yml:
	@dir=$$(cd test/tools/multus && go mod download $(MULTUS_MOD) && go list -m -f '{{.Dir}}' $(MULTUS_MOD)) && \
	  install -D -m 644 $$dir/deployments/$(@F) $@

$(MULTUS_BIN)/%:
	$(call build-once,-C test/tools/multus,$(MULTUS_MOD)/cmd/$*)

$(VIRT_API) $(VIRT_CONTROLLER):
	$(call build-once,-C test/tools/kubevirt,$(KUBEVIRT_MOD)/cmd/$(@F))

$(VIRT_MANIFESTS):
	$(call build-once,-C test/tools/kubevirt,.)

$(DRANET_BIN)/install.yaml:
	@dir=$$(cd test/tools/dranet && go mod download $(DRANET_MOD) && go list -m -f '{{.Dir}}' $(DRANET_MOD)) && \
	  install -D -m 644 $$dir/$(@F) $@

$(DRANET_BIN)/dranet:
	$(call build-once,-C test/tools/dranet,$(DRANET_MOD)/cmd/dranet)

$(DRANET_CLIENT):
	$(call build-once,-C test/tools/dranet,.)

flannel-dir = $$(cd test/tools/flannel && go mod download $(FLANNEL_MOD) && go list -m -f '{{.Dir}}' $(FLANNEL_MOD))

$(FLANNEL_BIN)/kube-flannel.yml:
	@dir=$(flannel-dir) && install -D -m 644 $$dir/Documentation/$(@F) $@

$(FLANNEL_BIN)/flannel $(FLANNEL_BIN)/bridge:
	$(call build-once,-C test/tools/flannelcni,$(CNI_MOD)/plugins/$(if $(filter bridge,$(@F)),main,meta)/$(@F),-X $(CNI_MOD)/pkg/utils/buildversion.BuildVersion=$(FLANNEL_CNI_VER))

# Built from a copy without two backends: see test/tools/flannel/tools.go.
$(FLANNEL_BIN)/flanneld:
	@mkdir -p $(@D)
	@echo "building $(@F) (once; kept in $(patsubst $(ROOT)/%,%,$(@D)))"
	@dir=$(flannel-dir) && src=$$(mktemp -d) && tmp=$@.$$$$ && trap 'rm -rf "$$src" "$$tmp"' EXIT && \
	  cp -r --no-preserve=mode $$dir/. $$src && sed -i -E '/pkg\/backend\/(tencentvpc|udp)"/d' $$src/main.go && \
	  go build -C $$src -ldflags "-s -w -X $(FLANNEL_MOD)/pkg/version.Version=$(FLANNEL_VER)" -o "$$tmp" . && \
	  mv "$$tmp" $@

# Without these they call themselves v0.0.0-master, and the API server refuses clients by version.
KUBE_V := -X k8s.io/component-base/version
KUBE_N := $(subst ., ,$(patsubst v%,%,$(KUBE_VER)))
KUBE_LDFLAGS := $(KUBE_V).gitVersion=$(KUBE_VER) $(KUBE_V).gitMajor=$(word 1,$(KUBE_N)) $(KUBE_V).gitMinor=$(word 2,$(KUBE_N)) \
  $(KUBE_V).gitTreeState=clean $(KUBE_V).buildDate=2026-01-01T00:00:00Z
$(KUBE_APISERVER) $(KUBE_PROXY) $(KUBECTL) $(KUBELET) $(KUBE_BIN)/kube-controller-manager $(KUBE_BIN)/kube-scheduler:
	$(call build-once,-C test/tools/kubernetes -p 2,k8s.io/kubernetes/cmd/$(@F),$(KUBE_LDFLAGS))

$(KUBE_E2E):
	$(call build-once,-C test/tools/kubernetes -p 2 -c -vet=off,./suite,$(KUBE_LDFLAGS),test)

$(KUBE_BIN)/ginkgo:
	$(call build-once,-C test/tools/kubernetes,github.com/onsi/ginkgo/v2/ginkgo)

$(KUBE_BIN)/agnhost $(KUBE_BIN)/regression-issue-74839:
	$(call build-once,-C test/tools/kubernetes -p 2,k8s.io/kubernetes/test/images/$(@F))

# agnhost serves HTTPS with this certificate.
$(KUBE_BIN)/localhost.crt $(KUBE_BIN)/localhost.key:
	@dir=$$(cd test/tools/kubernetes && go mod download k8s.io/kubernetes && go list -m -f '{{.Dir}}' k8s.io/kubernetes) && \
	  install -D -m 644 $$dir/test/images/agnhost/porter/$(@F) $@

$(COREDNS):
	$(call build-once,-C test/tools/coredns,.)

$(LINT):
	$(call build-once,-modfile=go.tools.mod,github.com/golangci/golangci-lint/v2/cmd/golangci-lint,-X main.version=$(LINT_VER))

$(VULNCHECK):
	$(call build-once,-C test/tools/vulncheck,golang.org/x/vuln/cmd/govulncheck)

$(FUMPT):
	$(call build-once,-modfile=go.tools.mod,mvdan.cc/gofumpt)

# It writes its version into the CRDs. A module of its own: it cannot share one with golangci-lint.
$(CRDGEN):
	$(call build-once,-C test/tools/controllergen,sigs.k8s.io/controller-tools/cmd/controller-gen,-X sigs.k8s.io/controller-tools/pkg/version.version=$(CRDGEN_VER))
