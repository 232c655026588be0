// SPDX-License-Identifier: Apache-2.0

package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// servicesEvery is the time between two reads of the Services' ranges. The collector's reservation tells of a
// new range at once.
const servicesEvery = 10 * time.Minute

// sources are the objects of the API server from which a plan is made. After the first complete
// read they answer from memory, so the kernel is also repaired while the API server is away.
type sources struct {
	agent         Agent
	endpoints     *kube.Endpoints
	self          *kubewatch.Objects[string, kube.OwnNode]
	watchesNeeded chan struct{} // closed when the watches are to start
	startWatches  sync.Once

	changedEndpoints  changedKeys[string]
	changedAffinities changedKeys[datastore.AffinityKey]
	tracker           tunnel.Tracker // has the endpoints and affinities as of the last readCluster
	changes           uint64         // how many changes the tracker has been given

	services    *kube.Services
	ranges      []pool.Occupied
	rangesAsked time.Time // zero until the first answer
}

func newSources(a Agent, changed func()) (*sources, error) {
	s := &sources{agent: a, watchesNeeded: make(chan struct{})}
	var errs [3]error
	s.endpoints, errs[0] = kube.NewEndpoints(a.API, func(node string) {
		s.changedEndpoints.add(node)
		changed()
	}, a.Log)
	s.self, errs[1] = kube.WatchOwnNode(a.API, a.Node, changed, a.Log)
	s.services, errs[2] = kube.NewServices(a.API)
	return s, errors.Join(errs[:]...)
}

// waitUntilComplete starts the watches on its first call, and waits until all objects have been read (INV-14).
func (s *sources) waitUntilComplete(ctx context.Context, isTimed bool) error {
	s.startWatches.Do(func() { close(s.watchesNeeded) })
	ctx, cancel := s.agent.WithTimeout(ctx, callTimeout)
	defer cancel()
	for _, wait := range []func(context.Context) error{s.endpoints.Wait, s.self.Wait, s.readServices} {
		if err := wait(ctx); err != nil {
			return err
		}
	}
	if isTimed {
		// This reads the node's blocks if direct mode has written. After an error the blocks count
		// as they were last seen.
		_ = s.agent.Cache.WaitSynced(ctx)
	}
	return nil
}

// readServices reads the IP ranges of Services, at most once in servicesEvery. Only a failure of the first
// read is an error; after that the last answer stays in use.
func (s *sources) readServices(ctx context.Context) error {
	if time.Since(s.rangesAsked) < servicesEvery {
		return nil
	}
	ranges, err := s.services.Occupied(ctx)
	switch {
	case err == nil || apierrors.IsForbidden(err): // the check of the agent's permissions reports a missing one
		s.ranges = ranges
	case s.rangesAsked.IsZero():
		return err
	}
	s.rangesAsked = time.Now()
	return nil
}

// cached selects all objects of a table from the cache.
var cached = datastore.Query{MayBeStale: true}

// readConfig returns the cached IPAMConfiguration, or the defaults. It is safe for concurrent use.
func (s *sources) readConfig(ctx context.Context) (datastore.Config, error) {
	all, err := s.agent.Cache.Store().Config.List(ctx, cached)
	for _, e := range all {
		if e.Key == datastore.DefaultConfig {
			return e.Value, nil
		}
	}
	return datastore.ConfigDefaults(), err
}

// readCluster gives the tracker the endpoints and affinities that have changed, and returns the other cached objects
// from which a plan is made. It returns an error if a network setting of the configuration is faulty.
func (s *sources) readCluster(ctx context.Context, config datastore.Config) (tunnel.ClusterFacts, error) {
	c := tunnel.ClusterFacts{Config: config}
	s.trackEndpoints()
	if f := config.Faults; cmp.Or(f.VXLANVNI, f.VXLANPort, f.WireGuard, f.WireGuardPort, f.NATExcept) != "" {
		return c, fmt.Errorf("correct the IPAMConfiguration: %w", config.Validate())
	}
	store := s.agent.Cache.Store()
	pools, err := store.Pools.List(ctx, cached)
	if err != nil {
		return c, err
	}
	for _, e := range pools {
		c.Pools = append(c.Pools, e.Value)
	}
	entries, err := store.Reservations.List(ctx, cached)
	if err != nil {
		return c, err
	}
	var reservations []pool.Reservation
	for _, e := range entries {
		reservations = append(reservations, e.Value)
	}
	c.Underlays, c.Services = reserve.Underlays(reservations), append(reserve.ServiceRanges(reservations), s.ranges...)
	return c, s.trackAffinities(ctx)
}

func (s *sources) trackEndpoints() {
	nodes, isFirst := s.changedEndpoints.take()
	if isFirst {
		for _, e := range s.endpoints.Objects.All() {
			s.tracker.SetEndpoint(e.Node, e)
		}
	}
	for node := range nodes {
		s.changes++
		e, _, _ := s.endpoints.Objects.Get(node)
		s.tracker.SetEndpoint(node, e)
	}
}

func (s *sources) trackAffinities(ctx context.Context) error {
	keys, isFirst := s.changedAffinities.take()
	if isFirst {
		all, err := s.agent.Cache.Store().Affinities.List(ctx, cached)
		if err != nil {
			s.changedAffinities.reset()
			return err
		}
		for _, e := range all {
			s.tracker.SetAffinity(e.Key, &e.Value)
		}
	}
	for key := range keys {
		s.changes++
		if a, exists := s.agent.Cache.KnownAffinity(key); exists {
			s.tracker.SetAffinity(key, &a)
		} else {
			s.tracker.SetAffinity(key, nil)
		}
	}
	return nil
}

// stopTracking empties the tracker. The next readCluster fills it again.
func (s *sources) stopTracking() {
	s.changedEndpoints.reset()
	s.changedAffinities.reset()
	s.tracker = tunnel.Tracker{}
}
