// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"

	"github.com/allod/allod/test/demo/internal/stage"
)

// ping tries every pair of pods and every way out. The counters of both tunnels must rise.
func (d *demo) ping(ctx context.Context) error {
	before, err := d.counters()
	if err != nil {
		return err
	}
	for i, from := range d.pods {
		for _, to := range d.pods[i+1:] {
			if err := stage.Ping(ctx, from.Netns, to.Station); err != nil {
				return err
			}
		}
		if err := stage.Ping(ctx, from.Netns, d.Outside); err != nil {
			return err
		}
	}
	after, err := d.counters()
	if err != nil {
		return err
	}
	for i, n := range d.Nodes {
		sent, received := after[i].sent-before[i].sent, after[i].received-before[i].received
		fmt.Printf("  %-7s %s sent %d packets and received %d\n", n.Name, n.Tunnel, sent, received)
		if sent == 0 || received == 0 {
			return fmt.Errorf("the pings did not use the tunnel of %s", n.Name)
		}
	}
	return nil
}

type packets struct{ sent, received uint64 }

// counters reads the counters of each node's tunnel.
func (d *demo) counters() (all []packets, err error) {
	for _, n := range d.Nodes {
		sent, received, err := n.Packets(n.Tunnel)
		if err != nil {
			return nil, err
		}
		all = append(all, packets{sent, received})
	}
	return all, nil
}
