# The tests. docs/design/testing.md describes each suite.
#
# A test that needs root or another program has the build tag "integration", and its package is in one
# of the lists below. `make verify` checks that.

# What .ci/run runs after `make test`. The suites that mostly wait for servers and timers run beside those that compute.
CI_FIRST     := verify licences site ci-tools
CI_COMPUTING := lint test-source test-enforcer test-chart test-programs test-race test-fault
CI_WAITING   := test-kube test-netns test-smoke
CI_SUITES    := $(CI_FIRST) $(CI_COMPUTING) $(CI_WAITING)
# What `make test-all` adds. The public workflow has a job for each.
HEAVY_SUITES := test-scenarios test-kubelet test-kubeadm test-hosts test-multus test-crio test-kernel test-migrations test-announcers \
  test-dranet-client test-dranet test-kubevirt test-upgrade test-release

# In a list, the longest packages come first, so that no core is idle at the end.
programs.packages      := ./test/arch ./test/tier ./agent/allod-agent ./agent/monitoring ./install ./ipam/datastore/boltstore ./cni/delqueue
netns.packages         := ./test/netns ./test/netns/kernel ./test/cri ./test/fixture ./agent/node/hostlink
kube.packages          := $(addprefix ./test/kube/,node network ctl collector store install crds facts apiserver fence)
scenarios.packages     := $(addprefix ./test/kube/,sticky recovery situations loadbalancer demo) ./test/bench
kubelet.packages       := ./test/kube/kubelet
hosts.packages         := ./test/kube/hosts
kernel.packages        := $(addprefix ./test/kernel/,devices cluster policy guest)
migrations.packages    := ./test/kube/movein ./test/kube/whereabouts
announcers.packages    := ./test/kube/announcers
dranet-client.packages := ./test/kube/dranet
kubevirt.packages      := ./test/conformance/kubevirt ./test/kube/kubevirt
upgrade.packages       := ./test/kube/upgrade
release.packages       := ./test/release
# test-chart, test-enforcer, nightly-arm64, bench-scale, bench-fleet, bench-moves and conformance name these themselves.
other.packages         := ./$(RELEASE_DIR)/... ./$(ENFORCER_DIR) ./test/arm64 ./test/bench/scale ./test/bench/fleet ./test/bench/moves ./test/tools/kubernetes/suite

UNIT_PKGS = $$(go list -e -find ./... | grep -v /allod/test/)
# A package of the product is concurrent if it starts a goroutine, or uses a lock or an atomic value.
RACE_PKGS = $$(grep -rlE --include='*.go' --exclude='*_test.go' '^\s*go [a-z]|"sync(/atomic)?"$$|/errgroup"$$' . | \
  grep -vE '^./(test|$(RELEASE_DIR)|$(ENFORCER_DIR))/|/testdata/' | xargs dirname | sort -u)
# The packages whose tests do less with -test.short.
LONG_PKGS = $$(grep -rlE --include='*_test.go' 'testing\.Short\(\)|pgregory.net/rapid' . | \
  grep -vE '^./(test|$(RELEASE_DIR)|$(ENFORCER_DIR))/' | xargs dirname | sort -u)
# $(call tagged-tests,packages): a pattern for their tests that have the tag. `make test` and `make test-source` run the others.
tagged-tests = "^($$(grep -lx '//go:build integration' $(addsuffix /*_test.go,$(1)) | xargs sed -nE 's/^func (Test\w+).*/\1/p' | paste -sd '|'))\$$"
# $(call using-rapid,packages): those whose tests draw random cases.
using-rapid = $$(go list -tags=integration -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' $(1) | awk '/pgregory.net\/rapid/ { print $$1 }')

# RUN=regexp selects tests and specs by name. Neither make nor the shell may expand the pattern.
unexport RUN
SELECT   := $(if $(value RUN),-list -run $(call quote,$(value RUN)))
PKG      :=
FUZZTIME ?= 20s
CHECKS   ?= 10000
COUNT    ?= 5
MOVES    ?= 10
ROUNDS   ?= 10
WRITES   ?= 100
SOAK     ?= 60s

# Each tier appends its result to the file SUMMARY, if that is set.
TIER = go run ./test/tier -summary '$(abspath $(SUMMARY))'
# Go cannot know which programs a test runs, so the result of an opt-in test is never taken from its cache.
# Many of these tests wait for servers and timers, so two packages more than cores keep the cores busy.
AT_ONCE     = $$(($$(nproc) + 2))
OPT_IN      = GOFLAGS="$(GOFLAGS) -tags=integration -p=$(AT_ONCE)"
OPT_IN_TIER = $(OPT_IN) $(TIER) -count=1 -timeout 60m $(TIER_FLAGS)
OPT_IN_TEST = go test -tags=integration -count=1 -v -timeout 0
# $(call suite,name,flags of the tier)
suite = $(OPT_IN_TIER) -name $(1) $(2) $(SELECT) $($(1).packages)

# $(call run-all,targets[,one lane,another lane]): runs the targets in turn, and then the two lanes side by side. It goes on
# after a failure, and ends with the minutes of each target. A target whose name begins with "test" writes its own row, which also
# counts its tests, unless it fails before them. Packing a release takes a while, so the suites after ci-tools use the one that it has made.
# The lanes form a pipeline that carries nothing, because a job in the background would ignore Ctrl-C.
define run-all
@results=$$(mktemp -d); trap 'rm -rf "$$results"' EXIT; reuse=; \
run() { \
  local rows=$$results/$$1; shift; touch "$$rows"; \
  for target in "$$@"; do \
    start=$$(date +%s); before=$$(wc -l < "$$rows"); \
    if ! $(MAKE) --no-print-directory $$reuse $$target SUMMARY="$$rows" </dev/null; then echo $$target >> "$$results/failed"; \
    elif [ $$target = ci-tools ]; then reuse=--assume-old=release-native; fi; \
    [[ $$target == test* && $$(wc -l < "$$rows") -gt $$before ]] || printf '{"name":"%s","seconds":%d}\n' $$target $$(( $$(date +%s) - start )) >> "$$rows"; \
  done; \
}; \
run 1 $(1); \
{ run 2 $(2) >&3 | run 3 $(3); } 3>&1; \
summary=$${SUMMARY:-$$results/all}; cat "$$results"/[123] >> "$$summary"; \
go run ./test/tier -table "$$summary"; \
[ ! -e "$$results/failed" ] || { echo failed: $$(cat "$$results/failed") >&2; exit 1; }
endef

# This comes first among the prerequisites, so that a user does not wait for builds before the refusal.
.PHONY: root
root:
	@[ "$$(id -u)" = 0 ] || { echo "'make $(MAKECMDGOALS)' makes namespaces, which needs root: run it as root, or run 'make test'" >&2; exit 1; }

# Compiler and tests spend less time on garbage. Suites that start Allod's daemons keep Go's default, as a cluster does.
test test-source test-long test-race test-fault: export GOGC ?= 400
RACE_FLAG := $(filter -race -race=true,$(GOFLAGS))
test: export CGO_ENABLED := $(if $(RACE_FLAG),1,0)

##@ Test

.PHONY: test
test: ## the product's unit tests, with short forms of the random ones; needs only Go; RUN=regexp and PKG=./gc select
	@$(TIER) -name unit $(RACE_FLAG) $(SELECT) $(or $(PKG),$(UNIT_PKGS)) -test.short

.PHONY: ci
ci: root ## what .ci/run runs after `make test`: the static checks, and the suites of CI (root)
	$(call run-all,$(CI_FIRST),$(CI_COMPUTING),$(CI_WAITING))

.PHONY: test-all
test-all: root ## `make test`, `make ci` and every heavy suite, with the pinned Kubernetes (root)
	$(call run-all,test $(CI_SUITES) $(HEAVY_SUITES))

.PHONY: list-suites list-packages
list-suites:
	@echo $(HEAVY_SUITES)
list-packages:
	@echo $(foreach target,$(CI_SUITES) $(HEAVY_SUITES),$($(target:test-%=%).packages)) $(other.packages)

##@ Static checks

.PHONY: verify
verify: $(FUMPT) $(CRDGEN) ## formatting, generated files, the reference in docs, go.mod, and that every test has a suite; changes nothing
	@bad=$$($(FUMPT) -l .); \
	  [ -z "$$bad" ] || { printf 'not formatted (make fmt):\n%s\n' "$$bad" >&2; exit 1; }
	@tmp=$$(mktemp -d) && trap 'rm -rf "$$tmp"' EXIT && $(call crdgen,$$tmp,$$tmp/crds) && \
	  diff -u $(API_DIR)/zz_generated.deepcopy.go $$tmp/zz_generated.deepcopy.go && diff -ru $(CRD_DIR) $$tmp/crds || \
	  { echo 'generated files are not up to date (make generate)' >&2; exit 1; }
	$(check-reference)
	go mod tidy -diff
	go -C $(RELEASE_DIR) mod tidy -diff
	go -C $(ENFORCER_DIR) mod tidy -diff
	go test -tags=integration -count=1 ./test/arch -run '^TestEveryTestHasASuite$$'

# The linter caches its findings with absolute paths, and gives them to every clone with the same text. The
# exclusions of .golangci.yml would not match there. So all clones take turns to lint a copy at one path.
LINTED := $(TOOLS)/lint

.PHONY: lint
lint: export GOLANGCI_LINT_CACHE := $(LINTED)/cache
lint: golangci-lint $(ACTIONLINT) ## golangci-lint with .golangci.yml, which includes all checks of go vet, also on the opt-in tests; actionlint on the public workflow
	$(ACTIONLINT) -shellcheck= -pyflakes= .github/workflows/*.yml
	@mkdir -p $(LINTED) && exec 9>$(LINTED)/lock && flock 9 && rm -rf $(LINTED)/source && mkdir $(LINTED)/source && \
	  tar -c --exclude=./.git --exclude=./bin . | tar -x -C $(LINTED)/source && \
	  cd $(LINTED)/source && $(GOLANGCI_LINT) run --allow-serial-runners ./... && \
	  for module in $(RELEASE_DIR) $(ENFORCER_DIR); do env -C $$module $(GOLANGCI_LINT) run --allow-serial-runners ./...; done

.PHONY: licences
licences: ## every dependency has a known and permitted licence
	@$(call release-run,./licences/check) $(ROOT)

.PHONY: vulncheck
vulncheck: $(VULNCHECK) ## known vulnerabilities that the binaries or the release program reach; needs the network, or VULNDB=file:///folder
	$(VULNCHECK) $(VULNDB:%=-db %) ./cni/allod ./agent/allod-agent ./agent/kubectl-allod
	$(VULNCHECK) $(VULNDB:%=-db %) -C test/tools/cniplugins $(BUNDLED_PKGS)
	$(VULNCHECK) $(VULNDB:%=-db %) -C $(ENFORCER_DIR) .
	$(VULNCHECK) $(VULNDB:%=-db %) -C $(RELEASE_DIR) ./...

##@ The suites of CI (RUN=regexp selects tests and specs)

KUBE_TOOLS    := build cni-plugins etcd kube-apiserver kubectl
KUBELET_TOOLS := $(KUBE_TOOLS) release-native helm kubelet containerd
BED_TOOLS     := $(KUBELET_TOOLS) kube-controllers kube-proxy kubeadm multus

need-systemd = $(call need,hash systemd-analyze,systemd)

# Two lanes cannot call apt at the same time, so this installs the packages of both.
.PHONY: ci-tools
ci-tools: $(KUBELET_TOOLS) kube-proxy promrules
	$(need-cc)
	$(need-systemd)
	$(need-net)
	$(need-containerd)

.PHONY: test-source
test-source: ## the promises to released versions, the rules for the source, and the tools of the tests; needs only Go
	@$(TIER) -name source $(SELECT) ./test/...

# The fault tests choose the order of all store calls themselves, so the race detector has little to find
# and makes them many times slower. The same goes for the seeds of the simulation. With -test.short, each of its scripts
# runs once, and rapid draws fewer and shorter cases. `make nightly` runs all of them in full with the detector.
.PHONY: test-race
test-race: ## the unit tests of the concurrent packages, with the race detector
	$(need-cc)
	@$(TIER) -name race -race -skip '^Test(Fault|Simulation$$)' $(SELECT) $(RACE_PKGS) -test.short

.PHONY: test-fault
test-fault: ## the library against every fault at every write, where `make test` tries a sample
	@$(TIER) -name fault $(or $(SELECT),-run '^TestFault') ./ipam -interleave.every=4

.PHONY: test-enforcer
test-enforcer: ## the module of kube-network-policies: trimmed pods get the same verdicts as whole ones
	@go run -exec 'env -C $(ENFORCER_DIR)' ./test/tier -summary '$(abspath $(SUMMARY))' -name enforcer $(SELECT) ./...

.PHONY: test-programs
test-programs: root promrules ## the tests beside the code that need root, make, a C compiler, systemd, MkDocs or Prometheus (root)
	$(need-mkdocs)
	$(need-cc)
	$(need-systemd)
	@$(call suite,programs,-run $(call tagged-tests,$(programs.packages)))

.PHONY: test-netns
test-netns: root build cni-plugins ## the built plugin under the reference plugins in network namespaces, and a real containerd (root)
	$(need-cc)
	$(need-net)
	$(need-containerd)
	@$(call suite,netns,-race -exec "'$(ROOT)/test/netns/isolate.sh'")

# The suites from here on drive built programs, so the race detector would watch little but the tests themselves.
.PHONY: test-kube
test-kube: root $(KUBE_TOOLS) kube-proxy ## CRDs, store, agents, collector, commands and the pod network on a real API server (root)
	$(need-net)
	$(need-dnsmasq)
	@$(call suite,kube)

.PHONY: test-chart
test-chart: release-native helm kubectl ## the release program, the files that it makes, and the chart with the real Helm
	@$(OPT_IN) go run -exec 'env -C $(RELEASE_DIR)' ./test/tier -summary '$(abspath $(SUMMARY))' -name chart -count=1 $(TIER_FLAGS) $(SELECT) ./...

# $(call kubelet-specs,name of the suite,the first words of its specs)
define kubelet-specs
$(need-net)
$(need-containerd)
@$(OPT_IN_TIER) -name $(1) $(or $(SELECT),-run '^$(2) ') $(kubelet.packages)
endef

.PHONY: test-smoke
test-smoke: root $(KUBELET_TOOLS) ## a release on two nodes with a real kubelet, from helm install to an empty cluster (root)
	$(call kubelet-specs,smoke,A release)

##@ The heavy suites (root; RUN=regexp selects tests and specs)

.PHONY: test-scenarios
test-scenarios: root $(KUBE_TOOLS) kube-proxy ## sticky IPs, Services, lost records, diagnoses, `make demo-cluster` and short benchmarks on a real API server
	$(need-net)
	@$(call suite,scenarios)

# This suite has all tests of the package that the two benchmarks and the six suites with kubelet-specs leave.
.PHONY: test-kubelet
test-kubelet: root $(KUBELET_TOOLS) kube-controllers released-chart flannel ## installations and upgrades on nodes with a real kubelet and containerd, which are killed
	$(need-net)
	$(need-containerd)
	@$(call suite,kubelet) -ginkgo.skip='^kubelet (A release|kubeadm|Multus|CRI-O|DRANET|Cilium|The benchmark) '

.PHONY: test-kubeadm
test-kubeadm: root $(BED_TOOLS) whereabouts prometheus ## the tutorials and the README on clusters of the real kubeadm, with a real Prometheus
	$(call need,hash busybox,busybox-static)
	$(call kubelet-specs,kubeadm,kubeadm)

.PHONY: test-hosts
test-hosts: root $(KUBE_TOOLS) ## the real systemd-networkd, NetworkManager and firewalld, and what Flannel leaves
	$(need-net)
	$(call need,hash networkctl dbus-daemon,systemd dbus)
	$(call need-daemon,hash firewall-cmd,firewalld,firewalld)
	$(call need-daemon,hash nmcli,network-manager,NetworkManager)
	@$(call suite,hosts)

.PHONY: test-multus
test-multus: root $(KUBELET_TOOLS) multus ## thin and thick Multus from their own manifests
	$(call kubelet-specs,multus,Multus)

.PHONY: test-crio
test-crio: root bed-packages $(BED_TOOLS) crio ## the README and the pod network's tutorial on the real CRI-O, which is restarted, and killed during ADDs
	$(call need,hash conmon skopeo jq,conmon skopeo jq)
	$(call kubelet-specs,crio,CRI-O)

.PHONY: test-kernel
test-kernel nightly-kernel: AT_ONCE = $$(nproc)
test-kernel: root $(KUBE_TOOLS) kube-proxy vm ## IPIP, WireGuard, changes of mode and NetworkPolicies in Debian's kernel under QEMU
	@$(call suite,kernel,-exec $(VM))
	@$(OPT_IN_TIER) -name silence -exec $(VM) -run "^the target of a live migration " ./test/netns

.PHONY: test-migrations
test-migrations: root $(KUBE_TOOLS) flannel whereabouts ## migrations from the real Flannel, host-local and whereabouts
	$(need-net)
	@$(call suite,migrations)

.PHONY: test-announcers
test-announcers: root $(KUBE_TOOLS) kube-proxy metallb ## LoadBalancer IPs with the real MetalLB
	$(need-net)
	@$(call suite,announcers)

.PHONY: test-dranet
test-dranet: root $(KUBELET_TOOLS) kube-controllers dranet ## the real DRANET gives a pod an interface with an address from Allod
	$(call kubelet-specs,dranet,DRANET)

.PHONY: test-dranet-client
test-dranet-client: root $(KUBE_TOOLS) dranet-client ## claims through DRANET's real webhook client
	$(need-net)
	@$(call suite,dranet-client)

.PHONY: bed-packages
bed-packages:
	$(need-net)
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash runc busybox,runc busybox-static)

.PHONY: test-kubevirt
test-kubevirt: root bed-packages $(BED_TOOLS) kubevirt released-chart ## a whole KubeVirt without KVM, and recorded timelines of VMs
	$(need-dnsmasq)
	@$(call suite,kubevirt,-timeout 90m)

.PHONY: test-upgrade
test-upgrade: root $(KUBE_TOOLS) released released-chart release-native helm ## from the released version to this one and back, under load
	$(need-net)
	$(call need,hash jq,jq)
	@$(call suite,upgrade)

.PHONY: test-release
test-release: root helm build-base ## `make release` twice gives the same bytes; `make publish` to a local registry; the packages and podman on a host without systemctl; the Dockerfile with buildah
	$(need-net)
	$(call need-daemon,hash docker-registry skopeo gh htpasswd openssl,docker-registry skopeo gh apache2-utils openssl,docker-registry)
	@apt-cache show podman >/dev/null 2>&1 || $(APT) update -q </dev/null
	@$(call suite,release)

VM := $(ALLOD_BIN)/test/vm

.PHONY: vm
vm: kernel ## bin/test/vm, which runs a program in Debian's kernel
	$(need-net)
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash qemu-system-x86_64 wg modprobe,qemu-system-x86 wireguard-tools kmod)
	go build -ldflags "-s -w" -o $(VM) ./test/kernel/vm

.PHONY: record-release
record-release: root $(KUBE_TOOLS) released helm ## write test/promises/testdata/COMMIT with the code of RELEASED=COMMIT (root)
	$(need-net)
	@[ "$(origin RELEASED)" = "command line" ] || { echo "no release is named: run 'make record-release RELEASED=COMMIT'" >&2; exit 1; }
	$(MAKE) --no-print-directory -C $(ALLOD_RELEASED) release-native
	go test -tags=integration -count=1 ./test/kube/upgrade -ginkgo.focus='Every kind of owner' -ginkgo.fail-on-empty -record $(RELEASED)
	go test -count=1 ./test/promises -run '^TestRecord$$' -record $(RELEASED)
	go test -C $(RELEASE_DIR) -tags=integration -count=1 ./chart -run '^TestReleasedValues$$' -record $(RELEASED)

##@ Try Allod

# The program replaces the shell, so that make waits until it has cleaned up.
.PHONY: playground
playground: ## a shell beside two real nodes with Multus and a LAN; VMS=1 adds KubeVirt, CNI=none leaves the pod network to Allod (root)
	@VMS=$(call quote,$(VMS)) CNI=$(call quote,$(CNI)) test/playground/check.sh
	@echo "The playground changes only $(BIN), $(TOOLS) and Go's caches, and says so before it installs a package."
	@$(MAKE) --no-print-directory --silent bed-packages </dev/null
	@echo "Building Allod's release, which takes minutes the first time."
	@$(MAKE) --no-print-directory --silent release-native </dev/null
	@echo "Finding the programs of Kubernetes and others. Each missing one is built once."
	@$(MAKE) --no-print-directory --silent $(filter-out build release-native,$(BED_TOOLS)) $(if $(filter 1,$(VMS)),kubevirt) </dev/null
	@echo "Starting the cluster."
	@go build -o $(BIN)/playground ./test/playground
	@PATH=$$PATH:/usr/sbin:/sbin exec $(BIN)/playground -vms=$(or $(VMS),0) -pod-network=$(if $(CNI),false,true)

##@ Long tests and measurements

.PHONY: test-long
test-long: ## the full forms of the random unit tests; needs only Go
	@$(TIER) -name long $(SELECT) $(LONG_PKGS)

.PHONY: conformance
conformance: root release-native cni-plugins etcd kube-apiserver kubectl kubelet kube-proxy kube-controllers containerd metallb kube-e2e ## Kubernetes' own network specs on two nodes; GROUP=a,b and RUN=regexp select (root; docs/design/testing.md)
	$(need-net)
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash runc conntrack curl dig nc.openbsd wget,runc conntrack curl bind9-dnsutils netcat-openbsd wget)
	$(call need,hash busybox,busybox-static)
	@go build -o $(BIN)/conformance/kubernetes ./test/conformance/kubernetes
	@PATH=$$PATH:/usr/sbin:/sbin exec $(BIN)/conformance/kubernetes -logs $(BIN)/conformance/kubernetes-logs -group $(call quote,$(GROUP)) -run $(call quote,$(value RUN))

.PHONY: test-cilium
test-cilium: root $(BED_TOOLS) cilium ## the pod tutorial beside the real Cilium, without kube-proxy (root)
	$(call need,PATH=$$PATH:/usr/sbin:/sbin hash busybox clang-19 ipset,busybox-static clang-19 ipset)
	$(call kubelet-specs,cilium,Cilium)

.PHONY: fuzz
fuzz: ## each fuzz target for FUZZTIME (20s)
	@targets=$$(go test -list '^Fuzz' ./... | awk '/^Fuzz/ { name[n++] = $$1; next } \
	  /^ok/ { for (i = 0; i < n; i++) print $$2, name[i]; n = 0; next } !/no test files/ { print > "/dev/stderr" }'); \
	[ -n "$$targets" ] || { echo "no fuzz target found" >&2; exit 1; }; \
	while read -r pkg name; do \
	  echo "== $$pkg $$name"; \
	  go test -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) "$$pkg" </dev/null; \
	done <<< "$$targets"

DURATION ?= 10m

.PHONY: simulate
simulate: ## agents and collectors under random faults: fresh seeds for DURATION (10m), or one SEED; VERBOSE=1 prints all events
	go test -count=1 -v -timeout 0 ./agent/node -run '^TestSimulation$$' \
	  $(if $(SEED),-simulate.seed=$(SEED),-simulate=$(DURATION)) $(if $(filter-out 0,$(VERBOSE)),-simulate.verbose)

.PHONY: bench
bench: build cni-plugins etcd kube-apiserver whereabouts ## figures of the design, each against another of the same run: ROUNDS (10) of WRITES (100); RUN=regexp selects, MEASURE=DIR has other programs
	ALLOD_BIN=$(abspath $(or $(MEASURE),$(BIN))) \
	  $(OPT_IN_TEST) ./test/bench -run $(call quote,$(value RUN)) -skip TestCrowd -long -rounds=$(ROUNDS) -writes=$(WRITES) -before=$(abspath $(BEFORE))

.PHONY: bench-crowd
bench-crowd: build cni-plugins etcd kube-apiserver whereabouts ## many real agents on one small range, against the real whereabouts; RUN=regexp selects, BEFORE=DIR adds other programs
	$(OPT_IN_TEST) ./test/bench -run $(call quote,TestCrowd/$(value RUN)) -long -before=$(abspath $(BEFORE))

.PHONY: bench-scale
bench-scale: root build cni-plugins etcd kube-apiserver ## the cost of agent, collector, commands, enforcer and API server at two sizes of a cluster; RUN=regexp selects, SCALE has flags, MEASURE=DIR has other programs (root)
	$(need-net)
	PATH=$$PATH:/usr/sbin:/sbin ALLOD_BIN=$(abspath $(or $(MEASURE),$(BIN))) \
	  $(OPT_IN_TEST) ./test/bench/scale -run $(call quote,$(value RUN)) -skip TestSweep $(SCALE)

.PHONY: bench-sweep
bench-sweep: root build cni-plugins etcd kube-apiserver whereabouts ## the CPU time of each command and CNI verb at the usual size and at ten times that; RUN=regexp selects dimensions, SCALE has flags, MEASURE=DIR has other programs (root)
	$(need-net)
	PATH=$$PATH:/usr/sbin:/sbin ALLOD_BIN=$(abspath $(or $(MEASURE),$(BIN))) \
	  $(OPT_IN_TEST) ./test/bench/scale -run $(call quote,TestSweep/(usual|$(value RUN))) $(SCALE)

.PHONY: bench-fleet
bench-fleet: root $(KUBE_TOOLS) flannel ## what 25 and 100 real agents cost the API server, against the real flanneld; FLEET has flags, BEFORE=DIR adds other programs (root)
	$(need-net)
	PATH=$$PATH:/usr/sbin:/sbin $(OPT_IN_TEST) ./test/bench/fleet -before=$(abspath $(BEFORE)) $(FLEET)

.PHONY: bench-starts
bench-starts: root $(KUBELET_TOOLS) flannel ## 100 pods until all are Running on a real kubelet, against Flannel with host-local (root)
	$(need-net)
	$(need-containerd)
	$(OPT_IN_TEST) $(kubelet.packages) -run '^TestKubelet$$' -ginkgo.focus='^kubelet The benchmark of pod starts ' -ginkgo.fail-on-empty

.PHONY: bench-moves
bench-moves: root bed-packages $(BED_TOOLS) whereabouts kubevirt ## how long a fixed IP is dead when its pod or VM is replaced, MOVES (10) times in each way, against the real whereabouts; RUN=regexp selects (root)
	$(need-containerd)
	$(OPT_IN_TEST) ./test/bench/moves -ginkgo.focus=$(call quote,$(value RUN)) -ginkgo.fail-on-empty -moves=$(MOVES)

.PHONY: bench-steady
bench-steady: root $(KUBELET_TOOLS) ## pods start and end on two real kubelets beside the collector for DURATION (10m); each ADD must meet its budget of requests (root)
	$(need-net)
	$(need-containerd)
	$(OPT_IN_TEST) $(kubelet.packages) -run '^TestKubelet$$' -ginkgo.focus='^kubelet The benchmark of a steady cluster ' -ginkgo.fail-on-empty \
	  -ginkgo.timeout=24h -steady=$(DURATION)

.PHONY: soak
soak: root build cni-plugins etcd kube-apiserver ## all CNI verbs at random for SOAK (60s) while agents and API server are killed; ALLOD_SEED repeats (root)
	$(OPT_IN_TEST) ./agent/node -run '^TestAtRandom$$' -random=$(SOAK)
	$(OPT_IN_TEST) ./test/kube/node -run '^TestAgentSoak$$' -soak=$(SOAK)

.PHONY: hammer
hammer: root build etcd kube-apiserver ## 300 nodes of 30 pods come and go beside two collectors, the leading one killed twice (root)
	$(OPT_IN_TEST) ./test/kube/collector -run '^TestHammer$$' -hammer.nodes=300 -hammer.pods=30

.PHONY: hammer-services
hammer-services: build etcd kube-apiserver kubectl ## 1,000 LoadBalancer Services beside two collectors, the leading one killed at its writes; ALLOD_SEED repeats
	@$(OPT_IN_TIER) -name services ./test/kube/loadbalancer -exhaustive

.PHONY: hammer-recovery
hammer-recovery: root $(KUBE_TOOLS) ## each kind of object is deleted, restored or created again under running pods; RUN=regexp selects, ALLOD_SEED repeats (root)
	$(need-net)
	@$(OPT_IN_TIER) -name recovery -timeout 90m $(SELECT) ./test/kube/recovery -exhaustive -ginkgo.timeout=90m

.PHONY: hammer-flannel
hammer-flannel: root $(KUBE_TOOLS) flannel ## 5 nodes of 20 pods move from the real Flannel and back, killed after every write (root)
	$(need-net)
	@$(OPT_IN_TIER) -name flannel ./test/kube/movein -exhaustive

.PHONY: hammer-whereabouts
hammer-whereabouts: root build etcd kube-apiserver whereabouts ## 50 nodes of 30 pods move from the real whereabouts and back, while the command is killed (root)
	@$(OPT_IN_TIER) -name whereabouts ./test/kube/whereabouts -exhaustive

.PHONY: hammer-dranet
hammer-dranet: root build cni-plugins etcd kube-apiserver dranet-client ## 10,000 claims through a /24 with DRANET's webhook client, while agents are killed and releases are lost (root)
	$(need-net)
	@$(OPT_IN_TIER) -name claims ./test/kube/dranet -exhaustive

# Together these take longer than one job of the public workflow may, so each has its own.
NIGHTLY := test-long nightly-repeat nightly-race nightly-random nightly-kernel nightly-cluster nightly-fuzz nightly-simulation nightly-arm64 test-cilium hammer-recovery hammer-flannel conformance

.PHONY: nightly list-nightly
nightly: root ## the long forms: COUNT (5) shuffled runs, CHECKS (10000) rapid checks, the hammers, fuzzing, conformance (root)
	$(call run-all,$(NIGHTLY))
list-nightly:
	@echo $(NIGHTLY)

.PHONY: nightly-repeat
nightly-repeat:
	$(need-cc)
	@for dir in test/tools/*/; do (cd $$dir && go mod tidy -diff); done
	@GOFLAGS="$(GOFLAGS) -shuffle=on" $(TIER) -name repeat -race -count=$(COUNT) -timeout 120m ./...
	@$(MAKE) GOFLAGS="$(GOFLAGS) -shuffle=on" --no-print-directory test-programs test-netns test-kube TIER_FLAGS='-race -count=$(COUNT)'

.PHONY: nightly-race
nightly-race:
	$(need-cc)
	@$(MAKE) GOFLAGS="$(GOFLAGS) -shuffle=on" --no-print-directory --keep-going test-chart $(filter-out test-kernel,$(HEAVY_SUITES)) TIER_FLAGS=-race

.PHONY: nightly-random
nightly-random: $(KUBE_TOOLS)
	@$(TIER) -name interleavings -timeout 60m -run '^TestFault' ./ipam -interleave.every=1
	@$(TIER) -name rapid -timeout 120m $(call using-rapid,$$(go list ./... | grep -v /test/kube/)) -rapid.checks=$(CHECKS)
	@$(OPT_IN_TIER) -name rapid-kube -timeout 120m $(call using-rapid,$(kube.packages)) -rapid.checks=$(CHECKS)

.PHONY: nightly-kernel
nightly-kernel: $(KUBE_TOOLS) kube-proxy vm
	@$(call suite,kernel,-exec $(VM) -count=$(COUNT))
	@$(OPT_IN_TIER) -name policy -exec $(VM) ./test/kernel/policy -exhaustive
	@$(OPT_IN_TIER) -name probes -exec $(VM) -run "^ipam.probe " ./test/kernel/devices -long

.PHONY: nightly-cluster
nightly-cluster: $(KUBE_TOOLS)
	$(need-net)
	@$(OPT_IN_TIER) -name timelines ./test/kube/kubevirt -exhaustive
	@MIGRATIONS=50 $(OPT_IN_TIER) -name live-migrations -run 'move soon after the ready' ./test/kube/network
	@$(MAKE) --no-print-directory soak SOAK=10m
	@$(MAKE) --no-print-directory hammer hammer-services hammer-whereabouts hammer-dranet
	@$(MAKE) --no-print-directory bench-scale SCALE='-shrink=20 -samples=4 -churn=5s -idle=5s'
	@$(MAKE) --no-print-directory bench-starts bench-moves MOVES=3 bench-steady bench-fleet FLEET='-nodes=10 -joins=2 -idle=30s'

.PHONY: nightly-simulation
nightly-simulation:
	@$(MAKE) --no-print-directory simulate DURATION=60m

.PHONY: nightly-arm64
nightly-arm64: export ALLOD_RELEASE_ARM64 := $(ALLOD_BIN)/release-arm64
nightly-arm64: root
	$(call need,hash qemu-aarch64-static,qemu-user-static)
	@$(MAKE) --no-print-directory release VERSION=$(NATIVE_VERSION) IMAGE=$(ALLOD_RELEASE_IMAGE) ARCHES='amd64 arm64' PLUGIN_SYSTEMS=linux/arm64 RELEASE_OUT=$(ALLOD_RELEASE_ARM64)
	@$(OPT_IN_TIER) -name arm64 ./test/arm64

.PHONY: nightly-fuzz
nightly-fuzz:
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5m
