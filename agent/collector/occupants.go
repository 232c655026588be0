// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam/pool"
)

// occupants lists the addresses of a cluster's nodes and Services. Its methods are safe for concurrent use.
type occupants struct {
	waitNodes func(context.Context) error
	nodes     func() []kubefacts.Node
	services  func(context.Context) ([]pool.Occupied, error)

	mu     sync.Mutex
	ranges []pool.Occupied // of the Services
	read   time.Time       // of ranges; zero if they are outdated
}

// occupantsTimeout limits the wait for the addresses, because the activation of pools waits for them.
const occupantsTimeout = 10 * time.Second

// all returns the addresses, or why some are not known. Without an error the result is not nil.
func (o *occupants) all(ctx context.Context) ([]pool.Occupied, error) {
	ctx, cancel := context.WithTimeout(ctx, occupantsTimeout)
	defer cancel()
	if err := o.waitNodes(ctx); err != nil {
		return nil, err
	}
	ranges, err := o.serviceRanges(ctx)
	if err != nil {
		return nil, err
	}
	all := append([]pool.Occupied{}, ranges...)
	for _, n := range o.nodes() {
		all = append(all, n.Occupied()...)
	}
	return all, nil
}

func (o *occupants) serviceRanges(ctx context.Context) ([]pool.Occupied, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.read) < checkEvery {
		return o.ranges, nil
	}
	ranges, err := o.services(ctx)
	if err != nil && !apierrors.IsForbidden(err) { // the check of the collector's rights reports a missing one
		return nil, err
	}
	o.ranges, o.read = ranges, time.Now()
	return ranges, nil
}

// forgetServices makes the next call read the ranges of the Services again.
func (o *occupants) forgetServices() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.read = time.Time{}
}
