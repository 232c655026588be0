// SPDX-License-Identifier: Apache-2.0

// Command demo shows the main task of Allod on one host, with the embedded store. Containers get
// their addresses through the reference plugin ptp and allod, reach each other, and release the
// addresses. `make demo` runs it.
//
// The host and its containers are network namespaces, so the machine's own network is not changed.
// The exit status is not zero after any fault, above all if an address is left at the end. PLANT=1
// provokes that: it skips the DEL of one container.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/types"

	"github.com/allod/allod/test/demo/internal/stage"
	"github.com/allod/allod/test/fixture"
)

func main() {
	os.Exit(stage.Main("demo", run))
}

// demo is a host with its containers.
type demo struct {
	programs   fixture.Programs
	workspace  *fixture.Workspace
	store      store
	runtime    *fixture.Runtime
	network    *libcni.NetworkConfigList
	containers []container
}

type container struct {
	fixture.Station
	sandbox fixture.Sandbox
}

func run(ctx context.Context, programs fixture.Programs) (err error) {
	workspace, err := fixture.OpenWorkspace()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, workspace.Close()) }()
	d := &demo{programs: programs, workspace: workspace}
	err = stage.Play(ctx,
		stage.Step{Title: "pools: create an IPv4 and an IPv6 pool in a temporary embedded store", Run: d.prepareHost},
		stage.Step{Title: "ADD: ptp asks allod for the addresses of three containers", Run: d.startContainers},
		stage.Step{Title: "ADD: a fourth container asks for an address that is in use", Run: d.askForUsedAddress},
		stage.Step{Title: "ping: the containers reach each other", Run: d.pingPairs},
		stage.Step{Title: "records: the owner of each address", Run: d.showAddresses},
		stage.Step{Title: "CHECK and DEL: the containers still have their addresses, and release them", Run: d.removeContainers},
	)
	if err != nil {
		return err
	}
	return stage.CountAllocated(d.store.listAllocated(ctx))
}

func (d *demo) prepareHost(ctx context.Context) error {
	host, err := d.newNetns(ctx, "host")
	if err != nil {
		return err
	}
	storePath := filepath.Join(d.workspace.Dir, "ipam.db")
	if d.store, err = createStore(ctx, storePath); err != nil {
		return err
	}
	d.runtime = fixture.NewRuntime(host, []string{d.programs.Bin, d.programs.Plugins}, filepath.Join(d.workspace.Dir, "results"), os.Stderr)
	conflist, err := json.Marshal(fixture.Object{"cniVersion": "1.0.0", "name": "demo", "plugins": []fixture.Object{{
		"type": "ptp",
		"ipam": fixture.Object{
			"type": "allod", "families": []string{"IPv4", "IPv6"}, "nodeName": "host",
			"datastore": fixture.Object{"path": storePath}, "lockFile": filepath.Join(d.workspace.Dir, "host.lock"),
		},
	}}})
	if err != nil {
		return err
	}
	d.network, err = fixture.Network(conflist)
	return err
}

// newNetns makes a network namespace whose IPv6 addresses are usable at once.
func (d *demo) newNetns(ctx context.Context, name string) (*fixture.Netns, error) {
	netns, err := d.workspace.NewNetns(name)
	if err != nil {
		return nil, err
	}
	return netns, netns.SkipDAD(ctx)
}

func (d *demo) newContainer(ctx context.Context, name string) (container, error) {
	netns, err := d.newNetns(ctx, name)
	if err != nil {
		return container{}, err
	}
	sandbox := fixture.Sandbox{ContainerID: name, Netns: netns.Path, Pod: name}
	return container{fixture.Station{Netns: netns}, sandbox}, nil
}

func (d *demo) startContainers(ctx context.Context) error {
	for _, name := range []string{"red", "green", "blue"} {
		c, err := d.newContainer(ctx, name)
		if err != nil {
			return err
		}
		result, err := d.runtime.Add(ctx, d.network, c.sandbox)
		if err != nil {
			return err
		}
		for _, ip := range result.IPs {
			addr, _ := netip.AddrFromSlice(ip.Address.IP)
			c.IPs = append(c.IPs, addr.Unmap())
		}
		d.containers = append(d.containers, c)
		fmt.Printf("  %-7s %s\n", name, stage.Columns(c.IPs))
	}
	return nil
}

func (d *demo) askForUsedAddress(ctx context.Context) error {
	c, err := d.newContainer(ctx, "gold")
	if err != nil {
		return err
	}
	c.sandbox.IP = d.containers[0].IP(fixture.IPv4).String()
	_, refusal := d.runtime.Add(ctx, d.network, c.sandbox)
	if refusal == nil {
		return fmt.Errorf("%s was handed out twice", c.sandbox.IP)
	}
	answer, ok := errors.AsType[*types.Error](refusal)
	if !ok {
		return refusal
	}
	fmt.Printf("  %-7s is refused: %s\n", c.Name, answer.Msg)
	return d.runtime.Del(ctx, d.network, c.sandbox) // a runtime sends a DEL after a failed ADD
}

func (d *demo) pingPairs(ctx context.Context) error {
	for i, from := range d.containers {
		for _, to := range d.containers[i+1:] {
			if err := stage.Ping(ctx, from.Netns, to.Station); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *demo) showAddresses(ctx context.Context) error {
	allocations, err := d.store.listAllocated(ctx)
	for _, h := range allocations {
		fmt.Printf("  %-12s belongs to %s of %s\n", h.Address, h.IfName, h.ContainerID)
	}
	return err
}

func (d *demo) removeContainers(ctx context.Context) error {
	for _, c := range d.containers {
		if stage.IsDELSkipped(c.Name) {
			fmt.Printf("  %-7s its DEL is skipped (PLANT=1)\n", c.Name)
			continue
		}
		if err := errors.Join(d.runtime.Check(ctx, d.network, c.sandbox), d.runtime.Del(ctx, d.network, c.sandbox)); err != nil {
			return err
		}
		fmt.Printf("  %-7s checked and deleted\n", c.Name)
	}
	return nil
}
