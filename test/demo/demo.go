// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

//go:embed pools.yaml
var pools string

// demo is a cluster with its pods.
type demo struct {
	programs fixture.Programs
	plant    bool // skip the DEL of one pod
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
	steps := []struct {
		title string
		play  func(context.Context) error
	}{
		{"cluster: a real API server, and two nodes on a network that drops pod addresses", d.start},
		{"apply: an operator creates pools and turns the node network on", d.apply},
		{"agents: each node takes a block and a tunnel address, and routes to the other node", d.startAgents},
		{"ADD: ptp asks allod for addresses; node-b runs out and borrows", d.add},
		{"ping: the pods reach each other and the outside, in both families", d.ping},
		{"show: the tunnels, and the owner of each address", d.show},
		{"CHECK and DEL: the pods still have their addresses, and give them back", d.del},
		{"off: the nodes remove their tunnels and give the tunnel addresses back", d.turnOff},
	}
	for i, s := range steps {
		fmt.Printf("\n[%d/%d] %s\n", i+1, len(steps), s.title)
		if err := s.play(ctx); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return d.verdict(ctx)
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
		fmt.Printf("  %-7s %s\n", n.Name, columns(n.IPs))
	}
	fmt.Printf("  %-7s %s\n", d.Outside.Name, columns(d.Outside.IPs))
	return nil
}

func (d *demo) apply(ctx context.Context) error {
	fmt.Println("  $ allod-agent apply -f test/demo/pools.yaml")
	return indent(d.Operator.Must(ctx, pools, "apply", "-f", "-"))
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
			fmt.Printf("  %-7s %s on %s\n", n.Name, columns(ips), n.Tunnel)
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
			fmt.Printf("  %-7s %s on %s\n", name, columns(p.IPs), n.Name)
		}
	}
	holdings, err := d.Operator.Holdings(ctx)
	for _, h := range holdings {
		if owner := strings.TrimPrefix(h.Affinity, "host:"); owner != h.Node {
			fmt.Printf("  %-7s %-12s is borrowed from %s\n", h.Pod, h.Address, owner)
		}
	}
	return err
}

func (d *demo) show(ctx context.Context) error {
	return errors.Join(d.command(ctx, "show", "tunnels"), d.command(ctx, "show", "--addresses"))
}

// command runs allod-agent and prints its output.
func (d *demo) command(ctx context.Context, args ...string) error {
	fmt.Printf("  $ allod-agent %s\n", strings.Join(args, " "))
	return indent(d.Operator.Must(ctx, "", args...))
}

// indent prints the output of a command, and passes its error on.
func indent(text string, err error) error {
	for line := range strings.Lines(text) {
		fmt.Print("    " + line)
	}
	return err
}

func columns(ips fixture.IPs) string {
	return fmt.Sprintf("%-12s %-10s", ips.IP(fixture.IPv4), ips.IP(fixture.IPv6))
}
