// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/multus"
)

// plainFacts have pods and namespaces that ask for nothing.
type plainFacts struct{ Facts }

func (plainFacts) Pod(context.Context, string, string, string) (kube.Meta, error) {
	return kube.Meta{UID: "u1"}, nil
}

func (plainFacts) Namespace(context.Context, string) (kube.Meta, error) { return kube.Meta{}, nil }

// An ordinary pod has no function of its own that serves it, and must still get its entry in the ledger (INV-1).
func TestOrdinaryAddIsSupervised(t *testing.T) {
	errRefused := errors.New("refused")
	s := Surroundings{Facts: plainFacts{}, IPAM: &ipam.Client{}, Supervise: func(pod kube.Meta, _ block.Keeper, serve attach) attach {
		if pod.UID != "u1" || serve == nil {
			t.Errorf("the pod is %+v, and can be served: %t", pod, serve != nil)
		}
		return func(context.Context, ipam.AttachRequest) (ipam.Assigned, error) { return ipam.Assigned{}, errRefused }
	}}
	got, err := s.Inform(t.Context(), agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "eth0"}, Pod: agentapi.Pod{Namespace: "shop", Name: "web"}})
	if err != nil || got.Attach == nil {
		t.Fatalf("got %+v, %v", got, err)
	}
	if _, err := got.Attach(t.Context(), ipam.AttachRequest{}); !errors.Is(err, errRefused) {
		t.Errorf("the ADD: %v", err)
	}
}

// servedSandbox has every interface from Allod.
type servedSandbox struct {
	sandboxIPAM
	err   error
	serve attach
}

func (s servedSandbox) SandboxHas(context.Context, string, string, string) (bool, error) {
	return s.err == nil, s.err
}

func (s servedSandbox) Attach(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
	return s.serve(ctx, r)
}

func requestOn(ifName string) agentapi.AddRequest {
	return agentapi.AddRequest{Attachment: agentapi.Attachment{Network: "a", IfName: ifName}, Pod: agentapi.Pod{Namespace: "shop", Name: "db-0"}}
}

func TestPlainAddressStaysWithAllodsFirstInterface(t *testing.T) {
	for _, key := range []string{annotation.AddrsKey, annotation.ReplicaIPsKey} {
		pod := kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{key: "10.1.0.5"}}
		s := newSurroundings(t, pod)
		s.IPAM = servedSandbox{}
		for ifName, want := range map[string]int{"eth0": 1, "net1": 0} {
			got, err := s.Inform(t.Context(), requestOn(ifName))
			listed, errList := ListStatic(requestOn(ifName), pod, true)
			if err = errors.Join(err, errList); err != nil || len(got.Addrs) != want || len(listed) != want {
				t.Errorf("%s on %s: %v and %v, %v", key, ifName, got.Addrs, listed, err)
			}
		}
		inOwnSpace, inOthers := s, s
		inOwnSpace.IPAM = servedSandbox{err: context.Canceled}
		inOthers.AllSpaces = &direct.Router{ListUsed: func(context.Context, *agentapi.DelRequest) ([]string, error) { return nil, context.Canceled }}
		for _, failing := range []Surroundings{inOwnSpace, inOthers} {
			if got, err := failing.Inform(t.Context(), requestOn("net1")); !errors.Is(err, context.Canceled) {
				t.Errorf("%s, while the first interface is unknown: %v, %v", key, got.Addrs, err)
			}
		}
	}
}

func TestAddOfAKeptAddressKnowsItsKeeperAndSiblings(t *testing.T) {
	const set = block.StatefulSetKind + "/db"
	const claim = `[{"name": "a", "interface": "net1", "ipam-claim-reference": "db"}]`
	for _, tt := range []struct {
		key, value string
		errClaim   error
		want       block.Keeper
	}{
		{annotation.StickyKey, "Retain", nil, set},
		{multus.NetworksKey, claim, nil, block.ClaimKind + "/db"},
		{multus.NetworksKey, claim, context.Canceled, ""},
	} {
		var got block.Keeper
		s := newSurroundings(t, kube.Meta{Controller: set, Annotations: map[string]string{tt.key: tt.value}})
		s.Claims, s.DryRun = storedClaim{err: tt.errClaim}, true
		s.FindServices = func(context.Context, netip.Addr) ([]string, error) { return nil, nil }
		s.IPAM = servedSandbox{serve: func(_ context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
			if r.Sticky != nil && r.Sticky.ListSiblings != nil {
				got = r.Owner.Keeper
			}
			return ipam.Assigned{}, nil
		}}
		informed, err := s.Inform(t.Context(), requestOn("net1"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := informed.Attach(t.Context(), ipam.AttachRequest{}); got != tt.want || !errors.Is(err, tt.errClaim) {
			t.Errorf("%+v: got %q, %v", tt, got, err)
		}
	}
}

func TestInvalidAnnotationBesideReplicaIPsListsNoAddress(t *testing.T) {
	pod := kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{annotation.ReplicaIPsKey: "10.1.0.5", annotation.AddrsKey: "10.1.0.6"}}
	if got, err := ListStatic(requestOn("eth0"), pod, false); err == nil {
		t.Errorf("got %v", got)
	}
}

// case K12: an earlier sandbox may still have the address while the node routes it.
func TestAddressWithAnOldRouteIsRefused(t *testing.T) {
	for _, tt := range []struct {
		link      string
		err, want error
	}{{}, {"veth1", nil, errStillUsed}, {"", io.EOF, io.EOF}} {
		s := newSurroundings(t, kube.Meta{})
		s.PodLink = func(netip.Addr) (string, error) { return tt.link, tt.err }
		r := ipam.AttachRequest{Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.5")}, Accept: func(ipam.Assigned) error { return nil }}
		r.Host.Name, r.Owner = "n1", block.Owner{Network: "a", ContainerID: "c1", IfName: "eth0"}
		if _, err := s.requireNoOldRoute(errStillUsed, s.IPAM.Attach)(t.Context(), r); !errors.Is(err, tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
