# The programs of other projects that the tests and the linters use.
#
# Each program has a variable, such as KUBE_APISERVER, and is the first of:
#   1. what that variable names, in the environment or on the command line;
#   2. the copy in the cache, which lies outside the clone;
#   3. the package of conda-forge, if there is one and micromamba is installed (MICROMAMBA= turns this off);
#   4. a build from the source that test/tools pins.
# A path in the cache contains the version, so a program that is there is never out of date.

TOOLS := $(abspath $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/allod)
ifneq ($(words $(TOOLS)),1)
$(error the path of the cache has a space, which make cannot handle: set XDG_CACHE_HOME to a directory without one)
endif
MICROMAMBA ?= $(shell command -v micromamba)

# The versions that are taken from conda-forge. Its Kubernetes is older than the pinned one.
CONDA_KUBE_VER := 1.34.3
CONDA_HELM_VER := 4.2.0
CONDA_LINT_VER := 2.12.2
CONDA_PROM_VER := 2.34.0

# KUBERNETES=pinned takes no Kubernetes from conda-forge. So CI tests one version, and these targets another.
ifneq ($(filter test-all conformance kube-e2e nightly,$(MAKECMDGOALS)),)
override export KUBERNETES := pinned
endif
ifneq ($(filter-out pinned,$(KUBERNETES)),)
$(error KUBERNETES=$(KUBERNETES) is unknown: set it to "pinned", or leave it empty)
endif

# The pinned versions are written in one place, the module files.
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
CRIO_MOD := github.com/cri-o/cri-o
CRIO_VER := $(call modver,test/tools/crio/go.mod,$(CRIO_MOD))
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
CILIUM_MOD := github.com/cilium/cilium
CILIUM_VER := $(call modver,test/tools/cilium/go.mod,$(CILIUM_MOD))
HELM_MOD := helm.sh/helm/v4
HELM_VER := $(call modver,test/tools/helm/go.mod,$(HELM_MOD))
COREDNS_VER := $(call modver,test/tools/coredns/go.mod,github.com/coredns/coredns)
ACTIONLINT_VER := $(call modver,test/tools/actionlint/go.mod,github.com/rhysd/actionlint)
VULN_VER := $(call modver,test/tools/vulncheck/go.mod,golang.org/x/vuln)

# The directories in the cache. Where a program has a main file of ours, the text of that file is part of its version.
sum = $(firstword $(shell cat $(1) | cksum))
CONDA_KUBE     := $(TOOLS)/conda-kubernetes-$(CONDA_KUBE_VER)/bin
CONDA_HELM     := $(TOOLS)/conda-helm-$(CONDA_HELM_VER)/bin
CONDA_LINT     := $(TOOLS)/conda-golangci-lint-$(CONDA_LINT_VER)/bin
CONDA_PROM     := $(TOOLS)/conda-prometheus-$(CONDA_PROM_VER)/bin
BUILD_BASE_DIR := $(TOOLS)/build-base-$(call sum,test/release/base.sh)
CILIUM_DIR     := $(TOOLS)/cilium-$(CILIUM_VER)/bin
CNI_DIR        := $(TOOLS)/cniplugins-$(CNI_VER)/bin
CONTAINERD_DIR := $(TOOLS)/containerd-$(CTRD_VER)/bin
COREDNS_DIR    := $(TOOLS)/coredns-$(COREDNS_VER)-$(call sum,test/tools/coredns/main.go)/bin
CRIO_DIR       := $(TOOLS)/crio-$(CRIO_VER)/bin
DRANET_DIR     := $(TOOLS)/dranet-$(DRANET_VER)/bin
ETCD_DIR       := $(TOOLS)/etcd-$(ETCD_VER)/bin
FLANNEL_DIR    := $(TOOLS)/flannel-$(FLANNEL_VER)/bin
HELM_DIR       := $(TOOLS)/helm-$(HELM_VER)/bin
KERNEL_DIR     := $(TOOLS)/kernel-$(call sum,test/kernel/fetch.sh)
KUBE_DIR       := $(TOOLS)/kubernetes-$(KUBE_VER)/bin
KUBEVIRT_DIR   := $(TOOLS)/kubevirt-$(KUBEVIRT_VER)-$(call sum,test/tools/kubevirt/programs.sh)
VIRT_LAYER_DIR := $(KUBEVIRT_DIR)-layers-$(call sum,test/tools/kubevirt/layers.sh test/tools/kubevirt/guest/*)
LINT_DIR       := $(TOOLS)/golangci-lint-$(LINT_VER)/bin
METALLB_DIR    := $(TOOLS)/metallb-$(METALLB_VER)/bin
MULTUS_DIR     := $(TOOLS)/multus-$(MULTUS_VER)/bin
PROMRULES_DIR  := $(TOOLS)/promrules-$(PROM_VER)-$(call sum,test/tools/promrules/main.go)/bin
WHERE_DIR      := $(TOOLS)/whereabouts-$(WHERE_VER)/bin

# $(call choose,program,directory from conda-forge,directory from source): the directory from which to take the program.
choose = $(if $(wildcard $(2)/$(1)),$(2),$(if $(wildcard $(3)/$(1)),$(3),$(if $(MICROMAMBA),$(2),$(3))))
# $(call locate,value of a variable): its absolute path. A bare name is looked up in PATH.
locate = $(abspath $(if $(findstring /,$(1)),$(patsubst ~/%,$(HOME)/%,$(1)),$(or $(shell command -v '$(1)'),$(1))))
# $(call program,variable,default): exports the variable to the tests.
program = $(eval override $(1) := $(if $($(1)),$(call locate,$($(1))),$(2)))$(eval export $(1))

# The programs of Kubernetes come from one directory, so that they have one version.
$(call program,KUBE_BIN,$(if $(KUBERNETES),$(KUBE_DIR),$(call choose,kube-apiserver,$(CONDA_KUBE),$(KUBE_DIR))))
$(call program,KUBE_APISERVER,$(KUBE_BIN)/kube-apiserver)
$(call program,KUBE_PROXY,$(KUBE_BIN)/kube-proxy)
$(call program,KUBECTL,$(KUBE_BIN)/kubectl)
$(call program,KUBELET,$(KUBE_BIN)/kubelet)
$(call program,KUBE_E2E,$(KUBE_DIR)/e2e-$(call sum,test/tools/kubernetes/suite/suite_test.go).test)
$(call program,HELM,$(call choose,helm,$(CONDA_HELM),$(HELM_DIR))/helm)
$(call program,GOLANGCI_LINT,$(call choose,golangci-lint,$(CONDA_LINT),$(LINT_DIR))/golangci-lint)
$(call program,ALLOD_KERNEL,$(KERNEL_DIR))
$(call program,BUILD_BASE,$(BUILD_BASE_DIR)/base.tar)
$(call program,CILIUM_BIN,$(CILIUM_DIR))
$(call program,CNI_BIN,$(CNI_DIR))
$(call program,CONTAINERD_BIN,$(CONTAINERD_DIR))
$(call program,COREDNS,$(COREDNS_DIR)/coredns)
$(call program,CRIO_BIN,$(CRIO_DIR))
$(call program,DRANET_BIN,$(DRANET_DIR))
$(call program,DRANET_CLIENT,$(DRANET_DIR)/dranet-client-$(call sum,test/tools/dranet/main.go))
$(call program,ETCD,$(ETCD_DIR)/etcd)
$(call program,FLANNEL_BIN,$(FLANNEL_DIR))
$(call program,KUBEVIRT,$(KUBEVIRT_DIR))
$(call program,KUBEVIRT_LAYERS,$(VIRT_LAYER_DIR))
$(call program,METALLB_BIN,$(METALLB_DIR))
$(call program,MULTUS_BIN,$(MULTUS_DIR))
$(call program,PROMETHEUS,$(CONDA_PROM)/prometheus)
$(call program,PROMRULES,$(PROMRULES_DIR)/promrules)
$(call program,WHEREABOUTS,$(WHERE_DIR)/whereabouts)
# The tests read CNI_PATH. A user's own CNI_PATH is not taken, because it is a list, and meant for other programs.
export CNI_PATH := $(CNI_BIN)

# What these write or report depends on their version, so they are always the pinned ones.
FUMPT     := $(TOOLS)/gofumpt-$(FUMPT_VER)/bin/gofumpt
VULNCHECK := $(TOOLS)/govulncheck-$(VULN_VER)/bin/govulncheck
ACTIONLINT := $(TOOLS)/actionlint-$(ACTIONLINT_VER)/bin/actionlint
CRDGEN    := $(TOOLS)/controller-gen-$(CRDGEN_VER)/bin/controller-gen

# test/kube/upgrade starts from the released version: its manifests, and its programs in bin.
RELEASED := 04ad5e65
ifneq ($(shell [[ '$(RELEASED)' =~ ^[0-9a-f]{7,40}$$ ]] || echo no),)
$(error RELEASED=$(RELEASED) is not the hash of a commit, so the cache could not tell its versions apart: give the hash)
endif
export ALLOD_RELEASED := $(TOOLS)/allod-$(RELEASED)
# test/kube/kubelet upgrades from the chart and the image of this release.
CHART_RELEASED := 04ad5e65
export ALLOD_RELEASED_CHART := $(TOOLS)/allod-$(CHART_RELEASED)/bin/release-native

# The reference plugins are those that test/tools/cniplugins/tools.go imports.
CNI_PKGS := $(shell sed -n 's/^\t_ "\(.*\)"$$/\1/p' test/tools/cniplugins/tools.go)

# One lost download must not end a run.
APT := apt-get -o Acquire::Retries=3

# $(call announce-install,Debian packages): says that they will be installed, or fails if they cannot be.
announce-install = \
  hash apt-get 2>/dev/null || { echo "missing programs: install what Debian calls $(1), then run this again" >&2; exit 1; }; \
  [ "$$(id -u)" = 0 ] || { echo "missing Debian packages: run 'sudo apt-get install -y $(1)', then this again" >&2; exit 1; }; \
  echo "installing Debian packages on this machine, where they stay: $(1)"; export DEBIAN_FRONTEND=noninteractive

# $(call need,command that proves it is there,Debian packages)
define need
@$(1) >/dev/null 2>&1 || { $(call announce-install,$(2)); \
  $(APT) update -q </dev/null && $(APT) install -q -y --no-install-recommends $(2) </dev/null; }
endef
# The race detector needs a C compiler and libc's headers.
need-cc = $(call need,gcc -E -include stdlib.h -x c /dev/null,gcc libc6-dev)
need-debootstrap = $(call need,PATH=$$PATH:/usr/sbin:/sbin hash debootstrap,debootstrap debian-archive-keyring)
need-mkdocs = $(call need,test -d /usr/share/mkdocs/themes/material,mkdocs mkdocs-material)
# Tests build networks with these programs. Allod itself needs none of them.
need-net = $(call need,PATH=$$PATH:/usr/sbin:/sbin hash ip nft iptables-nft ethtool conntrack ping,iproute2 nftables iptables ethtool conntrack iputils-ping)
need-dnsmasq = $(call need,PATH=$$PATH:/usr/sbin:/sbin hash dnsmasq jq,dnsmasq-base jq)

# $(call need-daemon,command that proves it is there,Debian packages,units to disable): like need, for daemons that the
# tests start themselves. The package must not.
define need-daemon
@{ $(1); } >/dev/null 2>&1 || { $(call announce-install,$(2)); \
  policy=/usr/sbin/policy-rc.d; \
  if [ ! -e $$policy ]; then trap 'rm -f $$policy' EXIT; printf '#!/bin/sh\nexit 101\n' >$$policy; chmod +x $$policy; fi; \
  $(APT) update -q </dev/null && $(APT) install -q -y --no-install-recommends $(2) </dev/null $(if $(3),&& systemctl disable $(3)); }
endef
need-containerd = $(call need-daemon,containerd --version && runc --version,containerd runc)

# A tool runs on this machine, also if the user builds Allod for another one.
FOR_HOST := GOOS= GOARCH=

# $(call build-once,module folder or flags for go,package,ldflags[,test]): into a
# temporary file beside the target, then one rename: a target is whole or absent.
define build-once
@mkdir -p $(@D)
@echo "building $(@F) (once; kept in $(@D))"
@tmp=$@.$$$$ && trap 'rm -f "$$tmp"' EXIT && \
  $(FOR_HOST) go $(or $(4),build) $(1) -ldflags "-s -w $(3)" -o "$$tmp" $(2) && mv "$$tmp" $@
endef

# $(call install-once,packages of conda-forge): like build-once. The target is in bin of the new directory.
define install-once
@echo "installing $(1) from conda-forge (once; kept in $(@D))"
@mkdir -p $(TOOLS) && tmp=$$(mktemp -d $(TOOLS)/conda.XXXXXX) && trap 'rm -rf "$$tmp"' EXIT && \
  $(MICROMAMBA) create --quiet --yes --prefix "$$tmp/env" --override-channels --channel conda-forge $(1) </dev/null && \
  { [ -e $@ ] || { rm -rf $(dir $(@D)) && mv "$$tmp/env" $(patsubst %/bin,%,$(@D)); }; } || \
  { echo "micromamba cannot install $(1): run this again with MICROMAMBA= to build from source" >&2; exit 1; }
endef

source-of = $(if $(filter $(TOOLS)/conda-%,$(1)),conda-forge,$(if $(filter $(TOOLS)/%,$(1)),its source,a variable))
# Checks the first prerequisite, and prints where it comes from.
taken = @[ -f $< ] && [ -x $< ] || { echo "$< is not a program: correct the variable for $@ (see test/tools/tools.mk)" >&2; exit 1; }; \
  echo "$@: $<, from $(call source-of,$<)"

# No rule builds into a path that a variable names.
.DEFAULT:
	@echo "$@ is neither a target nor an existing file: see 'make help', or correct the variable that names it" >&2; exit 1

##@ Tools (each is fetched or built once)

.PHONY: cni-plugins
cni-plugins: $(addprefix $(CNI_BIN)/,$(notdir $(CNI_PKGS))) ## the reference CNI plugins, 25 s
	$(taken)

.PHONY: etcd
etcd: $(ETCD) ## etcd for the API server, 1 min
	$(taken)

.PHONY: kube-apiserver
kube-apiserver: $(KUBE_APISERVER) ## kube-apiserver; from source, 6-10 min of two cores and 2.3 GiB
	$(taken)

.PHONY: kubectl
kubectl: $(KUBECTL) ## kubectl, a minute after kube-apiserver
	$(taken)

.PHONY: kube-proxy
kube-proxy: $(KUBE_PROXY) ## kube-proxy, half a minute after kube-apiserver
	$(taken)

.PHONY: metallb
metallb: $(addprefix $(METALLB_BIN)/,speaker controller metallb-native.yaml) ## MetalLB's programs and manifest, 1.5 min after `make build`
	$(taken)

.PHONY: flannel
flannel: $(addprefix $(FLANNEL_BIN)/,flanneld flannel bridge kube-flannel.yml) ## Flannel's daemon, CNI plugins and manifest, 2 min
	$(taken)

.PHONY: multus
multus: $(addprefix $(MULTUS_BIN)/,multus multus-shim multus-daemon thin_entrypoint install_multus passthru-cni multus-daemonset.yml multus-daemonset-thick.yml) ## thin and thick Multus with their manifests, 2 min
	$(taken)

.PHONY: cilium
cilium: $(addprefix $(CILIUM_BIN)/,cilium-agent cilium-cni files.tar) ## Cilium's agent and CNI plugin with its chart, CRDs and BPF sources, 9 min
	$(taken)

.PHONY: kubevirt
kubevirt: $(KUBEVIRT)/bin/virtctl $(KUBEVIRT_LAYERS)/guest.tar ## all of KubeVirt, its images with libvirt and QEMU, and a small guest, 7 min (root)
	$(taken)

.PHONY: dranet
dranet: $(DRANET_BIN)/dranet $(DRANET_BIN)/install.yaml ## DRANET and its manifest, 3 min
	$(taken)

.PHONY: dranet-client
dranet-client: $(DRANET_CLIENT) ## calls a webhook with DRANET's client, 10 s after `make build`
	$(taken)

.PHONY: kube-controllers
kube-controllers: $(addprefix $(KUBE_BIN)/,kube-controller-manager kube-scheduler) ## the controller manager and the scheduler, 1.5 min after kube-apiserver
	$(taken)

.PHONY: kubelet
kubelet: $(KUBELET) ## the kubelet of the tests, 4 min of two cores
	$(taken)

.PHONY: containerd
containerd: $(addprefix $(CONTAINERD_BIN)/,containerd containerd-shim-runc-v2 ctr) ## the container runtime of that kubelet, 2 min
	$(taken)

.PHONY: kube-e2e
kube-e2e: $(addprefix $(KUBE_BIN)/,ginkgo agnhost regression-issue-74839 localhost.crt localhost.key) $(KUBE_E2E) $(COREDNS) ## Kubernetes' network specs and what else they need, 5 min after the kubelet
	$(taken)

.PHONY: promrules
promrules: $(PROMRULES) ## evaluates alerts with the engine of Prometheus, 1 min
	$(taken)

.PHONY: kubeadm
kubeadm: $(KUBE_BIN)/kubeadm $(COREDNS) ## kubeadm and CoreDNS, 2 min after kube-apiserver
	$(taken)

.PHONY: prometheus
prometheus: $(PROMETHEUS) ## the Prometheus server, from conda-forge; without micromamba, set PROMETHEUS
	$(taken)

.PHONY: crio
crio: $(CRIO_BIN)/crio $(CRIO_BIN)/pinns ## CRI-O and its program that pins namespaces, 3 min
	$(taken)

.PHONY: helm
helm: $(HELM) ## Helm, for the tests of the chart, 2 min
	$(taken)

.PHONY: whereabouts
whereabouts: $(WHEREABOUTS) ## the IPAM plugin from which the tests move, and with which `make bench` compares ours, 2 min
	$(taken)

.PHONY: released
released: $(ALLOD_RELEASED)/bin/allod-agent ## manifests and programs of the released version, from the history of this repository, 1 min

.PHONY: released-chart
released-chart: $(ALLOD_RELEASED_CHART)/SHA256SUMS ## chart and image of the released version, 2 min

.PHONY: golangci-lint
golangci-lint: $(GOLANGCI_LINT) ## the linter, 2.5 min from source
	$(taken)

.PHONY: kernel
kernel: $(ALLOD_KERNEL)/vmlinuz ## Debian's cloud kernel for `make test-kernel`, a download of 30 MB

.PHONY: build-base
build-base: $(BUILD_BASE) ## a minimal system in which `make test-release` builds the Dockerfile, 1 min (root)

$(BUILD_BASE_DIR)/base.tar: | root
	$(need-debootstrap)
	@echo "building $(@F) (once; kept in $(@D))"
	@test/release/base.sh $@

$(ALLOD_RELEASED_CHART)/SHA256SUMS:
	$(MAKE) --no-print-directory released RELEASED=$(CHART_RELEASED)
	flock $(TOOLS)/allod-$(CHART_RELEASED) $(MAKE) --no-print-directory -C $(TOOLS)/allod-$(CHART_RELEASED) release-native BIN=bin

$(KERNEL_DIR)/vmlinuz:
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash depmod,kmod)
	test/kernel/fetch.sh $(@D) </dev/null

$(ALLOD_RELEASED)/bin/allod-agent:
	@git cat-file -e $(RELEASED) 2>/dev/null || { echo "this clone lacks the commit $(RELEASED): run 'git fetch --unshallow'" >&2; exit 1; }
	@mkdir -p $(TOOLS) && src=$$(mktemp -d $(ALLOD_RELEASED).XXXXXX) && trap 'rm -rf "$$src"' EXIT && \
	  git archive $(RELEASED) | tar -x -C $$src && $(MAKE) --no-print-directory -C $$src build $(FOR_HOST) BIN=bin VERSION=$(RELEASED) && \
	  { [ -e $@ ] || { rm -rf $(ALLOD_RELEASED) && mv $$src $(ALLOD_RELEASED); }; }

$(CNI_DIR)/%:
	$(call build-once,-C test/tools/cniplugins,$(filter %/$*,$(CNI_PKGS)),-X $(CNI_MOD)/pkg/utils/buildversion.BuildVersion=$(CNI_VER))

$(CONTAINERD_DIR)/%:
	$(call build-once,-C test/tools/containerd,$(CTRD_MOD)/cmd/$*,-X $(CTRD_MOD)/version.Version=$(CTRD_VER))

$(ETCD_DIR)/etcd:
	$(call build-once,-C test/tools/etcd,go.etcd.io/etcd/server/v3)

$(HELM_DIR)/helm:
	$(call build-once,-C test/tools/helm,$(HELM_MOD)/cmd/helm,-X $(HELM_MOD)/internal/version.version=$(HELM_VER))

$(PROMRULES_DIR)/promrules:
	$(call build-once,-C test/tools/promrules,.)

# Its CRDs lie beside it.
$(WHERE_DIR)/whereabouts:
	@dir=$$(cd test/tools/whereabouts && go mod download && go list -m -f '{{.Dir}}' $(WHERE_MOD)) && \
	  mkdir -p $(@D)/../crds && install -m 644 $$dir/doc/crds/whereabouts.*.yaml $(@D)/../crds
	$(call build-once,-C test/tools/whereabouts,$(WHERE_MOD)/cmd)

$(METALLB_DIR)/metallb-native.yaml:
	@dir=$$(cd test/tools/metallb && go mod download $(METALLB_MOD) && go list -m -f '{{.Dir}}' $(METALLB_MOD)) && \
	  install -D -m 644 $$dir/config/manifests/$(@F) $@

$(METALLB_DIR)/%:
	$(call build-once,-C test/tools/metallb,$(METALLB_MOD)/$*)

$(CILIUM_DIR)/files.tar:
	@dir=$$(cd test/tools/cilium && go mod download $(CILIUM_MOD) && go list -m -f '{{.Dir}}' $(CILIUM_MOD)) && mkdir -p $(@D) && \
	  tar -C $$dir -cf $@ bpf install/kubernetes/cilium pkg/k8s/apis/cilium.io/client/crds

# Without optimization it compiles in much less time.
CILIUM_FLAGS := -C test/tools/cilium $(foreach host,k8s.io sigs.k8s.io github.com,-gcflags='$(host)/...=-N -l -dwarf=false')
$(CILIUM_DIR)/cilium-%:
	$(call build-once,$(CILIUM_FLAGS),$(CILIUM_MOD)/$(if $(filter agent,$*),daemon,plugins/cilium-cni),-X '$(CILIUM_MOD)/pkg/version.ciliumVersion=$(CILIUM_VER:v%=%) 0 2026-01-01T00:00:00Z')

$(MULTUS_DIR)/%.yml:
	@dir=$$(cd test/tools/multus && go mod download $(MULTUS_MOD) && go list -m -f '{{.Dir}}' $(MULTUS_MOD)) && \
	  install -D -m 644 $$dir/deployments/$(@F) $@

$(MULTUS_DIR)/%:
	$(call build-once,-C test/tools/multus,$(MULTUS_MOD)/cmd/$*)

$(KUBEVIRT_DIR)/bin/virtctl:
	$(need-cc)
	@echo "building KubeVirt (once; kept in $(KUBEVIRT_DIR))"
	@$(FOR_HOST) test/tools/kubevirt/programs.sh $(KUBEVIRT_DIR)

$(VIRT_LAYER_DIR)/guest.tar: | root $(KUBEVIRT)/bin/virtctl
	$(need-debootstrap)
	@echo "building KubeVirt's images (once; kept in $(@D))"
	@test/tools/kubevirt/layers.sh $(KUBEVIRT) $(@D)

$(DRANET_DIR)/install.yaml:
	@dir=$$(cd test/tools/dranet && go mod download $(DRANET_MOD) && go list -m -f '{{.Dir}}' $(DRANET_MOD)) && \
	  install -D -m 644 $$dir/$(@F) $@

$(DRANET_DIR)/dranet:
	$(call build-once,-C test/tools/dranet,$(DRANET_MOD)/cmd/dranet)

$(DRANET_DIR)/dranet-client-%:
	$(call build-once,-C test/tools/dranet,.)

flannel-dir = $$(cd test/tools/flannel && go mod download $(FLANNEL_MOD) && go list -m -f '{{.Dir}}' $(FLANNEL_MOD))

$(FLANNEL_DIR)/kube-flannel.yml:
	@dir=$(flannel-dir) && install -D -m 644 $$dir/Documentation/$(@F) $@

$(FLANNEL_DIR)/flannel $(FLANNEL_DIR)/bridge:
	$(call build-once,-C test/tools/flannelcni,$(CNI_MOD)/plugins/$(if $(filter bridge,$(@F)),main,meta)/$(@F),-X $(CNI_MOD)/pkg/utils/buildversion.BuildVersion=$(FLANNEL_CNI_VER))

# Built from a copy without two backends: see test/tools/flannel/tools.go.
$(FLANNEL_DIR)/flanneld:
	@mkdir -p $(@D)
	@echo "building $(@F) (once; kept in $(@D))"
	@dir=$(flannel-dir) && src=$$(mktemp -d) && tmp=$@.$$$$ && trap 'rm -rf "$$src" "$$tmp"' EXIT && \
	  cp -r --no-preserve=mode $$dir/. $$src && sed -i -E '/pkg\/backend\/(tencentvpc|udp)"/d' $$src/main.go && \
	  $(FOR_HOST) go build -C $$src -ldflags "-s -w -X $(FLANNEL_MOD)/pkg/version.Version=$(FLANNEL_VER)" -o "$$tmp" . && \
	  mv "$$tmp" $@

KUBE_PROGRAMS := kubeadm kube-apiserver kube-proxy kubectl kubelet kube-controller-manager kube-scheduler

$(addprefix $(CONDA_KUBE)/,$(KUBE_PROGRAMS)) &:
	$(call install-once,$(addsuffix =$(CONDA_KUBE_VER),kubernetes-server kubernetes-node kubernetes-client))

$(CONDA_HELM)/helm:
	$(call install-once,kubernetes-helm=$(CONDA_HELM_VER))

# Debian's build cannot discover pods, and a build from source takes very long.
$(CONDA_PROM)/prometheus:
	@[ -n "$(MICROMAMBA)" ] || { echo "micromamba is missing: install it, or set PROMETHEUS to a server from prometheus.io" >&2; exit 1; }
	$(call install-once,prometheus=$(CONDA_PROM_VER))

$(CONDA_LINT)/golangci-lint:
	$(call install-once,golangci-lint=$(CONDA_LINT_VER))

# Without these they call themselves v0.0.0-master, and the API server refuses clients by version.
KUBE_V := -X k8s.io/component-base/version
KUBE_N := $(subst ., ,$(patsubst v%,%,$(KUBE_VER)))
KUBE_LDFLAGS := $(KUBE_V).gitVersion=$(KUBE_VER) $(KUBE_V).gitMajor=$(word 1,$(KUBE_N)) $(KUBE_V).gitMinor=$(word 2,$(KUBE_N)) \
  $(KUBE_V).gitTreeState=clean $(KUBE_V).buildDate=2026-01-01T00:00:00Z
$(addprefix $(KUBE_DIR)/,$(KUBE_PROGRAMS)):
	$(call build-once,-C test/tools/kubernetes -p 2,k8s.io/kubernetes/cmd/$(@F),$(KUBE_LDFLAGS))

$(KUBE_DIR)/e2e-%.test:
	$(call build-once,-C test/tools/kubernetes -p 2 -c -vet=off,./suite,$(KUBE_LDFLAGS),test)

$(KUBE_DIR)/ginkgo:
	$(call build-once,-C test/tools/kubernetes,github.com/onsi/ginkgo/v2/ginkgo)

$(KUBE_DIR)/agnhost $(KUBE_DIR)/regression-issue-74839:
	$(call build-once,-C test/tools/kubernetes -p 2,k8s.io/kubernetes/test/images/$(@F))

# agnhost serves HTTPS with this certificate.
$(KUBE_DIR)/localhost.crt $(KUBE_DIR)/localhost.key:
	@dir=$$(cd test/tools/kubernetes && go mod download k8s.io/kubernetes && go list -m -f '{{.Dir}}' k8s.io/kubernetes) && \
	  install -D -m 644 $$dir/test/images/agnhost/porter/$(@F) $@

# These tags leave out the C libraries that the tests do not need, and take Debian's SQLite.
CRIO_TAGS := containers_image_ostree_stub containers_image_openpgp exclude_graphdriver_btrfs btrfs_noversion seccomp selinux libsqlite3
$(CRIO_DIR)/crio: export CGO_ENABLED := 1
$(CRIO_DIR)/crio:
	$(need-cc)
	$(call need,pkg-config --exists libseccomp sqlite3,pkg-config libseccomp-dev libsqlite3-dev)
	$(call build-once,-C test/tools/crio -tags '$(CRIO_TAGS)',$(CRIO_MOD)/cmd/crio)

$(CRIO_DIR)/pinns:
	$(need-cc)
	@dir=$$(cd test/tools/crio && go mod download $(CRIO_MOD) && go list -m -f '{{.Dir}}' $(CRIO_MOD)) && mkdir -p $(@D) && \
	  tmp=$@.$$$$ && trap 'rm -f "$$tmp"' EXIT && gcc -std=c99 -O2 -o "$$tmp" $$dir/pinns/src/*.c && mv "$$tmp" $@

$(COREDNS_DIR)/coredns:
	$(call build-once,-C test/tools/coredns,.)

$(LINT_DIR)/golangci-lint:
	$(call build-once,-modfile=go.tools.mod,github.com/golangci/golangci-lint/v2/cmd/golangci-lint,-X main.version=$(LINT_VER))

$(VULNCHECK):
	$(call build-once,-C test/tools/vulncheck,golang.org/x/vuln/cmd/govulncheck)

$(ACTIONLINT):
	$(call build-once,-C test/tools/actionlint,github.com/rhysd/actionlint/cmd/actionlint)

$(FUMPT):
	$(call build-once,-modfile=go.tools.mod,mvdan.cc/gofumpt)

# It writes its version into the CRDs. A module of its own: it cannot share one with golangci-lint.
$(CRDGEN):
	$(call build-once,-C test/tools/controllergen,sigs.k8s.io/controller-tools/cmd/controller-gen,-X sigs.k8s.io/controller-tools/pkg/version.version=$(CRDGEN_VER))
