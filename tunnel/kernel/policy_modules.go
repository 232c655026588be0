// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// MissingModules are the kernel modules that NetworkPolicies need and that the kernel cannot load.
type MissingModules []string

const moduleNftables, moduleFIB = "nf_tables", "nft_fib_inet"

// AllowSourceFilter reports whether [PolicyTable.FiltersSources] works without the modules.
func (m MissingModules) AllowSourceFilter() bool {
	return !slices.Contains(m, moduleNftables) && !slices.Contains(m, moduleFIB)
}

// FindMissingModules tries each feature, which makes the kernel load its module. It leaves nothing behind.
func FindMissingModules() (m MissingModules, err error) {
	if err := tryRule(rule{acceptVerdict()}); lacksModule(err) {
		return MissingModules{moduleNftables}, nil
	}
	for _, feature := range []struct {
		module string
		err    error
	}{
		{"nft_queue", tryRule(rule{&expr.Queue{}})},
		{"nfnetlink_queue", tryQueueSocket()},
		{"nft_ct with conntrack labels", tryRule(rule{&expr.Ct{Key: expr.CtKeyLABELS, Register: 1}})},
		{moduleFIB, tryRule(matchRouteBack())},
	} {
		switch {
		case lacksModule(feature.err):
			m = append(m, feature.module)
		case feature.err != nil:
			return nil, explainPolicyError("write", feature.err)
		}
	}
	return m, nil
}

func lacksModule(err error) bool {
	return isAny(err, unix.ENOENT, unix.EOPNOTSUPP, unix.EPROTONOSUPPORT, unix.EAFNOSUPPORT)
}

// tryRule adds and deletes a rule in one transaction, so no packet meets it.
func tryRule(r rule) error {
	return runTransaction(func(conn *nftables.Conn) error {
		c := hookedChain("trial", nftables.ChainHookPrerouting, 0, r)
		c.Table = conn.AddTable(&nftables.Table{Family: nftables.TableFamilyINet, Name: "allod-trial"})
		addChains(conn, c)
		conn.DelTable(c.Table)
		return nil
	})
}

// tryQueueSocket sends nfnetlink_queue an obsolete command, which it acknowledges and ignores.
func tryQueueSocket() error {
	const configure, commandAttribute, bindFamily = 2, 1, 3
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	command, err := netlink.MarshalAttributes([]netlink.Attribute{{Type: commandAttribute, Data: []byte{bindFamily, 0, 0, 0}}})
	if err != nil {
		return err
	}
	_, err = conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_QUEUE<<8 | configure, Flags: netlink.Request | netlink.Acknowledge},
		Data:   append([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0, 0, 0}, command...),
	})
	if errors.Is(err, unix.EINVAL) { // the answer for an unknown subsystem
		return unix.EOPNOTSUPP
	}
	return err
}
