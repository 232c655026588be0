// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"errors"
	"testing"
	"time"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/tunnel/kernel"
)

func TestWhenTheEnforcerIsActive(t *testing.T) {
	const active, long = "active", enforcement.StartPatience
	type step struct {
		at   time.Duration
		need need
		want string // active, or the reason of the state
	}
	needed, needless := need{isKnown: true, isNeeded: true}, need{isKnown: true}
	blind, stale := need{fault: errors.New("refused")}, need{isKnown: true, fault: errors.New("refused")}
	for name, tt := range map[string]struct {
		hasRules bool
		steps    []step
	}{
		"the first and the last policy": {steps: []step{
			{0, need{}, "Starting"}, {1, needless, "Idle"}, {2, needed, active}, {1 + idleDelay, needless, active}, {2 + idleDelay, needless, "Idle"},
		}},
		"a restart without the API server":   {true, []step{{0, blind, active}, {time.Hour, blind, active}}},
		"a restart after the last policy":    {true, []step{{0, need{}, active}, {1, needless, "Idle"}}},
		"a missing permission":               {steps: []step{{0, blind, "Starting"}, {long, blind, "EnforcerDown"}}},
		"the API server is down, while idle": {steps: []step{{0, needless, "Idle"}, {1, stale, "Idle"}, {1 + long, stale, "EnforcerDown"}, {2 + long, needless, "Idle"}}},
	} {
		a := activity{isActive: tt.hasRules}
		for i, s := range tt.steps {
			a = a.withNeed(s.need, t0.Add(s.at))
			got := active
			if !a.isActive {
				got = a.idleState(t0.Add(s.at)).Reason
			}
			if got != s.want {
				t.Errorf("%s, step %d: got %s, want %s", name, i, got, s.want)
			}
		}
	}
}

func TestOnlyARequiredEnforcerWaitsForItsKernel(t *testing.T) {
	unsupported := unsupportedState(kernel.MissingModules{"nft_queue"})
	for _, tt := range []struct {
		enforce config.Enforce
		state   State
		want    bool
	}{
		{config.EnforceAuto, unsupported, true},
		{config.EnforceAlways, unsupported, false},
		{config.EnforceAuto, startingState(), false},
		{config.EnforceAuto, downState("a crash"), false},
		{config.EnforceNever, turnedOffState(), true},
	} {
		if got := tt.state.isReady(tt.enforce); got != tt.want {
			t.Errorf("%s with %s: ready is %t", tt.state.Reason, tt.enforce, got)
		}
	}
}
