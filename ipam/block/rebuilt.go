// SPDX-License-Identifier: Apache-2.0

package block

// This file has the rules for a record that no ADD has written. Allod makes such a record from the report of a
// running pod when a pool becomes active. A stored one may also stand in for a lost record.
//
// A rebuilt record is a guess. The report may be that of an earlier sandbox. It names neither the sandbox nor the
// address space, and at best suggests the name of the network. The record keeps the handle of its pod until an ADD
// takes it over, and that is how everybody recognizes it.

// RebuiltHandle returns the handle of the rebuilt records of a pod.
func RebuiltHandle(namespace, pod string) HandleID {
	return HandleID(namespace + "." + pod)
}

// IsRebuilt reports whether s is a rebuilt record.
func IsRebuilt(s Slot) bool {
	o := s.Active
	return s.State == Allocated && s.Type == Workload && o.PodUID != "" && s.Handle == RebuiltHandle(o.Namespace, o.Pod)
}

// ProvesSpace reports whether the owner o of s shows that its sandbox has the address in the address space of s.
func ProvesSpace(s Slot, o Owner) bool {
	return s.State == Allocated && o.ContainerID != "" && !IsRebuilt(s)
}

// EndsWithReport reports whether s is over as soon as its interface reports another address instead. Only the kubelet
// reports for the first interface. An annotation can be forged or come from a backup, so it ends no record with a sandbox.
func EndsWithReport(s Slot) bool {
	return IsRebuilt(s) && (s.Active.ContainerID == "" || s.Active.IfName == "eth0")
}

// MayHold is [block.Slot.Holds], but does not compare the network of a rebuilt record.
func MayHold(s Slot, a Attachment) bool {
	isSameInterface := a.ContainerID != "" && s.Active.ContainerID == a.ContainerID && s.Active.IfName == a.IfName
	return s.Holds(a) || (isSameInterface && IsRebuilt(s))
}

// IsOfInterface reports whether the recorded owner o is the interface of a in the pod with this UID, in any sandbox.
// If o names no interface, the network decides.
func IsOfInterface(o Owner, podUID string, a Attachment) bool {
	if podUID == "" || o.PodUID != podUID {
		return false
	}
	if o.IfName == "" {
		return o.Network == a.Network
	}
	return o.IfName == a.IfName
}

// IsFromReport reports whether a slot was recorded by the collector from a pod's status, and so names a pod but
// no network. Either the pod has its address from another CNI plugin, or its node's agent soon adds the network.
func IsFromReport(s Slot) bool {
	return s.State == Allocated && s.Type == Workload && s.Active.Network == "" && s.Active.PodUID != ""
}

// MayBeOfAnyNetwork reports whether o may come from an annotation that named no interface, and was recorded for the first one.
// While its pod lacks a network in that annotation, the address may be the one of that network.
func MayBeOfAnyNetwork(o Owner) bool { return o.Network == "" && o.IfName == "eth0" }
