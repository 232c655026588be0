// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
	"github.com/allod/allod/internal/plaintext"
)

// This file deletes the interfaces of sandboxes that the runtime has forgotten. CRI-O forgets a sandbox if it is killed
// during the ADD. It sends no DEL, and leaves the network namespace mounted. Only the backend knows these sandboxes, and
// only the plugin may enter their namespaces. So the backend names them instead of serving an ADD, and the plugin asks again.

// identifyNetns returns the identity of the network namespace at path.
func identifyNetns(path string) (agentapi.Netns, error) {
	inode, mountedAt, err := probe.StatNetns(path)
	if errors.Is(err, fs.ErrNotExist) {
		return agentapi.Netns{Path: path}, err
	}
	if err != nil {
		return agentapi.Netns{}, err
	}
	return agentapi.Netns{Path: path, Inode: inode, MountedAt: mountedAt}, nil
}

// HasNetns reports whether a network namespace is still mounted at its path.
func HasNetns(n agentapi.Netns) (bool, error) {
	present, err := identifyNetns(n.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && present == n, err
}

// AddWithoutOldLinks sends r to b, and calls remove for each interface that b names, until b gives the addresses.
func AddWithoutOldLinks(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest, remove func(agentapi.OldLink) error) (agentapi.AddReply, error) {
	for {
		reply, err := b.Add(ctx, r)
		if err != nil || len(reply.OldLinks) == 0 {
			return reply, err
		}
		for _, old := range reply.OldLinks {
			switch err := remove(old); {
			case err == nil:
				r.Removed = append(r.Removed, old)
			case old.IsOfOtherPod:
				slog.Warn("a sandbox that the runtime has forgotten keeps its IP", "netns", old.Netns.Path, "interface", old.IfName, "err", err)
				r.Skipped = append(r.Skipped, old)
			default:
				return agentapi.AddReply{}, tryAgainError(
					fmt.Sprintf("interface %s of an earlier sandbox may still have the IP, and cannot be deleted: %v", old.IfName, err),
					`remove that sandbox's network namespace with "umount `+plaintext.Argument(old.Netns.Path)+`" on the node`)
			}
		}
	}
}

// removeOldLink deletes an interface, unless its namespace is gone.
func removeOldLink(old agentapi.OldLink) error {
	if exists, err := HasNetns(old.Netns); !exists {
		return err
	}
	link := probe.NewLink(old.Netns.Path, old.IfName)
	if old.MainPlugin == "ptp" {
		// ptp creates its link only after Allod's answer, and the old ADD may have got that answer just now.
		return link.DeleteOrForestall()
	}
	return link.Delete()
}
