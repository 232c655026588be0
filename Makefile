# Allod. `make help` lists the targets.
#
# This file builds the product. test/suites.mk runs the tests, and test/tools/tools.mk provides
# the programs of other projects. `make build` and `make test` need only Go.

SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
MAKEFLAGS   += --no-builtin-rules
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.NOTPARALLEL:

ROOT    := $(CURDIR)
BIN     ?= bin
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)

# The version comes from VERSION. Go's own look at git adds nothing to it, and
# fails where the tree belongs to another user.
# Programs are static, and have no paths of the build machine or debug tables. Tests, tools and
# the linter get the same flags, because Go compiles all dependencies again for each other set.
USER_GOFLAGS := $(or $(GOFLAGS),$(shell go env GOFLAGS 2>/dev/null))
override export GOFLAGS := -buildvcs=false -trimpath -gcflags=all=-dwarf=false $(filter-out -buildvcs% -trimpath% %-dwarf=false,$(USER_GOFLAGS))
export CGO_ENABLED := 0

# REPOSITORY is OWNER/NAME on GitHub, or its URL. Without it, nothing that is built has a link to the project.
OWNER_AND_NAME = $(shell LC_ALL=C sed -nE 's,^(\w+://)?(\w+@|www\.)?github\.com[:/],,I; s,(\.git)?/?\s*$$,,; \,^[[:alnum:]_-]+/\w[[:alnum:]_.-]*$$,p' <<< $(call quote,$(REPOSITORY)))
HOMEPAGE = $(if $(REPOSITORY),https://github.com/$(or $(OWNER_AND_NAME),$(error REPOSITORY=$(REPOSITORY) is no repository on GitHub: write it like REPOSITORY=OWNER/NAME)))
LDFLAGS  = -s -w -X main.version=$(VERSION)$(HOMEPAGE:%= -X github.com/allod/allod/agent/ctl/bugreport.homepage=%)

include test/tools/tools.mk

# A release has three of them. By "+allod", `allod-agent install` knows the copies that it may update.
BUNDLED_PKGS    := $(filter %/ptp %/portmap %/loopback,$(CNI_PKGS))
BUNDLED_LDFLAGS := -s -w -X $(CNI_MOD)/pkg/utils/buildversion.BuildVersion=$(CNI_VER)+allod
# The image also has kube-network-policies, which enforces NetworkPolicies. It is a module of its own.
ENFORCER_DIR := install/enforcer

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

# $(call crdgen,folder for deep copies,folder for CRDs): from the types and markers of v1alpha1.
API_DIR := ipam/datastore/v1alpha1
CRD_DIR := manifests/crds
crdgen = $(CRDGEN) object:headerFile=<(echo "// SPDX-License-Identifier: Apache-2.0") crd paths=./$(API_DIR) output:object:dir=$(1) output:crd:dir=$(2)

# $(call release-run,package): runs a program of the release's module.
release-run = go run -C $(RELEASE_DIR) $(1)
# $(call cross-make,system,architecture): make, for every processor of that architecture.
cross-make = GOOS=$(1) GOARCH=$(2) GOAMD64=v1 GOARM64=v8.0 $(MAKE) --no-print-directory

##@ Build

.PHONY: help
help: ## list the targets (default)
	@awk 'BEGIN { FS = ":.*## " } /^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  %-22s %s\n", $$1, $$2 }' Makefile test/suites.mk test/tools/tools.mk

.PHONY: plugin
plugin: ## only bin/allod
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/allod ./cni/allod

.PHONY: build
build: plugin ## bin/allod (CNI IPAM plugin), bin/allod-agent, the reference plugins ptp, portmap and loopback, and kube-network-policies; all static
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/allod-agent ./agent/allod-agent
	go build -C test/tools/cniplugins -ldflags "$(BUNDLED_LDFLAGS)" -o '$(abspath $(BIN))/' $(BUNDLED_PKGS)
	go build -C $(ENFORCER_DIR) -ldflags "-s -w" -o '$(abspath $(BIN))/kube-network-policies' .

.PHONY: kubectl-allod
kubectl-allod: ## bin/kubectl-allod, the plugin for kubectl; GOOS and GOARCH select another system
	go build -ldflags "$(LDFLAGS)" -o $(BIN)/ ./agent/kubectl-allod

# The binaries stay beside the release, so that Go need not link unchanged ones again. After a failure
# they go: Go takes a binary that a killed run has cut short for up to date.
.PHONY: release
release: ## all files of a release in bin/release: VERSION=v0.1.0 [IMAGE=registry.example.com/allod] [REPOSITORY=OWNER/NAME] (docs/design/release.md)
	@$(call release-run,./check) $(call quote,$(VERSION)) $(call quote,$(IMAGE))
	@[[ $(call quote,$(SOURCE_DATE_EPOCH)) =~ ^[1-9][0-9]{0,9}$$ ]] && [ $(call quote,$(SOURCE_DATE_EPOCH)) -lt 4294967296 ] || \
	  { echo "release: the time of the files is unknown or after 2106: build in a git clone, or set SOURCE_DATE_EPOCH to seconds since 1970" >&2; exit 1; }
	@for arch in $(ARCHES); do \
	  $(call cross-make,linux,$$arch) build BIN=$(RELEASE_OUT)-binaries/$$arch; \
	done
	@for system in $(PLUGIN_SYSTEMS); do \
	  $(call cross-make,$${system%/*},$${system#*/}) kubectl-allod BIN=$(RELEASE_OUT)-binaries/$$system; \
	done
	@rm -rf $(RELEASE_OUT)
	@$(call release-run,.) -version $(VERSION) -image $(call quote,$(IMAGE)) -time $(SOURCE_DATE_EPOCH) -arch '$(ARCHES)' \
	  -plugin-systems '$(PLUGIN_SYSTEMS)' -homepage '$(HOMEPAGE)' -download-url $(call quote,$(DOWNLOAD_URL)) \
	  -root $(ROOT) -binaries $(abspath $(RELEASE_OUT))-binaries -out $(abspath $(RELEASE_OUT)) || \
	  { rm -rf $(RELEASE_OUT)-binaries; exit 1; }

.PHONY: image-files
image-files: ARCH = $(shell go env GOHOSTARCH)
image-files: ## the files of the image in bin/image, for the Dockerfile; ARCH=arm64 selects the architecture
	@rm -rf $(BIN)/image
	@$(call cross-make,linux,$(ARCH)) build BIN=$(BIN)/image
	@$(call release-run,.) -only-licences -arch '$(ARCH)' -root $(ROOT) -out $(abspath $(BIN))/image/licenses

.PHONY: publish
publish: ## push the image and the chart of bin/release, and attach its files to a GitHub release; needs skopeo, helm and gh
	@$(RELEASE_DIR)/publish.sh $(call quote,$(RELEASE_OUT)) $(call quote,$(CHARTS))

.PHONY: release-native
release-native: ## a release for this machine's architecture in bin/release-native, for the tests
	@$(MAKE) --no-print-directory release VERSION=$(NATIVE_VERSION) IMAGE=$(ALLOD_RELEASE_IMAGE) REPOSITORY=example/allod ARCHES=$$(go env GOHOSTARCH) \
	  PLUGIN_SYSTEMS=linux/$$(go env GOHOSTARCH) RELEASE_OUT=$(ALLOD_RELEASE) SOURCE_DATE_EPOCH=$(or $(SOURCE_DATE_EPOCH),1)

.PHONY: demo
demo: root plugin $(CNI_BIN)/ptp ## containers on one host get addresses, reach each other and release them (root); PLANT=1 skips one DEL, to show that a leak fails the run
	go run ./test/demo

.PHONY: demo-cluster
demo-cluster: root build $(CNI_BIN)/ptp etcd kube-apiserver ## pods on two nodes reach each other and the outside (root); must fail with PLANT=1 or NO_AGENT=1
	$(need-net)
	go run ./test/demo/cluster

# The tests named TestReference... in these packages compare the manual's reference with the code, or rewrite it.
REFERENCE_PKGS := ./test/reference ./agent/allod-agent ./agent/config ./agent/health/catalog ./agent/monitoring
check-reference = go test -count=1 $(REFERENCE_PKGS) -run '^TestReference'

.PHONY: generate
generate: $(CRDGEN) ## rewrite what is generated: deep copies, manifests/crds, the reference in docs, the dependency lists
	$(call crdgen,$(API_DIR),$(CRD_DIR))
	$(check-reference) -update
	go test ./test/arch -run '^TestDependencyLists$$' -update

.PHONY: site
site: ## the manual as a website in bin/site; fails on a broken link or anchor; REPOSITORY=OWNER/NAME links to the source
	$(need-mkdocs)
	ALLOD_HOMEPAGE='$(HOMEPAGE)' ALLOD_SITE_URL='$(if $(REPOSITORY),https://$(subst /,.github.io/,$(OWNER_AND_NAME))/)' \
	  PYTHONDONTWRITEBYTECODE=1 mkdocs build --config-file install/site/mkdocs.yml --site-dir '$(abspath $(BIN))/site'

.PHONY: fmt
fmt: $(FUMPT) ## format the Go files
	$(FUMPT) -w .

.PHONY: clean
clean: ## remove bin; the tools stay in their cache
	rm -rf $(BIN)

include test/suites.mk
