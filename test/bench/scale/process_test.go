// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/allod/allod/test/fixture"
)

// process is a running agent or collector.
type process struct {
	*fixture.Mode
	c *cluster
}

// startProcess runs a mode of allod-agent. Like the manifests, it sets no variable of Go's runtime.
func (c *cluster) startProcess(place fixture.Place, mode string, args ...string) process {
	args = append(args, "--http-address=127.0.0.1:0", "--pprof="+strconv.FormatBool(*profiles != ""))
	m, err := fixture.StartModeIn(place, filepath.Join(programs.Bin, "allod-agent"), []string{}, mode, args...)
	c.must(err)
	c.Cleanup(func() { m.End(syscall.SIGKILL) })
	return process{m, c}
}

func (p process) stop() { p.End(syscall.SIGTERM) }

func (p process) readMemory(measure fixture.Memory) float64 {
	mebibytes, err := measure.Read(p.PID())
	p.c.must(err)
	return mebibytes
}

func (p process) readCPU() time.Duration {
	used, err := fixture.CPUTime(p.PID())
	p.c.must(err)
	return used
}

// awaitQuiet returns after the first window in which the process has used less than 2 % of a core.
// It gives up after 20 windows, because a process that is never quiet is a result too.
func (p process) awaitQuiet(window time.Duration) {
	for range 20 {
		before := p.readCPU()
		<-time.After(window)
		if p.readCPU()-before < window/50 && !p.isRunnable() {
			return
		}
	}
}

// isRunnable reports whether a thread runs or waits for a core. On a busy machine, a process with
// work to do can get no CPU for a whole window.
func (p process) isRunnable() bool {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.PID()))
	p.c.must(err)
	return slices.ContainsFunc(files, func(file string) bool {
		stat, _ := os.ReadFile(file) // the thread may have ended
		return strings.Contains(string(stat), ") R ")
	})
}

// costs are the CPU times of several samples, in milliseconds.
type costs []float64

func (c costs) median() float64 { return slices.Sorted(slices.Values(c))[len(c)/2] }

// mean includes the garbage collections and periodic tasks that the median leaves out.
func (c costs) mean() float64 {
	sum := 0.0
	for _, cost := range c {
		sum += cost
	}
	return sum / float64(len(c))
}

func (c costs) String() string {
	return fmt.Sprintf("median %.2f ms, mean %.2f ms", c.median(), c.mean())
}

// measureCPU returns the milliseconds of CPU that an event costs, including the work after its answer.
// The window must be longer than any delay with which the process starts such work.
func (p process) measureCPU(window time.Duration, event func()) float64 {
	before := p.readCPU()
	event()
	p.awaitQuiet(window)
	return (p.readCPU() - before).Seconds() * 1000
}

func (p process) sumMetric(prefix string) float64 {
	_, text, err := p.Get(p.c.Context(), "/metrics")
	p.c.must(err)
	return p.c.sumSeries(text, prefix)
}

// sumSeries returns the sum of all series of metrics that start with a prefix.
func (c *cluster) sumSeries(text, prefix string) float64 {
	sum := 0.0
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, prefix) {
			continue
		}
		fields := strings.Fields(line)
		value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
		c.must(err)
		sum += value
	}
	return sum
}

// await polls until isDone returns true. It waits far longer than fixture.Await, because a slow
// program must still get its figure.
func (p process) await(what string, interval time.Duration, isDone func() bool) {
	p.c.Helper()
	deadline := time.After(20 * time.Minute)
	for !isDone() {
		select {
		case <-time.After(interval):
		case <-p.Done():
			p.c.Fatalf("the process has ended before %s:\n%s", what, p.Log())
		case <-deadline:
			p.c.Fatalf("timed out before %s:\n%s", what, p.Log())
		}
	}
}

var notInFileName = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// saveProfile saves a profile of pprof, such as "heap", if -profiles asks for it.
func (p process) saveProfile(name, profile string) {
	if *profiles == "" {
		return
	}
	_, data, err := p.Get(p.c.Context(), "/debug/pprof/"+profile)
	if err == nil {
		err = os.WriteFile(filepath.Join(*profiles, notInFileName.ReplaceAllString(name+" "+profile, "-")+".pprof"), []byte(data), 0o644)
	}
	if err != nil {
		printProgress("the profile of %s is not saved: %v", name, err)
	}
}

// startCPUProfile profiles the next ten seconds, if -profiles asks for it. wait returns when it is saved.
func (p process) startCPUProfile(name string) (wait func()) {
	saved := make(chan struct{})
	go func() {
		defer close(saved)
		p.saveProfile(name, "profile?seconds=10")
	}()
	return func() { <-saved }
}
