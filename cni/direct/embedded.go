// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// embeddedBackend serves one request from the embedded store.
type embeddedBackend struct {
	serve.Locked
	db    kv.DB
	netns string // the path of the network namespace of the request's container
}

// newEmbeddedBackend returns the backend for the embedded store.
func newEmbeddedBackend(c plugin.Conf, queue *delqueue.Queue) (*embeddedBackend, error) {
	path := c.Datastore.Path
	for _, own := range boltstore.Files(path) {
		if filepath.Clean(c.LockFile) == filepath.Clean(own) {
			return nil, &agentapi.Error{
				Code:    agentapi.CodeBadConfig,
				Msg:     fmt.Sprintf("ipam.lockFile: %s belongs to the embedded store", c.LockFile),
				Details: "name a file of its own, or leave lockFile out",
			}
		}
	}
	name, err := resolveNodeName(c.NodeName)
	if err != nil {
		return nil, err
	}
	db := NewRecoveringDB(path, c.LockFile)
	db.isPlugin = true
	db.node = name
	// Podman and nerdctl show the plugin's stderr to their user. So only warnings go there, and the journal is the log.
	history := journal.NewRecorder(journal.OfStore(path), newStderrLoggerAt(slog.LevelWarn))
	spaces := kv.New(db, kv.Options{}).Spaces
	open := func(store datastore.Store) serve.Space {
		client := ipam.New(store, ipam.Options{SoleHost: true, Changed: history.ChangedIn(store.Spaces.Name)})
		return serve.Space{Client: client, Service: &serve.Service{IPAM: client, Node: pool.Node{Name: name}, History: history}}
	}
	router := serve.NewRouter(spaces, open, func(ctx context.Context) ([]string, error) { return spaces.WithBlocks(ctx, "") })
	b := &embeddedBackend{db: db, netns: c.Netns}
	b.Locked = serve.Locked{Lock: serve.HostLock{Path: c.LockFile}, Queue: queue, BeforeDel: b.assignRecovered, Service: *router.Open("").Service}
	b.HostAddrs = serve.HostAddrs // They have nothing to do with the other spaces.
	b.Lacks = func(ctx context.Context) error {
		return errors.Join(checkStoreWritable(ctx, db, path), queue.Writable())
	}
	queue.Holds = b.hasAddresses
	return b, nil
}

// resolveNodeName returns the configured name of this node, or else the host's name.
func resolveNodeName(configured string) (string, error) {
	if configured != "" {
		return configured, nil
	}
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("node name: %w (set ipam.nodeName)", err)
	}
	return strings.ToLower(host), nil // like kubelet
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
	ctx, cancel := b.WithRequestTimeout(journal.WithCause(ctx, journal.ByDEL))
	defer cancel()
	mayHaveAny, err := mayHaveRecovered(ctx, b.db)
	if err != nil {
		return fmt.Errorf("DEL %s: %w", r.Attachment, err)
	}
	if !mayHaveAny {
		return nil
	}
	recovered, ok := b.findRecovered(r.IfName)
	if !ok {
		return b.releaseUnusedRecovered(ctx)
	}
	handle := ipam.SandboxHandle(r.Network, r.ContainerID)
	container := serve.OwnerOf(r.Attachment, r.Pod)
	container.Node = b.Node.Name
	err = b.Router.ForEach(ctx, func(s serve.Space) error {
		held, err := s.Client.AttachmentIPs(ctx, block.Attachment(recovered), b.Node.Name)
		if err != nil {
			return err
		}
		for _, h := range held {
			_, err := s.Client.SetOwner(ctx, h.Addr, block.OwnerUpdate{Handle: &handle, Active: &container}, block.OwnerPrecondition{Seq: h.Seq})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("DEL %s: %w", r.Attachment, err)
	}
	return nil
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
	return b.Router.ForEach(ctx, func(s serve.Space) error { return b.releaseUnusedRecoveredIn(ctx, s.Client) })
}

func (b *embeddedBackend) releaseUnusedRecoveredIn(ctx context.Context, client *ipam.Client) error {
	held, err := client.HostAllocations(ctx, b.Node.Name)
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

// GC implements agentapi.Backend.
func (b *embeddedBackend) GC(ctx context.Context, r agentapi.GCRequest) error {
	if err := b.Locked.GC(ctx, r); err != nil {
		return err
	}
	if err := b.releaseUnusedRecovered(journal.WithCause(ctx, journal.ByGC)); err != nil {
		return serve.Coded(err)
	}
	return nil
}

// Check implements agentapi.Backend. Recovered addresses are not recorded under the attachment, so they
// look like a mismatch at first. Check then compares again without those of this interface.
func (b *embeddedBackend) Check(ctx context.Context, r agentapi.CheckRequest) error {
	err := b.Locked.Check(ctx, r)
	if err == nil || agentapi.AsError(err).Code != agentapi.CodeMismatch {
		return err
	}
	recovered, ok := b.findRecovered(r.IfName)
	if !ok {
		return err
	}
	held, lookupErr := b.Router.Open(r.AddressSpace).Client.AttachmentIPs(ctx, block.Attachment(recovered), b.Node.Name)
	if lookupErr != nil {
		return serve.Coded(lookupErr)
	}
	r.Addrs = slices.DeleteFunc(slices.Clone(r.Addrs), func(addr netip.Addr) bool {
		return slices.ContainsFunc(held, func(h ipam.Assignment) bool { return h.Addr == addr })
	})
	return b.Locked.Check(ctx, r)
}

// hasAddresses reports whether the store has an address of the attachment.
func (b *embeddedBackend) hasAddresses(ctx context.Context, a agentapi.Attachment) (has bool, err error) {
	err = b.Router.ForEach(ctx, func(s serve.Space) error {
		held, err := s.Client.AttachmentIPs(ctx, block.Attachment(a), b.Node.Name)
		has = has || len(held) > 0
		return err
	})
	return has, err
}

// checkStoreWritable returns an error if the embedded store at path cannot be written. A busy store is no
// error.
func checkStoreWritable(ctx context.Context, db kv.DB, path string) error {
	err := db.Update(ctx, func(kv.Tx) error { return nil })
	if ctx.Err() != nil || errors.Is(err, boltstore.ErrBusy) {
		return nil
	}
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0) // an Update without a write opens the file for reading only
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	return f.Close()
}
