// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Reasons of the conditions.
const (
	reasonNoneLeft  = "NoAddressLeft"
	reasonCooling   = "AddressesCooling" // no address is free, but some are cooling
	reasonLeft      = "AddressesLeft"
	reasonInactive  = "NotActive"
	reasonOverlap   = pool.ReasonCIDROverlap
	reasonNoOverlap = "NoOverlap"
	reasonCluster   = "ClusterAddresses"
)

// statusOf returns the status of p, a pool in the Snapshot. occupied holds the addresses of
// nodes and Services. If occupied is nil, these addresses are not known, and the status lacks the
// condition OverlapsCluster.
func statusOf(p gc.PoolUse, all gc.Snapshot, occupied []pool.Occupied) v1alpha1.IPPoolStatus {
	u := p.Usage
	s := v1alpha1.IPPoolStatus{
		Capacity: u.Capacity.String(), Allocated: u.Allocated.String(), Cooling: u.Cooling.String(),
		Reserved: u.Reserved.String(), Available: u.Available.String(),
		Conditions: []metav1.Condition{exhaustedCondition(p), overlappingCondition(p.Pool, all.Pools)},
	}
	if occupied != nil {
		s.Conditions = append(s.Conditions, overlapsClusterCondition(p, occupied, all.NodeNetwork))
	}
	s.State = stateOf(p.Pool, s)
	s.Used = poolstate.Used(u)
	s.Tunnel = poolstate.Tunnel(p.Pool.Spec)
	s.NAT = "no"
	if p.Pool.Spec.NATOutgoing {
		s.NAT = "yes"
	}
	return s
}

// stateOf sums up the conditions in s and the activation of p. A pool whose activation is not decided yet counts
// as active: the store writes the status only after that decision, and then uses its result.
func stateOf(p pool.Pool, s v1alpha1.IPPoolStatus) string {
	activation := pool.ReasonOK
	if p.Status.ObservedGeneration == p.Generation && p.Status.Reason != "" {
		activation = p.Status.Reason
	}
	isTrue := func(kind string) bool { return statusOfCondition(s, kind) == metav1.ConditionTrue }
	state := poolstate.Of(activation, isTrue(v1alpha1.ConditionExhausted), isTrue(v1alpha1.ConditionOverlapsCluster))
	return poolstate.WithEdit(state, p.Edit)
}

func newCondition(p pool.Pool, kind string, isTrue bool, reason, message string) metav1.Condition {
	c := metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: message, ObservedGeneration: p.Generation}
	if isTrue {
		c.Status = metav1.ConditionTrue
	}
	return c
}

// exhaustedCondition returns the condition Exhausted, which is true if a pod cannot get an address of p now.
func exhaustedCondition(p gc.PoolUse) metav1.Condition {
	exhausted := func(reason, message string) metav1.Condition {
		return newCondition(p.Pool, v1alpha1.ConditionExhausted, true, reason, message)
	}
	switch {
	case p.IsInactive:
		return newCondition(p.Pool, v1alpha1.ConditionExhausted, false, reasonInactive, "the pool is not active, so it allocates no IP addresses")
	case p.Usage.Available.Sign() > 0:
		return newCondition(p.Pool, v1alpha1.ConditionExhausted, false, reasonLeft, "the pool has free IP addresses")
	case p.Usage.Cooling.Sign() > 0 && plan.ForServices(p.Pool): // ipCooldownSeconds cannot shorten the one-minute cooldown of Services
		return exhausted(reasonCooling, "the pool is full until released IPs have cooled down; wait, or add a pool")
	case p.Usage.Cooling.Sign() > 0:
		return exhausted(reasonCooling, "the pool is full until released IPs have cooled down; add a pool, or lower ipCooldownSeconds")
	}
	return exhausted(reasonNoneLeft, "the pool is full; add a pool, or see who uses its IPs: kubectl allod show addresses --pool "+p.Pool.Name)
}

// maxNamedOverlaps is the number of overlapping pools that a message names.
const maxNamedOverlaps = 5

// overlappingCondition returns the condition Overlapping, which is true if the CIDR of another pool in the same
// address space overlaps that of p.
func overlappingCondition(p pool.Pool, all []gc.PoolUse) metav1.Condition {
	var others []string
	for _, o := range all {
		isNeighbour := o.Pool.Name != p.Name && o.Pool.Spec.AddressSpace == p.Spec.AddressSpace
		if isNeighbour && o.Pool.Spec.CIDR.Overlaps(p.Spec.CIDR) {
			others = append(others, fmt.Sprintf("%s (%v)", o.Pool.Name, o.Pool.Spec.CIDR))
		}
	}
	if len(others) == 0 {
		return newCondition(p, v1alpha1.ConditionOverlapping, false, reasonNoOverlap, "the pool overlaps no other pool")
	}
	if n := len(others) - maxNamedOverlaps; n > 0 {
		others = append(others[:maxNamedOverlaps], fmt.Sprintf("%d more", n))
	}
	return newCondition(p, v1alpha1.ConditionOverlapping, true, reasonOverlap,
		"the pool overlaps "+strings.Join(others, ", ")+"; only one of them is active: see the condition Allocatable")
}

// overlapsClusterCondition returns the condition OverlapsCluster. It is true if an address of a node or Service
// keeps the pool from getting its tunnel, or if the pool could assign such an address. The message does not count
// the nodes, because each new or deleted node would then cause a write.
func overlapsClusterCondition(p gc.PoolUse, occupied []pool.Occupied, nodeNetwork bool) metav1.Condition {
	if p.Pool.Spec.AddressSpace != "" {
		occupied = nil // nodes and Services are in the default space
	}
	why := tunnel.Refusal(p.Pool, occupied)
	if why != "" && nodeNetwork {
		return newCondition(p.Pool, v1alpha1.ConditionOverlapsCluster, true, reasonCluster, why)
	}
	var who []string
	for _, o := range p.Pool.Collisions(p.Unassignable, occupied) {
		who = append(who, o.String())
	}
	if len(who) == 0 {
		return newCondition(p.Pool, v1alpha1.ConditionOverlapsCluster, false, reasonNoOverlap, "the pool cannot allocate the IP of a node or a Service")
	}
	if len(who) > maxNamedOverlaps {
		who = append(who[:maxNamedOverlaps], "others")
	}
	return newCondition(p.Pool, v1alpha1.ConditionOverlapsCluster, true, reasonCluster,
		"the pool can allocate "+strings.Join(who, ", ")+"; the collector has not excluded them yet: if that lasts, read its log")
}
