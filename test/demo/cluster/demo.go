// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/allod/allod/test/demo/internal/stage"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

//go:embed pools.yaml
var pools string

// demo is a cluster with its pods.
type demo struct {
	programs fixture.Programs
	noAgent  bool // leave out the agent of node-b

	*lab.Lab
	pods []*lab.Pod
}

// run executes the steps of the demonstration, and removes the cluster.
func (d *demo) run(ctx context.Context) (err error) {
	defer func() {
		if d.Lab != nil {
			err = errors.Join(err, d.Close())
		}
	}()
	err = stage.Play(ctx,
		stage.Step{Title: "cluster: a real API server, and two nodes on a network that drops pod addresses", Run: d.start},
		stage.Step{Title: "apply: an operator creates pools and turns the node network on", Run: d.apply},
		stage.Step{Title: "agents: each node takes a block and a tunnel address, and routes to the other node", Run: d.startAgents},
		stage.Step{Title: "ADD: ptp asks allod for addresses; node-b runs out and borrows", Run: d.add},
		stage.Step{Title: "ping: the pods reach each other and the outside, in both families", Run: d.ping},
		stage.Step{Title: "show: the tunnels, and the owner of each address", Run: d.show},
		stage.Step{Title: "CHECK and DEL: the pods still have their addresses, and give them back", Run: d.del},
		stage.Step{Title: "off: the nodes remove their tunnels and give the tunnel addresses back", Run: d.turnOff},
	)
	if err != nil {
		return err
	}
	return stage.CountAllocated(d.Operator.Allocations(ctx))
}

func (d *demo) start(ctx context.Context) (err error) {
	if d.Lab, err = lab.Start(ctx, lab.Options{Programs: d.programs}); err != nil {
		return err
	}
	for _, name := range []string{"node-a", "node-b"} {
		n, err := d.AddNode(ctx, name)
		if err != nil {
			return err
		}
		fmt.Printf("  %-7s %s\n", n.Name, stage.Columns(n.IPs))
	}
	fmt.Printf("  %-7s %s\n", d.Outside.Name, stage.Columns(d.Outside.IPs))
	return nil
}

func (d *demo) apply(ctx context.Context) error {
	fmt.Println("  $ allod-agent apply -f test/demo/cluster/pools.yaml")
	return stage.Indent(d.Operator.Must(ctx, pools, "apply", "-f", "-"))
}

func (d *demo) startAgents(ctx context.Context) error {
	for _, n := range d.Nodes {
		if d.noAgent && n.Name == "node-b" {
			fmt.Printf("  %-7s its agent is not started (NO_AGENT=1)\n", n.Name)
			continue
		}
		if err := n.StartAgent(ctx); err != nil {
			return err
		}
		err := fixture.Retry(ctx, func(context.Context) error {
			ips, err := n.TunnelIPs()
			if len(ips) != len(d.Families) {
				return errors.Join(fmt.Errorf("%s lacks a tunnel address:\n%s", n.Name, n.Agent.Log()), err)
			}
			fmt.Printf("  %-7s %s on %s\n", n.Name, stage.Columns(ips), n.Tunnel)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) add(ctx context.Context) error {
	for i, names := range [][]string{{"red"}, {"green", "blue", "gold"}} {
		n := d.Nodes[i]
		for _, name := range names {
			p, err := n.AddPod(ctx, name)
			if err != nil && !n.Open() {
				return fmt.Errorf("%s has no pod network, because its agent has not run:\n  %w", n.Name, err)
			}
			if err != nil {
				return err
			}
			d.pods = append(d.pods, p)
			fmt.Printf("  %-7s %s on %s\n", name, stage.Columns(p.IPs), n.Name)
		}
	}
	allocations, err := d.Operator.Allocations(ctx)
	for _, h := range allocations {
		if owner := strings.TrimPrefix(h.Affinity, "host:"); owner != h.Node {
			fmt.Printf("  %-7s %-12s is borrowed from %s\n", h.Pod, h.Address, owner)
		}
	}
	return err
}

func (d *demo) show(ctx context.Context) error {
	return errors.Join(stage.Command(ctx, d.Operator, "show", "tunnels"), stage.Command(ctx, d.Operator, "show", "--addresses"))
}
