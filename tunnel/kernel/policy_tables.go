// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// enforcerTable is written by kube-network-policies. Allod only reads and deletes it.
func enforcerTable() *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyINet, Name: "kube-network-policies"}
}

// PolicyState is what the kernel has of the two tables that enforce NetworkPolicies.
type PolicyState struct {
	HasOwnTable bool
	// IsIntact means that Allod's table has each expected chain with the expected number of rules.
	IsIntact  bool
	FailsOpen bool
	Settled   []string          // the names of links
	Forged    map[string]uint64 // the dropped packets since the table was written, by link

	HasEnforcerTable bool
	// HasEnforcerRules can be false for a moment while the enforcer replaces its table.
	HasEnforcerRules bool
}

// ReadPolicyState reads both tables. A kernel without nftables has neither.
func ReadPolicyState(expected PolicyTable) (s PolicyState, err error) {
	conn, err := dialNftables()
	if lacksModule(err) {
		return s, nil
	}
	if err != nil {
		return s, explainPolicyError("read", err)
	}
	defer func() { _ = conn.CloseLasting() }()
	own, ownErr := findTable(conn, policyTable())
	enforcers, enforcersErr := findTable(conn, enforcerTable())
	if err := errors.Join(ownErr, enforcersErr); err != nil {
		return s, explainPolicyError("read", err)
	}
	if enforcers != nil {
		s.HasEnforcerTable = true
		s.HasEnforcerRules = enforcers.Flags == 0 && len(listRules(conn, enforcers, "postrouting")) > 0
	}
	if own == nil {
		return s, nil
	}
	s.HasOwnTable, s.IsIntact = true, own.Flags == 0
	for _, c := range expected.chains() {
		s.IsIntact = s.IsIntact && len(listRules(conn, own, c.Name)) == len(c.rules)
	}
	_, err = conn.ListChain(own, failOpenChain)
	s.FailsOpen = err == nil
	s.Forged = countByLink(listRules(conn, own, forgedChain))
	settled, _ := conn.GetSetElements(&nftables.Set{Table: own, Name: settledSet}) // without the set, no link is settled
	for _, element := range settled {
		s.Settled = append(s.Settled, unpaddedName(element.Key))
	}
	return s, nil
}

// findTable returns nil if the table does not exist.
func findTable(conn *nftables.Conn, t *nftables.Table) (*nftables.Table, error) {
	found, err := conn.ListTableOfFamily(t.Name, t.Family)
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	return found, err
}

// listRules returns no rules if they cannot be read. The table then counts as damaged, and is written again.
func listRules(conn *nftables.Conn, t *nftables.Table, name string) []*nftables.Rule {
	rules, _ := conn.GetRules(t, &nftables.Chain{Name: name})
	return rules
}

// countByLink returns the counters of the rules that forgedRules has made.
func countByLink(rules []*nftables.Rule) map[string]uint64 {
	packets := map[string]uint64{}
	for _, r := range rules {
		var link string
		for _, e := range r.Exprs {
			switch e := e.(type) {
			case *expr.Cmp:
				link = unpaddedName(e.Data)
			case *expr.Counter:
				packets[link] = e.Packets
			}
		}
	}
	return packets
}

func unpaddedName(name []byte) string { return string(bytes.TrimRight(name, "\x00")) }

// PutPolicyTable writes Allod's table in one transaction. old is the table that the kernel has, or nil if that is
// unknown or damaged. The chains are kept if possible, because the kernel drops all queued packets when a chain
// leaves its hook.
func PutPolicyTable(old *PolicyTable, t PolicyTable) error {
	chains := t.chains()
	keepsChains := old != nil && slices.EqualFunc(old.chains(), chains, func(a, b chain) bool { return a.Name == b.Name })
	return explainPolicyError("write", runTransaction(func(conn *nftables.Conn) error {
		table := policyTable()
		if keepsChains {
			conn.FlushTable(table)
		} else {
			deleteIfPresent(conn, table)
			conn.AddTable(table)
		}
		var settled []string
		for _, l := range t.Links {
			if l.IsSettled {
				settled = append(settled, l.Name)
			}
		}
		err := errors.Join(putLinkSet(conn, settledSet, settled), putLinkSet(conn, foreignSet, t.Other.Foreign))
		addChains(conn, chains...)
		return err
	}))
}

func putLinkSet(conn *nftables.Conn, name string, links []string) error {
	set := &nftables.Set{Table: policyTable(), Name: name, KeyType: nftables.TypeIFName, KeyByteOrder: binaryutil.NativeEndian}
	if err := conn.AddSet(set, nil); err != nil {
		return err
	}
	conn.FlushSet(set)
	return writeElements(conn.SetAddElements, set, links, paddedName)
}

// RemoveEnforcerTable deletes the table of kube-network-policies. All connections then pass.
func RemoveEnforcerTable() error { return removeTables(enforcerTable()) }

// RemovePolicyTables deletes both tables at once.
func RemovePolicyTables() error { return removeTables(enforcerTable(), policyTable()) }

func removeTables(tables ...*nftables.Table) error {
	return explainPolicyError("remove", runTransaction(func(conn *nftables.Conn) error {
		for _, t := range tables {
			deleteIfPresent(conn, t)
		}
		return nil
	}))
}

// deleteIfPresent adds the table first, because deleting a missing table would fail the whole transaction.
func deleteIfPresent(conn *nftables.Conn, t *nftables.Table) {
	conn.AddTable(t)
	conn.DelTable(t)
}

func explainPolicyError(verb string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EPERM):
		return fmt.Errorf("no permission to %s the rules for NetworkPolicies (%w); run as root with the capability NET_ADMIN", verb, err)
	}
	return fmt.Errorf("cannot %s the rules for NetworkPolicies: %w", verb, err)
}
