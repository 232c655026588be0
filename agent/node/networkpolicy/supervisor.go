// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/tunnel/kernel"
)

const (
	// passInterval is the time between two comparisons with the kernel.
	passInterval = 2 * time.Second
	// shortInterval replaces passInterval while kube-network-policies starts or seems to have lost its rules.
	shortInterval = 100 * time.Millisecond
	// moduleInterval is the time between two searches for a missing kernel module.
	moduleInterval = 30 * time.Second
)

// supervisor keeps the node's rules and kube-network-policies in the wanted state.
type supervisor struct {
	settings config.NetworkPolicy
	api      metadata.Interface
	kernel   *kernel.Kernel
	log      *slog.Logger
	wake     loop.Signal

	state atomic.Pointer[State]

	// The rest belongs to the goroutine of run.
	pods        *watch[kube.PodState]
	demand      *demand
	activity    activity
	enforcer    enforcer
	missing     kernel.MissingModules
	missingAsOf time.Time
	written     *kernel.PolicyTable // nil before the first write
	owners      owners
	forgers     forgers
	// mayHaveRules means that this run or an earlier one may have left rules in the kernel.
	mayHaveRules bool
	// lacksLabels means that connections may have begun while the kernel did not have Allod's table.
	lacksLabels bool
}

func newSupervisor(settings config.NetworkPolicy, cfg *rest.Config, log *slog.Logger) (s *supervisor, err error) {
	s = &supervisor{settings: settings, log: log, wake: loop.NewSignal()}
	s.state.Store(new(startingState()))
	s.enforcer = enforcer{args: buildArguments(settings), log: log, changed: s.wake.Notify}
	if s.enforcer.path, err = findProgram(); err != nil {
		return nil, err
	}
	if s.api, err = apiclient.Metadata(cfg); err != nil {
		return nil, err
	}
	pods, err := kube.PodSource(cfg, settings.NodeName, log)
	if err != nil {
		return nil, err
	}
	pods.Changed, pods.Otherwise = s.wake.Notify, "until they are, new pods get no allowed sources"
	s.pods = newWatch(pods)
	if s.demand, err = newDemand(cfg, s.api, settings.NodeName, s.wake.Notify, log); err != nil {
		return nil, err
	}
	s.kernel, err = kernel.Open(kernel.SysctlDir)
	return s, err
}

func (s *supervisor) currentState() State { return *s.state.Load() }

// run makes passes until ctx ends. No error of a pass ends it.
func (s *supervisor) run(ctx context.Context) error {
	// A kernel whose rules cannot be read has none. If the enforcer is needed, it reports the error.
	rules, _ := s.readRules()
	s.mayHaveRules, s.activity.isActive = rules.HasOwnTable, rules.HasOwnTable
	for {
		state, err := s.reconcile(ctx, time.Now())
		if err != nil {
			state = downState("The enforcer has failed: " + err.Error())
		}
		s.setState(ctx, state)
		pause := passInterval
		if c := s.enforcer.child; c != nil && !s.enforcer.progress.isEnforcing() && (s.enforcer.progress.hasEnforced || time.Since(c.started) < startLimit) {
			pause = shortInterval
		}
		select {
		case <-time.After(pause):
		case <-s.wake:
		case <-ctx.Done():
			return s.shutDown(context.WithoutCancel(ctx))
		}
	}
}

func (s *supervisor) setState(ctx context.Context, state State) {
	if *s.state.Swap(&state) == state {
		return
	}
	level := slog.LevelInfo
	if state.Message != "" && state.Status != metav1.ConditionUnknown {
		level = slog.LevelWarn
	}
	s.log.Log(ctx, level, "state of enforcement", "enforced", state.Status, "reason", state.Reason, "detail", state.Message)
}

// reconcile compares the kernel with the wanted state once, and corrects it.
func (s *supervisor) reconcile(ctx context.Context, now time.Time) (State, error) {
	if s.settings.Enforce == config.EnforceNever {
		return turnedOffState(), s.becomeIdle()
	}
	isAuto := s.settings.Enforce == config.EnforceAuto
	if isAuto {
		if s.activity = s.activity.withNeed(s.demand.read(ctx), now); !s.activity.isActive {
			return s.activity.idleState(now), s.becomeIdle()
		}
	}
	if err := s.findMissingModules(now); err != nil {
		return State{}, err
	}
	// The source filter alone would drop packets for the sake of policies that have no effect.
	if !s.missing.AllowSourceFilter() || (isAuto && len(s.missing) > 0) {
		return unsupportedState(s.missing), s.becomeIdle()
	}
	return s.enforce(ctx, now)
}

// becomeIdle ends kube-network-policies and the watch of the pods, and removes all rules.
func (s *supervisor) becomeIdle() error {
	s.enforcer.stop()
	s.enforcer.failure, s.enforcer.delay = "", 0
	s.pods, s.owners, s.forgers = s.pods.stop(), nil, forgers{}
	if !s.mayHaveRules {
		return nil
	}
	if err := kernel.RemovePolicyTables(); err != nil {
		return err
	}
	s.written, s.mayHaveRules = nil, false
	return nil
}

// enforce is a pass of an active enforcer.
func (s *supervisor) enforce(ctx context.Context, now time.Time) (State, error) {
	s.pods.start(ctx)
	// The queues come first: the program opens its queue after it has written its rules.
	queues, err := kernel.ReadPacketQueues()
	if err != nil {
		return State{}, err
	}
	rules, err := s.readRules()
	if err != nil {
		return State{}, err
	}
	if s.written == nil && !rules.HasOwnTable && rules.HasEnforcerTable && len(queues) > 0 {
		return State{metav1.ConditionFalse, "OtherEnforcer", "Another copy of kube-network-policies runs on this node. " +
			"Remove it, or turn Allod's enforcer off and name the other one with \"kubectl allod configure --network-policy-enforcer\"."}, nil
	}
	s.lacksLabels = s.lacksLabels || !rules.HasOwnTable
	queue, readsQueue := queues[queueNumber]
	s.enforcer.stopIfFailed(sample{at: now, hasRules: rules.HasEnforcerRules, readsQueue: readsQueue, queue: queue})
	if s.settings.FailOpen && s.enforcer.child == nil && rules.HasEnforcerTable {
		if err := kernel.RemoveEnforcerTable(); err != nil {
			return State{}, err
		}
	}
	links, other, err := s.kernel.ReadPolicyLinks()
	if err != nil {
		return State{}, err
	}
	base := kernel.PolicyTable{FailsOpen: s.settings.FailOpen, Other: other}
	if len(s.missing) == 0 {
		base.Queue = queueNumber
	}
	if !s.pods.isSynced.Load() {
		return s.waitForPods(base, rules)
	}
	if err := s.updateTable(base, links, rules, now); err != nil {
		return State{}, err
	}
	if len(s.missing) > 0 {
		return unsupportedState(s.missing), nil
	}
	if s.lacksLabels && s.enforcer.child == nil { // the next start cuts the connections that a policy denies
		s.labelOpenConnections(links)
	}
	s.enforcer.startIfDue(ctx, now)
	return s.addFindings(s.enforcer.state(now), links), nil
}

// labelOpenConnections tries only once, because each failure can cost a connection.
func (s *supervisor) labelOpenConnections(links []kernel.PodVeth) {
	s.lacksLabels = false
	pods := addressesWithoutLink(links, s.pods.All())
	for _, link := range links {
		pods = append(pods, link.Addrs...)
	}
	count, err := kernel.LabelOpenConnections(pods)
	if err != nil {
		s.log.Warn("cannot label all open connections; if one hangs, restart its pod", "labelled", count, "error", err)
		return
	}
	s.log.Info("labelled the open connections of pods", "labelled", count)
}

// addFindings returns the state of the node, given that of kube-network-policies.
func (s *supervisor) addFindings(state State, links []kernel.PodVeth) State {
	if state.Status != metav1.ConditionTrue {
		return state
	}
	for _, a := range addressesWithoutLink(links, s.pods.All()) {
		if bridge := s.kernel.FindUnfilteredBridge(a); bridge != "" {
			return State{metav1.ConditionFalse, "BridgeNotFiltered", "Packets between the pods on the bridge " + bridge + " bypass the enforcer. " +
				"Load the module br_netfilter, and set the sysctls net.bridge.bridge-nf-call-iptables and bridge-nf-call-ip6tables to 1."}
		}
	}
	forged := s.forgers.describe()
	if forged == "" {
		return state
	}
	if state.Message != "" {
		forged += " A second problem: " + state.Message
	}
	return State{metav1.ConditionTrue, "ForgedSource", forged}
}

func (s *supervisor) findMissingModules(now time.Time) error {
	if !s.missingAsOf.IsZero() && (len(s.missing) == 0 || now.Sub(s.missingAsOf) < moduleInterval) {
		return nil
	}
	missing, err := kernel.FindMissingModules()
	if err == nil {
		s.missing, s.missingAsOf = missing, now
	}
	return err
}

func unsupportedState(missing kernel.MissingModules) State {
	return State{
		metav1.ConditionFalse, "KernelUnsupported",
		"The kernel lacks the module " + strings.Join(missing, ", ") + ". Install the module, or use a kernel that has it.",
	}
}

func (s *supervisor) readRules() (kernel.PolicyState, error) {
	if s.written == nil {
		return kernel.ReadPolicyState(kernel.PolicyTable{})
	}
	return kernel.ReadPolicyState(*s.written)
}

// waitForPods leaves the table of the previous run in place, because its grants cannot be worked out yet. A
// table that would hold back connections against the settings, or fail to, is replaced.
func (s *supervisor) waitForPods(base kernel.PolicyTable, rules kernel.PolicyState) (State, error) {
	if failsOpen := rules.FailsOpen || !rules.HasOwnTable; failsOpen != s.settings.FailOpen {
		if err := s.write(nil, base); err != nil {
			return State{}, err
		}
	}
	if err := s.pods.Fault(); err != nil {
		return downState("The enforcer cannot read the pods of this node: " + err.Error()), nil
	}
	return startingState(), nil
}

// updateTable adds what depends on pods to want, and writes the result if the kernel does not have it.
func (s *supervisor) updateTable(want kernel.PolicyTable, links []kernel.PodVeth, rules kernel.PolicyState, now time.Time) error {
	if s.written != nil {
		for _, pod := range s.forgers.recordCounters(rules.Forged, s.owners, now) {
			s.log.Warn("dropped packets with a source address that is not the pod's own", "pod", pod)
		}
	}
	before := s.owners
	s.owners = findOwners(before, links, s.pods.All(), now)
	settle := settling{knownBefore: s.enforcer.knowsPodsBefore(now)}
	if rules.HasEnforcerRules {
		settle.already = slices.DeleteFunc(rules.Settled, func(link string) bool { return before != nil && before[link] != s.owners[link] })
	}
	want.FiltersSources = s.settings.SourceFilter
	want.Links = planLinks(links, s.owners, s.settings.AllowedSources, settle)
	switch {
	case s.written != nil && !rules.IsIntact:
		s.log.Warn("another program has changed or removed the table inet allod-policy; writing it again")
		return s.write(nil, want)
	case reflect.DeepEqual(s.written, &want):
		return nil
	}
	return s.write(s.written, want)
}

func (s *supervisor) write(old *kernel.PolicyTable, t kernel.PolicyTable) error {
	err := kernel.PutPolicyTable(old, t)
	if err != nil && old != nil { // the table may be damaged in a way that IsIntact does not show
		err = kernel.PutPolicyTable(nil, t)
	}
	if err != nil {
		return err
	}
	s.mayHaveRules = true
	s.written, s.forgers.counters = &t, nil // the new table counts from zero
	return nil
}

// shutDown stops the program. The rules stay for the next pod, unless none will come.
func (s *supervisor) shutDown(ctx context.Context) error {
	isTurnedOff := s.mayHaveRules && s.isTurnedOff(ctx)
	s.enforcer.stop()
	switch {
	case isTurnedOff:
		s.log.Info("the DaemonSet is deleted; removing the rules")
		return kernel.RemovePolicyTables()
	case s.settings.FailOpen && s.written != nil:
		return kernel.RemoveEnforcerTable()
	}
	return nil
}

// isTurnedOff reports whether the DaemonSet is deleted. A refusal counts as well, because the account and its
// permissions are deleted along with it.
func (s *supervisor) isTurnedOff(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	daemonSets := s.api.Resource(schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "daemonsets"})
	ds, err := daemonSets.Namespace(s.settings.Namespace).Get(ctx, s.settings.DaemonSet, metav1.GetOptions{})
	if err != nil {
		return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err)
	}
	return ds.DeletionTimestamp != nil
}
