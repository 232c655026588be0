// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// Space is what a request needs of its node in one address space. In the agent, node.Agent.buildSpace fills it in.
type Space struct {
	Name   string // "" for the default space
	Self   pool.Node
	IPAM   *ipam.Client
	Pods   Pods
	Ledger SpaceLedger
	// Others, unless nil, lets an ADD check that its network belongs into this space.
	Others *SpaceAccess
	// ReadLabels, unless nil, returns the labels of the node.
	ReadLabels func(context.Context) (map[string]string, error)
	// HostAddrs, unless nil, returns the addresses of the node's interfaces. No container gets one of them.
	HostAddrs func() ([]netip.Addr, error)
	// Permits, unless nil, checks each address of an ADD. If it returns an error, the ADD keeps no new address.
	Permits func(context.Context, ipam.Assignment) error
	// IsDelQueued, unless nil, reports whether the DEL of an attachment waits for the store.
	IsDelQueued func(agentapi.Attachment) (bool, error)
}

// Spaces has the address spaces of a node. node.spaces, node.directSpaces and direct.embeddedSpaces implement it.
type Spaces interface {
	// Open returns a space; "" is the default space. It does no I/O.
	Open(name string) *Space
	// ListUsed returns the spaces in which the node may have addresses. If the request is not nil, it may leave out
	// the spaces that have nothing to release for it. With an error it returns the spaces that it knows of.
	ListUsed(context.Context, *agentapi.DelRequest) ([]string, error)
}

func listUsed(ctx context.Context, all Spaces, del *agentapi.DelRequest) (used []*Space, _ error) {
	names, err := all.ListUsed(ctx, del)
	if err != nil {
		err = fmt.Errorf("list the address spaces of this node: %w", err)
	}
	for _, name := range names {
		used = append(used, all.Open(name))
	}
	return used, err
}

// nameIn adds the name of the space to an error.
func (n *Space) nameIn(err error) error {
	if err == nil || n.Name == "" {
		return err
	}
	return fmt.Errorf("address space %s: %w", n.Name, err)
}

// ForEachUsed calls do for each space in which the node may have addresses. An error does not keep the other spaces
// from being served.
func ForEachUsed(ctx context.Context, all Spaces, do func(*Space) error) error {
	used, err := listUsed(ctx, all, nil)
	for _, space := range used {
		err = errors.Join(err, space.nameIn(do(space)))
	}
	return err
}

// Sandboxes knows the sandboxes of all address spaces.
type Sandboxes struct{ Spaces Spaces }

// SandboxHas is [ipam.Client.SandboxHas] over all spaces.
func (s Sandboxes) SandboxHas(ctx context.Context, node, containerID, ifName string) (has bool, err error) {
	err = ForEachUsed(ctx, s.Spaces, func(space *Space) (err error) {
		if !has {
			has, err = space.IPAM.SandboxHas(ctx, node, containerID, ifName)
		}
		return err
	})
	if has {
		return true, nil
	}
	return false, err
}
