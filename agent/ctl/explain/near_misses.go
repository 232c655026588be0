// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/plaintext"
)

// author is an object whose annotations may ask for IPs.
type author struct {
	name        string
	isVM        bool // also for a launcher
	annotations map[string]string
	// settled are the IPs that need no advice: those from another plugin, and those that a VM keeps.
	settled []netip.Addr
}

// describeAuthor returns the author for the pod of k, whose whole object is p.
func (k requestCase) describeAuthor(p *corev1.Pod) author {
	a := author{name: "the pod", isVM: k.Meta.Launcher != nil, annotations: p.Annotations}
	_, recorded := k.findInterfaces()
	for _, addr := range kube.PodStateOf(p).ListReported() {
		if _, isOurs := recorded[addr]; !isOurs || a.isVM {
			a.settled = append(a.settled, addr)
		}
	}
	return a
}

// explainNearMisses returns a finding for each of the keys, unless all IPs that it asks for are settled. The advice has a
// condition, because another plugin may serve another network of the pod.
func (a author) explainNearMisses(keys []string) (all findings) {
	for _, key := range keys {
		what := fmt.Sprintf("Allod ignores the annotation %s of %s", key, a.name)
		if annotation.HasMisspeltPrefix(key) {
			all.add(what+", because its prefix is not "+annotation.Prefix, "If it is meant for Allod, change the prefix and create the pod again.")
			continue
		}
		asked := annotation.FindAskedAddrs(key, a.annotations[key])
		var unmet []string
		for _, addr := range asked {
			if !slices.Contains(a.settled, addr) {
				unmet = append(unmet, addr.String())
			}
		}
		if len(unmet) > 0 {
			what += ", which asks for " + plaintext.FirstFew(unmet)
		} else if len(asked) > 0 {
			continue
		}
		all.add(what, "If it is meant for a network of Allod, "+a.adviseInstead(annotation.FindMeantKey(key), len(asked) > 0))
	}
	return all
}

// adviseInstead says what to write in place of a near miss. A VM gets no annotation with an IP, because its clones would inherit it.
func (a author) adviseInstead(meant string, namesIPs bool) string {
	const ifSeveral = " If Allod serves several of its networks, see " + annotation.NetworksKey + " in docs/secondary-networks.md."
	switch {
	case a.isVM && (namesIPs || meant == annotation.AddrsKey):
		return "make sure that spec.hosts of an IPReservation lists the IP with the interface's macAddress. The VM gets it at its next start. " +
			"But if the VM is a clone, the IP is its original's, so only remove the annotation."
	case a.isVM:
		return "put " + meant + " on the VM's template. It counts from the VM's next start." + ifSeveral
	case namesIPs && meant == annotation.IPv4PoolsKey:
		meant += " with a range, or in a StatefulSet " + annotation.ReplicaIPsKey
	}
	return "give the pod " + meant + ", and create it again." + ifSeveral
}

// explainMisplaced reports the requests that stand on a controller instead of its template. explainNotKept does so for sticky.
func explainMisplaced(controller string, own, ofPod map[string]string) (all findings) {
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if _, isOnPod := ofPod[key]; annotation.Ours(key) && key != annotation.StickyKey && !isOnPod {
			all.add("the annotation "+key+" is on "+controller+" itself, where it has no effect", "Move it to spec.template.metadata.annotations.")
		}
	}
	return all
}
