// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// maxListed limits the chains and sets of a family whose chains are listed. The kernel can only list all chains of a
// family, kube-proxy can have a hundred thousand in ip and ip6, and each of its transactions causes a new list.
const maxListed = 2000

// findNativeBarriers looks into the chains on the forward hook that neither iptables nor firewalld manages.
func findNativeBarriers(conn *nftables.Conn, f pool.Family) (barriers []barrier) {
	for _, family := range []struct {
		id   nftables.TableFamily
		name string
	}{{nftables.TableFamilyINet, "inet"}, {tableOf(f, "").Family, ipName(f)}} {
		for _, c := range listForwardChains(conn, family.id) {
			name := family.name + " " + plaintext.Argument(c.Table.Name) + " " + plaintext.Argument(c.Name)
			isOfIptables := name == ipName(f)+" filter FORWARD" || name == ipName(f)+" mangle FORWARD"
			if isOfIptables || c.Table.Name == "firewalld" {
				continue
			}
			isOfSample := c.Table.Name == "filter" && c.Name == "forward"
			b := barrier{Barrier: tunnel.Barrier{Family: f, Program: tunnel.NFT, Chain: name, NeedsCertainty: !isOfSample}}
			if isBlocking(findBarrier(&b, readChain(conn, f, c.Table, c.Name)), hasDropPolicy(c)) {
				barriers = append(barriers, b)
			}
		}
	}
	return barriers
}

// listForwardChains returns the chains of a family that forwarded packets enter. Beyond maxListed it finds only the
// chain that the sample files of nftables have. What cannot be read counts as missing, see readRules.
func listForwardChains(conn *nftables.Conn, family nftables.TableFamily) (chains []*nftables.Chain) {
	tables, _ := conn.ListTablesOfFamily(family)
	isActive, size := map[string]bool{}, uint32(0)
	for _, t := range tables {
		isActive[t.Name] = fromNetworkOrder(t.Flags)&unix.NFT_TABLE_F_DORMANT == 0
		size += fromNetworkOrder(t.Use)
	}
	if size <= maxListed {
		chains, _ = conn.ListChainsOfTableFamily(family)
	} else if c, err := conn.ListChain(&nftables.Table{Family: family, Name: "filter"}, "forward"); err == nil {
		chains = append(chains, c)
	}
	return slices.DeleteFunc(chains, func(c *nftables.Chain) bool {
		return c.Hooknum == nil || *c.Hooknum != *nftables.ChainHookForward || !isActive[c.Table.Name]
	})
}

// fromNetworkOrder corrects a number of a table, which the library reads in the host's byte order.
func fromNetworkOrder(n uint32) uint32 {
	return binary.BigEndian.Uint32(binary.NativeEndian.AppendUint32(nil, n))
}

func hasDropPolicy(c *nftables.Chain) bool {
	return c.Policy != nil && *c.Policy == nftables.ChainPolicyDrop
}

// readChain yields the rules of a chain for packets of a family. A chain that cannot be read may accept anything.
func readChain(conn *nftables.Conn, f pool.Family, table *nftables.Table, name string) iter.Seq[filterRule] {
	return func(yield func(filterRule) bool) {
		rules, err := conn.GetRules(table, &nftables.Chain{Name: name})
		if err != nil {
			yield(filterRule{hasCondition: true, action: accepts})
			return
		}
		for _, stored := range rules {
			r, target := parseRule(conn, f, stored)
			r.chain, r.chainName = readChain(conn, f, table, target), target
			if !yield(r) {
				return
			}
		}
	}
}

// parseRule converts a rule of nftables, as it applies to packets of the family f. target is the chain of a jump
// or goto. A rule for the other family becomes the zero filterRule, which does nothing.
func parseRule(conn *nftables.Conn, f pool.Family, stored *nftables.Rule) (r filterRule, target string) {
	r.comment = commentOf(stored)
	var loaded expr.Any // what the next comparison is about
	var mask []byte
	for _, e := range stored.Exprs {
		switch e := e.(type) {
		case *expr.Counter, *expr.Log:
		case *expr.Payload, *expr.Meta, *expr.Ct:
			loaded, mask = e, nil
		case *expr.Bitwise:
			mask = e.Mask
		case *expr.Cmp:
			// The library leaves out expressions that it does not know, so the next comparison can be about one of them.
			compared := loaded
			loaded = nil
			if isState(compared) {
				r.skipsNew = r.skipsNew || !matchesNew(mask, e)
				continue
			}
			if meta, ok := compared.(*expr.Meta); !ok || meta.Key != expr.MetaKeyNFPROTO {
				r.noteComparison(f, compared, mask, e)
				continue
			}
			namesFamily := bytes.Equal(e.Data, []byte{byte(tableOf(f, "").Family)})
			matchesFamily := namesFamily
			if e.Op != expr.CmpOpEq {
				matchesFamily = !namesFamily
			}
			if !matchesFamily {
				return filterRule{}, ""
			}
		case *expr.Lookup:
			target, loaded = r.noteLookup(conn, stored.Table, loaded, e), nil
		case *expr.Match:
			r.noteMatch(e.Info)
		case *expr.Reject:
			r.action = refuses
		case *expr.Queue: // a program decides
			r.action, r.hasCondition = accepts, true
		case *expr.Target:
			switch e.Name {
			case "REJECT":
				r.action = refuses
			case "NFQUEUE":
				r.action, r.hasCondition = accepts, true
			}
		case *expr.Verdict:
			r.action, target = verdictActions[e.Kind], e.Chain
		default:
			r.hasCondition = true
		}
	}
	return r, target
}

var verdictActions = map[expr.VerdictKind]action{
	expr.VerdictAccept: accepts, expr.VerdictDrop: refuses, expr.VerdictReturn: returns, expr.VerdictJump: jumps, expr.VerdictGoto: goesTo,
}

func isState(loaded expr.Any) bool {
	ct, ok := loaded.(*expr.Ct)
	return ok && ct.Key == expr.CtKeySTATE
}

// matchesNew reports whether a comparison of the state, under a mask that may be nil, holds for a new connection.
func matchesNew(mask []byte, cmp *expr.Cmp) bool {
	state := binary.NativeEndian.AppendUint32(nil, stateNew)
	for i := range min(len(mask), len(state)) {
		state[i] &= mask[i]
	}
	isEqual := bytes.Equal(state, cmp.Data)
	if cmp.Op == expr.CmpOpEq {
		return isEqual
	}
	return !isEqual
}

// noteLookup notes the lookup in a set, or in a map of verdicts. Only sets of states are read, because others can
// be large. It returns the chain to which a map sends new connections, if any.
func (r *filterRule) noteLookup(conn *nftables.Conn, table *nftables.Table, loaded expr.Any, lookup *expr.Lookup) (target string) {
	if lookup.IsDestRegSet { // until the verdict is known, the rule may accept
		r.action = accepts
	}
	if !isState(loaded) {
		r.hasCondition = true
		return ""
	}
	elements, err := conn.GetSetElements(&nftables.Set{Table: table, Name: lookup.SetName})
	if err != nil {
		r.hasCondition = true
		return ""
	}
	key := binary.NativeEndian.AppendUint32(nil, stateNew)
	i := slices.IndexFunc(elements, func(e nftables.SetElement) bool { return bytes.Equal(e.Key, key) })
	hasNew := i >= 0
	holdsForNew := hasNew != lookup.Invert
	r.skipsNew = r.skipsNew || !holdsForNew
	if hasNew && lookup.IsDestRegSet {
		r.action, target = parseVerdict(elements[i].Val)
	}
	return target
}

// parseVerdict reads the value of an element in a map of verdicts.
func parseVerdict(value []byte) (a action, target string) {
	attrs, _ := nl.ParseRouteAttrAsMap(value)
	code := attrs[unix.NFTA_VERDICT_CODE].Value
	if len(code) != 4 {
		return accepts, "" // An unknown verdict raises no alarm.
	}
	kind := expr.VerdictKind(int32(binary.BigEndian.Uint32(code)))
	return verdictActions[kind], unix.ByteSliceToString(attrs[unix.NFTA_VERDICT_CHAIN].Value)
}

// noteComparison notes a comparison with the value that the rule has loaded. A test for equality of the source or
// destination address becomes a prefix in r. Anything else but a link's name is a condition that Allod cannot judge.
func (r *filterRule) noteComparison(f pool.Family, loaded expr.Any, mask []byte, cmp *expr.Cmp) {
	meta, isMeta := loaded.(*expr.Meta)
	isLinkName := isMeta && (meta.Key == expr.MetaKeyIIFNAME || meta.Key == expr.MetaKeyOIFNAME)
	if isLinkName && cmp.Op == expr.CmpOpEq && mask == nil {
		r.noteLink(cmp.Data)
		return
	}
	like := wholeFamily(f).Addr()
	payload, isPayload := loaded.(*expr.Payload)
	isEquality := isPayload && cmp.Op == expr.CmpOpEq
	for _, s := range []side{source, destination} {
		address := s.loadAddress(like)
		if !isEquality || payload.Base != address.Base || payload.Offset != address.Offset {
			continue
		}
		// For a prefix of whole bytes a rule loads only these bytes, and needs no mask.
		if mask == nil {
			mask = bytes.Repeat([]byte{0xff}, len(cmp.Data))
		}
		value, wholeMask := make([]byte, address.Len), make([]byte, address.Len)
		copy(value, cmp.Data)
		copy(wholeMask, mask)
		r.noteAddress(s, value, wholeMask)
		return
	}
	r.hasCondition = true
}
