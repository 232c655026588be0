// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"encoding/json"
	"strings"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

const (
	keyOfSpec    = "cni.dev/valid-attachments"
	keyOfHistory = "cni.dev/attachments" // the key in an earlier text of the specification
)

var null = json.RawMessage("null")

func attachments(ss ...fixture.Sandbox) []object {
	list := []object{}
	for _, s := range ss {
		list = append(list, object{"containerID": s.ContainerID, "ifname": s.IfName})
	}
	return list
}

var _ = Describe("GC", func() {
	a, b, second := pod("a"), pod("b"), pod("a")
	second.IfName = "net1"
	// The verb releases the attachments of this node and this network that are in no list, and
	// nothing else. left counts the remaining attachments of a, second and b.
	DescribeTable("releases unlisted attachments:",
		func(top object, left int) {
			r := newRig(gatewayPool)
			for _, s := range []fixture.Sandbox{a, b, second} {
				r.add(r.conf(nil, nil), s)
			}
			foreign := []struct {
				conf []byte
				s    fixture.Sandbox
			}{
				{r.conf(nil, object{"name": "storage"}), a},
				{r.conf(object{"nodeName": "node-b"}, nil), pod("on-node-b")},
			}
			for _, f := range foreign {
				r.add(f.conf, f.s)
			}
			for range 2 {
				r.ok("GC", r.conf(nil, top), fixture.Sandbox{})
				r.counts(left+len(foreign), 0)
			}
			for _, f := range foreign {
				r.ok("DEL", f.conf, f.s)
			}
			r.counts(left, 0)
			r.clean()
		},
		Entry("the list names all", object{keyOfSpec: attachments(a, second, b)}, 3),
		Entry("the list names one", object{keyOfSpec: attachments(b)}, 1),
		Entry("one interface of a container", object{keyOfSpec: attachments(second)}, 1),
		Entry("the other key", object{keyOfHistory: attachments(a, b)}, 2),
		Entry("both keys: their union", object{keyOfSpec: attachments(a), keyOfHistory: attachments(b)}, 2),
		Entry("an empty list", object{keyOfSpec: attachments()}, 0),
		Entry("null, libcni's empty list", object{keyOfSpec: null, keyOfHistory: null}, 0),
		Entry("null beside a list", object{keyOfSpec: null, keyOfHistory: attachments(a)}, 1),
		Entry("a list of strangers", object{keyOfSpec: attachments(pod("stranger"))}, 0),
	)

	// A missing or unreadable list is an error, never an empty list. Two lists that contradict
	// each other are an error too.
	DescribeTable("refuses a bad list:",
		func(list any, firstField string) {
			r := newRig(gatewayPool)
			r.add(r.conf(nil, nil), pod("a"))
			conf := strings.Replace(string(r.conf(nil, object{keyOfSpec: list})), "{", "{"+firstField, 1)
			r.refused("GC", []byte(conf), fixture.Sandbox{}, types.ErrInvalidNetworkConfig, "cni.dev/")
			r.counts(1, 0)
			r.clean()
		},
		Entry("absent", nil, ""),
		Entry("twice", attachments(pod("a")), `"`+keyOfSpec+`":[],`),
		Entry("no list", object{}, ""),
		Entry("an entry without ID", []object{{"ifname": "eth0"}}, ""),
		Entry("an entry of no shape", []string{"a"}, ""),
	)

	// The keys are written by libcni. allod is the list's own plugin, because no reference main
	// plugin passes GC on.
	It("reads the lists of libcni", func(ctx SpecContext) {
		r := newRig(gatewayPool)
		for _, p := range []string{"a", "b"} {
			r.add(r.conf(nil, nil), pod(p))
		}
		list := r.network("k8s-pod-network", object{"type": "allod"}, nil)
		cni := libcni.NewCNIConfigWithCacheDir([]string{binDir}, GinkgoT().TempDir(), nil)
		b := types.GCAttachment{ContainerID: pod("b").ContainerID, IfName: "eth0"}
		Expect(cni.GCNetworkList(ctx, list, &libcni.GCArgs{ValidAttachments: []types.GCAttachment{b}})).To(Succeed())
		r.counts(1, 0)
		// libcni writes an empty list as null.
		Expect(cni.GCNetworkList(ctx, list, &libcni.GCArgs{})).To(Succeed())
		r.counts(0, 0)
		r.clean()
	})
})
