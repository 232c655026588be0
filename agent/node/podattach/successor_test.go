// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

var (
	inheritedAddrs = []netip.Addr{netip.MustParseAddr("10.0.0.8"), netip.MustParseAddr("fd00::8")}
	oldVM          = block.Owner{Network: "net", IfName: "eth0", Namespace: "legacy", VM: "old", VMUID: "old", VMIUID: "old"}
	newLauncher    = kube.Meta{Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi"}}
)

// succession is a cluster in which oldVM has inheritedAddrs, and no pod of it exists.
type succession struct {
	*oneCluster
	vm         owner.Presence
	errVM      error
	afterRead  func()
	hasSandbox bool
	claim      block.Keeper
	reservedTo string
	pod        kube.Meta
}

func (s *succession) ReadVMOf(context.Context, netip.Addr, block.Slot) (owner.Presence, error) {
	if s.afterRead != nil {
		s.afterRead()
	}
	return s.vm, s.errVM
}

func (*succession) ReadPod(context.Context, string, string) (kube.PodState, error) {
	return kube.PodState{}, nil
}

func (*succession) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Ending, nil
}

func (s *succession) newAttacher(t *testing.T) Attacher {
	var hosts []pool.MACReservation
	if s.reservedTo != "" {
		hosts = append(hosts, pool.MACReservation{MAC: s.reservedTo, Addrs: inheritedAddrs})
	}
	a := newAttacher(t, s.pod, hosts...)
	s.oneCluster, a.Pods.Live = a.Pods.Live.(*oneCluster), s
	o := oldVM
	o.Keeper = s.claim
	if s.hasSandbox {
		o.Pod, o.PodUID, o.ContainerID, o.Node = "launcher", "old", "old", "n2"
	}
	for _, addr := range inheritedAddrs {
		r := ipam.AutoAssignRequest{Type: block.VM, Handle: vmipam.Handles(o)[0], Owner: o, Host: pool.Node{Name: "n2"}}
		if _, err := a.IPAM.AssignIP(t.Context(), ipam.AssignIPRequest{AutoAssignRequest: r, Addr: addr, InUse: true}); err != nil {
			t.Fatal(err)
		}
	}
	return a
}

func dualStackRequest() agentapi.AddRequest {
	r := requestOn("eth0")
	r.Num6 = 1
	return r
}

func countOfOldVM(t *testing.T, a Attacher) (count int) {
	for _, addr := range inheritedAddrs {
		if record, _ := a.IPAM.AssignmentAttributes(t.Context(), addr); record.Active.VM == oldVM.VM {
			count++
		}
	}
	return count
}

func TestSuccessorTakesOverTheAddressesOfADeletedVM(t *testing.T) {
	naming := newLauncher
	naming.Annotations = map[string]string{annotation.AddrsKey: "10.0.0.8,fd00::8"}
	for name, pod := range map[string]kube.Meta{
		"a VM": newLauncher, "a VM that also names them": naming, "a pod": {FirstNetwork: []multus.Network{{MAC: reservedMAC}}},
	} {
		a := (&succession{vm: owner.Absent, reservedTo: reservedMAC, pod: pod}).newAttacher(t)
		if reply, err := attach(t, a, dualStackRequest()); err != nil || len(reply.Addresses) != 2 || countOfOldVM(t, a) != 0 {
			t.Errorf("%s: got %v, %v", name, reply.Addresses, err)
		}
	}
}

func TestAddressStaysWithItsVM(t *testing.T) {
	naming := newLauncher
	naming.Annotations = map[string]string{annotation.AddrsKey: "10.0.0.8"}
	for name, tt := range map[string]struct {
		change   func(*succession)
		advice   string
		waitsFor string
	}{
		"it is stopped":              {func(s *succession) { s.vm = owner.Present }, "release --force", ""},
		"its IPAMClaim exists":       {func(s *succession) { s.vm, s.claim = owner.Waiting, block.ClaimKind+"/disk" }, "IPAMClaim legacy/disk keeps it", ""},
		"it cannot be read":          {func(s *succession) { s.vm, s.errVM = owner.Unknown, errors.New("no permission") }, "no permission", ""},
		"it is being deleted":        {func(s *succession) { s.vm = owner.Terminating }, "being deleted", "the VM"},
		"its launcher had no DEL":    {func(s *succession) { s.hasSandbox = true }, "crictl stopp", "launcher"},
		"nobody has a reservation":   {func(s *succession) { s.reservedTo, s.pod = "", naming }, `release 10.0.0.8"`, ""},
		"a stopped VM had no DEL":    {func(s *succession) { s.vm, s.hasSandbox = owner.Present, true }, "stays with its owner", ""},
		"another MAC address has it": {func(s *succession) { s.reservedTo, s.pod = "02:00:00:00:00:99", naming }, "", ""},
	} {
		s := &succession{vm: owner.Absent, reservedTo: reservedMAC, pod: newLauncher}
		tt.change(s)
		a := s.newAttacher(t)
		_, err := attach(t, a, dualStackRequest())
		waitsFor := ""
		if occupied, ok := errors.AsType[*block.OccupiedError](err); ok {
			waitsFor = map[bool]string{true: "the VM", false: occupied.By.Pod}[occupied.IsOfVM]
		}
		if err == nil || !strings.Contains(fmt.Sprint(err), tt.advice) || waitsFor != tt.waitsFor || countOfOldVM(t, a) != 2 {
			t.Errorf("%s: waits for %q, and %d addresses stay: %v", name, waitsFor, countOfOldVM(t, a), err)
		}
	}
}

// The deleted VM is created again, and starts between the successor's read and its write (INV-8).
func TestSuccessorTakesNothingFromAVMThatIsBack(t *testing.T) {
	s := &succession{vm: owner.Absent, reservedTo: reservedMAC, pod: newLauncher}
	a, back := s.newAttacher(t), oldVM
	back.Pod, back.PodUID, back.ContainerID, back.Node = "launcher", "back", "back", "n2"
	s.afterRead = func() {
		record, _ := a.IPAM.AssignmentAttributes(t.Context(), inheritedAddrs[0])
		if _, err := a.IPAM.SetOwner(t.Context(), inheritedAddrs[0], block.OwnerUpdate{Active: &back}, block.OwnerPrecondition{Seq: record.Seq}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := attach(t, a, requestOn("eth0")); !errors.Is(err, ipam.ErrAddressInUse) || countOfOldVM(t, a) != 2 {
		t.Errorf("got %v, and %d addresses stay", err, countOfOldVM(t, a))
	}
}

// A copy in another namespace must not end the grace period of the VM that the reservation is for.
func TestExcludedNamespaceHasNoSuccessor(t *testing.T) {
	a := (&succession{vm: owner.Absent, reservedTo: reservedMAC, pod: newLauncher}).newAttacher(t)
	e, errGet := a.Pods.Reservations.Get(t.Context(), "vms")
	e.Value.NamespaceSelector = "team=other"
	if _, err := a.Pods.Reservations.Update(t.Context(), e); errors.Join(errGet, err) != nil {
		t.Fatal(errGet, err)
	}
	if _, err := attach(t, a, dualStackRequest()); err == nil || countOfOldVM(t, a) != 2 {
		t.Errorf("got %v, and %d addresses stay", err, countOfOldVM(t, a))
	}
}
