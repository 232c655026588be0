// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// afterKubeProxy is the priority of the masquerade. kube-proxy, at 100, must see a packet first to
// clear its mark (case T39).
const afterKubeProxy = 110

// afterNAT is the priority of the filter that drops what the masquerade has missed.
const afterNAT = 120

// The chains of that filter that have no hook.
const (
	untranslatedChain = "untranslated" // for packets that still have the source of a pool with NAT
	missedChain       = "missed-nat"   // for those of them to which NAT applies
)

// The directions of a tracked connection.
const originalDirection, replyDirection = 0, 1

type chain struct {
	*nftables.Chain
	rules []rule
}

func addChains(conn *nftables.Conn, chains ...chain) {
	for _, c := range chains {
		conn.AddChain(c.Chain)
		for _, r := range c.rules {
			conn.AddRule(&nftables.Rule{Table: c.Table, Chain: c.Chain, Exprs: r})
		}
	}
}

// chainsOf returns the content of t.
func chainsOf(t tunnel.Table) (chains []chain) {
	add := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority nftables.ChainPriority, rules []rule) {
		if len(rules) > 0 {
			chains = append(chains, chain{&nftables.Chain{
				Table: tableOf(t.Family, tunnel.TableName), Name: name, Type: kind, Hooknum: hook, Priority: &priority, Policy: new(nftables.ChainPolicyAccept),
			}, rules})
		}
	}
	add("postrouting", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, afterKubeProxy, masqueradeRules(t))
	if len(t.Masquerade) > 0 {
		table := tableOf(t.Family, tunnel.TableName)
		chains = append(chains, // a chain must exist before a rule leads to it
			chain{&nftables.Chain{Table: table, Name: missedChain}, missedRules()},
			chain{&nftables.Chain{Table: table, Name: untranslatedChain}, untranslatedRules(t)})
	}
	add("after-nat", nftables.ChainTypeFilter, nftables.ChainHookPostrouting, afterNAT, afterNATRules(t))
	add("prerouting", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, *nftables.ChainPriorityRaw, slices.Concat(notrackRules(t), unpackedIPIPRules(t)))
	add("output", nftables.ChainTypeFilter, nftables.ChainHookOutput, *nftables.ChainPriorityRaw, notrackRules(t))
	if t.FiltersSenders() {
		chains = append(chains, chain{&nftables.Chain{Table: tableOf(t.Family, tunnel.TableName), Name: sendersChain}, allowedSenderRules(t)})
	}
	add("input", nftables.ChainTypeFilter, nftables.ChainHookInput, *nftables.ChainPriorityFilter, tunnelInputRules(t))
	return chains
}

// masqueradeRules returns the rules that give the host's packets the address of the tunnel that they enter,
// followed by the NAT rules for pods.
func masqueradeRules(t tunnel.Table) (rules []rule) {
	masquerade := &expr.Masq{FullyRandom: t.RandomPorts}
	for _, a := range t.Sources {
		rules = append(rules, slices.Concat( // oifname LINK fib saddr type local ip saddr != SOURCE masquerade
			rule{&expr.Meta{Key: expr.MetaKeyOIFNAME, Register: 1}, matchBytes(paddedName(a.Link))},
			matchOwnSource(),
			rule{source.loadAddress(a.Prefix.Addr()), differsFrom(a.Prefix.Addr().AsSlice()), masquerade},
		))
	}
	return append(rules, natRules(t, masquerade)...)
}

// natRules returns the table's [tunnel.NATRules]. action ends the rules for packets to which NAT applies.
func natRules(t tunnel.Table, action expr.Any) (rules []rule) {
	for _, nat := range t.NATRules() {
		var r rule
		if nat.Source.IsValid() {
			r = append(r, source.matchPrefix(nat.Source)...)
		}
		if nat.Destination.IsValid() {
			r = append(r, destination.matchPrefix(nat.Destination)...)
		}
		if nat.Translates {
			r = append(r, action)
		} else {
			r = append(r, acceptVerdict())
		}
		rules = append(rules, r)
	}
	return rules
}

// afterNATRules see every packet of the node, so they only pick the packets for untranslatedChain.
func afterNATRules(t tunnel.Table) (rules []rule) {
	for _, p := range t.Masquerade {
		rules = append(rules, append(source.matchPrefix(p), &expr.Verdict{Kind: expr.VerdictGoto, Chain: untranslatedChain}))
	}
	return rules
}

// untranslatedRules find the packets that would leave with a pod's address where NAT applies. The kernel
// translates only packets of a tracked connection that began under the masquerade rule. It passes the others
// unchanged, for example a late FIN or a packet that a notrack rule has matched.
//
// The rules do not pick all invalid packets, because packets between pods are invalid on a node that sees
// only one direction of their connection.
func untranslatedRules(t tunnel.Table) []rule {
	const hopLimitOffset, unrouted = 7, 255
	// ct direction reply accept: a client that has connected to a pod's address expects answers from it.
	rules := []rule{append(matchDirection(replyDirection), acceptVerdict())}
	if t.Family == pool.V6 {
		// ip6 hoplimit 255 accept: neighbour discovery is not tracked, and with br_netfilter it passes this hook.
		hopLimit := &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: hopLimitOffset, Len: 1}
		rules = append(rules, rule{hopLimit, matchBytes([]byte{unrouted}), acceptVerdict()})
	}
	return append(rules, natRules(t, &expr.Verdict{Kind: expr.VerdictGoto, Chain: missedChain})...)
}

// missedRules drop a pod's packets. The first counter is for tracked connections, see [CountStuckPackets], and
// the second for invalid and untracked packets.
func missedRules() []rule {
	drop := dropVerdict()
	return []rule{
		append(matchOwnSource(), acceptVerdict()), // gateways and tunnel addresses lie in pools too
		append(matchDirection(originalDirection), &expr.Counter{}, drop),
		{&expr.Counter{}, drop},
	}
}

// matchDirection matches no packet that is invalid or untracked.
func matchDirection(direction byte) rule {
	return rule{&expr.Ct{Key: expr.CtKeyDIRECTION, Register: 1}, matchBytes([]byte{direction})}
}

func matchOwnSource() rule {
	return rule{&expr.Fib{Register: 1, FlagSADDR: true, ResultADDRTYPE: true}, matchBytes(binary.NativeEndian.AppendUint32(nil, unix.RTN_LOCAL))}
}

// notrackRules exempt the tunnel's VXLAN packets from connection tracking. They match the VXLAN header as well as
// the port, because a masqueraded connection can get the same port by chance, and its answers must be tracked
// (case T36).
func notrackRules(t tunnel.Table) []rule {
	if t.Port == 0 {
		return nil
	}
	return []rule{append(matchUDPPort(t.Port),
		loadTransport(8, 8), matchBytes(binary.BigEndian.AppendUint32([]byte{0x08, 0, 0, 0}, uint32(t.VNI)<<8)), // the VXLAN header
		&expr.Notrack{},
	)}
}

// readTable returns Allod's table of a family: the wanted Table if the kernel has exactly its chains and rules,
// and otherwise an Altered one.
func readTable(conn *nftables.Conn, f pool.Family, want []tunnel.Table) (t tunnel.Table, exists bool) {
	table, err := conn.ListTableOfFamily(tunnel.TableName, tableOf(f, "").Family)
	if err != nil {
		return t, false
	}
	for _, w := range want {
		if w.Family == f && table.Flags == 0 && hasContent(conn, table, w) {
			return w, true
		}
	}
	return tunnel.Table{Family: f, Altered: true}, true
}

// hasContent reports whether the table has exactly the chains and sets of want. It lists no chains, because
// kube-proxy can have a hundred thousand.
func hasContent(conn *nftables.Conn, table *nftables.Table, want tunnel.Table) bool {
	chains := chainsOf(want)
	objects := len(chains)
	if want.FiltersSenders() {
		objects++ // the set, which cannot be deleted while a rule uses it
	}
	if int(fromNetworkOrder(table.Use)) != objects {
		return false
	}
	for _, w := range chains {
		c, err := conn.ListChain(table, w.Name)
		if err != nil || !reflect.DeepEqual(c, w.Chain) {
			return false
		}
		rules, err := conn.GetRules(table, c)
		if err != nil || !hasSameRules(rules, w.rules) {
			return false
		}
	}
	return true
}

// putTable replaces the whole table. No packet meets a state in between, and connections keep their
// translation.
func putTable(old *tunnel.Table, t tunnel.Table) error {
	err := runTransaction(func(conn *nftables.Conn) error {
		table := tableOf(t.Family, tunnel.TableName)
		if old == nil {
			conn.AddTable(table) // the table may exist all the same, if a read has failed
		}
		conn.DelTable(table)
		conn.AddTable(table)
		if t.FiltersSenders() {
			set := sendersSetOf(t.Family)
			if err := errors.Join(conn.AddSet(set, nil), writeElements(conn.SetAddElements, set, t.Senders, netip.Addr.AsSlice)); err != nil {
				return err
			}
		}
		addChains(conn, chainsOf(t)...)
		return nil
	})
	if isAny(err, unix.ENOENT, unix.EOPNOTSUPP, unix.EPROTONOSUPPORT, unix.EAFNOSUPPORT) {
		return fmt.Errorf("%w: %w; the node needs the modules nf_tables, nft_chain_nat, nft_masq, nft_ct and nft_fib_ipv%d", tunnel.ErrUnsupported, err, t.Family)
	}
	return err
}

func removeTable(t tunnel.Table) error {
	return runTransaction(func(conn *nftables.Conn) error {
		conn.DelTable(tableOf(t.Family, tunnel.TableName))
		return nil
	})
}
