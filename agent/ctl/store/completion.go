// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// completionTimeout limits how long the shell waits for names.
const completionTimeout = 5 * time.Second

// Names lists names that are in a store.
type Names func(ctx context.Context, st Store) ([]string, error)

// Complete returns a shell completion that offers names, except those that are arguments already. Call it on the
// Opener that is bound to the command. If the store cannot be read, the completion offers nothing.
func (o *Opener) Complete(list Names) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		names, err := o.readNames(cmd, list)
		if err != nil {
			cobra.CompErrorln(plaintext.Message(err.Error()))
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		// Shells evaluate what a completion offers, so a name that would need quotes is left out.
		names = slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, typed) || slices.Contains(args, name) || plaintext.Argument(name) != name
		})
		slices.Sort(names)
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteFlag makes the shell offer names as the values of a flag of cmd.
func (o *Opener) CompleteFlag(cmd *cobra.Command, flag string, list Names) {
	_ = cmd.RegisterFlagCompletionFunc(flag, o.Complete(list)) // It fails only for a flag that does not exist.
}

func (o *Opener) readNames(cmd *cobra.Command, list Names) ([]string, error) {
	if err := o.Load(cmd); err != nil {
		return nil, err
	}
	st, err := o.Open(cmd)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	return list(ctx, st)
}

// PoolNames lists the pools.
func PoolNames(ctx context.Context, st Store) ([]string, error) {
	return listObjectNames(ctx, st, v1alpha1.KindPool)
}

// ReservationNames lists the reservations.
func ReservationNames(ctx context.Context, st Store) ([]string, error) {
	return listObjectNames(ctx, st, v1alpha1.KindReservation)
}

// RefNames lists the objects that delete accepts, as KIND/NAME.
func RefNames(ctx context.Context, st Store) (refs []string, err error) {
	for _, kind := range []string{v1alpha1.KindPool, v1alpha1.KindReservation, v1alpha1.KindConfiguration} {
		names, err := listObjectNames(ctx, st, kind)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			refs = append(refs, Ref{strings.ToLower(kind), name}.String())
		}
	}
	return refs, nil
}

// listObjectNames lists the pools, reservations or configurations. On a cluster it reads no other kind.
func listObjectNames(ctx context.Context, st Store, kind string) (names []string, err error) {
	if c, isCluster := st.Cluster(); isCluster {
		objects, err := c.Records.Raw(ctx, kind, func(int) {})
		for _, text := range objects {
			names = append(names, kubestore.NameOf(text))
		}
		return names, err
	}
	s, err := st.Snapshot(ctx, output.NewProgress(io.Discard))
	switch kind {
	case v1alpha1.KindPool:
		for _, p := range s.AllPools() {
			names = append(names, p.Name)
		}
	case v1alpha1.KindReservation:
		for _, r := range s.AllReservations() {
			names = append(names, r.Name)
		}
	case v1alpha1.KindConfiguration:
		if s.Config != nil {
			names = append(names, v1alpha1.FromConfig(*s.Config).Name)
		}
	}
	return names, err
}

// NodeNames lists the Nodes of a cluster, or the nodes that the records of an embedded store name.
func NodeNames(ctx context.Context, st Store) (names []string, err error) {
	c, isCluster := st.Cluster()
	if !isCluster {
		s, err := st.Snapshot(ctx, output.NewProgress(io.Discard))
		return RecordedNodes(s), err
	}
	nodes, err := ownerlookup.ListNodes(ctx, c.Config, func(int) {})
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names, c.Diagnose(err)
}

// RecordedNodes returns the sorted names of the nodes that have a block or an address in any address space of s.
func RecordedNodes(s snapshot.Snapshot) []string {
	nodes := map[string]bool{}
	for _, b := range s.AllBlocks() {
		if b.Affinity == block.Host(b.Affinity.Name) {
			nodes[b.Affinity.Name] = true
		}
		for _, slot := range b.All() {
			nodes[slot.Active.Node] = true
			nodes[slot.Alternate.Node] = true
		}
	}
	delete(nodes, "")
	return slices.Sorted(maps.Keys(nodes))
}

// NamespaceNames lists the namespaces that have addresses. The role of operators may not list Namespaces.
func NamespaceNames(ctx context.Context, st Store) ([]string, error) {
	s, err := st.Snapshot(ctx, output.NewProgress(io.Discard))
	namespaces := map[string]bool{}
	for _, b := range s.AllBlocks() {
		for _, slot := range b.All() {
			namespaces[slot.Active.Namespace] = true
		}
	}
	delete(namespaces, "")
	return slices.Collect(maps.Keys(namespaces)), err
}

// DefaultSpace stands for the default address space on the command line. No other space can have this name.
const DefaultSpace = "default"

// SpaceNames lists the address spaces.
func SpaceNames(ctx context.Context, st Store) (names []string, err error) {
	s, err := st.Snapshot(ctx, output.NewProgress(io.Discard))
	for _, space := range s.Spaces() {
		names = append(names, cmp.Or(space.AddressSpace, DefaultSpace))
	}
	return names, err
}
