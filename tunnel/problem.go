// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"slices"
)

// Problem is a fault of a node's network, or a warning. The node's TunnelEndpoint has it as a
// condition.
type Problem struct {
	Reason Reason
	// Message says what is wrong and what to do. It has no times and no counts, because every
	// node receives each change.
	Message string
}

// Reason is the type of a Problem's condition. The texts never change.
type Reason string

// The reasons. Their comments are the rows of docs/findings.md.
const (
	KernelFeatureMissing Reason = "KernelFeatureMissing" // The kernel lacks a type of link or a part of nftables.
	KernelRefused        Reason = "KernelRefused"        // The kernel has refused a link, a route or a rule.
	NoUnderlay           Reason = "NoUnderlay"           // The node has no IP at which its tunnel can end.
	UnderlayNotFound     Reason = "UnderlayNotFound"     // No IP of the node matches ALLOD_UNDERLAY, or a changed InternalIP. The node uses another IP for its tunnel.
	UnderlayFamily       Reason = "UnderlayFamily"       // The node's tunnel uses another IP family than the tunnels of most nodes.
	AnnotationInvalid    Reason = "AnnotationInvalid"    // The Node's annotation underlay-address or public-address is invalid.
	NoTunnelAddress      Reason = "NoTunnelAddress"      // No eligible pool has a free IP for the tunnel. The host itself may not reach pods on other nodes.
	PoolRefused          Reason = "PoolRefused"          // A pool does not get the tunnel that it asks for, such as IPIP on a node without IPv4.
	NodeInPool           Reason = "NodeInPool"           // A pool with a tunnel contains the node's own IP.
	MTUTooSmall          Reason = "MTUTooSmall"          // The tunnel has room for less than the 1280 bytes that IPv6 needs.
	MTUTooLarge          Reason = "MTUTooLarge"          // The setting ALLOD_MTU is too large for the path to other nodes.
	MTUExceedsPath       Reason = "MTUExceedsPath"       // The node has kept an MTU from before an upgrade, and it is too large for the path to other nodes.
	EndpointRefused      Reason = "EndpointRefused"      // Other nodes ignore this node, usually because another node has the same underlay address.
	AddressOutranked     Reason = "AddressOutranked"     // The packets for one of this node's IPs are routed to another node.
	SubnetInPool         Reason = "SubnetInPool"         // A pool overlaps one of the node's networks, so routes to its blocks can hide machines there.
	TooManyHostRoutes    Reason = "TooManyHostRoutes"    // The node has borrowed more than 4,096 IPs from other nodes' blocks.
	NotEnabled           Reason = "NotEnabled"           // The field nodeNetwork or wireguard was removed from the IPAMConfiguration.
	ForwardingBlocked    Reason = "ForwardingBlocked"    // A firewall on the node drops the packets of pods.
	HostFirewall         Reason = "HostFirewall"         // The node runs firewalld or ufw, or has a rule that may drop the packets of pods.
	ModeChanging         Reason = "ModeChanging"         // Another node holds up a change of the tunnel mode.
	NotEncrypted         Reason = "NotEncrypted"         // WireGuard is Preferred and fails to some node, so that traffic is unencrypted.
	PeerCutOff           Reason = "PeerCutOff"           // WireGuard is Required and fails to some node, so that node is unreachable.
	PeerSilent           Reason = "PeerSilent"           // A node that was reachable through WireGuard has stopped answering.
	PoolNotEncrypted     Reason = "PoolNotEncrypted"     // WireGuard is on, but a pool has no tunnel, so its traffic is unencrypted.
	KeyFile              Reason = "KeyFile"              // The node's private WireGuard key cannot be read or saved.
	KeyShared            Reason = "KeyShared"            // Another node has the same WireGuard key.
)

// Problemf returns a Problem with a formatted message.
func Problemf(r Reason, format string, args ...any) Problem {
	return Problem{r, fmt.Sprintf(format, args...)}
}

// IsFault reports whether p is more than a warning. Allod cannot tell whether a host's firewall
// lets the packets pass, or whether machines use the hidden part of a subnet. A silent peer may be
// switched off. Most networks carry fragments. With the other warnings all packets arrive.
func (p Problem) IsFault() bool {
	return !slices.Contains([]Reason{UnderlayNotFound, MTUTooSmall, MTUExceedsPath, HostFirewall, SubnetInPool, ModeChanging, NotEncrypted, PeerSilent, PoolNotEncrypted}, p.Reason)
}

func (p Problem) String() string { return string(p.Reason) + ": " + p.Message }
