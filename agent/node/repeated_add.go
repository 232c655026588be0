// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// repeatInOutage answers a failed ADD from the cache, if the API server is unreachable and the sandbox has its
// addresses from an earlier ADD. Otherwise it returns addErr, the error of the failed ADD. The caller holds the
// attachment's turn and the host lock, and no DEL of the attachment is queued.
func (s *space) repeatInOutage(ctx context.Context, r agentapi.AddRequest, addErr error) (agentapi.AddReply, error) {
	wantsOtherAddress := len(r.Probe.NewOtherMachines()) > 0
	if s.cachedAddresses == nil || wantsOtherAddress || !apiclient.IsOutage(addErr) || s.recovery.Ready.IsShut() {
		return agentapi.AddReply{}, addErr
	}
	reply := s.cachedAddresses(ctx, r)
	lacksEntry := func(a agentapi.Address) bool {
		return !s.recovery.Recorder.Ledger.HasHolder(a.Addr, func(e ledger.Entry) bool { return e.IsOf(block.Attachment(r.Attachment)) })
	}
	if reply == nil || slices.ContainsFunc(reply.Addresses, lacksEntry) {
		return agentapi.AddReply{}, addErr
	}
	s.log.InfoContext(ctx, "a repeated ADD is answered without the API server", "namespace", r.Pod.Namespace, "pod", r.Pod.Name, "err", addErr)
	reply.AddressSpace = s.served.Name
	if r.Probe != nil {
		reply.Probe = &agentapi.ProbeOrder{} // the sandbox has had the addresses, so none is probed
	}
	return *reply, nil
}

// lastKnown has what the agent knew when the API server became unreachable.
type lastKnown struct {
	cache *storecache.Store
	pods  func() []kube.PodState
}

// answerRepeatedAdd answers a repeated ADD without the API server. It returns nil for any other ADD.
//
// The sandbox has these addresses already, so the answer gives nobody an address. A new sandbox of the same
// pod is not served: the pod may have been deleted by force, and its address given to another pod, while only
// this node was cut off. docs/design/node.md has all reasons.
func (k lastKnown) answerRepeatedAdd(ctx context.Context, r agentapi.AddRequest) *agentapi.AddReply {
	// A launcher is not served: the target of a live migration may have moved its address to another node.
	pods := slices.DeleteFunc(k.pods(), func(p kube.PodState) bool { return !p.Is(r.Pod.UID) || p.Launcher != nil })
	if len(pods) == 0 {
		return nil
	}
	entries, err := k.cache.Store().Pools.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil
	}
	var pools []pool.Pool
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	var reply agentapi.AddReply
	var got []agentapi.Address
	servesFirst := false
	for _, a := range k.cache.Untouched() {
		servesFirst = servesFirst || (a.Slot.Active.ContainerID == r.ContainerID && a.Slot.Active.IfName == vmipam.FirstInterface)
		if !a.Slot.Holds(block.Attachment(r.Attachment)) {
			continue
		}
		i := pool.OfBlock(pools, "", a.Block)
		isOrdinaryAddressOfPod := a.Slot.Type.EndsWithSandbox() && a.Slot.Active.PodUID == r.Pod.UID
		if i < 0 || !isOrdinaryAddressOfPod || !mayRepeat(r, pools[i], a.Addr) {
			return nil
		}
		got = append(got, agentapi.Address{Addr: a.Addr, Block: a.Block, Pool: pools[i].Spec.CIDR, Gateway: pools[i].GatewayOf(a.Block)})
		reply.SetFormerCIDRs(pools[i].Spec.CIDR, pools[i].FormerCIDRs)
	}
	slices.SortFunc(got, func(x, y agentapi.Address) int { return x.Addr.Compare(y.Addr) })
	// The ADD that has just failed may have written only some of the addresses that the pod asks for.
	if r.Addrs, err = podrequest.ListStatic(r, pods[0].Meta, servesFirst); err != nil || !satisfiesRequest(got, r) {
		return nil
	}
	reply.Addresses = got
	return &reply
}

func mayRepeat(r agentapi.AddRequest, p pool.Pool, addr netip.Addr) bool {
	return serve.RequestOf(r).ToPermit(p.Family()).Judge(p, addr, permit.Repeated).Outcome == permit.Granted
}

// satisfiesRequest reports whether got has the number of addresses, the static addresses and the gateways that r
// asks for.
func satisfiesRequest(got []agentapi.Address, r agentapi.AddRequest) bool {
	var addrs []netip.Addr
	num4 := 0
	for _, a := range got {
		addrs = append(addrs, a.Addr)
		if a.Addr.Is4() {
			num4++
		}
	}
	lacksStatic := slices.ContainsFunc(r.Addrs, func(a netip.Addr) bool { return !slices.Contains(addrs, a) })
	sameCounts := num4 == r.Num4 && len(got)-num4 == r.Num6
	return sameCounts && !lacksStatic && r.CheckGateways(got) == nil
}
