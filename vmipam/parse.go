// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/multus"
)

// Names of KubeVirt.
const (
	Group     = "kubevirt.io"
	Instances = "virtualmachineinstances"
	// LabelTargetNode is on a VMI from the hand-off of a migration to its end.
	LabelTargetNode = Group + "/migrationTargetNodeName"

	labelMigration     = Group + "/migrationJobUID"
	annotationArrived  = Group + "/migration-target-ready-timestamp"
	annotationReceiver = Group + "/create-migration-target"

	// reasonTargetDown is the only failureReason of virt-controller. All others come from the source.
	reasonTargetDown = "Target pod is down"
)

// Reference is an entry of metadata.ownerReferences. Allod looks only at the one that names the controller.
type Reference struct {
	APIVersion, Kind, Name, UID string
	Controller                  bool
}

func (r Reference) isControllerOfKind(kind string) bool {
	return r.Controller && r.Kind == kind && strings.HasPrefix(r.APIVersion, Group+"/")
}

// HasLauncherLabel reports whether a pod has the label of KubeVirt's launchers.
func HasLauncherLabel(labels map[string]string) bool { return labels[Group] == "virt-launcher" }

// LauncherOf reads the metadata of a pod. It returns nil if the pod runs no VM: the helper pods for
// disks have another label.
func LauncherOf(controller Reference, labels, annotations map[string]string) *Launcher {
	if !controller.isControllerOfKind("VirtualMachineInstance") || !HasLauncherLabel(labels) {
		return nil
	}
	return &Launcher{
		VMI: controller.Name, VMIUID: controller.UID, MigrationUID: labels[labelMigration],
		Arrived:    annotations[annotationArrived] != "",
		Interfaces: append([]string{FirstInterface}, multus.SecondaryInterfaces(annotations[multus.NetworksKey])...),
	}
}

// migrationState is the part of KubeVirt's type that Allod reads.
type migrationState struct {
	MigrationUID, SourcePod, TargetPod, TargetNode string
	TargetNodeDomainReadyTimestamp, Mode           string
	EndTimestamp                                   time.Time
	Completed, Failed                              bool
	FailureReason                                  string
	SourceState                                    struct{ VirtualMachineInstanceUID, SyncAddress string }
}

// isReceiving reports whether a migration from another VMI than uid is under way. targetState tells
// nothing about that: the sender has one too, and keeps it after a cancellation.
func (m migrationState) isReceiving(uid string) bool {
	if m.Completed || m.Failed {
		return false
	}
	if source := m.SourceState.VirtualMachineInstanceUID; source != "" {
		return source != uid
	}
	return m.SourceState.SyncAddress != ""
}

// parse returns the migration that m describes.
func (m migrationState) parse() Migration {
	parsed := Migration{
		UID: m.MigrationUID, SourcePod: m.SourcePod, TargetPod: m.TargetPod, TargetNode: m.TargetNode,
		Ready: m.TargetNodeDomainReadyTimestamp != "", PostCopy: m.Mode == "PostCopy",
		Completed: m.Completed && !m.EndTimestamp.IsZero(), Failed: m.Failed,
	}
	reportedBySource := m.FailureReason != "" && m.FailureReason != reasonTargetDown
	if parsed.Ready && parsed.Failed && !reportedBySource {
		parsed.TargetLost = m.EndTimestamp
	}
	return parsed
}

// guestInterface is an entry of status.interfaces.
type guestInterface struct{ Name string }

// ParseInstance reads a VirtualMachineInstance from JSON.
func ParseInstance(text []byte) (Instance, error) {
	var o struct {
		Metadata struct {
			Namespace, Name, UID string
			Annotations          map[string]string
			OwnerReferences      []Reference
		}
		Spec   guest.Spec
		Status struct {
			Phase, NodeName string
			ActivePods      map[string]string
			MigrationState  migrationState
			Interfaces      []guestInterface
		}
	}
	if err := json.Unmarshal(text, &o); err != nil {
		return Instance{}, fmt.Errorf("decode the VirtualMachineInstance: %w", err)
	}
	meta, phase, m := o.Metadata, o.Status.Phase, o.Status.MigrationState
	// A receiver keeps its annotation through failed attempts, which leave no usable migrationState.
	awaitsGuest := meta.Annotations[annotationReceiver] == "true" && phase != "Running"
	i := Instance{
		Namespace: meta.Namespace, Name: meta.Name, UID: meta.UID, VMUID: meta.UID, // case K41
		Node: o.Status.NodeName, Pods: slices.Sorted(maps.Keys(o.Status.ActivePods)),
		Decentralized:  phase == "WaitingForSync" || awaitsGuest || m.isReceiving(meta.UID),
		Finished:       phase == "Succeeded" || phase == "Failed",
		BridgedLinks:   o.Spec.ListLinks(guest.Interface.IsBridged),
		GuestLinks:     o.Spec.ListLinks(func(i guest.Interface) bool { return slices.Contains(o.Status.Interfaces, guestInterface{i.Name}) }),
		FirstLinks:     o.Spec.ListFirstLinks(),
		MACs:           o.Spec.MapMACs(),
		InterfaceNames: o.Spec.MapNames(),
		LacksPodIP:     o.Spec.LacksPodIP(),
		Migration:      m.parse(),
	}
	for _, r := range meta.OwnerReferences {
		if r.isControllerOfKind("VirtualMachine") && r.Name == meta.Name {
			i.VMUID = cmp.Or(r.UID, meta.UID)
		}
	}
	return i, nil
}
