// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/check"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
)

// Command returns the command status.
func Command(program problem.Program, ds store.Opener, host check.HostChecker) *cobra.Command {
	var (
		format      output.Format
		wait, watch bool
		timeout     time.Duration
	)
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show whether Allod is healthy, and what to do if it is not",
		Long: `Show whether Allod is healthy. Each problem comes with its cause, the evidence and the next
step. status changes nothing.

On Kubernetes it checks the agents, the collector, the pools, the network between the nodes,
pods and Services that wait for an IP, the records, kube-proxy, and whether
NetworkPolicies are enforced. On one host it checks the store, the pools, the records against
the containers, the DEL queue, refused CNI ADDs, and the history journal.

The exit code is 3 if a part has failed, or is unknown for lack of evidence: a permission is
missing, a node is unreachable, or an agent has not reported. Warnings leave it at 0, and so do
a rollout, a node that joins or is removed, and probes that are switched off or filtered by a
firewall. More: docs/monitoring.md.`,
		Example: fmt.Sprintf(`  %[1]s status
  %[1]s status --wait --timeout 10m
  %[1]s status --watch
  %[1]s status -o json`, program),
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkFlags(wait, watch, cmd.Flags().Changed("timeout"), timeout); err != nil {
				return config.UsageError{Err: err}
			}
			st, err := ds.Open(cmd)
			if err != nil {
				return err
			}
			progress := output.NewProgress(cmd.ErrOrStderr())
			r := diagnose.Reader{Store: st, Path: ds.Path, Host: host, Progress: progress, Program: program}
			m := monitor{
				look: func(ctx context.Context) Report {
					return newReport(diagnose.Judge(r.Read(ctx), program), program, wait)
				},
				format: format, out: cmd.OutOrStdout(), progress: progress, interval: 2 * time.Second,
			}
			switch {
			case watch:
				return m.watch(cmd.Context())
			case wait:
				return m.wait(cmd.Context(), timeout)
			}
			return m.wait(cmd.Context(), 0)
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until Allod is healthy, and every agent is rolled out and ready")
	cmd.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "how long --wait waits")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "keep the status up to date until interrupted")
	format.AddFlag(cmd)
	ds.Bind(cmd)
	return cmd
}

func checkFlags(wait, watch, hasTimeout bool, timeout time.Duration) error {
	switch {
	case wait && watch:
		return errors.New("--wait and --watch cannot be combined")
	case hasTimeout && !wait:
		return errors.New("--timeout needs --wait")
	case timeout <= 0:
		return errors.New("--timeout must be positive, for example 5m")
	}
	return nil
}

// monitor looks at the status once or again and again, and prints it.
type monitor struct {
	look     func(context.Context) Report
	format   output.Format
	out      io.Writer
	progress *output.Progress
	interval time.Duration // the shortest pause between two looks
}

// wait looks until Allod is healthy or the timeout is over, and prints the last report. The timeout does not cut a
// look short, because that would turn its facts into errors. With the timeout 0 it looks once.
func (m monitor) wait(ctx context.Context, timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	var last Report
	for {
		start := time.Now()
		r := m.look(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r.Healthy {
			return m.write(r)
		}
		if !time.Now().Before(deadline) {
			if timeout > 0 {
				m.progress.Say("Allod is still not healthy after %s.", output.Duration(timeout))
			}
			if err := m.write(r); err != nil {
				return err
			}
			return cli.ErrProblems
		}
		if hasChanged(last, r) {
			m.progress.Say("Waiting for %s", describeObstacles(r))
		}
		last = r
		pause(ctx, min(m.pauseAfter(start), time.Until(deadline)))
	}
}

// watch prints the status until ctx ends. A terminal shows the latest report, and other output gets each change.
func (m monitor) watch(ctx context.Context) error {
	var last Report
	for {
		start := time.Now()
		r := m.look(ctx)
		if ctx.Err() != nil {
			return nil
		}
		redraws := m.format == output.Table && output.TerminalOf(m.out).Interactive
		if redraws || hasChanged(last, r) {
			fmt.Fprint(m.out, m.headerOf(r, redraws))
			if err := m.write(r); err != nil {
				return err
			}
		}
		last = r
		pause(ctx, m.pauseAfter(start))
	}
}

// headerOf returns what separates a report of --watch from the one before.
func (m monitor) headerOf(r Report, redraws bool) string {
	const clearScreen = "\x1b[H\x1b[2J"
	switch {
	case redraws:
		return clearScreen + r.At + "\n\n"
	case m.format == output.Table:
		return "--- " + r.At + "\n"
	case m.format == output.YAML:
		return "---\n"
	}
	return ""
}

// pauseAfter returns the pause after a look that began at start. A look lists all pods, so a large cluster gets a
// longer pause.
func (m monitor) pauseAfter(start time.Time) time.Duration { return max(m.interval, time.Since(start)) }

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func (m monitor) write(r Report) error {
	if m.format != output.Table {
		return m.format.Write(m.out, r, nil)
	}
	if _, err := io.WriteString(m.out, formatScreen(r, output.TerminalOf(m.out))); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}

// hasChanged reports whether two reports differ in more than the ages that their findings mention.
func hasChanged(a, b Report) bool {
	isSamePart := func(x, y Part) bool { return x.Name == y.Name && x.State == y.State && x.Summary == y.Summary }
	isSameFinding := func(x, y Finding) bool { return x.Code == y.Code && slices.Equal(x.Nodes, y.Nodes) }
	return !slices.EqualFunc(a.Parts, b.Parts, isSamePart) || !slices.EqualFunc(a.Findings, b.Findings, isSameFinding)
}

// describeObstacles names the parts that are not healthy, and the first cause.
func describeObstacles(r Report) string {
	first := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.isObstacle })
	var parts []string
	for _, p := range r.Parts {
		if p.State == diagnose.Failed || p.State == diagnose.Unknown || p.Name == r.Findings[first].Part {
			parts = append(parts, fmt.Sprintf("%s (%s)", p.Name, p.Summary))
		}
	}
	return strings.Join(parts, ", ") + ". " + r.Findings[first].Cause
}
