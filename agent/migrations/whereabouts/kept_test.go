// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

func launcher(name string) block.Owner {
	o := owner(name)
	o.VM, o.VMUID = "db", "vm-1"
	return o
}

func (s *scene) changeOwner(address string, u block.OwnerUpdate) {
	var err error
	if s.allod.Blocks[0].Block, _, err = s.allod.Blocks[0].SetOwner(addr(address), u, block.OwnerPrecondition{}, time.Unix(2e9, 0)); err != nil {
		s.t.Fatal(err)
	}
}

// An agent changes the records between the two bookings, while whereabouts still serves.
func TestBookedRecordBecomesAKeptOne(t *testing.T) {
	sticky := func(name string) block.Owner {
		o := owner(name)
		o.Keeper = block.NewKeeper(block.StatefulSetKind, "db")
		return o
	}
	for kind, keep := range map[block.Type]func(string) block.Owner{block.VM: launcher, block.Sticky: sticky} {
		s := newScene(t)
		s.lan("2=runs", "3=next")
		s.pod("runs", "10.1.0.2")
		s.pod("next", "10.1.0.3")
		s.pools(true)
		for address, name := range map[string]string{"10.1.0.2": "runs", "10.1.0.3": "replaced", "10.1.0.4": "ended"} {
			s.allocate(address, owner(name))
			s.changeOwner(address, block.OwnerUpdate{Type: &kind, Active: new(keep(name))})
		}
		c := s.compare()
		equal(t, "obstacles", c.obstacles)
		equal(t, "bookings", c.bookings(), "10.1.0.3 next lan.id-next")
		equal(t, "releases", texts(c.release, func(r ipam.Release) string { return r.Addr.String() }), "10.1.0.4")
	}
}

func TestMigratingVMIsNoConflictAndDelaysARollback(t *testing.T) {
	s := newScene(t)
	s.lan()
	s.moved()
	s.pod("source", "10.1.0.2")
	s.pod("a-target", "10.1.0.2")
	s.allocate("10.1.0.2", launcher("source"))
	target := launcher("a-target")
	target.MigrationUID = "m1"
	s.changeOwner("10.1.0.2", block.OwnerUpdate{Alternate: &target})
	equal(t, "differences", s.compare().verdicts())
	if got := s.plan(migration.Rollback).Obstacles; len(got) != 1 {
		t.Errorf("obstacles to a rollback: %v", got)
	}
	delete(s.pods, "shop/a-target")
	equal(t, "obstacles without the target", s.plan(migration.Rollback).Obstacles)
	delete(s.pods, "shop/source")
	s.pod("a-target", "10.1.0.2")
	s.later, s.allod.Blocks = s.allod, nil
	equal(t, "bookings if only the later read has the target", s.compare().bookings())
}

func TestPlanNamesTheOwnerOfANetwork(t *testing.T) {
	for _, meta := range []metav1.ObjectMeta{
		{OwnerReferences: []metav1.OwnerReference{{Kind: "SriovNetwork", Name: "quick"}}},
		{Annotations: map[string]string{"sriovnetwork.openshift.io/owner-ref": "SriovNetwork.sriovnetwork.openshift.io/infra/quick"}},
		{Annotations: map[string]string{"argocd.argoproj.io/tracking-id": "quick:group/Kind:shop/lan"}},
		{Labels: map[string]string{"kustomize.toolkit.fluxcd.io/name": "quick"}},
		{Annotations: map[string]string{"meta.helm.sh/release-name": "quick"}},
	} {
		s := newScene(t)
		s.definitions[0].SetOwnerReferences(meta.OwnerReferences)
		s.definitions[0].SetLabels(meta.Labels)
		s.definitions[0].SetAnnotations(meta.Annotations)
		if notes := fmt.Sprint(s.plan(migration.Forward).Notes); !strings.Contains(notes, "quick") || !strings.Contains(notes, `"type":"allod"`) {
			t.Errorf("the notes lack the owner or the new configuration: %s", notes)
		}
	}
}

func TestRevertedNetworkIsStranded(t *testing.T) {
	s := newScene(t)
	original := s.definitions[0].DeepCopy()
	equal(t, "before", s.world().buildStatus().Parts[0].Stranded)
	s.moved()
	equal(t, "moved", s.world().buildStatus().Parts[0].Stranded)
	s.definitions[0] = original
	for _, at := range []stage{booked, finished} {
		s.advance(at)
		equal(t, "reverted", s.world().buildStatus().Parts[0].Stranded, "NetworkAttachmentDefinition shop/lan")
	}
}

func TestRollbackNamesANetworkThatItCannotRestore(t *testing.T) {
	s := newScene(t)
	s.moved()
	equal(t, "with its saved configuration", s.plan(migration.Rollback).Notes)
	s.defineText("own", `{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "allod", "ipv4Pools": ["other"]}}`)
	equal(t, "with a network of another pool", s.plan(migration.Rollback).Notes)
	s.definitions[0].SetOwnerReferences([]metav1.OwnerReference{{Kind: "SriovNetwork"}})
	if notes := s.plan(migration.Rollback).Notes; len(notes) != 1 {
		t.Errorf("notes with an owner: %s", notes)
	}
	s.definitions[0].SetOwnerReferences(nil)
	s.definitions[0].SetAnnotations(nil)
	if notes := fmt.Sprint(s.plan(migration.Rollback).Notes); !strings.Contains(notes, "shop/lan") {
		t.Errorf("notes: %s", notes)
	}
}
