// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/tunnel/kernel"
)

// restartGrace is how long a node may be without its enforcer before that counts as a failure, or as the end of
// enforcement.
const restartGrace = 30 * time.Second

// Observer is the node agent's view of the enforcer. It also removes the rules that an enforcer could not remove
// itself, because it was killed.
type Observer struct {
	// Cache has the pods of the node.
	Cache *kube.Cache
	// Changed is called after State has changed. It must not block.
	Changed func()
	Log     *slog.Logger

	state     atomic.Pointer[State]
	knowsPods atomic.Bool
	// When the enforcer last answered, and when it last answered or had a pod.
	lastAnswer, lastSign time.Time
	// isClean means that the node has had no enforcer since its rules were found missing.
	isClean bool
}

// State returns the latest state. Any goroutine may call it.
func (o *Observer) State() State {
	if s := o.state.Load(); s != nil {
		return *s
	}
	return State{}
}

// Run observes until ctx ends. No error ends it.
func (o *Observer) Run(ctx context.Context) error {
	o.lastAnswer, o.lastSign = time.Now(), time.Now()
	go func() {
		if o.Cache.WaitSynced(ctx) == nil {
			o.knowsPods.Store(true)
		}
	}()
	for {
		if s := o.observe(ctx, time.Now()); s != o.State() {
			o.state.Store(&s)
			o.Changed()
		}
		select {
		case <-time.After(loop.UntilNextBeat(passInterval)):
		case <-ctx.Done():
			return nil
		}
	}
}

func (o *Observer) observe(ctx context.Context, now time.Time) State {
	state, err := askEnforcer(ctx)
	queues, _ := kernel.ReadPacketQueues() // without them, the socket alone decides
	_, isJudging := queues[queueNumber]
	isRunning := isJudging || !errors.Is(err, errNotRunning)
	hasPod := len(o.Cache.SelectPods(isEnforcerPod)) > 0
	if isRunning || hasPod {
		o.isClean = false
	}
	if isRunning || hasPod || !o.knowsPods.Load() {
		o.lastSign = now
	}
	if err == nil {
		o.lastAnswer = now
		return state
	}
	isFrozen := !isJudging && now.Sub(o.lastAnswer) >= restartGrace
	if (!isRunning || isFrozen) && !o.isClean {
		o.clearLeftovers(hasPod || isRunning, now.Sub(o.lastSign) >= restartGrace)
	}
	switch {
	case o.isClean:
		o.lastAnswer = now // a new pod gets the whole grace
		return State{}
	case now.Sub(o.lastAnswer) < restartGrace || (!isRunning && !hasPod):
		return startingState()
	case isRunning:
		return downState("The enforcer does not answer")
	}
	return downState("The enforcer is not running")
}

// isEnforcerPod also recognises a pod whose name has a prefix or suffix from kustomize.
func isEnforcerPod(p kube.PodState) bool {
	return trust.ComponentOf(p.Labels, p.HostNetwork) == nodepod.OfEnforcer && !p.Terminal && strings.Contains(p.Name, "allod-network-policy")
}

// clearLeftovers deals with the rules of an enforcer that is not running.
func (o *Observer) clearLeftovers(isExpected, isTurnedOff bool) {
	rules, err := kernel.ReadPolicyState(kernel.PolicyTable{})
	switch {
	case err != nil || !rules.HasOwnTable: // an agent that does not connect nodes may not read rules
		o.isClean = !isExpected
		return
	case isTurnedOff:
		o.Log.Info("the node no longer has a policy enforcer; removing its rules")
		err = kernel.RemovePolicyTables()
	case rules.FailsOpen && rules.HasEnforcerTable:
		o.Log.Warn("the policy enforcer is not running; allowing all connections until it is back")
		err = kernel.RemoveEnforcerTable()
	}
	if err != nil {
		o.Log.Error("the rules of the policy enforcer stay in place", "err", err)
	}
}

// RemoveRules removes the enforcer's rules from the current network namespace. It leaves the table of a
// kube-network-policies that Allod did not start.
func RemoveRules() error {
	rules, err := kernel.ReadPolicyState(kernel.PolicyTable{})
	if err != nil || !rules.HasOwnTable {
		return err
	}
	return kernel.RemovePolicyTables()
}
