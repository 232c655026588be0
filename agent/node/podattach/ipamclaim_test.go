// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// storedClaim is the answer for every IPAMClaim.
type storedClaim struct {
	network string
	err     error
}

func (c storedClaim) Get(context.Context, string, string) (ipamclaim.Claim, error) {
	object := map[string]any{"spec": map[string]any{"network": c.network}}
	return ipamclaim.Claim{Unstructured: &unstructured.Unstructured{Object: object}}, c.err
}

func (storedClaim) Report(context.Context, ipamclaim.Claim, ipamclaim.Report) error { return nil }

// A VM goes on without an IPAMClaim that it can never use. Its record must not name that claim, because the collector
// would release the address together with it (INV-2). The VM waits for a claim that may still appear.
func TestVMGoesOnWithoutAnUnusableClaim(t *testing.T) {
	const keeper block.Keeper = block.ClaimKind + "/db"
	missing := storedClaim{err: errors.New("does not exist")}
	for name, tt := range map[string]struct {
		claim storedClaim
		vm    string
		want  []block.Keeper // of the request that is served, if any
	}{
		"served":                    {storedClaim{network: "net"}, "vm", []block.Keeper{keeper}},
		"of another network":        {storedClaim{network: "lan"}, "vm", []block.Keeper{""}},
		"forbidden":                 {storedClaim{err: apierrors.NewForbidden(schema.GroupResource{}, "db", nil)}, "vm", []block.Keeper{""}},
		"the VM's name is too long": {missing, strings.Repeat("v", 64), []block.Keeper{""}},
		"missing":                   {missing, strings.Repeat("v", 63), nil},
		"unreadable":                {storedClaim{err: apierrors.NewServiceUnavailable("down")}, "vm", nil},
	} {
		a := newAttacher(t, kube.Meta{
			Launcher: &vmipam.Launcher{VMI: tt.vm, VMIUID: "vmi"}, Annotations: map[string]string{"v1.multus-cni.io/default-network": `[{"ipam-claim-reference": "db"}]`},
		})
		a.Claims = tt.claim
		reply, err := attach(t, a, requestOn("eth0"))
		var got []block.Keeper
		for _, assigned := range reply.Addresses {
			record, _ := a.IPAM.AssignmentAttributes(t.Context(), assigned.Addr)
			got = append(got, record.Active.Keeper)
		}
		if !slices.Equal(got, tt.want) || (err == nil) != (tt.want != nil) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
