// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// The functions of this file decide which records an explanation needs, and add them to a store.Part.

// readPodRecords adds the addresses under the name of a pod, with those of its node and its IPAMClaims.
func readPodRecords(ctx context.Context, c *store.Cluster, part *store.Part, namespace, name string) error {
	// This first look at the pod only tells where its records are. The caller reads the pod again after the
	// records (case D1), and reports a failure then.
	var pod *corev1.Pod
	self := owner.Holder{Type: block.Workload, Owner: block.Owner{Namespace: namespace, Pod: name}}
	if some, err := ownerlookup.Read(ctx, c.Config, []owner.Holder{self}); err == nil {
		pod = some.Pod(namespace, name)
		if err := readUsedAddresses(ctx, part, some); err != nil {
			return err
		}
	}
	if pod != nil {
		if err := part.AddNode(ctx, pod.Spec.NodeName); err != nil {
			return err
		}
		if err := part.AddBlocks(ctx, queryClaims(pod)...); err != nil {
			return err
		}
	}
	if mayHaveRecordsElsewhere(pod, placesOfPod(part.Snapshot(), namespace, name)) {
		if err := part.AddBlocksWith(ctx, "pod="+namespace+"/"+name); err != nil {
			return err
		}
	}
	return part.AddRelatives(ctx, placesOfPod(part.Snapshot(), namespace, name))
}

// mayHaveRecordsElsewhere reports whether blocks that the pod does not lead to can have addresses under its name.
// pod is nil if it could not be read, and found are its addresses so far. No label has the name of a pod, so an
// earlier pod of that name can be on any node. A name that the API server has generated had no earlier pod.
func mayHaveRecordsElsewhere(pod *corev1.Pod, found []snapshot.Place) bool {
	if pod == nil || pod.GenerateName == "" {
		return true
	}
	if controller := metav1.GetControllerOf(pod); controller != nil && controller.Kind == "StatefulSet" {
		return true // it sets generateName, and chooses the name all the same
	}
	// A released address in another node's block no longer has the label of the pod's node.
	isStarting := pod.Status.Phase == corev1.PodPending && pod.DeletionTimestamp == nil
	return len(found) == 0 && !isStarting && !pod.Spec.HostNetwork
}

// queryClaims returns the queries for the addresses of the IPAMClaims that a pod names.
func queryClaims(pod *corev1.Pod) (queries []datastore.Query) {
	for _, ifName := range ipamclaim.Interfaces(pod.Annotations) {
		if claim, _ := ipamclaim.Reference(pod.Annotations, ifName); claim != "" { // explainClaims reports the error
			owner := block.Owner{Namespace: pod.Namespace, Keeper: block.NewKeeper(block.ClaimKind, claim)}
			queries = append(queries, datastore.Query{Sticky: owner.StickyHandle()})
		}
	}
	return queries
}

// readUsedAddresses adds the blocks of the addresses that pods report.
func readUsedAddresses(ctx context.Context, part *store.Part, pods interface {
	Used() iter.Seq[ownerlookup.Pod]
},
) error {
	var addrs []netip.Addr
	for p := range pods.Used() {
		if !p.HostNetwork {
			addrs = append(addrs, p.Addrs...)
		}
	}
	return part.AddAddresses(ctx, addrs...)
}

// readRecordsForAdvice adds the addresses that outlive their pods, if there are faults. The advice to restart a pod
// has a sentence for each kind of them that the store has.
func readRecordsForAdvice(ctx context.Context, part *store.Part, faults []audit.Finding) error {
	if !slices.ContainsFunc(faults, audit.Finding.AdvisesRestart) {
		return nil
	}
	return part.AddBlocksWith(ctx, "type="+string(block.Sticky), "type="+string(block.VM))
}

// sampledBlocks is the number of blocks of each pool from which assumeNetwork guesses, if the node has no pod.
const sampledBlocks = 50

// readNetwork returns the network of a node whose records are in part.
func readNetwork(ctx context.Context, part *store.Part, h nodeHealth) (podNetwork, error) {
	s := part.Snapshot()
	if n := h.network(s); n.Assumed == "" || commonestUse(s, h.Name) != (networkUse{}) {
		return n, nil
	}
	err := readSamples(ctx, part)
	return h.network(part.Snapshot()), err
}

// readSamples adds the blocks from which assumeNetwork guesses.
func readSamples(ctx context.Context, part *store.Part) error {
	for _, p := range part.Stored().Pools {
		if err := part.AddSample(ctx, "", datastore.Query{Pool: p.Name}, sampledBlocks); err != nil {
			return err
		}
	}
	return nil
}

// readFreeSpace adds the blocks that tell whether the selected pools are full. Any block with free addresses proves
// that a pool is not, so all blocks are read only if none is found.
func readFreeSpace(ctx context.Context, part *store.Part, selections []pool.Selection) error {
	const fewBlocks = 10
	for _, selection := range selections {
		for _, p := range selection.Pools {
			if hasFreeAddresses(part.Snapshot(), p) {
				break // One pool is enough for a family.
			}
			withRoom := datastore.Query{Pool: p.Name, Space: []block.Space{block.SpaceFree}}
			if err := part.AddSample(ctx, p.Spec.AddressSpace, withRoom, fewBlocks); err != nil {
				return err
			}
			if hasFreeAddresses(part.Snapshot(), p) {
				break
			}
			if err := part.AddBlocks(ctx, queryBlocksIn(part.Snapshot(), p)); err != nil {
				return err
			}
		}
	}
	return nil
}

// readAwaitedPools is readFreeSpace for the pools that the errors of waiting pods name.
func readAwaitedPools(ctx context.Context, part *store.Part, waiting []diagnose.WaitingPod) error {
	var selections []pool.Selection
	for _, p := range part.Stored().AllPools() {
		if slices.ContainsFunc(waiting, func(w diagnose.WaitingPod) bool { return w.Pool == p.Name }) {
			selections = append(selections, pool.Selection{Pools: []pool.Pool{p}})
		}
	}
	return readFreeSpace(ctx, part, selections)
}

// hasFreeAddresses reports whether the blocks of s show that p has room, whichever of its addresses are free.
func hasFreeAddresses(s snapshot.Snapshot, p pool.Pool) bool {
	s = s.In(p.Spec.AddressSpace)
	unassignable := pool.NewUnassignable(p, s.Reserved())
	free := 0
	for _, b := range s.Blocks {
		if !s.InPool(p, b.Pool, b.CIDR) {
			continue
		}
		for a := range b.Free() {
			if !unassignable.Contains(a) {
				free++
			}
		}
	}
	return free > fullness.MostUnusable
}

// queryBlocksIn selects the blocks of p. During a split they still have the label of the pool that p replaces.
func queryBlocksIn(s snapshot.Snapshot, p pool.Pool) (q datastore.Query) {
	for _, other := range s.In(p.Spec.AddressSpace).Pools {
		if other.Spec.CIDR.Overlaps(p.Spec.CIDR) {
			q.Pools = append(q.Pools, other.Name)
		}
	}
	return q
}

// completeRehearsal returns the result that the rehearsal k.add would have on the whole store. Most ADDs are served
// by a block of the pod's node, which part has. Any other result may come from records that are missing in part, so
// it reads more and rehearses again: first the blocks of the offered addresses and the affinities of the eligible
// pools, which decide on a new block, and at last all blocks of those pools.
func completeRehearsal(ctx context.Context, c *store.Cluster, live podrequest.LiveReader, part *store.Part, k podCase, pod view.PodRow) (addResult, error) {
	rehearseAfter := func(err error) (addResult, error) {
		if err != nil {
			return addResult{}, err
		}
		return rehearseAdd(ctx, c, live, part.Snapshot(), pod, k.network)
	}
	if vmipam.HasLauncherLabel(k.pod.Labels) { // the ADD of a VM also reads handles
		return rehearseAfter(part.AddEverything(ctx))
	}
	var ofBlocks, ofAffinities []datastore.Query
	isStatic := false
	for _, r := range k.add.requests {
		isStatic = isStatic || r.Addr.IsValid()
		for _, p := range pool.Select(k.s.AllPools(), r).Pools {
			q := queryBlocksIn(k.s, p)
			ofBlocks = append(ofBlocks, q)
			for _, name := range q.Pools {
				ofAffinities = append(ofAffinities, datastore.Query{Pool: name})
			}
		}
	}

	const maxRehearsals = 4
	result := k.add
	isRead := map[netip.Addr]bool{} // the block of the address was asked for
	for range maxRehearsals {
		if errors.Is(result.err, ipam.ErrExhausted) {
			break
		}
		var unread []netip.Addr
		isBorrowed := false
		for _, a := range result.assigned.All() {
			at := part.Snapshot().In(k.network.request.AddressSpace).Find(a.Addr)[0]
			switch {
			case !at.Block.CIDR.IsValid() && !isRead[a.Addr]:
				unread, isRead[a.Addr] = append(unread, a.Addr), true
			case at.Block.CIDR.IsValid() && at.Slot.State == block.Free && at.Block.Affinity != block.Host(pod.Node):
				isBorrowed = !isStatic
			}
		}
		if isBorrowed { // Any block of the pool may be the better one to borrow from.
			break
		}
		if len(unread) == 0 {
			return result, nil
		}
		err := part.AddAddresses(ctx, unread...)
		if err == nil {
			err = part.AddAffinities(ctx, ofAffinities...)
		}
		if result, err = rehearseAfter(err); err != nil {
			return result, err
		}
	}
	if err := part.AddAffinities(ctx, ofAffinities...); err != nil {
		return addResult{}, err
	}
	return rehearseAfter(part.AddBlocks(ctx, ofBlocks...))
}

// readPoolRecords adds the blocks and affinities of the pool, and sets k.s and k.users. It comes after all other
// reads of records. Only the blocks tell the users, and the pool's status is outdated while no collector runs.
func readPoolRecords(ctx context.Context, part *store.Part, k *poolCase) error {
	cidr := k.pool.Spec.CIDR
	isRival := func(other pool.Pool) bool { return other.Name != k.pool.Name && other.Spec.CIDR.Overlaps(cidr) }
	if k.pool.Edit != nil || slices.ContainsFunc(k.s.Pools, isRival) {
		cidr = netip.Prefix{} // Blocks outside the pool can decide whether it is active.
	}
	k.users = map[PoolUser]int{}
	err := part.AddRange(ctx, k.s.AddressSpace, cidr, k.countUsers)
	k.s = part.Snapshot().In(k.s.AddressSpace)
	if row := k.findRow(); err != nil || (row.State != poolstate.Full && len(row.FullRanges()) == 0) {
		return err
	}
	// Whether a full pool is a failure depends on the others.
	var others []pool.Selection
	for _, other := range k.s.Pools {
		if other.Name != k.pool.Name && other.Family() == k.pool.Family() {
			others = append(others, pool.Selection{Pools: []pool.Pool{other}})
		}
	}
	err = readFreeSpace(ctx, part, others)
	k.s = part.Snapshot().In(k.s.AddressSpace)
	return err
}

// readVMRecords adds the addresses of a VM and of its launchers, with the affinities of their blocks, and sets v.s.
// It searches all blocks, because a stored block may lack the label of a VM, and no label names its launchers.
func readVMRecords(ctx context.Context, c *store.Cluster, part *store.Part, v *vmCase) error {
	// As in readPodRecords, the caller reads the instance again, and reports a failure then.
	_, v.vmi, _ = readVM(ctx, c, v.VMName)
	words := []string{"vm=" + v.Name}
	for _, uid := range v.vmi.Pods {
		words = append(words, "uid="+uid)
	}
	if err := part.AddBlocksWith(ctx, words...); err != nil {
		return err
	}
	v.s = part.Snapshot()
	places := v.findAddresses()
	var addrs []netip.Addr
	var cidrs []string
	for _, at := range places {
		addrs, cidrs = append(addrs, at.Addr), append(cidrs, at.Block.CIDR.String())
	}
	if err := part.AddAddresses(ctx, addrs...); err != nil { // other blocks may have them too
		return err
	}
	if err := part.AddAffinitiesWith(ctx, cidrs...); err != nil {
		return err
	}
	err := part.AddRelatives(ctx, places)
	v.s = part.Snapshot()
	return err
}

// readServiceRecords adds the addresses that a Service shows, or that are recorded for it or its sharing group.
func readServiceRecords(ctx context.Context, part *store.Part, svc *owners.Service) error {
	words := []string{"svc=" + svc.Name}
	if key := svc.Owner().SharingKey; key != "" {
		words = append(words, "sharing="+key)
	}
	var pools []string
	for _, p := range part.Stored().Pools {
		if p.Spec.Allows(pool.UseLoadBalancer) {
			pools = append(pools, p.Name)
		}
	}
	if err := part.AddAddresses(ctx, svc.Shown...); err != nil {
		return err
	}
	if err := part.AddBlocksOfPoolsWith(ctx, pools, words...); err != nil {
		return err
	}
	// A pool that no longer allows Services still has their addresses. The handle of an existing Service lists them.
	var err error
	if svc.UID == "" {
		err = part.AddBlocksWith(ctx, words...)
	} else {
		err = part.AddHandle(ctx, ipam.ServiceHandle(svc.Owner()))
	}
	if err != nil {
		return err
	}
	return part.AddRelatives(ctx, placesOfService(part.Snapshot(), svc))
}
