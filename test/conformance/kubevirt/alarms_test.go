// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// alarms runs `status` and `check` again and again, and collects their complaints.
type alarms struct {
	raised []string
	rounds int
	stop   func()
}

// finding is a warning or a failure of `status`.
type finding struct {
	Code, State, Cause, Command string
	Evidence                    []string
}

func (s *site) listFindings(ctx context.Context) ([]finding, error) {
	var report struct{ Findings []finding }
	out, errExit := s.read(ctx, "kubectl allod status -o json")
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		return nil, fmt.Errorf("status: %w, after %w", err, errExit)
	}
	report.Findings = slices.DeleteFunc(report.Findings, func(f finding) bool { return f.State == "note" })
	if len(report.Findings) == 0 {
		return nil, errExit
	}
	return report.Findings, nil
}

// listComplaints returns the findings of `status` that are not expected, and the output of `check` if it finds a problem.
func (s *site) listComplaints(ctx context.Context, expectedCodes []string) (complaints []string) {
	findings, err := s.listFindings(ctx)
	if err != nil {
		complaints = append(complaints, err.Error())
	}
	for _, f := range findings {
		if !slices.Contains(expectedCodes, f.Code) {
			complaints = append(complaints, fmt.Sprintf("status: %+v", f))
		}
	}
	if out, err := s.read(ctx, "kubectl allod check 2>&1"); err != nil {
		complaints = append(complaints, "check: "+out)
	}
	return complaints
}

// watchAlarms waits until the site is calm. From then on, a complaint fails the spec, unless it has one of the codes.
func (s *site) watchAlarms(ctx context.Context, expectedCodes ...string) {
	GinkgoHelper()
	Eventually(ctx, s.listComplaints).WithArguments(expectedCodes).Should(BeEmpty())
	s.stopAlarms()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	a := &alarms{stop: func() { cancel(); running.Wait() }}
	s.alarms = a
	running.Go(func() {
		for tick := time.Tick(2 * time.Second); ; <-tick {
			complaints := s.listComplaints(ctx, expectedCodes)
			if ctx.Err() != nil {
				return
			}
			a.rounds++
			for _, complaint := range complaints {
				a.raised = append(a.raised, time.Now().Format(time.TimeOnly)+" "+complaint)
			}
		}
	})
}

// stopAlarms ends the watch, at the end of a spec or before a real fault, and fails if there was a complaint.
func (s *site) stopAlarms() {
	GinkgoHelper()
	if s == nil || s.alarms == nil {
		return
	}
	a := s.alarms
	s.alarms = nil
	a.stop()
	Expect(a.raised).To(BeEmpty(), "false alarms in %d rounds", a.rounds)
}

// addPools does something that creates pools. Until the collector has activated them, `status` rightly says that they are not active.
func (s *site) addPools(ctx context.Context, apply func()) {
	GinkgoHelper()
	s.watchAlarms(ctx, "PoolNotActive")
	apply()
	s.watchAlarms(ctx)
}
