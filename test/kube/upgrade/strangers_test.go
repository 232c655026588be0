// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"net/netip"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

var _ = It("the released version keeps the record of a stranger", func(ctx SpecContext) {
	dir := GinkgoT().TempDir()
	agent := fixture.Agent{Binary: released.agent(), Store: filepath.Join(dir, "ipam.db")}
	Expect(agent.Apply(ctx, "{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: lan}, spec: {cidr: 10.144.0.0/26}}")).To(Succeed())
	library := ipam.New(must(boltstore.OpenStore(ctx, agent.Store, boltstore.Options{}, kv.Options{})), ipam.Options{SoleHost: true})
	addr, owner := netip.MustParseAddr("10.144.0.1"), block.Owner{Network: "lan", ContainerID: "first", IfName: "eth0"}
	must(library.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Owner: owner, Host: pool.Node{Name: "node-a"}}, Addrs: []netip.Addr{addr}}))
	report := ipam.OtherMachineReport{Attachment: owner.Attachment(), Node: "node-a", MACs: map[netip.Addr]string{addr: "02:00:00:00:00:01"}}
	Expect(library.RecordOtherMachines(ctx, report)).To(Succeed())
	before := must(library.AssignmentAttributes(ctx, addr))
	Expect(before.IsForeign()).To(BeTrue())

	call := func(verb, ip, more string) error {
		conf := `{"cniVersion": "1.1.0", "name": "lan", "type": "macvlan", "cni.dev/valid-attachments": [], "ipam": {"type": "allod", "nodeName": "node-a",
			"socket": "` + dir + `/none", "lockFile": "` + dir + `/host.lock", "datastore": {"type": "bolt", "path": "` + agent.Store + `"}` + more + `}}`
		sandbox := fixture.Sandbox{ContainerID: "first", Netns: filepath.Join(dir, "netns"), IP: ip}
		return must(fixture.Plugin{Binary: filepath.Join(released.Bin, "allod")}.Run(ctx, fixture.Call{Verb: verb, Sandbox: sandbox, Config: []byte(conf)})).Err()
	}
	const probe = `, "probe": true`
	Expect(call("STATUS", "", probe)).To(Succeed())
	Expect(call("ADD", addr.String(), "")).To(MatchError(ContainSubstring("in use")))
	Expect(call("ADD", "", "")).To(Succeed())
	Expect(call("DEL", "", probe)).To(Succeed())
	Expect(call("GC", "", "")).To(Succeed())
	Expect(library.AssignmentAttributes(ctx, addr)).To(Equal(before))
})
