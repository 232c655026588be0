// SPDX-License-Identifier: Apache-2.0

// Package flannelnode reads what Flannel, and a migration from it, have noted on a Node.
package flannelnode

import (
	"encoding/json"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// VXLAN is the name of Flannel's backend with tunnels.
const VXLAN = "vxlan"

// The names of Flannel's rules: its chain for NAT in iptables, and its tables in nftables.
const (
	NATChain = "FLANNEL-POSTRTG"
	Table4   = "flannel-ipv4"
	Table6   = "flannel-ipv6"
)

// StageLabel is the label of a Node with its Stage. A move that finishes sets the label, and gives
// Flannel's DaemonSet a nodeSelector for the value Running.
const StageLabel = annotation.Prefix + "flannel"

// Stage says who routes the pods of a node while a move finishes, and afterwards.
type Stage string

// The stages, in their order.
const (
	Running  Stage = "running"  // flanneld routes
	Stopping Stage = "stopping" // flanneld's routes still exist
	Replaced Stage = "replaced" // the node agent routes, on Flannel's link
)

// Notes has the facts in Flannel's annotations of a node.
type Notes struct {
	Stage   Stage
	Backend string // "": Flannel has not run on the node
	// PublicIPs are the addresses to which other nodes send.
	PublicIPs tunnel.Pair
	// MAC is the address of the VXLAN link over PublicIPs.First(); zero for other backends.
	MAC tunnel.MAC
}

// NotesOf parses Flannel's facts from the labels and annotations of a Node. The prefix of the annotations is a
// setting of Flannel, so NotesOf takes it from the key that ends in "kube-subnet-manager", which all versions
// write. An invalid value counts as absent.
func NotesOf(labels, annotations map[string]string) Notes {
	n := Notes{Stage: Stage(labels[StageLabel])}
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		prefix, found := strings.CutSuffix(key, "kube-subnet-manager")
		if !found || annotations[key] != "true" {
			continue
		}
		v4, _ := netip.ParseAddr(annotations[prefix+"public-ip"])
		v6, _ := netip.ParseAddr(annotations[prefix+"public-ipv6"])
		n.Backend = annotations[prefix+"backend-type"]
		n.PublicIPs = tunnel.PairOf(v4, v6)
		data := annotations[prefix+"backend-data"]
		if n.PublicIPs.First().Is6() {
			data = annotations[prefix+"backend-v6-data"]
		}
		var link struct{ VtepMAC string }
		if json.Unmarshal([]byte(data), &link) == nil && n.Backend == VXLAN {
			if mac, err := net.ParseMAC(link.VtepMAC); err == nil && mac[0]&1 == 0 { // a unicast address
				n.MAC = tunnel.MACFrom(mac)
			}
		}
		break
	}
	return n
}

// Routes reports whether the node's kernel still has Flannel's routes, during the finish of a move.
func (n Notes) Routes() bool { return n.Stage == Running || n.Stage == Stopping }

// Inherited returns the MAC address that the agent's VXLAN link inherits from Flannel's link, or the zero MAC if
// the agent has not replaced flanneld. Nodes that still run flanneld send to this address, which they read from
// the annotations, so the link must have it after a reboot too.
func (n Notes) Inherited() tunnel.MAC {
	if n.Stage != Replaced {
		return tunnel.MAC{}
	}
	return n.MAC
}

// Endpoint returns the endpoint of a node on which Flannel routes. Flannel's second link, of a dual-stack
// cluster, runs over IPv6. Allod has no such link, so the endpoint does not offer it.
func (n Notes) Endpoint(node tunnel.NodeFacts) tunnel.Endpoint {
	e := node.BareEndpoint()
	e.MAC, e.Networks = n.MAC, node.Host.Networks()
	if n.MAC != (tunnel.MAC{}) {
		e.Active = tunnel.SetOf(tunnel.Type{Encap: tunnel.VXLAN, Family: pool.FamilyOf(n.PublicIPs.First())})
	}
	return e
}
