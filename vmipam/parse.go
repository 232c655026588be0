// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Names of KubeVirt and Multus.
const (
	Group     = "kubevirt.io"
	Instances = "virtualmachineinstances"
	// LabelTargetNode is on a VMI from the hand-off of a migration to its end.
	LabelTargetNode = Group + "/migrationTargetNodeName"

	labelMigration     = Group + "/migrationJobUID"
	annotationArrived  = Group + "/migration-target-ready-timestamp"
	annotationNetworks = "k8s.v1.cni.cncf.io/networks"
)

// Reference is an owner reference.
type Reference struct {
	APIVersion, Kind, Name, UID string
	Controller                  bool
}

func (r Reference) is(kind string) bool {
	return r.Controller && r.Kind == kind && strings.HasPrefix(r.APIVersion, Group+"/")
}

// HasLauncherLabel reports whether a pod has the label of KubeVirt's launchers.
func HasLauncherLabel(labels map[string]string) bool { return labels[Group] == "virt-launcher" }

// LauncherOf reads the metadata of a pod. It returns nil if the pod runs no VM: the helper pods for
// disks have another label.
func LauncherOf(controller Reference, labels, annotations map[string]string) *Launcher {
	if !controller.is("VirtualMachineInstance") || !HasLauncherLabel(labels) {
		return nil
	}
	return &Launcher{
		VMI: controller.Name, VMIUID: controller.UID, MigrationUID: labels[labelMigration],
		Arrived: annotations[annotationArrived] != "", Interfaces: interfacesOf(annotations[annotationNetworks]),
	}
}

// interfacesOf returns the interfaces of a pod with this annotation of Multus. KubeVirt writes JSON;
// people also write "network@interface, …".
func interfacesOf(networks string) []string {
	type element struct{ Interface string }
	var elements []element
	if json.Unmarshal([]byte(networks), &elements) != nil && networks != "" {
		for item := range strings.SplitSeq(networks, ",") {
			_, name, _ := strings.Cut(item, "@")
			elements = append(elements, element{strings.TrimSpace(name)})
		}
	}
	names := []string{FirstInterface}
	for i, e := range elements {
		names = append(names, cmp.Or(e.Interface, "net"+strconv.Itoa(i+1)))
	}
	return names
}

// migrationState is the part of KubeVirt's type that Allod reads.
type migrationState struct {
	MigrationUID, SourcePod, TargetPod, TargetNode string
	TargetNodeDomainReadyTimestamp, EndTimestamp   string
	Completed, Failed                              bool
	SourceState, TargetState                       migrationEnd
}

// migrationEnd describes the source or the target. An ordinary migration may have both, too.
type migrationEnd struct{ VirtualMachineInstanceUID, SyncAddress string }

// remote reports whether e shows that another VMI than uid takes part.
func (e migrationEnd) remote(uid string) bool {
	return e.SyncAddress != "" || cmp.Or(e.VirtualMachineInstanceUID, uid) != uid
}

// ParseInstance reads a VirtualMachineInstance from JSON.
func ParseInstance(text []byte) (Instance, error) {
	var o struct {
		Metadata struct {
			Namespace, Name, UID string
			OwnerReferences      []Reference
		}
		Status struct {
			Phase, NodeName string
			ActivePods      map[string]string
			MigrationState  migrationState
		}
	}
	if err := json.Unmarshal(text, &o); err != nil {
		return Instance{}, fmt.Errorf("decode the VirtualMachineInstance: %w", err)
	}
	meta, m := o.Metadata, o.Status.MigrationState
	i := Instance{
		Namespace: meta.Namespace, Name: meta.Name, UID: meta.UID, VMUID: meta.UID, // case K41
		Node: o.Status.NodeName, Pods: slices.Sorted(maps.Keys(o.Status.ActivePods)),
		Decentralized: o.Status.Phase == "WaitingForSync" ||
			!m.Completed && !m.Failed && (m.SourceState.remote(meta.UID) || m.TargetState.remote(meta.UID)),
		Migration: Migration{
			UID: m.MigrationUID, SourcePod: m.SourcePod, TargetPod: m.TargetPod, TargetNode: m.TargetNode,
			Ready: m.TargetNodeDomainReadyTimestamp != "", Completed: m.Completed && m.EndTimestamp != "", Failed: m.Failed,
		},
	}
	for _, r := range meta.OwnerReferences {
		if r.is("VirtualMachine") && r.Name == meta.Name {
			i.VMUID = cmp.Or(r.UID, meta.UID)
		}
	}
	return i, nil
}
