// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

// stuck is a kernel whose objects never change. test/netns/kernel has the tests on a real kernel.
type stuck struct {
	have    tunnel.State
	readErr error
	errs    map[tunnel.Kind]error
}

func (k *stuck) Read(tunnel.State) (tunnel.State, error) { return k.have, k.readErr }
func (k *stuck) Write(c tunnel.Change) error             { return k.errs[c.Object().Kind()] }

// Case T59: a kernel without VXLAN is one problem, not one for each route.
func TestKernelWithoutVXLAN(t *testing.T) {
	r := tunnel.Reconciler{Kernel: &stuck{errs: map[tunnel.Kind]error{
		tunnel.KindLink: tunnel.ErrUnsupported, tunnel.KindAddress: tunnel.ErrNoLink, tunnel.KindRoute: tunnel.ErrNoLink,
	}}}
	wantSame(t, "problems", reasons(r.Update(newInput().plan().State).Problems()), []tunnel.Reason{tunnel.KernelFeatureMissing})
}

func TestChangeThatDoesNotLast(t *testing.T) {
	r := tunnel.Reconciler{Kernel: &stuck{}}
	if err := errors.Join(r.Resync(newInput().plan().State).Failed...); err == nil || !strings.Contains(err.Error(), "add link allod-vxlan: the change keeps being reverted") {
		t.Errorf("got %v", err)
	}
}

// INV-1: an address counts as used until a read shows that it has left the link.
func TestMayUse(t *testing.T) {
	k := &stuck{have: newInput().plan().State}
	r, a := tunnel.Reconciler{Kernel: k}, addr("10.64.0.2")
	wantSame(t, "before the first read", r.MayUse(a), true)
	r.Update(tunnel.State{})
	wantSame(t, "after a removal without effect", r.MayUse(a), true)
	k.have, k.readErr = tunnel.State{}, errors.New("interrupted")
	r.Update(tunnel.State{})
	wantSame(t, "after a failed read", r.MayUse(a), true)
	k.readErr = nil
	r.Update(tunnel.State{})
	wantSame(t, "after the removal", r.MayUse(a), false)
}

func TestNewObjectsComeFirstAndOldOnesGoLast(t *testing.T) {
	in := newInput()
	in.Endpoints = in.Endpoints[:2]
	in.Endpoints[1].MAC = tunnel.MAC{2}
	before := in.plan().State
	in.Held[0], in.Endpoints[1].Underlay.V4 = tunneltest.TunnelAddress(in.NodeFacts, "10.64.0.3", 2), addr("192.0.2.99")
	wantSame(t, "changes", texts(tunnel.Diff(before, in.plan().State)), []string{
		"add address 10.64.0.3/32 on allod-vxlan",
		"change FDB entry 02:00:00:00:00:00 to 192.0.2.99",
		"add neighbour 192.0.2.99 at 02:00:00:00:00:00",
		"change route 10.64.1.0/26 via 192.0.2.99",
		"change nftables table allod for IPv4",
		"remove neighbour 192.0.2.12 at 02:00:00:00:00:00",
		"remove address 10.64.0.2/32 on allod-vxlan",
	})
}
