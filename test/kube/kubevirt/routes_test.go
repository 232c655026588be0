// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/containernetworking/plugins/pkg/netlinksafe"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// routes asks the kernels of the nodes where a packet would go.
type routes struct {
	kernels  map[string]netlinksafe.Handle // by node
	gateways map[string]string             // nodes by their addresses
}

// port is the link through which a packet leaves the node network.
type port struct {
	node  string
	index int
}

// portOf returns the node's end of a pod's veth pair.
func portOf(p *lab.Pod) (end port, err error) {
	err = p.Do(func() error {
		link, err := netlinksafe.LinkByName("eth0")
		if err == nil {
			end = port{p.Node.Name, link.Attrs().ParentIndex}
		}
		return err
	})
	return end, err
}

func (c *cluster) openRoutes() (routes, error) {
	all := routes{map[string]netlinksafe.Handle{}, map[string]string{}}
	for _, n := range c.Nodes {
		ips, err := n.TunnelIPs()
		if err != nil {
			return all, err
		}
		all.gateways[ips.IP(fixture.IPv4).String()], all.gateways[n.IP(fixture.IPv4).String()] = n.Name, n.Name
		err = n.Do(func() (err error) {
			all.kernels[n.Name], err = netlinksafe.NewHandle(unix.NETLINK_ROUTE)
			return err
		})
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

func (all routes) close() {
	for _, k := range all.kernels {
		k.Close()
	}
}

// follow returns the port for packets from a node to an address. Its index is 0 if they are dropped.
func (all routes) follow(node string, a netip.Addr) (port, error) {
	for range all.kernels {
		found, err := all.kernels[node].RouteGet(a.AsSlice())
		if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EHOSTUNREACH) { // blackhole, unreachable
			return port{node: node}, nil
		}
		if err != nil {
			return port{}, fmt.Errorf("route to %s on %s: %w", a, node, err)
		}
		next, ok := all.gateways[found[0].Gw.String()]
		if !ok {
			return port{node, found[0].LinkIndex}, nil
		}
		node = next
	}
	return port{}, fmt.Errorf("the routes to %s form a loop through %s", a, node)
}

// checkTraffic demands that packets from every node reach the active pod. Without an active pod
// they are dropped, except on the node of the alternate, where the guest is about to run.
func (r *replay) checkTraffic(all routes) error {
	want := r.step().want
	if want.Allocation == none {
		return nil
	}
	for from := range all.kernels {
		got, err := all.follow(from, r.addrs[want.IP])
		if err != nil {
			return err
		}
		ok := got.node == want.Traffic && r.pods[got] == want.Active
		if want.Traffic == "" {
			ok = got.index == 0 || want.Alternate != "" && r.pods[got] == want.Alternate
		}
		// A known limit: a displaced pod gets the packets of its own node until its DEL.
		pod := r.pods[got]
		displaced := pod != "" && pod != want.Active && pod != want.Alternate && got.node == from && from != want.Traffic
		if !ok && !displaced {
			return fmt.Errorf("packets from %s to %s end on %s at link %d (pod %q), want pod %q on %q",
				from, r.addrs[want.IP], got.node, got.index, r.pods[got], want.Active, want.Traffic)
		}
	}
	return nil
}
