// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/allod/allod/cni/internal/probe"
	"github.com/allod/allod/internal/cni/agentapi"
	"github.com/allod/allod/ipam/plaintext"
)

// This file deletes the interfaces of sandboxes that the runtime has forgotten. CRI-O forgets a sandbox if it is killed
// during the ADD. It sends no DEL, and leaves the network namespace mounted. Only the backend knows these sandboxes, and
// only the plugin may enter their namespaces. So the backend names them instead of serving an ADD, and the plugin asks again.

// IdentifyNetns returns the identity of the network namespace at path.
func IdentifyNetns(path string) (agentapi.Netns, error) {
	inode, mountedAt, err := probe.StatNetns(path)
	if err != nil {
		return agentapi.Netns{}, err
	}
	return agentapi.Netns{Path: path, Inode: inode, MountedAt: mountedAt}, nil
}

// AddWithoutOldLinks sends r to b, and calls remove for each interface that b names, until b gives the addresses.
func AddWithoutOldLinks(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest, remove func(agentapi.OldLink) error) (agentapi.AddReply, error) {
	for {
		reply, err := b.Add(ctx, r)
		if err != nil || len(reply.OldLinks) == 0 {
			return reply, err
		}
		for _, old := range reply.OldLinks {
			if err := remove(old); err != nil {
				return agentapi.AddReply{}, tryAgainError(
					fmt.Sprintf("interface %s of an earlier sandbox may still have the IP, and cannot be deleted: %v", old.IfName, err),
					`remove that sandbox's network namespace with "umount `+plaintext.Argument(old.Netns.Path)+`" on the node`)
			}
		}
		r.Removed = slices.Concat(r.Removed, reply.OldLinks)
	}
}

// removeOldLink deletes an interface, unless its namespace is gone.
func removeOldLink(old agentapi.OldLink) error {
	present, err := IdentifyNetns(old.Netns.Path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && present != old.Netns) {
		return nil
	}
	if err != nil {
		return err
	}
	link := probe.NewLink(old.Netns.Path, old.IfName)
	if old.MainPlugin == "ptp" {
		// ptp creates its link only after Allod's answer, and the old ADD may have got that answer just now.
		return link.DeleteOrForestall()
	}
	return link.Delete()
}
