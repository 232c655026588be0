// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/addresses/migration"
)

// launcherPod adds a pod of a VM. migrationUID is "" for the pod in which the VM has started.
func (s *scene) launcherPod(name, vm, migrationUID string, shown ...string) {
	o := newPodObject(name, shown...)
	o.Labels = map[string]string{"kubevirt.io": "virt-launcher"}
	if migrationUID != "" {
		o.Labels["kubevirt.io/migrationJobUID"] = migrationUID
	}
	o.OwnerReferences = []metav1.OwnerReference{{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachineInstance", Name: vm, UID: types.UID("vmi-" + vm), Controller: new(true)}}
	s.addPod(o)
}

// claim makes an entry of the first IPPool belong to an IPAMClaim.
func (s *scene) claim(offset, name string) {
	if err := unstructured.SetNestedField(s.ipPoolObjects[0].Object, "shop/"+name, "spec", "allocations", offset, "ipamclaimref"); err != nil {
		s.t.Fatal(err)
	}
}

// warnings returns the notes on VMs and claims, each as the objects and the IP that it names. Advice is "advice".
func (s *scene) warnings() (out []string) {
	names := regexp.MustCompile(`shop/[\w.-]+|10\.\d+\.0\.[1-9]\d*`)
	for _, note := range s.plan(migration.Forward).Notes {
		switch {
		case strings.HasPrefix(note, "VM "), strings.HasPrefix(note, "IPAMClaim "):
			out = append(out, strings.Join(names.FindAllString(note, -1), " "))
		case strings.Contains(note, "spec.hosts"):
			out = append(out, "advice")
		}
	}
	return out
}

func TestPlanWarnsOfMigratedGuests(t *testing.T) { // case X25
	s := newScene(t)
	s.lan("2=plain", "3=first", "4=arrived", "5=starting", "7=deleted")
	s.notReadyNodes = []string{"n2"}
	s.pod("plain", "10.1.0.2")
	s.launcherPod("first", "never-migrated", "", "10.1.0.3")
	s.launcherPod("elsewhere", "on-another-network", "m0", "10.9.0.2")
	equal(t, "without a migrated guest", s.warnings())

	s.launcherPod("arrived", "db", "m1", "10.1.0.4")
	s.launcherPod("starting", "without-status", "m2")
	s.launcherPod("unrecorded", "without-entry", "m3", "10.1.0.6")
	want := []string{"shop/db 10.1.0.4", "shop/without-status 10.1.0.5", "shop/without-entry 10.1.0.6", "advice"}
	equal(t, "warnings", s.warnings(), want...)
	equal(t, "obstacles", s.plan(migration.Forward).Obstacles)

	s.pools(true)
	s.advance(closed)
	equal(t, "after an interruption", s.warnings(), want...)

	s.moved()
	equal(t, "once Allod serves the network", s.warnings())
	s.define("late", `"range": "10.1.0.0/24", "gateway": "10.1.0.1"`)
	equal(t, "when another network joins the range", s.warnings())
}

func TestPlanNamesEveryGuestAndClaim(t *testing.T) {
	const count = 2 * maxNotes
	s := newScene(t)
	var entries []string
	for i := range count {
		name := fmt.Sprint("vm-", i)
		s.launcherPod(name, name, "m1", fmt.Sprint("10.1.0.", 100+i))
		entries = append(entries, fmt.Sprintf("%d=stopped-%d", 2+i, i))
	}
	s.lan(entries...)
	for i := range count {
		s.claim(fmt.Sprint(2+i), fmt.Sprint("claim-", i))
	}
	if got := s.warnings(); len(got) != 2*(count+1) {
		t.Errorf("want %d guests and as many claims, and one advice for each kind: %q", count, got)
	}
}

func TestPlanWarnsOfClaims(t *testing.T) { // case X26
	s := newScene(t)
	s.lan("2=plain", "3=runs", "4=stopped", "5=stopping")
	s.pod("plain", "10.1.0.2")
	s.pod("runs", "10.1.0.3")
	s.pod("stopping", "10.1.0.5").terminating = true
	s.claim("3", "a.lan")
	s.claim("4", "b.lan")
	s.claim("5", "c.lan")
	want := []string{"shop/a.lan 10.1.0.3 shop/runs", "shop/b.lan 10.1.0.4", "shop/c.lan 10.1.0.5", "advice"}
	equal(t, "warnings", s.warnings(), want...)
	equal(t, "obstacles", s.plan(migration.Forward).Obstacles)

	s.pools(true)
	s.advance(closed)
	equal(t, "after an interruption", s.warnings(), want...)

	s.moved()
	equal(t, "once Allod has taken the entries over", s.warnings())
}

func TestClaimOutsideTheRangeIsNotNamed(t *testing.T) {
	s := newScene(t)
	s.ipPool("10.1.0.0-23", "10.1.0.0/23", "2=inside", "300=outside")
	s.claim("2", "inside")
	s.claim("300", "outside")
	equal(t, "warnings", s.warnings(), "shop/inside 10.1.0.2", "advice")
}

func TestRollbackOfAnInterruptedMoveKeepsAStoppedClaim(t *testing.T) {
	s := newScene(t)
	s.lan("2=ended", "3=stopped")
	s.claim("3", "db.lan")
	s.pools(true)
	s.advance(closed)
	pools, _, guards := s.world().objectsForReopening()
	equal(t, "entries", entriesOf(t, pools), "10.1.0.0-24 10.1.0.3 shop/stopped")
	claimOf := func(o *unstructured.Unstructured) string {
		name, _, _ := unstructured.NestedString(o.Object, "spec", "ipamclaimref")
		return name
	}
	equal(t, "claims of the reservations", texts(guards, claimOf), "shop/db.lan")
}

// Deleting either pod of a live migration would abort it, or end the guest.
func TestPodsThatShareAClaimAreNotToBeDeleted(t *testing.T) {
	for vmOfTarget, wantDeletion := range map[string]bool{"db": false, "another": true} {
		s := newScene(t)
		s.lan("2=target")
		s.claim("2", "db.lan")
		s.launcherPod("source", "db", "", "10.1.0.2")
		s.launcherPod("target", vmOfTarget, "m1", "10.1.0.2")
		got := s.plan(migration.Forward).Obstacles
		if len(got) != 1 || strings.Contains(got[0].Action, "delete") != wantDeletion {
			t.Errorf("with a target of VM %s: %v", vmOfTarget, got)
		}
	}
}
