// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file runs scripts, and shortens those that fail.

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

var (
	durationFlag = flag.String("simulate", "", "how long TestSimulation runs fresh seeds; without it, it runs fixed ones")
	seedFlag     = flag.String("simulate.seed", "", "the only seed that TestSimulation runs")
	shortenFlag  = flag.Duration("simulate.shorten", time.Minute, "how long TestSimulation may work on shortening a script that has failed")
	verboseFlag  = flag.Bool("simulate.verbose", false, "print all events of each run, with the logs of Allod")
)

const (
	fixedSeeds = 24
	// replays is how often a script is run. Go's scheduler and Allod's own pauses are random, so runs differ a little.
	replays = 5
	// startLimit is the time after the last fault within which every pod runs. A paused agent resumes after up to three
	// minutes, and then may not notice a loss until it reads its blocks. A record may then need the grace period.
	startLimit = 3*time.Minute + noticeLimit + gracePeriod
	// settleLimit is the time within which the records are right. That of a VM has a grace period of five minutes.
	settleLimit = noticeLimit + 5*time.Minute
	// judgeInterval is the time between two checks of the limits in time.
	judgeInterval = 5 * time.Second
)

// chooseSeeds returns the seeds that the flags ask for.
func chooseSeeds(t *testing.T) iter.Seq[uint64] {
	if *seedFlag != "" {
		seed, err := parseSeed(*seedFlag)
		if err != nil {
			t.Fatal(err)
		}
		return slices.Values(slices.Repeat([]uint64{seed}, replays))
	}
	if *durationFlag == "" && testing.Short() {
		return slices.Values([]uint64{1, findCalmSeed()})
	}
	if *durationFlag == "" {
		return func(yield func(uint64) bool) {
			for seed := uint64(1); seed <= fixedSeeds && yield(seed); seed++ {
			}
		}
	}
	duration, err := parseDuration(*durationFlag)
	if err != nil {
		t.Fatal(err)
	}
	return func(yield func(uint64) bool) {
		for began := time.Now(); yield(rand.Uint64()) && time.Since(began) < duration; {
		}
	}
}

// findCalmSeed returns the first seed after 1 whose script stays calm.
func findCalmSeed() uint64 {
	isHarmful := func(step string) bool {
		kind, _ := findStep(strings.Fields(step)) // drawScript has written it
		return kind.harm() != harmless
	}
	for seed := uint64(2); ; seed++ {
		if s := drawScript(seed); newCalm(s.options).harm == harmless && !slices.ContainsFunc(s.steps, isHarmful) {
			return seed
		}
	}
}

// TestSimulation runs agents, direct mode and collectors under random faults (INV-1, INV-2, INV-3).
func TestSimulation(t *testing.T) {
	var total counts
	isExplained := map[promise]bool{}
	began, lastProgress := time.Now(), time.Now()
	for seed := range chooseSeeds(t) {
		s := drawScript(seed)
		w := run(t, s)
		total.add(w.counts)
		if v := w.judge.violation; v != nil {
			total.failed++
			t.Errorf("seed %d, run %d: %s: %s", seed, total.runs, v.promise, v.detail)
			if !isExplained[v.promise] {
				isExplained[v.promise] = true
				s, w = shorten(t, s, w)
				t.Logf("%s\nTo keep this script as a test, save it in testdata/simulation:\n\n%s", w.explain(), s)
			}
		}
		if time.Since(lastProgress) > time.Minute {
			lastProgress = time.Now()
			t.Logf("%s: %s", time.Since(began).Round(time.Second), total)
		}
	}
	t.Log(total)
}

// TestSimulationScripts runs the scripts that have once broken a promise. It runs them without the implied probe, which
// could hide the fault, and in the full form also with it.
func TestSimulationScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/simulation/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			s, err := parseScript(string(text))
			if err != nil {
				t.Fatal(err)
			}
			unprobed := s
			if !s.options.has(noProbe) {
				unprobed.options = append(slices.Clone(s.options), noProbe)
			}
			times, variants := replays, []script{unprobed, s}
			if testing.Short() {
				times, variants = 1, variants[:1]
			}
			for _, variant := range variants {
				if w := findFailure(t, variant, "", times); w != nil {
					t.Fatalf("with %v: %s", variant.options, w.explain())
				}
			}
		})
	}
}

func (c *counts) add(o counts) {
	for e, n := range o.excused {
		c.excused[e] += n
	}
	*c = counts{c.runs + o.runs, c.calmRuns + o.calmRuns, c.failed + o.failed, c.steps + o.steps, c.faults + o.faults, c.adds + o.adds, c.budgeted + o.budgeted, c.excused, c.simulated + o.simulated}
}

func (c counts) String() string {
	return fmt.Sprintf("%d runs, %d calm, %d failed, %d steps, %d faults, %d ADDs, %d within a budget, %d IPs of pods declared dead, %d IPs given on another node after a loss, %.0f simulated hours",
		c.runs, c.calmRuns, c.failed, c.steps, c.faults, c.adds, c.budgeted, c.excused[declaredDead], c.excused[lostOnOtherNode], c.simulated.Hours())
}

// run runs a script in virtual time, and returns the world at its end.
func run(t *testing.T, s script) (w *world) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // A world is small, and makes much garbage.
	// The DEL queue syncs its files, which takes most of the time unless they are in memory.
	dir, err := os.MkdirTemp("/dev/shm", "allod-simulation-")
	if err != nil {
		dir = t.TempDir()
	}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		w = newWorld(ctx, s, dir)
		w.play(s.steps)
		w.locked(func() {
			if w.counts.simulated = time.Since(w.began); w.calm.harm == harmless {
				w.counts.calmRuns = 1
			}
		})
		stop()
		w.running.Wait()
	})
	if *verboseFlag && w.judge.violation == nil {
		t.Logf("%s\n%s", s, strings.Join(w.events, "\n"))
	}
	return w
}

// newWorld returns a cluster whose pools are active.
func newWorld(ctx context.Context, s script, dir string) *world {
	w := &world{
		seed: s.seed, options: s.options, dir: dir, began: time.Now(), mem: memstore.New(memstore.Options{ActivateLater: true, History: 1}), ctx: ctx,
		random: rand.New(rand.NewPCG(s.seed, 1)), changed: make(chan struct{}), counts: counts{runs: 1},
		objects: objects{pods: map[string]pod{}, nodes: map[string]owner.Presence{libraryNode: owner.Present}, services: map[string]*plan.Service{}, hasKeepers: true},
		nodes:   map[string]*simNode{}, collectors: map[string]*process{}, isReleased: map[string]bool{}, renames: map[*network]int{}, calm: newCalm(s.options),
		hosts: map[string]host{}, isDockServed: !s.options.has(dockWithoutIPAM) && !s.options.has(dockWithOtherIPAM),
		judge: judge{
			records: map[place]block.Slot{}, lastUser: map[place]string{}, subnets: map[string]netip.Prefix{}, excused: map[place]time.Time{},
			answered: map[place]bool{}, givenUpAt: map[place]time.Time{}, usedUntil: map[place]time.Time{},
		},
	}
	w.change(func() {
		w.install()
		w.startCollector(collectorNames[0])
		if s.options.has("sick-collector") {
			w.startCollector(collectorNames[1])
		}
		for _, name := range nodeNames {
			w.nodes[name] = &simNode{w: w, name: name, hostLock: make(chan struct{}, 1), isOff: true, workers: map[string]bool{}, probeMarkers: map[string]probeMarker{}}
			w.revive(w.nodes[name])
		}
	})
	const interval = 20 * time.Second
	for sleep(ctx, interval) && !w.arePoolsActive() && time.Since(w.began) < settleLimit { // a slow store needs longer
	}
	w.running.Go(w.judgeInTime)
	return w
}

// judgeInTime checks the limits in time, until the run ends.
func (w *world) judgeInTime() {
	for sleep(w.ctx, judgeInterval) {
		asked := map[*simNode]func() []netip.Addr{}
		w.locked(func() {
			for _, u := range w.judge.uses {
				if n := u.sandbox.node; w.judge.isExcused(u.at) && n.agent.isAlive() && n.backend != nil {
					asked[n] = n.listConflicts
				}
			}
		})
		for n, listConflicts := range asked {
			addrs := listConflicts()
			w.locked(func() { w.noteConflicts(n, addrs) })
		}
		w.locked(func() {
			w.writeReports()
			w.noteForfeits()
			w.expireExcuses()
			w.checkLostUses()
			w.checkStarts()
		})
	}
}

func (w *world) arePoolsActive() bool {
	pools, err := w.mem.Store().Spaces.Pools.List(w.ctx, datastore.Query{})
	return err == nil && !slices.ContainsFunc(pools, func(e datastore.Entry[string, pool.Pool]) bool { return !e.Value.Status.Allocatable })
}

func (w *world) hasFailed() (failed bool) {
	w.locked(func() { failed = w.judge.violation != nil })
	return failed
}

// play takes the steps. Then it ends all faults, and at last deletes all pods.
func (w *world) play(steps []string) {
	for _, step := range steps {
		if w.hasFailed() {
			return
		}
		w.played++
		words := strings.Fields(step)
		kind, err := findStep(words)
		w.must(err)
		if kind.do == nil {
			d, _ := time.ParseDuration(words[1]) // findStep has checked it
			sleep(w.ctx, d)
			continue
		}
		w.change(func() {
			w.note("STEP %s", step)
			w.counts.steps++
			if kind.isFault {
				w.counts.faults++
			}
			w.calm.harm = max(w.calm.harm, kind.harm())
			kind.do(w, words[1:])
		})
		synctest.Wait()
	}
	w.change(w.heal)
	deadline := time.Now().Add(startLimit)
	w.awaitOneOf(rivals["claim"], deadline)
	w.awaitOneOf(rivals["fixed"], deadline)
	w.awaitPods(deadline)
	w.change(w.correctAnnotations)
	w.settle()
	w.locked(w.checkAudit)
	w.change(func() {
		w.note("STEP all pods, Services, the VM and the keepers are deleted")
		w.deleteVM()
		w.editObjects(func(o *objects) { o.hasKeepers, o.services = false, nil })
		for _, p := range w.objects.pods {
			w.deletePod(p)
		}
	})
	w.settle()
}

// heal ends all faults.
func (w *world) heal() {
	w.note("STEP all faults end")
	w.outageUntil = time.Time{}
	w.createKeepers()
	for _, name := range nodeNames {
		n := w.nodes[name]
		n.link, n.slowUntil, n.forgetUntil, n.refuseUntil = link{}, time.Time{}, time.Time{}, time.Time{}
		n.crashUntil = time.Time{}
		n.unmountForgotten()
		w.revive(n)
		n.startAgent()
	}
	w.startCollector(collectorNames[0])
	for _, p := range w.collectors {
		*p.link = link{}
	}
	w.enablePools()
	w.openHosts()
	w.evict(func(p pod) bool {
		isDeclaredDead := slices.ContainsFunc(w.judge.uses, func(u *use) bool { return u.isForfeit && u.sandbox.pod.uid == p.uid })
		// A foreign pod rightly withholds an unrecorded address, and these pools have none to spare.
		hasScarceAddress := podNetwork.cidrs[1].Contains(p.wiring.foreignAddr) || lanNetwork.canGive(p.wiring.foreignAddr) || hostCIDR.Contains(p.wiring.foreignAddr) || dockCIDR.Contains(p.wiring.foreignAddr)
		return isDeclaredDead || hasScarceAddress
	})
}

// enablePools enables all pools, also the parts that a split of a disabled pool creates later.
func (w *world) enablePools() {
	pools, err := w.mem.Store().Spaces.Pools.List(w.ctx, datastore.Query{})
	w.must(err)
	for _, e := range pools {
		if e.Value.Spec.Disabled {
			w.editPool(e.Key, func(s *pool.Spec) { s.Disabled = false })
		}
		if e.Key == "fixed" && len(e.Value.Written().Ranges) > 0 {
			w.editPool(e.Key, func(s *pool.Spec) { s.Ranges = nil })
		}
	}
	if len(w.commands) > 0 {
		w.after(time.Minute, w.enablePools)
	}
}

// awaitOneOf waits until one of two rivals runs, and deletes the other, which never could.
func (w *world) awaitOneOf(names [2]string, deadline time.Time) {
	isShared := true
	for ; isShared && !w.hasFailed(); sleep(w.ctx, 5*time.Second) {
		w.change(func() {
			x, y := w.objects.pods[names[0]], w.objects.pods[names[1]]
			switch isShared = x.isWanted() && y.isWanted(); {
			case !isShared:
			case w.isRunning(x) || w.isRunning(y):
				isXRunning := w.isRunning(x)
				w.evict(func(p pod) bool { return (p.uid == y.uid && isXRunning) || (p.uid == x.uid && !isXRunning) })
			case time.Now().After(deadline):
				w.fail(waitingPod, x.name, "neither %s nor %s has a sandbox", x.name, y.name)
			}
		})
	}
}

// awaitPods waits until every pod runs, whatever other pods report.
func (w *world) awaitPods(deadline time.Time) {
	ctx, cancel := context.WithDeadline(w.ctx, deadline)
	defer cancel()
	var waiting *violation
	if !w.await(ctx, func() bool { waiting = w.findWaitingPod(); return waiting == nil || w.judge.violation != nil }) {
		w.locked(func() { w.fail(waiting.promise, waiting.about, "%s", waiting.detail) })
	}
}

// settle waits until all is well, and nobody has written for longer than any pause of the collector.
func (w *world) settle() {
	const quietFor = 2 * gracePeriod
	var unrest *violation
	lastWrite, writes := time.Now(), -1
	for began := time.Now(); time.Since(began) < settleLimit+quietFor && !w.hasFailed(); sleep(w.ctx, 20*time.Second) {
		w.locked(func() {
			if w.judge.writes != writes {
				lastWrite, writes = time.Now(), w.judge.writes
			}
			isPaused := func(p *process) bool { return p.isAlive() && !p.isConnected() }
			isStuck := func(u *use) bool { return time.Now().Before(u.sandbox.stuckUntil) }
			if slices.ContainsFunc(w.processes, isPaused) || slices.ContainsFunc(w.judge.uses, isStuck) {
				lastWrite = time.Now() // that fault is not over yet
			}
			unrest = w.findUnrest()
		})
		if unrest == nil && time.Since(lastWrite) >= quietFor {
			return
		}
	}
	if unrest == nil {
		unrest = &violation{restless, "", fmt.Sprintf("the last one was %s ago", time.Since(lastWrite))}
	}
	w.locked(func() { w.fail(unrest.promise, unrest.about, "%s", unrest.detail) })
}

// findFailure replays a script, and returns the first world that breaks the promise, or with "" any promise.
func findFailure(t *testing.T, s script, p promise, times int) *world {
	for range times {
		w := run(t, s)
		if v := w.judge.violation; v != nil && (p == "" || v.promise == p) {
			return w
		}
		s.seed++
	}
	return nil
}

// shorten removes the steps and options that a failure does not need.
func shorten(t *testing.T, s script, failed *world) (script, *world) {
	deadline := time.Now().Add(*shortenFlag)
	try := func(shorter script) bool {
		if time.Now().After(deadline) {
			return false
		}
		w := findFailure(t, shorter, failed.judge.violation.promise, replays)
		if w != nil {
			s, failed = shorter, w
			s.seed = w.seed
		}
		return w != nil
	}
	s.steps = s.steps[:min(len(s.steps), failed.played)]
	for size := len(s.steps) / 2; size > 0; size /= 2 {
		for end := len(s.steps); end > 0; end -= size {
			try(script{s.seed, s.options, slices.Delete(slices.Clone(s.steps), max(end-size, 0), end)})
		}
	}
	for i := range slices.Backward(s.options) {
		try(script{s.seed, slices.Delete(slices.Clone(s.options), i, i+1), s.steps})
	}
	return s, failed
}

// explain returns the violation, the steps, and the events about its address or pod.
func (w *world) explain() string {
	v := w.judge.violation
	isAbout := regexp.MustCompile(`STEP|(^|[ \[])` + regexp.QuoteMeta(v.about) + `($|[ \]:,])`)
	var lines []string
	for _, e := range w.events {
		if *verboseFlag || isAbout.MatchString(e) && !strings.Contains(e, "which had []") {
			lines = append(lines, e)
		}
		if strings.Contains(e, "VIOLATION") {
			break
		}
	}
	const most = 120
	if len(lines) > most && !*verboseFlag {
		lines = append([]string{"…"}, lines[len(lines)-most:]...)
	}
	return fmt.Sprintf("%s: %s\n\n%s\n", v.promise, v.detail, strings.Join(lines, "\n"))
}
