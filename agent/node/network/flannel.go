// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"

	"github.com/allod/allod/tunnel"
)

// publishFlannelEndpoint is the whole pass of a node whose migration from Flannel has not finished. It leaves
// the kernel alone, and publishes Flannel's annotations as the node's endpoint. So migrated nodes reach this
// node, and no agent has to watch all Nodes.
func (n *Network) publishFlannelEndpoint(ctx context.Context, node tunnel.NodeFacts) *report {
	errReady := n.createReadyFile()
	errPublish := n.publisher.publish(ctx, n.flannel.Endpoint(node))
	return &report{host: n.host, usesFlannel: true, err: errors.Join(errReady, errPublish)}
}
