// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"unique"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/block"
)

// uid is the UID of an object in an API server. All such UIDs are UUIDs.
type uid [16]byte

// parseUID parses a UID. ok is false for a UID from elsewhere: the kubelet gives a static pod a hash
// of 32 digits (case S6).
func parseUID(s string) (u uid, ok bool) {
	if len(s) != 36 || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return uid{}, false
	}
	var digits [32]byte
	copy(digits[0:], s[0:8])
	copy(digits[8:], s[9:13])
	copy(digits[12:], s[14:18])
	copy(digits[16:], s[19:23])
	copy(digits[20:], s[24:36])
	if _, err := hex.Decode(u[:], digits[:]); err != nil {
		return uid{}, false
	}
	return u, true
}

func (u uid) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// pod has the needed fields of a pod, the most used ones first. It must not refer to any part of
// the API object, because 150,000 such objects take gigabytes.
type pod struct {
	podFields
	more []netip.Addr // the reported addresses that do not fit into first
}

// podFields are the fields of a pod that == can compare.
type podFields struct {
	uid           uid
	hasUnreadable bool // some of the reported addresses could not be read
	hostNetwork   bool
	finished      bool // Succeeded or Failed; both are final
	hasStopped    bool // one of its containers does not run
	deleting      bool
	lacksSandbox  bool          // whatever addresses it reports
	lacksNetwork  bool          // see kubeobjects.LacksNetwork
	hasClaims     bool          // it has ResourceClaims
	inStatus      uint8         // so many of the addresses come from the status, and the rest from an annotation
	first         [2]netip.Addr // reported addresses on all networks
	static        string        // only for a mirror pod: the UID of its static pod, which the container runtime uses
	node          unique.Handle[string]
	// interfaces has the interface of each reported address, each with a space after it. The name
	// is empty for an address in the pod's status.
	interfaces unique.Handle[string]
}

func (p *pod) equal(o *pod) bool { return p.podFields == o.podFields && slices.Equal(p.more, o.more) }

// podFromMetadata returns a pod with the fields that the metadata has.
func podFromMetadata(o metav1.Object) pod {
	p := pod{podFields: podFields{static: strings.Clone(kubeobjects.StaticPodUID(o.GetAnnotations())), deleting: o.GetDeletionTimestamp() != nil}}
	p.uid, _ = parseUID(string(o.GetUID()))
	return p
}

// podOf copies the needed fields of a pod. It keeps the addresses in the status, and then those in the annotation.
func podOf(o *corev1.Pod) pod {
	p := podFromMetadata(o)
	p.node = unique.Make(o.Spec.NodeName)
	p.hostNetwork = o.Spec.HostNetwork
	p.finished = kubeobjects.HasEnded(o)
	p.hasClaims = len(o.Spec.ResourceClaims) > 0 || o.Status.ExtendedResourceClaimStatus != nil
	p.hasStopped = slices.ContainsFunc(o.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running == nil })
	p.lacksSandbox, p.lacksNetwork = kubeobjects.LacksSandbox(o), kubeobjects.LacksNetwork(o)
	report := kubeobjects.ReadPodReport(o)
	p.hasUnreadable, p.inStatus = report.HasUnreadable, uint8(len(report.IPs))
	addrs := report.IPs
	var interfaces strings.Builder
	interfaces.WriteString(strings.Repeat(" ", len(addrs)))
	for _, a := range report.Annotated {
		addrs = append(addrs, a.Addr)
		interfaces.WriteString(a.Interface + " ")
	}
	p.interfaces = unique.Make(interfaces.String())
	if n := copy(p.first[:], addrs); n < len(addrs) {
		p.more = slices.Clone(addrs[n:])
	}
	return p
}

// namedPod is a pod with its name, as Cache keeps it.
type namedPod struct {
	pod
	namespace unique.Handle[string]
	name      string
}

// trimPod copies the needed fields of a pod. For an unchanged pod it returns the copy that f has, so that a new list
// does not hold every pod twice.
func (c *Cache) trimPod(o metav1.Object) (key, *namedPod, bool) {
	whole, ok := o.(*corev1.Pod)
	if !ok {
		return 0, nil, false
	}
	k, p, namespace := keyOf(whole.Namespace, whole.Name), podOf(whole), unique.Make(whole.Namespace)
	known, exists, _ := c.pods.Get(k)
	if exists && known.namespace == namespace && known.name == whole.Name && known.equal(&p) {
		return k, known, true
	}
	return k, &namedPod{p, namespace, strings.Clone(whole.Name)}, true
}

// key is a hash of namespace and name. A pass looks up a million owners, and spends most of this
// time waiting for memory. To compare the text of a key would be one more access to memory.
//
// In one of 10^7 clusters with a million pods, two names have the same hash. Then one of these pods
// counts as gone until Live asks for it by name.
type key uint64

var seed = maphash.MakeSeed()

func keyOf(namespace, name string) key {
	return key(maphash.Comparable(seed, [2]string{namespace, name}))
}

// addrs returns the addresses that the pod reports.
func (p *pod) addrs() []netip.Addr {
	none := func(a netip.Addr) bool { return !a.IsValid() }
	return slices.DeleteFunc(slices.Concat(p.first[:], p.more), none)
}

// podPresence returns the presence of the pod of h. p is the pod that has the recorded name now, or nil.
func podPresence(p *pod, h *owner.Holder) owner.Presence {
	recordedUID := h.PodUID
	id, isUUID := parseUID(recordedUID)
	if p != nil {
		hasSameUID := recordedUID == p.static || (isUUID && id == p.uid)
		if hasSameUID || recordedUID == "" {
			return p.presenceFor(h)
		}
	}
	if isUUID || recordedUID == "" {
		return owner.Absent // another pod may have the name now (case D2)
	}
	return owner.NodeBound // only a static pod has a UID that is no UUID (case S6)
}

// presenceFor returns the presence of the pod, for an address that was assigned to it. A pod may not
// report the address yet (case D3). For a static pod the status does not count: the pod exists as
// long as its file on the node, and starts again under the same UID (case S6).
func (p *pod) presenceFor(h *owner.Holder) owner.Presence {
	switch {
	case p.finished && p.static == "":
		return owner.Absent // case R10
	case p.deleting:
		return owner.Terminating
	case p.lacksNetwork && block.MayBeOfAnyNetwork(h.Owner):
		return owner.Present
	case p.static == "" && !p.hasUnreadable && p.reportsOthers(h.Addr, h.IfName):
		return owner.Unreported
	}
	return owner.Present
}

// reportsOthers reports whether the pod does not report a, but another address of a's family that may be on the
// interface ifName. An empty ifName stands for any interface.
func (p *pod) reportsOthers(a netip.Addr, ifName string) bool {
	if slices.Contains(p.first[:], a) || slices.Contains(p.more, a) {
		return false
	}
	for i, other := range p.addrs() {
		on := p.interfaceOf(i)
		if other.Is4() == a.Is4() && (on == ifName || on == "" || ifName == "") {
			return true
		}
	}
	return false
}

// interfaceOf returns the interface of the reported address with index i, or "" if the annotation does not name it.
func (p *pod) interfaceOf(i int) string {
	if i < int(p.inStatus) {
		return kubeobjects.FirstInterface
	}
	return strings.Split(p.interfaces.Value(), " ")[i]
}
