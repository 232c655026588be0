// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"go/version"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"time"
)

// selection says which tests run, and how.
type selection struct {
	run, skip string        // patterns of go test; "" = none
	count     int           // 0 = once, or not at all if go test has a cached result
	timeout   time.Duration // of a package
	packages  []string
	flags     []string // for the test binaries
	focus     []string // patterns of -ginkgo.focus; none = every spec
	list      bool     // print the name and result of each test
	exec      string   // the program that runs the test binaries; "" = none
	race      bool     // use the race detector
}

// args returns the arguments of go test.
func (s selection) args() []string {
	// The linter runs the checks of go vet.
	args := []string{"-json", "-vet=off", "-timeout=" + s.timeout.String()}
	if s.exec != "" {
		args = append(args, "-exec="+s.exec)
	}
	if s.run != "" {
		args = append(args, "-run="+s.run)
	}
	if s.skip != "" {
		args = append(args, "-skip="+s.skip)
	}
	if s.count != 0 {
		args = append(args, "-count="+strconv.Itoa(s.count))
	}
	args = slices.Concat(args, s.packages, s.flags)
	for _, pattern := range s.focus {
		args = append(args, "-ginkgo.focus="+pattern)
	}
	return args
}

// only returns a selection of one top-level test with all its subtests, which run once.
func (s selection) only(pkg, test string) selection {
	s.run, s.count = "^"+regexp.QuoteMeta(test)+"$", 1
	s.packages = []string{pkg}
	return s
}

// raceToolchain builds the tests with the race detector, unless the installed Go is newer. In Go 1.26 all timers of a
// synctest bubble share one context of the detector, which can crash when two of them run at once.
const raceToolchain = "go1.27.5"

// goCommand returns a command of go that builds as the selection says.
func (s selection) goCommand(ctx context.Context, verb string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", verb)
	if s.race {
		cmd.Args = append(cmd.Args, "-race")
		// The race detector needs cgo. By default each process with it sleeps for a second before it exits.
		cmd.Env = append(os.Environ(), "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"))
		if version.Compare(runtime.Version(), raceToolchain) < 0 {
			cmd.Env = append(cmd.Env, "GOTOOLCHAIN="+raceToolchain)
		}
	}
	cmd.Args = append(cmd.Args, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// goTest runs go test and reports its events to out at once. The tally is complete even if err,
// the error of go test, is not nil.
func goTest(ctx context.Context, s selection, out io.Writer) (Tally, error) {
	cmd := s.goCommand(ctx, "test", s.args()...)
	cmd.Stderr = os.Stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return Tally{}, err
	}
	if err := cmd.Start(); err != nil {
		return Tally{}, fmt.Errorf("start go test: %w", err)
	}
	tally, readErr := Read(stdout, out, s.list)
	if err := cmd.Wait(); err != nil {
		return tally, fmt.Errorf("go test: %w", err)
	}
	return tally, readErr
}
