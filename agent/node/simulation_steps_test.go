// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the steps of a script. Each is a line of text, such as "create web-0 a".

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// options are the settings of a run. A script names them in its line "with".
type options []string

var allOptions = options{"dual-stack", "no-runtime", "on-host", "cooldown", "lag", "skew", "overlap", "large", "sick-collector", "slow-store", "crowd", noProbe, namedRange, dockWithoutIPAM, dockWithOtherIPAM}

// These are options of written scripts only.
const (
	otherNetwork   = "other-network"   // the network of eth0 is not the node's default one
	noException    = "no-exception"    // withheld addresses and closed blocks must avoid the exception for lost records
	dockUnreserved = "dock-unreserved" // serve-dock reserves no IP, so only the report of a launcher tells what its guest has
)

func (o options) has(name string) bool { return slices.Contains(o, name) }

// script is the input of a run.
type script struct {
	seed    uint64 // of the delays and mishaps of calls
	options options
	steps   []string
}

func (s script) String() string {
	return fmt.Sprintf("seed %d\nwith %s\n%s\n", s.seed, strings.Join(s.options, " "), strings.Join(s.steps, "\n"))
}

// parseScript reads the result of String. A comment begins with #.
func parseScript(text string) (s script, err error) {
	for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		line, _, _ = strings.Cut(line, "#")
		switch words := strings.Fields(strings.ToLower(line)); {
		case len(words) == 0:
		case words[0] == "seed":
			s.seed, err = parseSeed(strings.Join(words[1:], " "))
		case words[0] == "with":
			s.options = words[1:]
			if slices.ContainsFunc(s.options, func(o string) bool {
				return !allOptions.has(o) && o != otherNetwork && o != noException && o != dockUnreserved
			}) {
				err = fmt.Errorf("an option is unknown: use some of %v", allOptions)
			}
		default:
			_, err = findStep(words)
			s.steps = append(s.steps, strings.Join(words, " "))
		}
		if err != nil {
			return s, fmt.Errorf("line %d, %q: %w", i+1, strings.TrimSpace(line), err)
		}
	}
	if len(s.steps) == 0 {
		return s, errors.New(`the script has no step: add one, such as "create web-0 a"`)
	}
	return s, nil
}

func parseSeed(text string) (uint64, error) {
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is no seed: give a number, such as the one that a failed run has printed", text)
	}
	return seed, nil
}

func parseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%q is no duration: give a positive number with its unit, such as 20s or 5m", text)
	}
	return d, nil
}

// argument has the values that one argument of a step can have.
type argument []string

var (
	aPod       = argument(podNames)
	aNode      = argument(nodeNames)
	aCollector = argument(collectorNames)
	aMachine   = slices.Concat(aNode, aCollector)
	aWhile     = argument{"1s", "5s", "30s", "3m"}
	aPause     = argument{"5ms", "20ms", "100ms", "1s", "1s", "3s", "15s", "1m", "3m"}
	aLull      = argument{"3s", "15s", "1m", "3m", "6m"}
	aMoment    = argument{"5ms", "100ms", "1s"}
	aBlock     = argument{"0", "1", "2", "3", "4", "5", "6", "7"} // an index among the existing blocks
	aTable     = argument{"blocks", "affinities", "both"}
	aSpace     = argument{"default", "default", "blue"}
)

// stepKind is something that can happen. do is called under the mutex of the world. A step that does not fit the
// present state does nothing, so that every part of a script is a script too.
type stepKind struct {
	name      string
	weight    int
	isFault   bool
	arguments []argument
	do        func(w *world, args []string)
}

var stepKinds = []stepKind{
	{"wait", 0, false, []argument{aPause}, nil},
	{"create", 14, false, []argument{aPod, aNode}, func(w *world, a []string) { w.createPod(a[0], a[1]) }},
	{"delete", 5, false, []argument{aPod}, func(w *world, a []string) {
		w.editPod(w.objects.pods[a[0]], func(p *pod) { p.isDeleting = true })
	}},
	{"replace", 6, false, []argument{{"fixed", "claim", vmName}, aNode, aWhile}, func(w *world, a []string) { w.replace(a[0], a[1], a[2]) }},
	{"fill", 2, false, []argument{aNode}, func(w *world, a []string) {
		for _, name := range crowdNames {
			w.createPod(name, a[0])
		}
	}},
	{"crowd", 2, false, []argument{aNode}, func(w *world, a []string) {
		for i, name := range crowdNames {
			w.createPod(name, nodeNames[(i+slices.Index(nodeNames, a[0]))%len(nodeNames)])
		}
	}},
	{"drain", 2, false, []argument{aNode}, func(w *world, a []string) { w.evict(func(p pod) bool { return p.node == a[0] }) }},
	{"finish", 1, false, []argument{aPod}, func(w *world, a []string) {
		if p, exists := w.objects.pods[a[0]]; exists && w.nodes[p.node].canReport() {
			w.editPod(p, func(p *pod) { p.hasEnded = true })
		}
	}},
	{"force-delete", 2, true, []argument{aPod}, func(w *world, a []string) { w.deletePod(w.objects.pods[a[0]]) }},
	{"force-delete-stuck", 1, true, []argument{aPod}, func(w *world, a []string) { w.deleteStuckPod(w.objects.pods[a[0]]) }},
	{"release", 2, true, []argument{aPod}, func(w *world, a []string) { w.releasePod(a[0]) }},
	{"release-vm", 2, false, nil, func(w *world, _ []string) { w.releaseVM() }},
	{"create-foreign", 4, false, []argument{foreignPods, slices.Concat(aPod, argument{vmName}), aNode}, func(w *world, a []string) { w.createForeignPod(a[0], a[1], a[2]) }},
	{"delete-foreign", 1, false, []argument{foreignPods}, func(w *world, a []string) { w.evict(func(p pod) bool { return p.name == a[0] }) }},
	{"rename", 1, false, []argument{slices.Sorted(maps.Keys(renamedNetworks))}, func(w *world, a []string) { w.renames[renamedNetworks[a[0]]]++ }},
	{"set-host", 4, false, []argument{{vmName, podWithMAC}, {"first", "second", "closed-first", "none"}}, func(w *world, a []string) { w.setHost(a[0], a[1]) }},
	{"write-usage", 4, false, nil, func(w *world, _ []string) { w.writeUsage() }},
	{"relist", 2, true, []argument{aMachine}, func(w *world, a []string) {
		if p := w.processOf(a[0]); p != nil {
			p.relist()
		}
	}},
	{"refuse-sandboxes", 1, true, []argument{aNode, aWhile}, func(w *world, a []string) { w.nodes[a[0]].refuseUntil = w.until(a[1]) }},
	{"crash-runtime", 2, true, []argument{aNode, aWhile}, func(w *world, a []string) { w.nodes[a[0]].crashUntil = w.until(a[1]) }},
	{"crash-sandbox", 5, true, []argument{aPod}, func(w *world, a []string) {
		w.stopSandboxes(func(s *sandbox) bool { return s.pod.name == a[0] && s.isListed })
	}},
	{"cni-check", 1, false, []argument{aNode}, func(w *world, a []string) { w.nodes[a[0]].checkSandboxes() }},
	{"repeat-adds", 0, false, []argument{aNode}, func(w *world, a []string) { w.nodes[a[0]].repeatAdds() }},
	{"cni-gc", 1, false, []argument{aNode}, func(w *world, a []string) { w.nodes[a[0]].collectGarbage() }},
	{"call-library", 4, false, []argument{aNode}, func(w *world, a []string) { w.callLibrary(a[0]) }},
	{"delete-keepers", 1, false, nil, func(w *world, _ []string) { w.deleteKeepers() }},
	{"create-keepers", 2, false, nil, func(w *world, _ []string) { w.createKeepers() }},
	{"create-service", 2, false, []argument{serviceNames}, func(w *world, a []string) { w.createService(a[0]) }},
	{"delete-service", 1, false, []argument{serviceNames}, func(w *world, a []string) {
		w.editObjects(func(o *objects) { delete(o.services, a[0]) })
	}},
	{"start-vm", 3, false, []argument{aNode}, func(w *world, a []string) { w.startVM(a[0]) }},
	{"migrate-vm", 3, false, []argument{aNode, {"well", "well", "badly"}}, func(w *world, a []string) { w.migrateVM(a[0], a[1] == "badly") }},
	{"rewire-pod", 3, false, []argument{slices.Sorted(maps.Keys(podWirings)), aNode}, func(w *world, a []string) { w.rewirePod(a[0], a[1]) }},
	{"rewire-vm", 3, false, []argument{slices.Sorted(maps.Keys(guestNetworks)), aNode}, func(w *world, a []string) { w.rewireVM(guestNetworks[a[0]], a[1]) }},
	{"plug", 5, false, []argument{nicNames, aNode}, func(w *world, a []string) { w.plug(nics[a[0]], a[1]) }},
	{"unplug", 3, false, []argument{nicNames, aNode}, func(w *world, a []string) { w.unplug(nics[a[0]], a[1]) }},
	{"reserve", 2, false, []argument{reservableNICs}, func(w *world, a []string) { w.reserve(nics[a[0]]) }},
	{"serve-dock", 2, false, nil, func(w *world, _ []string) { w.serveDock() }},
	{"stop-vm", 1, false, nil, func(w *world, _ []string) { w.stopVM() }},
	{"delete-vm", 1, false, nil, func(w *world, _ []string) { w.deleteVM() }},
	{"replace-vm", 2, false, []argument{aNode, aWhile}, func(w *world, a []string) { w.replaceVM(a[0], a[1]) }},
	{"force-delete-launchers", 1, true, nil, func(w *world, _ []string) { w.forceDeleteLaunchers() }},
	{"expect-guest", 0, false, nil, func(w *world, _ []string) { w.expectRunning(w.objects.pods[w.objects.vm.guestPod]) }},
	{"slow-kubelet", 1, true, []argument{aNode, aWhile}, func(w *world, a []string) { w.nodes[a[0]].slowUntil = w.until(a[1]) }},
	{"forget-dels", 1, true, []argument{aNode, aWhile}, func(w *world, a []string) { w.nodes[a[0]].forgetUntil = w.until(a[1]) }},
	{"silence", 1, true, []argument{aNode}, func(w *world, a []string) {
		w.nodes[a[0]].isSilent = true
		w.after(40*time.Second, w.nodes[a[0]].updateCondition)
	}},
	{"power-off", 1, true, []argument{aNode}, func(w *world, a []string) { w.powerOff(w.nodes[a[0]]) }},
	{"reboot-without-dels", 1, true, []argument{aNode}, func(w *world, a []string) {
		n := w.nodes[a[0]]
		w.powerOff(n)
		for _, s := range n.sandboxes {
			s.losesDels = true
		}
		w.revive(n)
	}},
	{"lose-ledger", 4, true, []argument{aNode}, func(w *world, a []string) {
		n := w.nodes[a[0]]
		n.killProcesses()
		n.losesLedger = true
		n.startAgent()
	}},
	{"late-add", 0, true, []argument{aNode}, func(w *world, a []string) { w.nodes[a[0]].sendLateAdd() }},
	{"out-of-service", 1, true, []argument{aNode}, func(w *world, a []string) {
		if w.objects.nodes[a[0]] == owner.Silent { // the machine may still run
			w.editObjects(func(o *objects) { o.nodes[a[0]] = owner.OutOfService })
			w.deletePodsOf(a[0])
		}
	}},
	{"delete-node", 1, true, []argument{aNode}, func(w *world, a []string) {
		if n := w.nodes[a[0]]; n.isOff || n.isSilent {
			w.editObjects(func(o *objects) { delete(o.nodes, a[0]) })
			w.judge.subnets = nil
			w.deletePodsOf(a[0])
		}
	}},
	{"revive", 3, false, []argument{aNode}, func(w *world, a []string) { w.revive(w.nodes[a[0]]) }},
	{"kill", 3, true, []argument{aMachine}, func(w *world, a []string) { w.kill(a[0]) }},
	{"start", 4, false, []argument{aMachine}, func(w *world, a []string) { w.start(a[0]) }},
	{"restart", 3, true, []argument{aMachine}, func(w *world, a []string) { w.kill(a[0]); w.start(a[0]) }},
	{"pause", 1, true, []argument{aMachine, aWhile}, func(w *world, a []string) {
		if p := w.processOf(a[0]); p != nil {
			p.pause(time.Until(w.until(a[1])))
		}
	}},
	{"cut-off", 1, true, []argument{aMachine, aWhile}, func(w *world, a []string) {
		if p := w.processOf(a[0]); p != nil {
			p.link.cutUntil = w.until(a[1])
		}
	}},
	{"flaky", 3, true, []argument{aMachine, aWhile}, func(w *world, a []string) {
		if p := w.processOf(a[0]); p != nil {
			p.link.flakyUntil = w.until(a[1])
		}
	}},
	{"slow-writes", 2, true, []argument{aMachine, aWhile}, func(w *world, a []string) {
		if p := w.processOf(a[0]); p != nil {
			p.link.slowUntil = w.until(a[1])
		}
	}},
	{"outage", 1, true, []argument{aWhile}, func(w *world, a []string) { w.outageUntil = w.until(a[0]) }},
	{"lose", 3, true, []argument{aSpace, aTable}, func(w *world, a []string) { w.lose(a[0], a[1], func(int, int) bool { return true }) }},
	{"lose-one", 2, true, []argument{aSpace, aTable, aBlock}, func(w *world, a []string) {
		w.lose(a[0], a[1], func(i, n int) bool { return i == slices.Index(aBlock, a[2])%n })
	}},
	{"back-up", 1, false, nil, func(w *world, _ []string) { w.backup = &backup{w.mem.Snapshot(), w.objects.pods} }},
	{"restore", 1, true, nil, func(w *world, _ []string) { w.restoreRecords(); w.restorePods() }},
	{"restore-records", 1, true, nil, func(w *world, _ []string) { w.restoreRecords() }},
	{"restore-range-copy", 1, true, []argument{{"lan", "blue"}}, func(w *world, a []string) { w.restoreRangeCopy(a[0]) }},
	{"widen", 1, false, nil, func(w *world, _ []string) { w.editPool("v4", func(s *pool.Spec) { s.CIDR = podNetwork.cidrs[0] }) }},
	{"narrow", 1, false, nil, func(w *world, _ []string) { w.editPool("v4", func(s *pool.Spec) { s.CIDR = firstCIDR }) }},
	{"disable", 1, true, []argument{{"v4", "v6", "lan", "blue", "dock"}}, func(w *world, a []string) {
		w.editPool(a[0], func(s *pool.Spec) { s.Disabled = !s.Disabled })
	}},
	{"toggle-subnets", 1, false, nil, func(w *world, _ []string) {
		w.judge.subnets = nil
		w.editPool("rail", func(s *pool.Spec) { s.NodeSubnets = !s.NodeSubnets })
	}},
	{"close-fixed", 1, true, nil, func(w *world, _ []string) { // the running pod must keep 10.2.0.5
		w.editPool("fixed", func(s *pool.Spec) {
			s.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.2.0.0/30"}}}
		})
	}},
	{"intrude", 1, true, []argument{aNode}, func(w *world, a []string) {
		w.createPod(intruder, a[0])
		w.after(20*time.Second, func() { w.editPod(w.objects.pods[intruder], func(p *pod) { p.isDeleting = true }) })
	}},
	{"create-loose", 0, false, []argument{aNode}, func(w *world, a []string) { w.createPod(loosePod, a[0]) }},
	{"copy", 1, true, []argument{aPod, aPod, aNode}, func(w *world, a []string) { w.createCopy(a[0], w.objects.pods[a[1]], a[2]) }},
	{"expect-running", 0, false, []argument{aPod}, func(w *world, a []string) { w.expectRunning(w.objects.pods[a[0]]) }},
	{"expect-protected", 0, false, []argument{aPod}, func(w *world, a []string) { w.expectProtected(w.objects.pods[a[0]]) }},
	{"expect-closed", 0, false, []argument{aNode}, func(w *world, a []string) { w.expectClosed(a[0]) }},
	{"forge", 1, true, []argument{aPod, aPod}, func(w *world, a []string) { w.forge(w.objects.pods[a[0]], w.objects.pods[a[1]]) }},
	{"expect-sticky", 0, false, []argument{aPod}, func(w *world, a []string) { w.expectSticky(w.objects.pods[a[0]]) }},
	{"expect-recorded", 0, false, []argument{aPod}, func(w *world, a []string) { w.expectRecorded(w.objects.pods[a[0]]) }},
	{"delete-pool", 0, false, []argument{{"blue"}}, func(w *world, a []string) { w.deletePool(a[0]) }},
	{"split", 1, false, nil, func(w *world, _ []string) { w.split() }},
	{"rename-pool", 2, false, []argument{{"v4", "v4", "v6", "lb"}}, func(w *world, a []string) { w.renamePool(a[0]) }},
}

// findStep returns the kind of the step with these words. A pause may have any length.
func findStep(words []string) (stepKind, error) {
	var names []string
	for _, k := range stepKinds {
		if names = append(names, k.name); k.name != words[0] {
			continue
		}
		if len(words) != 1+len(k.arguments) {
			return k, fmt.Errorf("%s has %d arguments, and needs %d %v", k.name, len(words)-1, len(k.arguments), k.arguments)
		}
		if k.do == nil {
			_, err := parseDuration(words[1])
			return k, err
		}
		for n, values := range k.arguments {
			if !slices.Contains(values, words[1+n]) {
				return k, fmt.Errorf("%s is unknown here: use one of %v", words[1+n], values)
			}
		}
		return k, nil
	}
	return stepKind{}, fmt.Errorf("%s is no step: use one of %v", words[0], names)
}

// A random script has only one of these groups, because nothing can rebuild a record that is lost before it has an entry.
var (
	ledgerSteps = []string{"lose-ledger"}
	lossSteps   = []string{"lose", "lose-one", "restore", "restore-records"}
)

// vmSteps meet too rarely by chance, so a quarter of the scripts have them all.
var vmSteps = []string{"start-vm", "stop-vm", "replace-vm", "migrate-vm", "plug", "unplug", "reserve", "serve-dock"}

// drawScript returns the script of a seed. It uses only some of the kinds of steps, pods and nodes. Otherwise frequent
// faults would hide the states that need calm, and two steps would rarely meet at one pod.
func drawScript(seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 0))
	share := r.Float64() // of the options; some faults need none, and others several at once
	s := script{seed: seed, options: slices.DeleteFunc(slices.Clone(allOptions), func(string) bool { return r.Float64() > share })}
	isRare := map[string]bool{}
	for _, value := range slices.Concat(aPod, aNode, aPause) {
		isRare[value] = r.IntN(2) == 0
	}
	always, never := []string{"create"}, ledgerSteps
	isAllowed := func(stepKind) bool { return true }
	length, pauses := 20+r.IntN(80), aPause
	switch kind := r.IntN(12); {
	case kind < 2:
		always, never = append(always, ledgerSteps...), append(slices.Clone(lossSteps), "crash-runtime") // only an entry knows a namespace
	case kind < 6: // a third of the scripts are calm, or nearly so
		worst, hasFaults := harmless, kind >= 4
		if kind == 5 {
			worst = delaysPod
		}
		isAllowed = func(k stepKind) bool { return k.harm() <= worst && (hasFaults || !k.isFault) }
		always, length, pauses = append(always, "delete", "write-usage"), length/2, aLull
		s.options = slices.DeleteFunc(s.options, faultOptions.has)
	}
	isAboutVM := r.IntN(4) == 0
	if isAboutVM {
		always = append(always, vmSteps...)
	}
	var bag []stepKind
	for _, k := range stepKinds {
		if slices.Contains(always, k.name) || (!slices.Contains(never, k.name) && isAllowed(k) && r.IntN(2) == 0) {
			bag = append(bag, slices.Repeat([]stepKind{k}, k.weight)...)
		}
	}
	add := func(name string, arguments ...argument) {
		words := []string{name}
		for _, values := range arguments {
			value := values[r.IntN(len(values))]
			for tries := 0; isRare[value] && tries < 3; tries++ {
				value = values[r.IntN(len(values))]
			}
			words = append(words, value)
		}
		s.steps = append(s.steps, strings.Join(words, " "))
	}
	for range r.IntN(8) {
		add("create", aPod, aNode)
	}
	if isAboutVM {
		for range r.IntN(4) {
			add("plug", nicNames, aNode)
		}
		add("start-vm", aNode)
		add("wait", aLull)
	}
	isBusy := r.IntN(2) == 0                                        // pods come and go right after each fault, before Allod has recovered
	isShaky := r.IntN(2) == 0 && isAllowed(stepKind{isFault: true}) // some processes are down during a fault, and so do not see it
	for range length {
		k := bag[r.IntN(len(bag))]
		if strings.HasPrefix(k.name, "restore") && !slices.Contains(s.steps, "back-up") {
			add("back-up")
			continue
		}
		var down []string
		if k.isFault && isShaky && r.IntN(2) == 0 {
			down = [][]string{aNode[:1], aNode[1:], aMachine}[r.IntN(3)]
		}
		for _, machine := range down {
			add("kill", argument{machine})
		}
		add(k.name, k.arguments...)
		for _, machine := range down {
			add("start", argument{machine})
		}
		for isBusy && k.isFault && r.IntN(4) > 0 {
			add("wait", aMoment)
			add("create", aPod, aNode)
			add([]string{"crash-sandbox", "delete"}[r.IntN(2)], aPod)
		}
		if r.IntN(3) > 0 {
			add("wait", pauses)
		}
	}
	return s
}

// until returns the time after a while, at which it wakes everybody who waits.
func (w *world) until(while string) time.Time {
	d, err := time.ParseDuration(while)
	w.must(err)
	w.after(d, func() {})
	return time.Now().Add(d)
}

func (w *world) createPod(name, onNode string) {
	if _, exists := w.objects.pods[name]; exists || w.objects.nodes[onNode] != owner.Present || (templates[name].hasKeeper() && !w.objects.hasKeepers) {
		return
	}
	if slices.Contains(templates[name].secondary, dockNetwork) && !w.isDockServed { // until then only the VM is there
		return
	}
	w.addPod(pod{name: name, node: onNode, wiring: w.chooseWiring(name)})
}

func (w *world) addPod(p pod) {
	w.serial++
	p.uid, p.created = fmt.Sprint("u", w.serial), time.Now()
	w.editObjects(func(o *objects) { o.pods[p.name] = p })
	w.nodes[p.node].startWorker(p)
}

// createCopy creates a pod from a manifest that has the annotation of another pod.
func (w *world) createCopy(name string, original pod, onNode string) {
	if _, exists := w.objects.pods[name]; !exists {
		w.createPod(name, onNode)
		w.editPod(w.objects.pods[name], func(p *pod) { p.annotated, p.lacksSandbox = original.annotated, true })
	}
}

// correctAnnotations undoes what forgers and restores have done to the annotations. Multus writes them only at an ADD.
func (w *world) correctAnnotations() {
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if s.isListed && !s.isStopped && !slices.Equal(w.objects.pods[s.pod.name].annotated, s.listSecondary()) {
				w.editPod(s.pod, func(p *pod) { p.annotated = s.listSecondary() })
			}
		}
	}
}

func (w *world) powerOff(n *simNode) {
	n.isOff = true
	n.killProcesses()
	w.stopSandboxes(func(s *sandbox) bool { return s.node == n })
	for _, s := range n.sandboxes {
		s.removeNetns()
	}
	w.after(40*time.Second, n.updateCondition)
}

// deleteKeepers deletes the StatefulSet and the IPAMClaim, and their pods.
func (w *world) deleteKeepers() {
	w.editObjects(func(o *objects) { o.hasKeepers = false })
	w.evict(func(p pod) bool { return templates[p.name].hasKeeper() })
}

// evict begins the deletion of the pods that match.
func (w *world) evict(matches func(pod) bool) {
	for _, p := range w.objects.pods {
		if matches(p) {
			w.editPod(p, func(p *pod) { p.isDeleting = true })
		}
	}
}

func (w *world) createKeepers() {
	if !w.objects.hasKeepers {
		w.judge.keepersReturned = time.Now()
		w.editObjects(func(o *objects) { o.hasKeepers = true })
	}
}

// forge adds the last address that the victim reports to the annotation of another pod.
func (w *world) forge(forger, victim pod) {
	if reports := victim.listReports(); len(reports) > 0 {
		forged := kube.ReportedAddress{Addr: reports[len(reports)-1].Addr, Interface: "net1", Definition: lanNetwork.definition}
		w.editPod(forger, func(p *pod) { p.annotated = append(slices.Clone(p.annotated), forged) })
	}
}

func (w *world) deletePodsOf(node string) {
	for _, p := range w.objects.pods {
		if p.node == node {
			w.deletePod(p)
		}
	}
}

func (w *world) stopSandboxes(matches func(*sandbox) bool) {
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if matches(s) {
				s.stop()
			}
		}
	}
}

// revive turns a node on, and lets its kubelet report.
func (w *world) revive(n *simNode) {
	wasOff := n.isOff
	n.isOff, n.isSilent = false, false
	n.updateCondition()
	if wasOff {
		n.boots, n.bootedAt = n.boots+1, time.Now()
		n.startAgent()
	}
}

func (w *world) processOf(machine string) *process {
	if n := w.nodes[machine]; n != nil {
		return n.agent
	}
	return w.collectors[machine]
}

func (w *world) kill(machine string) {
	if n := w.nodes[machine]; n != nil {
		n.killProcesses()
	} else if p := w.collectors[machine]; p != nil {
		p.kill()
	}
}

func (w *world) start(machine string) {
	if n := w.nodes[machine]; n != nil {
		n.startAgent()
	} else {
		w.startCollector(machine)
	}
}

var (
	reservedAddr = netip.MustParseAddr("10.1.0.2")      // it is in an IPReservation
	firstCIDR    = netip.MustParsePrefix("10.0.0.0/27") // of the pool v4
)

// blueCIDR returns the CIDR of the pool blue: that of the pool v4, or only its first half.
func (w *world) blueCIDR() netip.Prefix {
	if w.options.has("overlap") {
		return firstCIDR
	}
	return netip.PrefixFrom(firstCIDR.Addr(), firstCIDR.Bits()+1)
}

// cooldown is the ipCooldownSeconds of the option of that name.
const cooldown = 10 * time.Second

// install creates the configuration, the pools and the reservation. The pools of the LANs are Automatic, so only the rule
// for LAN pools keeps eth0 from them.
func (w *world) install() {
	store := w.mem.Store()
	config := datastore.Config{AutoAllocateBlocks: true, LeakGracePeriod: gracePeriod, KubeVirtVMAddressPersistence: true}
	if w.options.has("cooldown") {
		config.IPCooldown = cooldown
	}
	_, err := store.Config.Create(w.ctx, datastore.DefaultConfig, config)
	w.must(err)
	_, err = store.Reservations.Create(w.ctx, "printer", pool.Reservation{Name: "printer", CIDRs: []netip.Prefix{netip.PrefixFrom(reservedAddr, 32)}})
	w.must(err)
	forPods, lanRanges := []pool.Use{pool.UseWorkload}, []pool.AddressRange{{Addresses: []pool.Interval{"10.1.0.0-10.1.0.9"}}}
	for name, spec := range map[string]pool.Spec{
		"v4":        {CIDR: firstCIDR, AllowedUses: forPods, PodNetwork: true},
		"lb":        {CIDR: serviceCIDR, AllowedUses: []pool.Use{pool.UseLoadBalancer}},
		libraryNode: {CIDR: libraryCIDR, AssignmentMode: pool.Manual},
		"v6":        {CIDR: podNetwork.cidrs[2], PodNetwork: true},
		"fixed":     {CIDR: podNetwork.cidrs[1], AssignmentMode: pool.Manual, PodNetwork: true},
		"lan":       {CIDR: netip.MustParsePrefix("10.1.0.0/28"), Ranges: lanRanges},
		"yard":      {CIDR: yardNetwork.cidrs[0]},
		"dock":      {CIDR: dockCIDR, Ranges: w.listDockRanges()},
		"rail":      {CIDR: railNetwork.cidrs[0], AssignmentMode: pool.Manual, NodeSubnets: true},
		"blue":      {CIDR: w.blueCIDR(), AssignmentMode: pool.Manual, AddressSpace: blueNetwork.space, AllowedUses: forPods},
	} {
		spec.BlockSize = spec.CIDR.Addr().BitLen() - 2
		if name == "lan" && w.options.has("crowd") { // two blocks for three nodes
			spec.BlockSize--
		}
		_, err := store.Spaces.Open(spec.AddressSpace).Pools.Create(w.ctx, name, pool.Pool{Name: name, Spec: spec.WithDefaults()})
		w.must(err)
	}
}

// restoreRangeCopy writes a range copy that would close the whole pool if anybody obeyed it.
func (w *world) restoreRangeCopy(name string) {
	e, err := w.mem.Store().Spaces.Pools.Get(w.ctx, name)
	if err != nil {
		return
	}
	w.judge.mayActivate, w.calm.poolEditedAt = true, time.Now()
	r := pool.Reservation{Name: pool.RangeCopyName(name), CIDRs: []netip.Prefix{e.Value.Spec.CIDR}}
	if _, err := w.mem.Store().Reservations.Create(w.ctx, r.Name, r); !errors.Is(err, datastore.ErrExists) {
		w.must(err)
	}
}

// deletePool deletes a pool, which must be gone after a minute, and then creates it again.
func (w *world) deletePool(name string) {
	pools := w.mem.Store().Spaces.Pools
	e, err := pools.Get(w.ctx, name)
	w.must(err)
	w.must(pools.Delete(w.ctx, e))
	w.after(time.Minute, func() {
		w.judge.mayActivate = true
		if _, err := pools.Create(w.ctx, name, pool.Pool{Name: name, Spec: e.Value.Spec}); err != nil {
			w.fail(leak, name, "pool %s cannot be created again a minute after its deletion: %v", name, err)
		}
	})
}

// renamePool renames an active pool as a tool for GitOps does. The next call gives it its first name back.
func (w *world) renamePool(name string) {
	pools := w.mem.Store().Pools
	all, err := pools.List(w.ctx, datastore.Query{})
	w.must(err)
	otherName := map[string]string{name: "new-" + name, "new-" + name: name}
	for _, e := range all {
		next := otherName[e.Key]
		isInTheWay := func(other datastore.Entry[string, pool.Pool]) bool {
			return other.Key != e.Key && other.Value.Spec.CIDR.Overlaps(e.Value.Spec.CIDR)
		}
		if next == "" || !e.Value.Status.HasActiveSpec() || slices.ContainsFunc(all, isInTheWay) {
			continue
		}
		w.judge.mayActivate, w.calm.poolEditedAt = true, time.Now()
		_, err := pools.Create(w.ctx, next, pool.Pool{Name: next, Spec: e.Value.Spec})
		w.must(errors.Join(err, pools.Delete(w.ctx, e)))
	}
}

// editPool changes a pool, unless it is gone or the store refuses the change.
func (w *world) editPool(name string, edit func(*pool.Spec)) {
	w.judge.mayActivate, w.calm.poolEditedAt = true, time.Now()
	pools := w.mem.Store().Spaces.Pools
	e, err := pools.Get(w.ctx, name)
	if err == nil {
		spec := e.Value.Spec
		if e.Value.Edit != nil {
			spec = e.Value.Edit.Spec
		}
		edit(&spec)
		e.Value = e.Value.WithSpec(spec)
		_, err = pools.Update(w.ctx, e)
	}
	if !errors.Is(err, datastore.ErrNotFound) && !errors.Is(err, datastore.ErrRefused) {
		w.must(err)
	}
	w.readRecords()
}

// split runs the operator's command that splits the pool v4, until it has succeeded or is refused.
func (w *world) split() {
	w.judge.mayActivate, w.calm.poolEditedAt = true, time.Now()
	p := w.newProcess("operator", &link{})
	w.commands = append(w.commands, p)
	w.running.Go(func() {
		client := ipam.New(p.store(), ipam.Options{})
		for {
			_, err := client.SplitPool(p.ctx, ipam.SplitRequest{Pool: "v4", Into: 2})
			if err == nil || errors.Is(err, ipam.ErrInvalid) || errors.Is(err, datastore.ErrNotFound) || !sleep(p.ctx, 10*time.Second) {
				return
			}
		}
	})
}

// lose deletes blocks or affinities past Allod. isLost selects by the index of a block among all n of the space.
func (w *world) lose(space, table string, isLost func(i, n int) bool) {
	store := w.mem.Store().Spaces.Open(strings.TrimPrefix(space, "default"))
	blocks, err := store.Blocks.List(w.ctx, datastore.Query{})
	w.must(err)
	affinities, err := store.Affinities.List(w.ctx, datastore.Query{})
	w.must(err)
	losesAffinity := map[block.Affinity]bool{}
	for i, b := range blocks {
		if !isLost(i, len(blocks)) {
			continue
		}
		if table != kv.Affinities {
			w.note("the block with %v is lost", listAddresses(b.Value))
			w.must(store.Blocks.Delete(w.ctx, b))
		}
		for _, a := range affinities {
			if a.Key.CIDR == b.Key && table != kv.Blocks {
				w.must(store.Affinities.Delete(w.ctx, a))
				losesAffinity[b.Value.Affinity], w.isReleased[a.UID] = true, a.Value.State == datastore.PendingDeletion
			}
		}
	}
	w.noteLoss(func(node string) bool { return losesAffinity[block.Host(node)] })
}

func listAddresses(b block.Block) (addrs []netip.Addr) {
	for addr := b.CIDR.Addr(); b.CIDR.Contains(addr); addr = addr.Next() {
		addrs = append(addrs, addr)
	}
	return addrs
}

// backup is a backup of Allod's records and of the pods.
type backup struct {
	state memstore.State
	pods  map[string]pod
}

// restorePods puts the pods back in time, except for the launchers. They are bound, so their kubelets start and stop them
// at once, and report the status of the others again.
func (w *world) restorePods() {
	if w.backup == nil {
		return
	}
	w.editObjects(func(o *objects) {
		for _, name := range append(slices.Clone(podNames), nextFixed) {
			delete(o.pods, name)
			if p, existed := w.backup.pods[name]; existed {
				o.pods[name] = p
			}
		}
	})
	for _, name := range append(slices.Clone(podNames), nextFixed) {
		if p, exists := w.objects.pods[name]; exists && !p.hasEnded {
			if templates[name].hasKeeper() {
				w.createKeepers()
			}
			w.nodes[p.node].startWorker(p)
		}
	}
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if s.isListed {
				w.running.Go(func() { n.reportStatus(s) })
			}
		}
	}
}

// restoreRecords puts Allod's records back in time.
func (w *world) restoreRecords() {
	if w.backup == nil {
		w.note("there is no backup, so nothing happens")
		return
	}
	for _, p := range w.commands { // no command outlasts the stop of the API servers
		p.kill()
	}
	w.mem.Restore(w.backup.state)
	w.restores++
	w.commands = nil
	w.noteLoss(func(string) bool { return true }) // all watches break
}
