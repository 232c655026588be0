// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// runningVM is a LiveReader whose VMs all run, and report one address.
type runningVM struct{ LiveReader }

func (runningVM) VM(context.Context, block.Owner) (owner.VM, error) {
	return owner.VM{Is: owner.Present, Running: "vmi", Reported: []netip.Addr{reported.Addr}}, nil
}

// A report on another network must not keep a VM's address (INV-3), and any doubt must (INV-2).
func TestWhichReportsOfALauncherCount(t *testing.T) {
	secondary, first := newScene(), newScene()
	inStatus(first)
	one, foreign := []kube.PodState{secondary.pod}, configOf("host-local", "")
	unasked := secondary.pod
	unasked.Networks = nil
	for name, tt := range map[string]struct {
		launchers []kube.PodState
		config    string
		counts    bool
	}{
		"another plugin's network":    {one, foreign, false},
		"another address space":       {one, configOf("allod", "red"), false},
		"beside a starting launcher":  {[]kube.PodState{secondary.pod, {}}, foreign, false},
		"Allod's network":             {one, configOf("allod", "blue"), true},
		"an unreadable configuration": {one, "", true},
		"the pod network":             {[]kube.PodState{first.pod}, foreign, true},
		"another launcher may use it": {[]kube.PodState{unasked, secondary.pod}, foreign, true},
		"the launcher has just gone":  {nil, foreign, true},
	} {
		s := newScene()
		s.config, s.podNetwork = tt.config, AssumePodNetwork(false)
		f := LivePodLookup{LiveReader: runningVM{}, Space: "blue", Networks: s.judge().Networks}
		f.ListLaunchers = func(context.Context, string, string) ([]kube.PodState, error) { return tt.launchers, nil }
		if vm, err := f.VM(t.Context(), block.Owner{}); err != nil || (len(vm.Reported) > 0) != tt.counts {
			t.Errorf("%s: got %+v, %v", name, vm, err)
		}
	}
}

// The VM has left a network of the space blue, and has the same IP on the pod network (INV-3).
func TestStatusKeepsNoAddressOfASecondaryInterfaceInAnotherSpace(t *testing.T) {
	for _, tt := range []struct {
		space, ifName string
		counts        bool
	}{{"blue", "net1", false}, {"blue", "eth0", true}, {"", "net1", true}} {
		s := newScene()
		inStatus(s)
		s.podNetwork = AssumePodNetwork(false)
		f := LivePodLookup{LiveReader: runningVM{}, Space: tt.space, Networks: s.judge().Networks}
		f.ListLaunchers = func(context.Context, string, string) ([]kube.PodState, error) { return []kube.PodState{s.pod}, nil }
		if vm, err := f.VM(t.Context(), block.Owner{IfName: tt.ifName}); err != nil || (len(vm.Reported) > 0) != tt.counts {
			t.Errorf("%s in %q: got %+v, %v", tt.ifName, tt.space, vm, err)
		}
	}
}

func TestVMIsUnknownWithoutItsLaunchers(t *testing.T) {
	f := LivePodLookup{LiveReader: runningVM{}}
	f.ListLaunchers = func(context.Context, string, string) ([]kube.PodState, error) { return nil, context.Canceled }
	if vm, err := f.VM(t.Context(), block.Owner{}); err == nil || vm.Is != owner.Unknown {
		t.Errorf("got %+v, %v", vm, err)
	}
}
