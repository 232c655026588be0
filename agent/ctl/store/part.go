// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Part is the part of a store that one question needs. It begins with the pools, the reservations and the
// configuration, and its methods add blocks, affinities and handles of all address spaces. A record that nobody
// has asked for is missing, so its absence proves nothing. An embedded store is read whole.
type Part struct {
	cluster  *Cluster // nil once the whole store is read
	progress *output.Progress
	asked    map[Selection]bool

	mu     sync.Mutex // guards the rest while the API server is asked
	s      snapshot.Snapshot
	added  map[objectName]bool
	shrink func(*snapshot.Snapshot) // is called after each new object
}

type objectName struct{ kind, name string }

// ReadPart begins a Part. The progress is cleared after each read.
func ReadPart(ctx context.Context, st Store, progress *output.Progress) (*Part, error) {
	defer progress.Clear()
	p := &Part{progress: progress, asked: map[Selection]bool{}, added: map[objectName]bool{}, shrink: (*snapshot.Snapshot).Compact}
	var err error
	if c, isCluster := st.Cluster(); isCluster {
		p.cluster = c
		p.s, err = c.readKinds(ctx, slices.DeleteFunc(slices.Clone(snapshot.Kinds), isRecordKind), progress, func(*snapshot.Snapshot) {})
	} else {
		p.s, err = st.Snapshot(ctx, progress)
	}
	return p, err
}

// isRecordKind reports whether the number of objects of a kind grows with the cluster.
func isRecordKind(k snapshot.Kind) bool {
	return k.IsInSpace() || v1alpha1.KindInSpace(k.Resource) != ""
}

// Stored returns the objects that were read so far, as they are stored.
func (p *Part) Stored() snapshot.Snapshot { return p.s.Clone() }

// Snapshot is like Stored, but all addresses are free whose cooldown is over.
func (p *Part) Snapshot() snapshot.Snapshot { return p.Stored().AsOf(p.s.At) }

// AddEverything reads the whole store.
func (p *Part) AddEverything(ctx context.Context) error {
	if p.cluster == nil {
		return nil
	}
	defer p.progress.Clear()
	s, err := ReadCompact(ctx, p.cluster, p.progress)
	if err != nil {
		return err
	}
	p.s, p.cluster = s, nil
	return nil
}

// AddAddresses adds every block that contains one of the addresses. The name of a block is its CIDR, and a block
// has one of nine sizes. Asking for all nine also finds a block that is outside its pool, or has another size.
func (p *Part) AddAddresses(ctx context.Context, addrs ...netip.Addr) error {
	if len(addrs) == 0 {
		return nil
	}
	var spaces []string // the default space, and the others that have a pool
	var selections []Selection
	for _, space := range p.s.Spaces() {
		if space.AddressSpace != "" && len(space.Pools) == 0 {
			continue
		}
		spaces = append(spaces, space.AddressSpace)
		for _, a := range addrs {
			for size, bits := 1, a.BitLen(); size <= block.MaxSize; size, bits = 2*size, bits-1 {
				selections = append(selections, selectByName(v1alpha1.KindBlock, space.AddressSpace, v1alpha1.BlockName(netip.PrefixFrom(a, bits))))
			}
		}
	}
	// Nothing tells the name of a space that has lost its pools. Such blocks are rare, so all of them are read.
	withoutPool := Selection{Kind: v1alpha1.KindSpaceBlock}
	if named := spaces[1:]; len(named) > 0 {
		withoutPool.Labels = v1alpha1.LabelAddressSpace + " notin (" + strings.Join(named, ",") + ")"
	}
	return p.add(ctx, append(selections, withoutPool))
}

// AddRelatives adds the records that the collector needs to judge the allocations at these places: those with
// the same handle or pod, and for a tunnel address those of its node. The places must be of p.
func (p *Part) AddRelatives(ctx context.Context, places []snapshot.Place) error {
	places = slices.DeleteFunc(slices.Clone(places), func(at snapshot.Place) bool { return at.Slot.State != block.Allocated })
	var selections []Selection
	for _, at := range places {
		s := at.Slot
		queries := []datastore.Query{{Node: s.Active.Node}, {Node: s.Alternate.Node}, {Sticky: s.StickyHandle()}}
		if s.OfVM() {
			queries = append(queries, datastore.Query{Sticky: s.Active.VMKey()})
		}
		selections = append(selections, selectByLabels(v1alpha1.KindBlock, queries...)...)
		if s.OfVM() || s.OfService() {
			selections = append(selections, selectByName(v1alpha1.KindHandle, at.AddressSpace, v1alpha1.HandleName(s.Handle)))
		}
	}
	if err := p.add(ctx, selections); err != nil {
		return err
	}

	var listed []netip.Addr
	var unindexed []string // handles whose other addresses neither a label nor an IPAMHandle leads to
	for _, at := range places {
		s, o := at.Slot, at.Slot.Active
		intent := p.s.In(at.AddressSpace).Handles[s.Handle]
		listed = append(listed, intent.Addrs...)
		var isIndexed bool
		switch {
		case s.OfVM(), s.OfService():
			isIndexed = slices.Contains(intent.Addrs, at.Addr)
		case s.Type.EndsWithSandbox() && o.Pod != "":
			isIndexed = o.Node != "" && s.Handle == ipam.SandboxHandle(o.Network, o.ContainerID)
		default:
			isIndexed = true
		}
		hasItsLabels := v1alpha1.Match(v1alpha1.KindBlock, at.Block.Labels, datastore.Query{Node: o.Node, Sticky: s.StickyHandle()})
		if !isIndexed || !hasItsLabels {
			unindexed = append(unindexed, string(s.Handle))
		}
		if !hasItsLabels && o.Node != "" {
			unindexed = append(unindexed, "node="+o.Node)
		}
	}
	if err := p.AddAddresses(ctx, listed...); err != nil {
		return err
	}
	return p.AddBlocksWith(ctx, unindexed...)
}

// AddHandle adds an IPAMHandle of the default address space, and the blocks of the addresses that it lists.
func (p *Part) AddHandle(ctx context.Context, id block.HandleID) error {
	if err := p.add(ctx, []Selection{selectByName(v1alpha1.KindHandle, "", v1alpha1.HandleName(id))}); err != nil {
		return err
	}
	return p.AddAddresses(ctx, p.s.Handles[id].Addrs...)
}

// AddNode adds the affinities of a node, and the blocks that belong to it or have an address of it.
func (p *Part) AddNode(ctx context.Context, node string) error {
	if node == "" {
		return nil
	}
	blocks := selectByLabels(v1alpha1.KindBlock, datastore.Query{Node: node})
	affinities := selectByLabels(v1alpha1.KindAffinity, datastore.Query{Owner: block.Host(node)})
	if err := p.add(ctx, append(blocks, affinities...)); err != nil {
		return err
	}
	// If an affinity has no such block, the block has lost its label, or another node may have an affinity for it.
	var selections []Selection
	for _, space := range p.s.Spaces() {
		for _, a := range space.Affinities {
			isItsBlock := func(b snapshot.Block) bool { return b.CIDR == a.Key.CIDR && b.Affinity == a.Key.Owner }
			if a.Key.Owner != block.Host(node) || slices.ContainsFunc(space.Blocks, isItsBlock) {
				continue
			}
			selections = append(selections, selectByName(v1alpha1.KindBlock, space.AddressSpace, v1alpha1.BlockName(a.Key.CIDR)))
			if space.AddressSpace == "" && a.State == datastore.Confirmed { // only these are routed
				selections = append(selections, Selection{Kind: v1alpha1.KindAffinity})
			}
		}
	}
	return p.add(ctx, selections)
}

// AddBlocks adds the blocks that one of the queries selects. A query that would select all blocks is left out.
func (p *Part) AddBlocks(ctx context.Context, queries ...datastore.Query) error {
	return p.add(ctx, selectByLabels(v1alpha1.KindBlock, queries...))
}

// AddAffinities is like AddBlocks for affinities.
func (p *Part) AddAffinities(ctx context.Context, queries ...datastore.Query) error {
	return p.add(ctx, selectByLabels(v1alpha1.KindAffinity, queries...))
}

// AddSample adds at most n of the blocks that q selects in an address space.
func (p *Part) AddSample(ctx context.Context, space string, q datastore.Query, n int) error {
	return p.add(ctx, []Selection{{Kind: kindIn(space, v1alpha1.KindBlock), Labels: v1alpha1.LabelSelector(v1alpha1.KindBlock, q), Sample: n}})
}

// AddBlocksWith adds the blocks whose lines have one of the words, see [HasWord]. The API server sends all
// blocks for it, so this is the last resort, for what no name or label leads to.
func (p *Part) AddBlocksWith(ctx context.Context, words ...string) error {
	if len(words) == 0 {
		return nil
	}
	return p.addMatching(ctx, []Selection{{Kind: v1alpha1.KindBlock}, {Kind: v1alpha1.KindSpaceBlock}}, func(o []byte) bool { return HasWord(o, words...) })
}

// AddAffinitiesWith is like AddBlocksWith for the affinities of the default address space.
func (p *Part) AddAffinitiesWith(ctx context.Context, words ...string) error {
	if len(words) == 0 {
		return nil
	}
	return p.addMatching(ctx, []Selection{{Kind: v1alpha1.KindAffinity}}, func(o []byte) bool { return HasWord(o, words...) })
}

// AddBlocksOfPoolsWith is like AddBlocksWith for the blocks of some pools in the default address space.
func (p *Part) AddBlocksOfPoolsWith(ctx context.Context, pools []string, words ...string) error {
	if len(pools) == 0 {
		return nil
	}
	of := Selection{Kind: v1alpha1.KindBlock, Labels: v1alpha1.LabelSelector(v1alpha1.KindBlock, datastore.Query{Pools: pools})}
	return p.addMatching(ctx, []Selection{of}, func(o []byte) bool { return HasWord(o, words...) })
}

// AddRange adds the blocks and affinities of an address space that overlap cidr, or all of them if cidr is zero. It
// calls visit with each block of that space that p has afterwards. The new blocks then forget their ordinary pods,
// see [snapshot.Snapshot.ForgetPods], so this must be the last addition.
func (p *Part) AddRange(ctx context.Context, space string, cidr netip.Prefix, visit func(snapshot.Block)) error {
	for _, b := range p.s.In(space).Blocks {
		visit(b)
	}
	p.shrink = func(s *snapshot.Snapshot) { s.ForgetPods(visit) }
	selections := []Selection{{Kind: kindIn(space, v1alpha1.KindBlock)}, {Kind: kindIn(space, v1alpha1.KindAffinity)}}
	return p.addMatching(ctx, selections, func(o []byte) bool {
		isInSpace := space == "" || strings.HasPrefix(findName(o), v1alpha1.NameInSpace(space, ""))
		return isInSpace && mayOverlap(o, cidr)
	})
}

// kindIn returns the kind that stands for a kind of the default address space in a space.
func kindIn(space, kind string) string {
	if space == "" {
		return kind
	}
	return v1alpha1.KindInSpace(kind)
}

func selectByName(kind, space, name string) Selection {
	if space != "" {
		name = v1alpha1.NameInSpace(space, name)
	}
	return Selection{Kind: kindIn(space, kind), Name: name}
}

// labelOfEvery has, by kind, a label that Allod gives to every record.
var labelOfEvery = map[string]string{v1alpha1.KindBlock: v1alpha1.LabelSpace, v1alpha1.KindAffinity: v1alpha1.LabelOwner}

// selectByLabels returns the selections for the queries in all address spaces. It leaves out empty queries.
// It also selects the records that were created without their labels, because any query could mean them.
func selectByLabels(kind string, queries ...datastore.Query) (selections []Selection) {
	for _, q := range queries {
		if labels := v1alpha1.LabelSelector(kind, q); labels != "" {
			for _, of := range []string{kind, v1alpha1.KindInSpace(kind)} {
				selections = append(selections, Selection{Kind: of, Labels: labels}, Selection{Kind: of, Labels: "!" + labelOfEvery[kind]})
			}
		}
	}
	return selections
}

const (
	// maxSelections is the number of requests for one kind above which one list of the whole kind replaces them.
	maxSelections = 500
	// maxParallelSearches is how many requests are open at the same time.
	maxParallelSearches = 10
)

// add adds the selected objects, and asks for nothing twice.
func (p *Part) add(ctx context.Context, selections []Selection) error {
	byKind := map[string][]Selection{}
	for _, of := range selections {
		if !p.asked[of] && !p.asked[Selection{Kind: of.Kind}] {
			p.asked[of] = true
			byKind[of.Kind] = append(byKind[of.Kind], of)
		}
	}
	var open []Selection
	for kind, ofKind := range byKind {
		if whole := (Selection{Kind: kind}); p.asked[whole] || len(ofKind) > maxSelections {
			p.asked[whole], ofKind = true, []Selection{whole}
		}
		open = append(open, ofKind...)
	}
	return p.addMatching(ctx, open, func([]byte) bool { return true })
}

// addMatching adds those of the selected objects that match. Of an object that comes twice, the first version stays.
func (p *Part) addMatching(ctx context.Context, selections []Selection, matches func(object []byte) bool) error {
	if p.cluster == nil {
		return nil
	}
	defer p.progress.Clear()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelSearches)
	for _, of := range selections {
		kind := snapshot.Kinds[slices.IndexFunc(snapshot.Kinds, func(k snapshot.Kind) bool { return k.Resource == of.Kind })]
		g.Go(func() error {
			count := 0
			err := p.cluster.Search(ctx, of, func(object []byte) error {
				p.mu.Lock()
				defer p.mu.Unlock()
				if count++; count > searchPage {
					p.progress.Count("reading %s: %d", kind.Table, count)
				}
				if matches(object) {
					p.addObject(kind, object)
				}
				return nil
			})
			return p.cluster.Diagnose(err)
		})
	}
	err := g.Wait()
	p.s.Sort()
	p.s.At = p.cluster.Records.Now()
	return err
}

func (p *Part) addObject(kind snapshot.Kind, object []byte) {
	name := objectName{kind.Resource, findName(object)}
	if !p.added[name] {
		p.added[name] = true
		kind.Add(&p.s, name.name, object)
		p.shrink(&p.s)
	}
}
