// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file finds the Services that a live migration would interrupt. Both launchers of a migrating VM have one IP, so
// the EndpointSlice has that IP twice, and once as not ready. kube-proxy keeps only one of these entries. An admission
// policy or the Service's publishNotReadyAddresses makes both entries ready.

// endpointsPolicyName is the name of that MutatingAdmissionPolicy, and of its binding.
const endpointsPolicyName = "allod-vm-endpoints"

// policyState says whether a cluster has that policy.
type policyState uint8

const (
	policyUnsupported policyState = iota // the API server has no MutatingAdmissionPolicies
	policyMissing
	policyInBeta // it is stored, but runs only if a feature gate is on, which no API shows
	policyInstalled
)

// readEndpointsPolicy looks for the policy and its binding. It uses lists, because they tell a missing object from a
// missing kind.
func readEndpointsPolicy(ctx context.Context, c *store.Cluster) (policyState, error) {
	byName := metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, endpointsPolicyName).String()}
	state, isBeta := policyInstalled, false
	for _, resource := range []string{"mutatingadmissionpolicies", "mutatingadmissionpolicybindings"} {
		list := func(version string) (*metav1.PartialObjectMetadataList, error) {
			return c.API.Metadata.Resource(schema.GroupVersionResource{Group: admissionv1.GroupName, Version: version, Resource: resource}).List(ctx, byName)
		}
		found, err := list("v1")
		if apierrors.IsNotFound(err) { // Kubernetes is older than 1.36.
			isBeta = true
			found, err = list("v1beta1")
		}
		switch {
		case apierrors.IsNotFound(err):
			state = policyUnsupported
		case err != nil:
			return policyUnsupported, err
		case len(found.Items) == 0:
			state = policyMissing
		}
	}
	if state == policyInstalled && isBeta {
		return policyInBeta, nil
	}
	return state, nil
}

// vmService is a Service that sends only to ready pods, with one of its launchers whose IP would move in a migration.
type vmService struct {
	*owners.Service
	launcher launcher
}

// listVMServices returns these pairs in the order of the Services.
func (f HealthFacts) listVMServices(services []*owners.Service) (found []vmService) {
	var byNamespace groups[string, launcher]
	for _, l := range sortedValues(f.launchers) {
		byNamespace.add(l.vm.Namespace, l)
	}
	for _, s := range services {
		launchers := byNamespace.values[s.Namespace]
		if len(launchers) == 0 || !s.IsProxied || s.PublishesNotReady || s.Selector == "" {
			continue
		}
		selector, err := labels.Parse(s.Selector)
		for _, l := range launchers {
			if err == nil && selector.Matches(l.labels) && slices.ContainsFunc(l.ips, func(ip netip.Addr) bool { return f.isKeptInMigration(l, ip) }) {
				found = append(found, vmService{s, l})
			}
		}
	}
	return found
}

// isKeptInMigration reports whether Allod has assigned an IP to a launcher, and would give it to the target of a migration.
func (f HealthFacts) isKeptInMigration(l launcher, ip netip.Addr) bool {
	settings := f.snapshot.value.Settings()
	for _, space := range f.snapshot.value.Spaces() {
		for _, at := range space.Find(ip) {
			isOfLauncher := slices.ContainsFunc(at.Slot.Sandboxes(), func(o block.Owner) bool { return o.PodUID == l.uid })
			if !isOfLauncher || block.IsRebuilt(at.Slot) { // A record from the pod's status may have the IP of another plugin.
				continue
			}
			located := ipam.Located{Pool: at.Pool, Home: at.Block.Affinity}
			located.Slot = at.Slot
			canBeTarget := func(n nodeFacts) bool {
				return n.name != l.node && vmipam.Pinned(located, pool.Node{Name: n.name, Labels: n.labels}, settings.StrictAffinity) == ""
			}
			return vmipam.IsPersistent(ip, at.Slot.Active, l.staticIPs, settings, space.Reservations) && slices.ContainsFunc(f.nodes.value, canBeTarget)
		}
	}
	return false
}

// addVMServices adds one warning for each namespace, because one command can patch its Services. It returns their number.
func (f HealthFacts) addVMServices(p *Part) (count int) {
	if f.vmServices.err != nil {
		p.add(unreadFinding("the objects that tell whether Services survive a VM's migration", f.vmServices.err))
		return 0
	}
	var byNamespace groups[string, vmService]
	for _, s := range f.vmServices.value {
		if meta.IsStatusConditionTrue(f.instances.value[s.launcher.vmiUID].conditions, "LiveMigratable") {
			byNamespace.add(s.Namespace, s)
		}
	}
	if f.endpointsPolicy == policyInBeta {
		if len(byNamespace.values) > 0 {
			p.add(Finding{Code: "EndpointsPolicyInBeta"}.complete())
		}
		return 0
	}
	for namespace, pairs := range byNamespace.all {
		var names, fullNames, vms []string
		isLocal := false
		for _, s := range pairs {
			names, fullNames, vms = append(names, s.Name), append(fullNames, s.String()), append(vms, namespace+"/"+s.launcher.vm.Name)
			isLocal = isLocal || s.Local
		}
		names, fullNames, vms = slices.Compact(names), slices.Compact(fullNames), slices.Compact(slices.Sorted(slices.Values(vms)))
		count += len(names)
		patch := "patch service -n %s" + strings.Repeat(" %s", len(names)) + ` --type merge -p '{"spec":{"publishNotReadyAddresses":true}}'`
		found := Finding{
			Code:     "MigrationBreaksService",
			Cause:    fmt.Sprintf("%s can refuse connections during and after a live migration of %s.", nameAll("Service", fullNames), nameAll("VM", vms)),
			Evidence: []string{"Both pods of a migrating VM have the same IP, and kube-proxy may choose the one that is not ready."},
			Command:  problem.KubectlCommand(patch, append([]string{namespace}, names...)...),
		}.complete()
		if isLocal {
			found.Evidence = append(found.Evidence, "With externalTrafficPolicy Local, publishNotReadyAddresses can leave a load balancer sending connections to the VM's old node.")
		}
		if f.endpointsPolicy == policyMissing {
			found.Next = `Install the admission policy ` + endpointsPolicyName + `, with "helm upgrade" and the value vmEndpointsPolicy=true, or from its manifest. ` +
				"Otherwise " + strings.ToLower(found.Next[:1]) + found.Next[1:]
		}
		p.add(found)
	}
	return count
}

// ReadServicesOfVM returns the findings of status about the Services that select a launcher. s needs the VM's records.
func ReadServicesOfVM(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, pod *corev1.Pod, nodes []pool.Node) []Finding {
	l, isLauncher := describeLauncher(pod)
	if !isLauncher {
		return nil
	}
	f := HealthFacts{launchers: map[podName]launcher{podName(pod.Namespace + "/" + pod.Name): l}}.WithRecords(s)
	for _, n := range nodes {
		f.nodes.value = append(f.nodes.value, nodeFacts{name: n.Name, labels: n.Labels})
	}
	services, err := owners.ListServices(ctx, c, fields.Set{"metadata.namespace": pod.Namespace})
	if f.vmServices.err = err; err == nil {
		f.readVMs(ctx, c, services)
	}
	p := Part{Name: Services}
	f.addVMServices(&p)
	return newReport("", s.At, []Part{p}).Findings
}
