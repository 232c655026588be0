// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// many is the number of processes that use one store at once.
const many = 200

var _ = Describe("concurrent processes", func() {
	// 200 ADDs for different containers start together on one bolt file, and then 200 DELs. By the
	// spec's own record no address has two owners, and nothing is left.
	It("never give an address twice (case R8)", func() {
		r := newRig(poolMaskManifest)
		conf := r.conf(object{"families": []string{"IPv4", "IPv6"}}, nil)
		var l fixture.Ledger
		pods := make([]string, many)
		for i := range pods {
			pods[i] = fmt.Sprintf("web-%d", i)
		}
		adds, err := r.together("ADD", conf, pods, noting(&l))
		r.agrees(&l, err)
		r.counts(2*many, 0)
		r.clean()
		dels, err := r.together("DEL", conf, pods, func(_ string, a fixture.Answer) error { return a.Err() })
		r.agrees(&fixture.Ledger{}, err)
		r.counts(0, 0)
		r.clean()
		AddReportEntry("figures", fmt.Sprintf("%d processes at once, %d addresses on one bolt file: ADD %s; DEL %s", many, 2*many, adds, dels))
	})

	// A runtime repeats an ADD while the first one still runs. All of these ADDs return the same
	// addresses.
	It("agree on a repeated ADD (case R5)", func() {
		r := newRig(poolMaskManifest)
		conf := r.conf(object{"families": []string{"IPv4", "IPv6"}}, nil)
		var l fixture.Ledger
		same := slices.Repeat([]string{"web-0"}, 8)
		_, err := r.together("ADD", conf, same, noting(&l))
		r.agrees(&l, err)
		r.counts(2, 0)
		_, err = r.together("DEL", conf, same, func(_ string, a fixture.Answer) error { return a.Err() })
		r.agrees(&fixture.Ledger{}, err)
		r.counts(0, 0)
		r.clean()
	})

	// ADDs are killed at random moments, four at a time on one store. Some of them are repeated.
	// After DEL nothing is left, and no block is damaged.
	It("leak nothing when killed (case R5)", func() {
		r := newRig(poolMaskManifest)
		conf := r.conf(object{"families": []string{"IPv4", "IPv6"}}, nil)
		seed, err := fixture.Seed()
		Expect(err).NotTo(HaveOccurred())
		GinkgoWriter.Printf("ALLOD_SEED=%d\n", seed)
		random := rand.New(rand.NewPCG(seed, 0))

		// The time of an ADD, so that the kills fall within its life.
		start := time.Now()
		r.add(conf, pod("measure"))
		life := time.Since(start)
		r.ok("DEL", conf, pod("measure"))

		const rounds, width = 30, 4
		var l fixture.Ledger
		killed, finished := 0, 0
		var retried, dropped []string
		for round := range rounds {
			var wg sync.WaitGroup
			exits := make([]int, width)
			errs := make([]error, width)
			pods := make([]string, width)
			lives := make([]time.Duration, width)
			for i := range width {
				pods[i] = fmt.Sprintf("web-%d-%d", round, i)
				after := time.Duration(random.Int64N(int64(life * width)))
				wg.Go(func() {
					start := time.Now()
					exits[i], errs[i] = r.killedAfter(after, fixture.Call{Verb: "ADD", Sandbox: pod(pods[i]), Config: conf})
					lives[i] = time.Since(start)
				})
			}
			wg.Wait()
			Expect(errors.Join(errs...)).To(Succeed())
			for i, p := range pods {
				if exits[i] == -1 {
					killed++
				} else {
					finished++
					life = min(life, lives[i]) // the machine may be less busy now
				}
				if random.IntN(2) == 0 {
					retried = append(retried, p)
					l.Added(pod(p), r.add(conf, pod(p)).Addrs()...)
				} else {
					dropped = append(dropped, p)
				}
			}
		}
		AddReportEntry("figures", fmt.Sprintf("%d killed, %d finished before the kill, %d retried; an ADD alone took %v", killed, finished, len(retried), life))
		r.clean()
		for _, p := range dropped {
			r.ok("DEL", conf, pod(p))
		}
		r.agrees(&l)
		for _, p := range retried {
			r.ok("DEL", conf, pod(p))
		}
		r.counts(0, 0)
		r.clean()
		Expect(killed).To(BeNumerically(">=", rounds*width/10), "too few ADDs were killed: the spec proves nothing")
	})
})

// noting returns a function that writes the answer of a dual-stack ADD into l.
func noting(l *fixture.Ledger) func(string, fixture.Answer) error {
	return func(p string, a fixture.Answer) error {
		res, err := a.Result()
		if err == nil && len(res.IPs) != 2 {
			err = fmt.Errorf("%d addresses, want 2", len(res.IPs))
		}
		l.Added(pod(p), res.Addrs()...)
		return err
	}
}

// agrees compares l with the store. Errors of earlier calls are part of the same failure, so
// that they cannot hide a broken invariant.
func (r *rig) agrees(l *fixture.Ledger, earlier ...error) {
	GinkgoHelper()
	r.settle()
	stored, err := r.agent.Allocations(r.ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(errors.Join(errors.Join(earlier...), l.Judge(stored).Err())).To(Succeed())
}

// figures has the times of processes that started together.
type figures struct {
	wall  time.Duration
	times []time.Duration // sorted
}

func (f figures) String() string {
	at := func(q int) time.Duration { return f.times[(len(f.times)-1)*q/100].Round(time.Millisecond) }
	return fmt.Sprintf("wall %v, p50 %v, p99 %v, max %v", f.wall.Round(time.Millisecond), at(50), at(99), at(100))
}

// together runs a verb for every pod, each in its own process. All processes start as fast as
// possible, and took gets each answer. If a busy machine has no time for some of them, they run
// again one by one.
func (r *rig) together(verb string, conf []byte, pods []string, took func(string, fixture.Answer) error) (figures, error) {
	var wg sync.WaitGroup
	f := figures{times: make([]time.Duration, len(pods))}
	errs := make([]error, len(pods))
	gate := make(chan struct{})
	var afterwards sync.Mutex
	for i, p := range pods {
		wg.Go(func() {
			<-gate
			start := time.Now()
			call := fixture.Call{Verb: verb, Sandbox: pod(p), Config: conf}
			a, err := r.plugin.RunInTime(r.ctx, call, r.dir)
			if err == nil && fixture.OutOfTime(call, a, r.dir) {
				afterwards.Lock()
				a, err = r.plugin.RunInTime(r.ctx, call, r.dir)
				afterwards.Unlock()
			}
			f.times[i] = time.Since(start)
			if err == nil {
				err = took(p, a)
			}
			if err != nil {
				errs[i] = fmt.Errorf("%s %s: %w (stderr: %s)", verb, p, err, a.Stderr)
			}
		})
	}
	start := time.Now()
	close(gate)
	wg.Wait()
	f.wall = time.Since(start)
	slices.Sort(f.times)
	return f, errors.Join(errs...)
}

// killedAfter starts an invocation and kills it after some time. It returns the exit code, or
// -1 if the process was killed.
func (r *rig) killedAfter(after time.Duration, c fixture.Call) (int, error) {
	cmd := r.plugin.Command(r.ctx, c)
	cmd.Stdin = bytes.NewReader(c.Config)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	kill := time.AfterFunc(after, func() { _ = cmd.Process.Signal(syscall.SIGKILL) })
	defer kill.Stop()
	err := cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return 0, err
	}
	if code := cmd.ProcessState.ExitCode(); code > 0 {
		return code, fmt.Errorf("ADD %s: exit %d", c.Sandbox.Pod, code)
	}
	return cmd.ProcessState.ExitCode(), nil
}
