// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/test/demo/internal/stage"
	"github.com/allod/allod/test/fixture"
)

func (d *demo) del(ctx context.Context) error {
	for _, p := range d.pods {
		if stage.IsDELSkipped(p.Name) {
			fmt.Printf("  %-7s its DEL is skipped (PLANT=1): a leftover is planted\n", p.Name)
			continue
		}
		if err := errors.Join(p.Check(ctx), p.Delete(ctx)); err != nil {
			return err
		}
		fmt.Printf("  %-7s checked and deleted\n", p.Name)
	}
	return nil
}

func (d *demo) turnOff(ctx context.Context) error {
	if err := stage.Command(ctx, d.Operator, "configure", "--node-network", "Disabled"); err != nil {
		return err
	}
	if err := fixture.Retry(ctx, d.released); err != nil {
		return err
	}
	for _, n := range d.Nodes {
		left, err := n.Run(ctx, "ip link show type vxlan; ip -4 route show proto 108; ip -6 route show proto 108; nft list tables")
		if err != nil {
			return err
		}
		if left != "" {
			return fmt.Errorf("%s still has:\n%s", n.Name, left)
		}
		fmt.Printf("  %-7s has no link, route or rule of Allod\n", n.Name)
	}
	return errors.Join(stage.Command(ctx, d.Operator, "show"), stage.Command(ctx, d.Operator, "check"))
}

// released returns an error as long as an expected release is missing.
func (d *demo) released(ctx context.Context) error {
	allocations, err := d.Operator.Allocations(ctx)
	for _, h := range allocations {
		if h.State == fixture.Allocated && !stage.IsDELSkipped(h.Pod) {
			return fmt.Errorf("%s has not released %s", h.Node, h.Address)
		}
	}
	return err
}
