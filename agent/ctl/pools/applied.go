// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// The results of apply for an object.
const (
	Created    = "created"
	Configured = "configured"
	Unchanged  = "unchanged"
	Replaced   = "replaced" // the stored object was unreadable
	Activated  = "admitted" // the pool is unchanged, and is active from now on
	Restored   = "restored" // the pool was being deleted
)

// Applied is the result of apply for one object.
type Applied struct {
	Ref     store.Ref
	Result  string
	Changes []string       // the fields that differ from the stored object, as "NAME: OLD -> NEW"
	Warning string         // why the object has no effect
	Risks   []string       // how the pool may harm the traffic of pods
	Notes   []problem.Text // what to do on the hosts, and what was not checked
	// HasNewAddresses is true for a new pool, and for one whose CIDR or ranges change.
	HasNewAddresses bool

	resize string // "from CIDR to CIDR", if the CIDR changes
}

// resultOfPool returns the result for a pool, nil if no manifest contains the pool.
func resultOfPool(done []Applied, name string) *Applied {
	return resultOf(done, store.Ref{Kind: store.KindPool, Name: name})
}

// resultOfReservation is resultOfPool for a reservation.
func resultOfReservation(done []Applied, name string) *Applied {
	return resultOf(done, store.Ref{Kind: store.KindReservation, Name: name})
}

func resultOf(done []Applied, ref store.Ref) *Applied {
	i := slices.IndexFunc(done, func(a Applied) bool { return a.Ref == ref })
	if i < 0 {
		return nil
	}
	return &done[i]
}

// warnOfSelectors warns about pools with selectors: an embedded store knows no labels.
func warnOfSelectors(done []Applied, pools []pool.Pool) {
	for _, p := range pools {
		hasSelector := p.Spec.NodeSelector != "" || p.Spec.NamespaceSelector != ""
		a := resultOfPool(done, p.Name)
		if a == nil {
			continue
		}
		if hasSelector {
			a.Warning = "assigns no IP addresses, because its selectors need labels and one host has none. Remove spec.nodeSelector and spec.namespaceSelector"
		}
		for _, r := range p.Spec.Ranges {
			if r.NamespaceSelector != "" || r.PodSelector != "" {
				a.Risks = append(a.Risks, fmt.Sprintf("assigns no IP addresses from range %v, because its selectors need labels and one host has none. Remove them", r))
			}
		}
	}
}

// warnOfInactivePools warns about pools that allocate nothing although their operator has not disabled them, and
// about edits that are not in effect.
func warnOfInactivePools(done []Applied, pools []pool.Pool) {
	for _, p := range pools {
		if a := resultOfPool(done, p.Name); a != nil && p.Edit != nil {
			a.Warning = "keeps its former settings until the edit takes effect: " + view.DescribeEdit(*p.Edit)
		}
	}
	for name, standing := range snapshot.Standings(pools) {
		if a := resultOfPool(done, name); a != nil && !standing.Intended() {
			a.Warning = "is not active and assigns no IP addresses: " + standing.Status + ": " + standing.Message
		}
	}
}

// RenewBridgeAdvice tells the operator what to do after a change of the gateway or prefix of a bridge.
// The bridge plugin gives the bridge its address once, and refuses every other address later.
const RenewBridgeAdvice = `and no container starts on it: stop the containers that are on the bridge, remove it with "ip link delete BRIDGE", and start them again`

// noteChangedGateways tells the operator what to do on the hosts after a change of a gateway.
func noteChangedGateways(done []Applied, was map[string]pool.Pool, pools []pool.Pool) {
	for _, p := range pools {
		a := resultOfPool(done, p.Name)
		old, existed := was[p.Name]
		isGatewayReplaced := existed && old.HasGateway() && old.Written().Gateway != p.Written().Gateway
		if a != nil && isGatewayReplaced {
			a.Notes = append(a.Notes, problem.Textf("changes its gateway. Running pods and VMs keep the old one until they restart. Only if your network uses the bridge plugin with isGateway: "+
				"the bridge keeps the old gateway's address (%s), %s", v1alpha1.FromPool(old).Spec.Gateway, RenewBridgeAdvice))
		}
	}
}

// checkBlockSizeChanges refuses a new block size with which a pool would allocate nothing (case C8). was
// contains the pools before the change.
func checkBlockSizeChanges(pools []pool.Pool, was map[string]pool.Pool) error {
	var errs []error
	for _, p := range pools {
		old, existed := was[p.Name]
		isResized := existed && old.Spec.BlockSize != p.Spec.BlockSize
		if isResized && !p.Status.Allocatable && p.Status.Reason == pool.ReasonBlockSizeConflict {
			errs = append(errs, fmt.Errorf("%s: spec.blockSize: cannot change from %d to %d now: %s",
				store.Ref{Kind: store.KindPool, Name: p.Name}, old.Spec.BlockSize, p.Spec.BlockSize, p.Status.Message))
		}
	}
	return errors.Join(errs...)
}
