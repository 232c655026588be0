// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kv"
)

// recoveredLedger is the serve.Ledger and serve.SpaceLedger of the embedded mode. A single host keeps no ledger, because its
// store alone knows the containers. Only a recovered address (see recover.go) needs help before its DEL.
type recoveredLedger struct{ backend *embeddedBackend }

func (l recoveredLedger) BeginDel(ctx context.Context, r agentapi.DelRequest) (isComplete bool, err error) {
	if !r.IsFromRuntime {
		return false, nil // The backend's network namespace is that of another request.
	}
	return false, l.backend.assignRecovered(ctx, r)
}

func (recoveredLedger) FindNetwork(r agentapi.DelRequest) string { return r.Network }

func (recoveredLedger) FinishDel(agentapi.DelRequest, []netip.Addr, error) {}

func (recoveredLedger) IsStillUsed(context.Context, ipam.DetachRequest, ipam.Allocation) bool {
	return false
}

func (recoveredLedger) BeginGC(context.Context, agentapi.GCRequest) ([]block.Attachment, error) {
	return nil, nil
}

// findRecovered returns the attachment under which an address is recorded if it was recovered from the interface
// ifName of the request's container (see recover.go). It returns false if the container's network namespace no
// longer exists.
func (b *embeddedBackend) findRecovered(ifName string) (agentapi.Attachment, bool) {
	namespace, err := containers.NamespaceAt(b.netns)
	return agentapi.Attachment(recoveredAttachment(namespace, ifName)), err == nil
}

// assignRecovered runs before a DEL. If the store was lost, the addresses of the request's interface were recovered
// under its network namespace (see recover.go). assignRecovered gives them to the container, so that the DEL
// releases them. As their last owner, the container can ask for them again during the cooldown.
//
// If the namespace no longer exists, it releases all recovered addresses that no interface has instead.
func (b *embeddedBackend) assignRecovered(ctx context.Context, r agentapi.DelRequest) error {
	ctx, cancel := b.server.WithRequestTimeout(ctx)
	defer cancel()
	mayHaveAny, err := mayHaveRecovered(ctx, b.db)
	if err != nil || !mayHaveAny {
		return err
	}
	recovered, ok := b.findRecovered(r.IfName)
	if !ok {
		return b.releaseUnusedRecovered(ctx)
	}
	handle := ipam.SandboxHandle(r.Network, r.ContainerID)
	container := serve.OwnerOf(r.Attachment, r.Pod)
	container.Node = b.server.Node
	return serve.ForEachUsed(ctx, b.server.Spaces, func(s *serve.Space) error {
		held, err := s.IPAM.AttachmentIPs(ctx, block.Attachment(recovered), b.server.Node)
		if err != nil {
			return err
		}
		for _, h := range held {
			_, err := s.IPAM.SetOwner(ctx, h.Addr, block.OwnerUpdate{Handle: &handle, Active: &container}, block.OwnerPrecondition{Seq: h.Seq})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// mayHaveRecovered returns false if no address space has a recovered address. Most stores never have one, so it
// searches the text of the blocks instead of decoding them. The network's name has no character that a store escapes.
func mayHaveRecovered(ctx context.Context, db kv.DB) (found bool, err error) {
	err = db.View(ctx, func(tx kv.Tx) error {
		for _, table := range []string{kv.Blocks, kv.TableInSpace(kv.Blocks)} {
			for _, text := range tx.All(table) {
				found = found || bytes.Contains(text, []byte(recoveredNetwork))
			}
		}
		return nil
	})
	return found, err
}

// releaseUnusedRecovered releases the recovered addresses that no interface has. If their namespace has
// ended, no request can name their owner.
func (b *embeddedBackend) releaseUnusedRecovered(ctx context.Context) error {
	return serve.ForEachUsed(ctx, b.server.Spaces, func(s *serve.Space) error { return b.releaseUnusedRecoveredIn(ctx, s.IPAM) })
}

func (b *embeddedBackend) releaseUnusedRecoveredIn(ctx context.Context, client *ipam.Client) error {
	held, err := client.HostAllocations(ctx, b.server.Node)
	if err != nil {
		return fmt.Errorf("read the recovered addresses: %w", err)
	}
	held = slices.DeleteFunc(held, func(h ipam.Allocation) bool { return h.Active.Network != recoveredNetwork })
	if len(held) == 0 {
		return nil
	}
	seen, _ := containers.Look(ctx, nil) // an unreadable process hides no interface
	if unused := findUnused(held, seen); len(unused) > 0 {
		_, err = client.ReleaseIPs(ctx, unused)
	}
	return err
}

// findUnused returns the releases of the addresses that certainly no interface has.
func findUnused(held []ipam.Allocation, seen containers.Evidence) (unused []ipam.Release) {
	if seen.Unread != nil || len(seen.Addresses) == 0 {
		return nil // An interface that was not seen may have one of the addresses.
	}
	for _, h := range held {
		if _, isUsed := seen.Addresses[h.Addr]; !isUsed {
			unused = append(unused, h.Release())
		}
	}
	return unused
}
