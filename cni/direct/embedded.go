// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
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
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// embeddedBackend serves one request from the embedded store.
type embeddedBackend struct {
	server *serve.Server
	db     kv.DB
	netns  string // the path of the network namespace of the request's container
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
	spaces := &embeddedSpaces{
		node: name, access: serve.NewSpaceAccess(kv.New(db, kv.Options{}).Spaces), history: history, queue: queue, hostAddrs: serve.HostAddrs,
	}
	b := &embeddedBackend{db: db, netns: c.Netns}
	b.server = &serve.Server{
		Node: name, Locks: serve.Exclusive{Host: serve.HostLock{Path: c.LockFile}}, Ledger: recoveredLedger{b}, Spaces: spaces,
		Queue: queue, History: history,
		Lacks: func(ctx context.Context) error {
			return errors.Join(checkStoreWritable(ctx, db, path), queue.Writable())
		},
	}
	queue.Holds = b.hasAddresses
	return b, nil
}

// embeddedSpaces implements serve.Spaces.
type embeddedSpaces struct {
	node      string
	access    *serve.SpaceAccess
	history   *journal.Recorder
	queue     *delqueue.Queue
	hostAddrs func() ([]netip.Addr, error)
}

func (all *embeddedSpaces) Open(name string) *serve.Space {
	client := ipam.New(all.access.Store.Open(name), ipam.Options{SoleHost: true, Changed: all.history.ChangedIn(name)})
	s := &serve.Space{
		Name: name, Self: pool.Node{Name: all.node}, IPAM: client, Pods: serve.Containers{IPAM: client}, Ledger: recoveredLedger{},
		Others: all.access, IsDelQueued: all.queue.Has,
	}
	if name == "" { // The host's addresses have nothing to do with the other spaces.
		s.HostAddrs = all.hostAddrs
	}
	return s
}

func (all *embeddedSpaces) ListUsed(ctx context.Context, _ *agentapi.DelRequest) ([]string, error) {
	names, err := all.access.Store.WithBlocks(ctx, "")
	return append([]string{""}, names...), err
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

// Add implements agentapi.Backend.
func (b *embeddedBackend) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	return b.server.Add(ctx, r)
}

// Del implements agentapi.Backend.
func (b *embeddedBackend) Del(ctx context.Context, r agentapi.DelRequest) error {
	return b.server.Del(ctx, r)
}

// Status implements agentapi.Backend.
func (b *embeddedBackend) Status(ctx context.Context) error { return b.server.Status(ctx) }

// GC implements agentapi.Backend.
func (b *embeddedBackend) GC(ctx context.Context, r agentapi.GCRequest) error {
	if err := b.server.GC(ctx, r); err != nil {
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
	err := b.server.Check(ctx, r)
	if err == nil || agentapi.AsError(err).Code != agentapi.CodeMismatch {
		return err
	}
	recovered, ok := b.findRecovered(r.IfName)
	if !ok {
		return err
	}
	held, lookupErr := b.server.Spaces.Open(r.AddressSpace).IPAM.AttachmentIPs(ctx, block.Attachment(recovered), b.server.Node)
	if lookupErr != nil {
		return serve.Coded(lookupErr)
	}
	r.Addrs = slices.DeleteFunc(slices.Clone(r.Addrs), func(addr netip.Addr) bool {
		return slices.ContainsFunc(held, func(h ipam.Assignment) bool { return h.Addr == addr })
	})
	return b.server.Check(ctx, r)
}

// hasAddresses reports whether the store has an address of the attachment.
func (b *embeddedBackend) hasAddresses(ctx context.Context, a agentapi.Attachment) (has bool, err error) {
	err = serve.ForEachUsed(ctx, b.server.Spaces, func(s *serve.Space) error {
		held, err := s.IPAM.AttachmentIPs(ctx, block.Attachment(a), b.server.Node)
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
