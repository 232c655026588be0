// SPDX-License-Identifier: Apache-2.0

// Command tier runs one tier of the tests with `go test -json` and counts the tests that ran. A
// tier fails if a test fails or is skipped, if a package does not build, or if no test ran. A
// failed test never runs again, because any failure may be a rare duplicate or lost IP. A Ginkgo
// spec counts as a test (see specs.go).
//
//	go run ./test/tier -name unit -summary summary.json ./ipam/...
//	go run ./test/tier -table summary.json
//
// Other flags of go test, such as -tags and -shuffle, are passed in GOFLAGS. The command must not decide
// which tests belong to a tier: test/suites.mk does.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "tier:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	var s selection
	flags := flag.NewFlagSet("tier", flag.ContinueOnError)
	name := flags.String("name", "", "name of the tier; packages follow the flags, then flags for the test binaries")
	summary := flags.String("summary", "", "file to which the result is appended")
	table := flags.String("table", "", "print this summary file as a table, run nothing")
	flags.StringVar(&s.run, "run", "", "as of go test; also selects Ginkgo specs by name")
	flags.BoolVar(&s.list, "list", false, "print the name and result of each test")
	flags.StringVar(&s.skip, "skip", "", "as of go test")
	flags.StringVar(&s.exec, "exec", "", "as of go test")
	flags.BoolVar(&s.race, "race", false, "as of go test")
	flags.IntVar(&s.count, "count", 0, "as of go test")
	flags.DurationVar(&s.timeout, "timeout", 30*time.Minute, "as of go test; a busy machine needs more than its 10 minutes")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *table != "" {
		lines, err := os.ReadFile(*table)
		if err != nil {
			return err
		}
		return printTable(out, lines)
	}
	s.packages = flags.Args()
	if i := slices.IndexFunc(s.packages, func(arg string) bool { return strings.HasPrefix(arg, "-") }); i >= 0 {
		s.packages, s.flags = s.packages[:i], s.packages[i:]
	}
	if *name == "" || len(s.packages) == 0 {
		return errors.New("usage: tier -name NAME [-summary FILE] [-list, -run, -skip, -count, -timeout, -exec, -race] PACKAGES [FLAGS OF THE TESTS]")
	}

	start := time.Now()
	compile(ctx, s, out, 10*time.Second)
	runs, err := plan(ctx, s)
	if err != nil {
		return err
	}
	tally, goErr := runAll(ctx, runs, out)
	took := time.Since(start)
	if *summary != "" {
		if err := appendStep(*summary, stepOf(*name, tally, took)); err != nil {
			return errors.Join(goErr, err)
		}
	}
	fmt.Fprintf(out, "\n%s: %d tests and %d subtests in %d packages, %.1f min\n", *name, tally.Tests(), tally.Subtests, tally.Packages, took.Minutes())
	fmt.Fprintf(out, "%s: %s\n", *name, tally)
	if s.run != "" && goErr == nil && tally.Tests() == 0 && len(tally.SkippedTests) == 0 {
		return fmt.Errorf("no test or spec matches %q", s.run)
	}
	return tally.Verdict(goErr)
}
