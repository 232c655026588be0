// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// embeddedBackend serves one request from the embedded store.
type embeddedBackend struct {
	Locked
	client *ipam.Client
}

// newEmbeddedBackend returns the backend for the embedded store. The default node name is the host's name.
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
	name := c.NodeName
	if name == "" {
		host, err := os.Hostname()
		if err != nil {
			return nil, fmt.Errorf("node name: %w (set ipam.nodeName)", err)
		}
		name = strings.ToLower(host) // like kubelet
	}
	db := boltstore.New(path, boltstore.Options{})
	b := &embeddedBackend{client: ipam.New(kv.New(db, kv.Options{}), ipam.Options{SoleHost: true})}
	b.Locked = Locked{
		Lock: HostLock{Path: c.LockFile}, Queue: queue,
		Service: Service{
			IPAM: b.client, Node: pool.Node{Name: name}, HostAddrs: HostAddrs,
			Lacks: func(ctx context.Context) error { return errors.Join(unusable(ctx, db, path), queue.Writable()) },
		},
	}
	queue.Holds = b.holds
	return b, nil
}

// holds reports whether the store has an address of the attachment.
func (b *embeddedBackend) holds(ctx context.Context, a agentapi.Attachment) (bool, error) {
	held, err := b.client.AttachmentIPs(ctx, key(a), b.Node.Name)
	return len(held) > 0, err
}

// unusable returns an error if the embedded store at path cannot be written. A busy store is no
// error.
func unusable(ctx context.Context, db *boltstore.DB, path string) error {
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
