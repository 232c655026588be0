// SPDX-License-Identifier: Apache-2.0

// Package stage has what both demonstrations share: the process, the numbered steps, and the output.
package stage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/allod/allod/test/fixture"
)

// Main runs a demonstration until it ends or is interrupted, and returns the exit status. target is
// the target of make that starts the demonstration. run must remove all that it has made.
func Main(target string, run func(context.Context, fixture.Programs) error) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	programs, remove, err := fixture.FindPrograms(ctx, target, "ptp")
	defer remove()
	if err == nil {
		err = run(ctx, programs)
	}
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(os.Stderr, "\ndemo: interrupted; everything is removed")
		return 130
	case err != nil:
		fmt.Fprintln(os.Stderr, "\ndemo:", err)
		return 1
	}
	return 0
}

// Step is one part of a demonstration.
type Step struct {
	Title string
	Run   func(context.Context) error
}

// Play runs the steps in order, and stops at the first error.
func Play(ctx context.Context, steps ...Step) error {
	for i, s := range steps {
		fmt.Printf("\n[%d/%d] %s\n", i+1, len(steps), s.Title)
		if err := s.Run(ctx); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// Command runs allod-agent, and prints the command and its output.
func Command(ctx context.Context, operator fixture.Agent, args ...string) error {
	fmt.Printf("  $ allod-agent %s\n", strings.Join(args, " "))
	return Indent(operator.Must(ctx, "", args...))
}

// Indent prints the output of a command, and passes its error on.
func Indent(text string, err error) error {
	for line := range strings.Lines(text) {
		fmt.Print("    " + line)
	}
	return err
}

// Columns formats the IPv4 and the IPv6 address for a table.
func Columns(ips fixture.IPs) string {
	return fmt.Sprintf("%-12s %-10s", ips.IP(fixture.IPv4), ips.IP(fixture.IPv6))
}

// Ping pings each address of a station, and prints the time of each answer.
func Ping(ctx context.Context, from *fixture.Netns, to fixture.Station) error {
	ctx, cancel := context.WithTimeout(ctx, fixture.Patience)
	defer cancel()
	for _, a := range to.IPs {
		took, err := fixture.Ping(ctx, from, a)
		if err != nil {
			return err
		}
		fmt.Printf("  %-7s -> %-7s %-14s answered in %v\n", from.Name, to.Name, a, took.Round(time.Microsecond))
	}
	return nil
}

// IsDELSkipped reports whether PLANT=1 asks to leave this pod's addresses behind. That shows that
// the demonstration can fail.
func IsDELSkipped(pod string) bool { return os.Getenv("PLANT") == "1" && pod == "green" }

// CountAllocated prints the number of allocated addresses as the last line. If any is left, the error
// names the owners.
func CountAllocated(allocations []fixture.Allocation, err error) error {
	if err != nil {
		return err
	}
	var left []error
	for _, h := range allocations {
		if h.State == fixture.Allocated {
			left = append(left, fmt.Errorf("  %s belongs to %s (container %s)", h.Address, h.Pod, h.ContainerID))
		}
	}
	fmt.Printf("\n%d allocated\n", len(left))
	if len(left) > 0 {
		return fmt.Errorf("%d addresses are left\n%w", len(left), errors.Join(left...))
	}
	return nil
}
