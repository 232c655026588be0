// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/tunnel"
)

const (
	// SmallSize is the size of a small packet, with its IP header. It fits through any path.
	SmallSize = 104
	// DefaultPatience is the time for which one probe waits for its answer.
	DefaultPatience = 1500 * time.Millisecond
	// arpPatience is a little longer than the three seconds after which a kernel gives up on a neighbour.
	arpPatience = 3500 * time.Millisecond
)

// ErrNoTunnelIP is the error of a Wire for a source that the node does not have.
var ErrNoTunnelIP = errors.New("no interface has the node's tunnel IP")

// Wire is the network of a node. Its methods are safe for concurrent use.
type Wire interface {
	// LookUpRoute returns the route that the kernel chooses. from may be the zero Addr.
	LookUpRoute(from, to netip.Addr) (Route, error)
	// LookUpPathMTU returns the MTU that the kernel uses towards an IP, which it may have learnt from ICMP. 0 is unknown.
	LookUpPathMTU(from, to netip.Addr) int
	// Echo sends ICMP echo requests of size bytes that must not be fragmented. An error means that none was sent.
	Echo(ctx context.Context, from, to netip.Addr, size int, patience time.Duration) (Answer, error)
	// AnswersTCP reports whether a machine accepts or refuses a TCP connection.
	AnswersTCP(ctx context.Context, from, to netip.Addr, patience time.Duration) bool
	// Connect returns Echoed if a TCP port accepts a connection, Refused, Unreachable or Silent.
	Connect(ctx context.Context, to netip.AddrPort, patience time.Duration) Answer
	// AnswersARP reports whether the machine with this MAC address on a link says that it has the IP.
	AnswersARP(ctx context.Context, link string, mac tunnel.MAC, ip netip.Addr, patience time.Duration) bool
}

// Route is the result of a route lookup.
type Route struct {
	Link     string       `json:"link,omitempty"` // "": there is no route, or it is a blackhole
	Prefix   netip.Prefix `json:"prefix,omitzero"`
	Gateway  netip.Addr   `json:"gateway,omitzero"`
	Source   netip.Addr   `json:"source,omitzero"`
	MTU      int          `json:"mtu,omitempty"`
	IsAllods bool         `json:"isAllods,omitempty"`
	// Table is 0 for the main routing table. Rule is the priority of the first rule that leads to any other.
	Table int `json:"table,omitempty"`
	Rule  int `json:"rule,omitempty"`
}

// String returns the route as the command ip shows it.
func (r Route) String() string {
	if r.Link == "" {
		return "no route"
	}
	text := "default"
	if r.Prefix.Bits() > 0 {
		text = r.Prefix.String()
	}
	if r.Gateway.IsValid() {
		text += " via " + r.Gateway.String()
	}
	text += " dev " + r.Link
	if r.Table != 0 {
		text += fmt.Sprintf(" table %d", r.Table)
	}
	return text
}

// IsOverruling reports whether a routing rule of another program has put the route before those of the main table.
func (r Route) IsOverruling() bool { return r.Table != 0 && !r.IsAllods }

// Answer is the outcome of one probe. The empty Answer means that the probe was not sent.
type Answer string

// The answers.
const (
	Echoed      Answer = "Echoed"
	Silent      Answer = "Silent"
	Filtered    Answer = "Filtered"    // the machine does not echo, but it has answered in another way
	Forbidden   Answer = "Forbidden"   // the firewall of this node did not let the probe out
	Refused     Answer = "Refused"     // a TCP port is closed, or a rule rejects the connection
	TooBig      Answer = "TooBig"      // a router or this node has said so
	Unreachable Answer = "Unreachable" // a router or this node has said so
)

// Leg has the answers to the small and the full-size packet, either outside or inside the tunnel.
type Leg struct {
	Small Answer `json:"small,omitempty"`
	Full  Answer `json:"full,omitempty"`
}

// Observation is what Measure has seen of a Target.
type Observation struct {
	Target Target `json:"target"`
	// Failure says why the probes could not be sent.
	Failure string `json:"failure,omitempty"`
	// LacksTunnelIP says that the failure is ErrNoTunnelIP: the node's tunnel link or its address is gone.
	LacksTunnelIP bool `json:"lacksTunnelIP,omitempty"`
	// Route leads to the peer, unless Unrouted is set. Then it is what the kernel has for that range instead.
	Route    Route        `json:"route"`
	Unrouted netip.Prefix `json:"unrouted,omitzero"`
	Underlay Leg          `json:"underlay"`
	Tunnel   Leg          `json:"tunnel"`
	// Largest is the largest packet that passes the tunnel, if a full-size packet does not.
	Largest int `json:"largest,omitempty"`
	// PathMTU is the size to which the kernel then limits packets into the tunnel.
	PathMTU int `json:"pathMTU,omitempty"`
}

// Via returns the tunnel that the route takes. Without a route it returns the tunnel that the peer offers.
func (o Observation) Via() tunnel.Type {
	if !o.Route.IsAllods {
		return o.Target.Type
	}
	return tunnel.Type{Encap: tunnel.EncapOf(o.Route.Link), Family: o.Target.Type.Family}
}

// FullSize returns the size of the largest packet that the node sends to the peer's pods.
func (o Observation) FullSize() int { return cmp.Or(o.Route.MTU, o.Target.MTU) }

// UnderlayAddrs returns the addresses of this node and of the peer between which the path runs.
func (o Observation) UnderlayAddrs() (local, remote netip.Addr) {
	t := o.Target
	if via := o.Via(); via.Encap == tunnel.Direct {
		return t.Local.Of(via.Family), t.Remote.Of(via.Family)
	}
	return t.Local.First(), t.Remote.First()
}

// overhead returns the number of bytes that a tunnel between the two nodes adds to a packet.
func (o Observation) overhead(e tunnel.Encap) int {
	if e == tunnel.Direct {
		return 0
	}
	const anyMTU = 1500
	return anyMTU - tunnel.Underlay{Addrs: o.Target.Local, MTU: anyMTU}.Room(e)
}

// Measure probes a target. lastLargest is Observation.Largest of the previous round, or 0. Each probe waits for
// patience. A healthy path takes four echo requests.
func Measure(ctx context.Context, wire Wire, t Target, lastLargest int, patience time.Duration) Observation {
	m := measurement{Observation: Observation{Target: t}, wire: wire, patience: patience}
	m.lookUpRoutes()
	canSend := m.Failure == "" && !m.Unrouted.IsValid() && t.Source.IsValid() && t.Address.IsValid()
	if !canSend {
		return m.Observation
	}
	source := cmp.Or(m.Route.Source, t.Source)
	local, remote := m.UnderlayAddrs()
	// The methods of Observation copy all of it, so they must not run while the legs write their results.
	fullSize, overhead := m.FullSize(), m.overhead(m.Via().Encap)
	var legs sync.WaitGroup
	legs.Go(func() { m.Underlay = m.probeLeg(ctx, local, remote, fullSize+overhead) })
	m.Tunnel = m.probeLeg(ctx, source, t.Address, fullSize)
	legs.Wait()

	if m.Tunnel.Small == Silent || m.Tunnel.Small == Unreachable {
		m.examineSilence(ctx, source)
	}
	if m.Tunnel.Small == Filtered { // It looks the same if the path has come back after the echo was lost.
		if again := m.probeLeg(ctx, source, t.Address, m.FullSize()); again.Small == Echoed {
			m.Tunnel = again
		}
	}
	if m.Tunnel.Small == Echoed && m.Tunnel.Full != Echoed {
		passes := func(size int) bool { return m.echo(ctx, source, t.Address, size, patience) == Echoed }
		m.Largest = findLargestSize(passes, m.FullSize(), lastLargest)
		m.PathMTU = wire.LookUpPathMTU(source, t.Address)
	}
	return m.Observation
}

// measurement is an Observation in the making.
type measurement struct {
	Observation
	wire     Wire
	patience time.Duration
	failure  sync.Once
}

func (m *measurement) fail(err error) {
	if err != nil {
		m.failure.Do(func() { m.Failure = err.Error() })
	}
}

// lookUpRoutes sets Route, and Unrouted if one of the target's ranges does not take a route of Allod. The agent
// keeps these routes equal to its plan, so any other route is missing from the plan or overrules it.
func (m *measurement) lookUpRoutes() {
	lookUp := func(to netip.Addr) Route {
		route, err := m.wire.LookUpRoute(m.Target.Source, to)
		m.fail(err)
		m.LacksTunnelIP = m.LacksTunnelIP || errors.Is(err, ErrNoTunnelIP)
		return route
	}
	for _, block := range m.Target.Blocks {
		// One IP of a block can belong to a machine or be borrowed, and then has another route.
		first := lookUp(block.Addr())
		if first.IsAllods {
			m.Route = first
			continue
		}
		switch last := lookUp(netipx.PrefixLastIP(block)); {
		case last.IsAllods:
			m.Route = last
		case !first.Prefix.IsSingleIP() && !last.Prefix.IsSingleIP():
			m.Route, m.Unrouted = first, block
			return
		}
	}
	if address := m.Target.Address; address.IsValid() {
		m.Route = lookUp(address)
		if !m.Route.IsAllods {
			m.Unrouted = netip.PrefixFrom(address, address.BitLen())
		}
	}
}

func (m *measurement) echo(ctx context.Context, from, to netip.Addr, size int, patience time.Duration) Answer {
	answer, err := m.wire.Echo(ctx, from, to, size, patience)
	m.fail(err)
	return answer
}

func (m *measurement) probeLeg(ctx context.Context, from, to netip.Addr, fullSize int) Leg {
	leg := Leg{Small: m.echo(ctx, from, to, SmallSize, m.patience)}
	if leg.Small == Echoed {
		leg.Full = m.echo(ctx, from, to, fullSize, m.patience)
	}
	return leg
}

// examineSilence tells a firewall that drops ICMP from a broken path, by trying other protocols. No IP firewall
// sees ARP, so on VXLAN even a peer that drops every packet from the pools shows that the tunnel works.
func (m *measurement) examineSilence(ctx context.Context, source netip.Addr) {
	t := m.Target
	if m.Via().Encap == tunnel.VXLAN {
		ip := t.Remote.V4
		if t.Address.Is4() {
			ip = t.Address
		}
		if ip.IsValid() && m.wire.AnswersARP(ctx, m.Route.Link, t.MAC, ip, m.patience) {
			m.Tunnel.Small = Filtered
			return
		}
	}
	if m.wire.AnswersTCP(ctx, source, t.Address, m.patience) {
		m.Tunnel.Small = Filtered
		return
	}
	if m.Underlay.Small != Silent {
		return
	}
	local, remote := m.UnderlayAddrs()
	if m.wire.AnswersTCP(ctx, local, remote, m.patience) {
		m.Underlay.Small = Filtered
		return
	}
	// A late echo is ignored: the whole path may just have come back, and the tunnel was tried before that.
	if m.echo(ctx, local, remote, SmallSize, arpPatience) == Unreachable {
		m.Underlay.Small = Unreachable
	}
}

// findLargestSize bisects between SmallSize, which passes, and tooLarge, which does not. It tries guess first, so
// that a path that has not changed takes two probes.
func findLargestSize(passes func(size int) bool, tooLarge, guess int) int {
	largest := SmallSize
	try := func(size int) {
		switch {
		case size <= largest || size >= tooLarge:
		case passes(size):
			largest = size
		default:
			tooLarge = size
		}
	}
	try(guess)
	try(guess + 1)
	for tooLarge-largest > 1 {
		try((largest + tooLarge) / 2)
	}
	return largest
}
