// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/tunnel"
)

// ReadNode is like [Read], but its result is right only for one node, see [List.OfNode]. s needs only the
// affinities of that node.
func ReadNode(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, node string) (TunnelFacts, error) {
	f := factsOf(s)
	if err := f.readEndpointsFor(ctx, c, node); err != nil {
		return f, c.Diagnose(err)
	}
	var err error
	if f.Services, err = c.ServiceAddresses(ctx); err != nil {
		return f, err
	}
	some, err := ownerlookup.Read(ctx, c.Config, []owner.Holder{{Owner: block.Owner{Node: node}}})
	switch {
	case store.IsForbidden(err):
		f.unknown = err.Error()
	case err != nil:
		return f, c.Diagnose(err)
	default:
		f.nodes = some.Nodes()
	}
	return f, nil
}

// ReadRoutes is like [Read], but its result is right only for [View.IsRunning], and for [View.RoutedTo] of these
// places. s needs only the affinities of their blocks.
func ReadRoutes(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, places []snapshot.Place) (TunnelFacts, error) {
	f := factsOf(s)
	var addresses []string
	for _, at := range places {
		addresses = append(addresses, at.Addr.String())
	}
	err := c.Search(ctx, store.Selection{Kind: v1alpha1.KindTunnelEndpoint}, func(object []byte) error {
		if len(f.Endpoints) > 0 && !store.HasWord(object, addresses...) { // any endpoint will do for IsRunning
			return nil
		}
		return f.addEndpoint(object)
	})
	if err != nil {
		return f, c.Diagnose(err)
	}
	f.Services, err = c.ServiceAddresses(ctx)
	return f, err
}

func (f *TunnelFacts) addEndpoint(object []byte) error {
	var o v1alpha1.TunnelEndpoint
	if err := json.Unmarshal(object, &o); err != nil {
		return fmt.Errorf("TunnelEndpoint %s is malformed: %w", kubestore.NameOf(object), err)
	}
	f.Endpoints = append(f.Endpoints, tunnel.EndpointOf(&o))
	return nil
}

var errOthersMatter = errors.New("other endpoints matter")

// readEndpointsFor reads the endpoint of a node. It decodes the others only if they can change what is said about it.
func (f *TunnelFacts) readEndpointsFor(ctx context.Context, c *store.Cluster, node string) (err error) {
	if err := c.Search(ctx, store.Selection{Kind: v1alpha1.KindTunnelEndpoint, Name: node}, f.addEndpoint); err != nil {
		return err
	}
	var own tunnel.Endpoint
	if len(f.Endpoints) > 0 {
		own = f.Endpoints[0]
	} else if err := c.Search(ctx, store.Selection{Kind: v1alpha1.KindTunnelEndpoint, Sample: 1}, f.addEndpoint); err != nil { // for View.IsRunning
		return err
	}

	// Whether a node may still have an old tunnel depends on the tunnels of all others.
	if hasOldTunnel := own.Tunnels()&^f.View().wanted != 0; !hasOldTunnel {
		mayMatter := f.newFilterFor(own)
		err = c.Search(ctx, store.Selection{Kind: v1alpha1.KindTunnelEndpoint}, func(object []byte) error {
			if mayMatter(object) && kubestore.NameOf(object) != node {
				return errOthersMatter
			}
			return nil
		})
		if !errors.Is(err, errOthersMatter) {
			return err
		}
	}
	f.Endpoints, err = c.ListEndpoints(ctx, func(int) {})
	return err
}

// newFilterFor returns a function that reports whether the JSON of an endpoint can change what is said about own,
// which is zero if the node has none. That is so if the endpoint has one of its addresses (see tunnel.Peers), has an
// underlay of the other family, or keeps up WireGuard without the setting.
func (f *TunnelFacts) newFilterFor(own tunnel.Endpoint) func(object []byte) bool {
	var addresses []string
	for _, a := range []netip.Addr{own.Underlay.First(), own.Addresses[tunnel.VXLAN].V4} {
		if a.IsValid() {
			addresses = append(addresses, a.String())
		}
	}
	if own.MAC != (tunnel.MAC{}) {
		addresses = append(addresses, own.MAC.String())
	}
	hasField := func(object []byte, name string) bool { return bytes.Contains(object, []byte(name+`":"`)) }
	return func(object []byte) bool {
		isOfOtherFamily := own.Node != "" && hasField(object, "underlayAddress") != own.Underlay.V4.IsValid()
		keepsWireGuard := f.Config.WireGuard == "" && store.HasWord(object, string(datastore.WireGuardPreferred), string(datastore.WireGuardRequired))
		return isOfOtherFamily || keepsWireGuard || store.HasWord(object, addresses...)
	}
}
