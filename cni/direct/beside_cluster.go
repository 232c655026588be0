// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
)

// BesideCluster returns the backend for configuration c. Normally that is cluster, the backend for a
// cluster's store. But a host can have an embedded store too, as when a host with podman has become a
// node. If c then names no store, the result sends each request to the store that it belongs to.
func BesideCluster(c plugin.Conf, cluster agentapi.Backend) agentapi.Backend {
	if c.Datastore.Type != plugin.StoreUnset || !pathExists(c.Datastore.Path) {
		return cluster
	}
	if store, _ := StoreOf(c); store == plugin.StoreBolt && !pathExists(c.Socket) {
		return cluster // This host is no node, so the caller falls back to the embedded store.
	}
	embedded, ok := Embedded(c).(*embeddedBackend)
	if !ok {
		return cluster
	}
	return twoStores{Backend: cluster, embedded: embedded}
}

func pathExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// twoStores divides the requests between a cluster and an embedded store. A pod never gets an
// address from the embedded store, because other nodes would not know of it. STATUS names no
// container, and goes to the cluster.
type twoStores struct {
	agentapi.Backend // of the cluster
	embedded         *embeddedBackend
}

// isPod reports whether the runtime has named a pod of Kubernetes. Podman sends a name without a
// namespace, and a cluster refuses such an ADD.
func isPod(p agentapi.Pod) bool { return p.Namespace != "" }

func (s twoStores) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	if isPod(r.Pod) {
		return s.Backend.Add(ctx, r)
	}
	return s.embedded.Add(ctx, r)
}

func (s twoStores) Check(ctx context.Context, r agentapi.CheckRequest) error {
	if holds, _ := s.isInEmbeddedStore(ctx, r.Attachment); holds {
		return s.embedded.Check(ctx, r)
	}
	return s.Backend.Check(ctx, r)
}

// Del sends the DEL to the store that has the attachment. The pod's name alone does not tell which one that is: the
// DEL of a pod may lack CNI_ARGS, and a pod may be older than the cluster.
//
// The embedded store gets the DEL if it has the attachment, or if it cannot be read and the DEL names no pod. The
// cluster gets the DEL unless the embedded store has the attachment and the DEL names no pod. A DEL is harmless
// for the wrong store.
func (s twoStores) Del(ctx context.Context, r agentapi.DelRequest) error {
	isEmbedded, lookupErr := s.isInEmbeddedStore(ctx, r.Attachment)
	if isPod(r.Pod) && !isEmbedded {
		return s.Backend.Del(ctx, r)
	}
	if isEmbedded || lookupErr != nil {
		if err := s.embedded.Del(ctx, r); err != nil {
			return err
		}
	}
	if isEmbedded && !isPod(r.Pod) {
		return nil
	}
	return s.Backend.Del(ctx, r)
}

func (s twoStores) GC(ctx context.Context, r agentapi.GCRequest) error {
	return errors.Join(s.embedded.GC(ctx, r), s.Backend.GC(ctx, r))
}

// lookupTimeout limits the time for which a locked embedded store delays a request of the cluster.
const lookupTimeout = 2 * time.Second

// isInEmbeddedStore reports whether the embedded store has an address of the request's interface,
// either under the attachment itself or as a recovered address.
func (s twoStores) isInEmbeddedStore(ctx context.Context, a agentapi.Attachment) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	holds, err := s.embedded.hasAddresses(ctx, a)
	if holds || err != nil {
		return holds, err
	}
	recovered, ok := s.embedded.findRecovered(a.IfName)
	if !ok {
		return false, nil
	}
	return s.embedded.hasAddresses(ctx, recovered)
}
