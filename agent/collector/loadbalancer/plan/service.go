// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Service is the part of a Service that decides about its addresses.
type Service struct {
	Namespace, Name, UID string
	Version              string // changes with every write; compare for equality only
	Created              time.Time
	Deleting             bool              // only finalizers hold it
	Restored             bool              // it has the label [RestoredLabel]
	Annotations          map[string]string // those that [Reads] selects
	Labels               map[string]string // for the serviceSelector of ranges

	LoadBalancer   bool   // spec.type is LoadBalancer
	Class          string // "": none
	Families       []pool.Family
	PrefersBoth    bool // spec.ipFamilyPolicy is PreferDualStack
	LoadBalancerIP string
	ExternalIPs    []netip.Addr
	Ports          []string // "TCP/80", sorted
	Local          bool     // spec.externalTrafficPolicy is Local
	Selector       string   // sorted by key

	Shown []netip.Addr // the addresses of status.loadBalancer.ingress
	// OtherWriter is another field manager that owns the ingress list. "" if the list is empty.
	OtherWriter string
	Condition   Condition

	// Origin is for the writer of the status. Decide passes it on unchanged.
	Origin any
}

// String returns NAMESPACE/NAME.
func (s *Service) String() string { return s.Namespace + "/" + s.Name }

// Owner returns the sharing group that s names, or else s alone.
func (s *Service) Owner() block.Owner {
	if key, _ := parseSharingKey(s.Annotations[annotation.SharingKey]); key != "" {
		return block.Owner{Namespace: s.Namespace, SharingKey: key}
	}
	return s.ownerAlone()
}

// OwnerAt returns the owner of s, given the slot of an address that s shows. That is [Service.Owner], with one
// exception: if s names no sharing group but has an unknown or invalid annotation, its sharing key may be
// misspelt. Then s stays in the group that the slot records, so that the mistake costs no address.
func (s *Service) OwnerAt(slot block.Slot) block.Owner {
	recorded, named := slot.Active, s.Owner()
	isRecordedForGroup := recorded.SharingKey != "" && recorded.Namespace == s.Namespace && isServiceSlot(slot)
	if isRecordedForGroup && named.SharingKey == "" && checkKeys(s) != nil {
		return recorded
	}
	return named
}

func (s *Service) ownerAlone() block.Owner {
	return block.Owner{Namespace: s.Namespace, Service: s.Name, ServiceUID: s.UID}
}

// Keeps reports whether s may need an address that is recorded for o: s shows the address, or s
// belongs to o.
func (s *Service) Keeps(a netip.Addr, o block.Owner) bool {
	return s.LoadBalancer && (s.isShowing(a) || o == s.Owner())
}

func (s *Service) isShowing(a netip.Addr) bool { return slices.Contains(s.Shown, a) }

// ServiceChanges is what a watch has seen since it was last asked.
type ServiceChanges struct {
	// Services has the last version of each changed Service, by UID. It is nil if the Service no longer belongs
	// into a [State]. With these changes a State has all Services as they were at one moment.
	Services map[string]*Service
	// NamespacesChanged reports that a namespace has other labels, or is new.
	NamespacesChanged bool
	// IsIncomplete reports that changes are missing, because the watch is or was broken.
	IsIncomplete bool
}

// compareByAge puts the oldest Service first. Creation times have whole seconds, so names decide often.
func compareByAge(x, y *Service) int {
	return cmp.Or(x.Created.Compare(y.Created), strings.Compare(x.Namespace, y.Namespace), strings.Compare(x.Name, y.Name))
}
