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

// The reasons.
const (
	KernelFeatureMissing Reason = "KernelFeatureMissing" // the kernel lacks a kind of link or a part of nftables
	KernelRefused        Reason = "KernelRefused"        // any other error of the kernel
	NoUnderlay           Reason = "NoUnderlay"           // the node has no underlay address, or no interface has it
	UnderlayNotFound     Reason = "UnderlayNotFound"     // no address matches the Selector, or the Node's new InternalIP
	UnderlayFamily       Reason = "UnderlayFamily"       // most other nodes have an underlay address of the other family
	AnnotationInvalid    Reason = "AnnotationInvalid"    // of the Node
	NoTunnelAddress      Reason = "NoTunnelAddress"      // no pool can give the node a tunnel address
	PoolRefused          Reason = "PoolRefused"          // a pool does not get the tunnel that it asks for
	NodeInPool           Reason = "NodeInPool"           // the node's own address lies in a routed pool
	MTUTooSmall          Reason = "MTUTooSmall"          // for IPv6
	MTUTooLarge          Reason = "MTUTooLarge"          // the setting exceeds the Bottleneck
	MTUExceedsPath       Reason = "MTUExceedsPath"       // the MTU of an older node does not follow the path
	EndpointRefused      Reason = "EndpointRefused"      // see Peers
	AddressOutranked     Reason = "AddressOutranked"     // see Desired.Outranked
	SubnetInPool         Reason = "SubnetInPool"         // routes to blocks can hide a network of the host
	TooManyHostRoutes    Reason = "TooManyHostRoutes"
	NotEnabled           Reason = "NotEnabled"        // the configuration has lost nodeNetwork or wireguard
	ForwardingBlocked    Reason = "ForwardingBlocked" // a firewall that Allod does not write drops the pods' packets
	HostFirewall         Reason = "HostFirewall"      // firewalld or ufw runs, or a rule may drop the pods' packets
	ModeChanging         Reason = "ModeChanging"      // another node holds up a change of mode
	NotEncrypted         Reason = "NotEncrypted"      // WireGuard is preferred, and does not work to some node
	PeerCutOff           Reason = "PeerCutOff"        // WireGuard is required, and does not work to some node
	PeerSilent           Reason = "PeerSilent"        // WireGuard has worked to some node, which no longer answers
	PoolNotEncrypted     Reason = "PoolNotEncrypted"  // WireGuard is on, and a pool has no mode
	KeyFile              Reason = "KeyFile"           // the private key cannot be read or saved
	KeyShared            Reason = "KeyShared"         // another node has the same key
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
