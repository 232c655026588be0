// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"bytes"
	"reflect"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// HaveRulesChanged reports whether nftables was written since the last call, and now differs from want or from
// the firewall of h. Without a write it costs one request, so it may be called several times a second.
//
// It subscribes to no events. For a subscriber the kernel builds a message for every rule that kube-proxy
// writes, and keeps all messages until the transaction ends.
func (k *Kernel) HaveRulesChanged(want tunnel.State, h tunnel.HostFacts) bool {
	generation := k.readGeneration()
	if bytes.Equal(generation, k.generation) {
		return false
	}
	k.generation = generation

	const withSenders = false // their number grows with the cluster, and want may have only some
	var have tunnel.State
	have.Tables, have.Firewalls = readRules(want, withSenders)
	if len(tunnel.Diff(have, tunnel.State{Tables: want.Tables, Firewalls: want.Firewalls})) > 0 {
		return true
	}
	var now tunnel.HostFacts
	k.findFirewalls(&now)
	return !slices.Equal(now.ForwardDrops, h.ForwardDrops) || !reflect.DeepEqual(now.Barriers, h.Barriers)
}

// readGeneration returns a value that each transaction of nftables changes, or nil if the kernel has no
// nftables. The socket stays open, because closing it waits for a running transaction.
func (k *Kernel) readGeneration() []byte {
	if k.netfilter == nil {
		var err error
		if k.netfilter, err = netlink.Dial(unix.NETLINK_NETFILTER, nil); err != nil {
			return nil
		}
	}
	_ = k.netfilter.SetDeadline(time.Now().Add(socketTimeout)) // fails only for a closed socket
	answers, err := k.netfilter.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_GETGEN, Flags: netlink.Request},
		Data:   make([]byte, nl.SizeofNfgenmsg),
	})
	if err != nil || len(answers) == 0 {
		return nil
	}
	attrs, _ := nl.ParseRouteAttrAsMap(answers[0].Data[nl.SizeofNfgenmsg:])
	return attrs[unix.NFTA_GEN_ID].Value
}
