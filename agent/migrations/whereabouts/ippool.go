// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/kube/annotation"
)

// The annotations of a move. The first is on a NetworkAttachmentDefinition, the others on an IPPool.
const (
	configKey = annotation.Prefix + "whereabouts-config"
	rangeKey  = annotation.Prefix + "whereabouts-range"
	stageKey  = annotation.Prefix + "whereabouts-stage"
	spaceKey  = annotation.Prefix + "whereabouts-address-space" // missing for the default space
)

// closedText and the range are spec.range of a closed IPPool. whereabouts cannot parse this text, and
// quotes it in the error of an ADD.
const closedText = "moved to Allod: "

// offsetLimit is the first offset that whereabouts writes and cannot read.
const offsetLimit = 1 << 63

// stage says whether an IPPool hands out addresses, and whether its entries count.
type stage string

const (
	open     stage = "open"
	closed   stage = "closed"   // the entries count, and no longer change
	booked   stage = "booked"   // Allod has taken the entries over; they become outdated
	returned stage = "returned" // a rollback has replaced the entries by Allod's allocations
	finished stage = "finished" // closed for good
)

// ref names an object in a namespace.
type ref struct{ namespace, name string }

func refOf(o *unstructured.Unstructured) ref { return ref{o.GetNamespace(), o.GetName()} }

func (r ref) String() string { return r.namespace + "/" + r.name }

// entry is an allocation of whereabouts. Old entries have no IfName.
type entry struct {
	ID     string `json:"id"`
	Pod    string `json:"podref"` // namespace/name
	IfName string `json:"ifname,omitempty"`
	Claim  string `json:"ipamclaimref,omitempty"` // namespace/name of an IPAMClaim, for which the entry outlives its pod
}

// ipPool is an IPPool of whereabouts.
type ipPool struct {
	ref
	object     *unstructured.Unstructured // nil: whereabouts would create the IPPool at its first ADD
	rangeText  string                     // spec.range while the IPPool is open
	base       netip.Addr                 // the address of offset 0
	cidr       netip.Prefix
	stage      stage
	space      string // the address space in Allod that takes the entries over
	entries    map[netip.Addr]entry
	unreadable map[string]entry // by key: entries without an address in cidr

	users []*network // the networks that allocate from the IPPool
	node  string     // of a node slice
}

func (p *ipPool) String() string { return "IPPool " + p.ref.String() + " of whereabouts" }

// canReopen reports whether a rollback opens p.
func (p *ipPool) canReopen() bool { return p.stage != open && p.stage != finished }

// decodeField reads a top-level field of o.
func decodeField(o *unstructured.Unstructured, field string, into any) error {
	text, err := json.Marshal(o.Object[field])
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// parseIPPool parses an IPPool of whereabouts. With an error it still returns the IPPool's name and stage.
func parseIPPool(o *unstructured.Unstructured) (*ipPool, error) {
	var spec struct {
		Range       string
		Allocations map[string]entry
	}
	err := decodeField(o, "spec", &spec)
	p := &ipPool{ref: refOf(o), object: o, stage: open, entries: map[netip.Addr]entry{}, unreadable: map[string]entry{}}
	var isClosed bool
	p.rangeText, isClosed = strings.CutPrefix(spec.Range, closedText)
	if isClosed {
		p.stage = finished // the finish removes the annotations
		if saved, ok := o.GetAnnotations()[rangeKey]; ok {
			p.rangeText, p.space = saved, o.GetAnnotations()[spaceKey]
			p.stage = cmp.Or(stage(o.GetAnnotations()[stageKey]), closed)
			if !slices.Contains([]stage{closed, booked, returned}, p.stage) {
				return p, fmt.Errorf("annotation %s: unknown value %q", stageKey, p.stage)
			}
		}
	}
	written, rangeErr := parseCIDR(p.rangeText)
	if err = cmp.Or(err, rangeErr); err != nil {
		return p, fmt.Errorf("spec: %w", err)
	}
	p.base, p.cidr = written.Addr(), written.Masked()
	for key, e := range spec.Allocations {
		offset, _ := strconv.ParseUint(key, 10, 64)
		// A key is readable if it is exactly the key that its address would get.
		if a, ok := addOffset(p.base, offset); ok && p.keyOf(a) == key && key != "" {
			p.entries[a] = e
		} else {
			p.unreadable[key] = e
		}
	}
	return p, nil
}

func addrToInt(a netip.Addr) *big.Int { return new(big.Int).SetBytes(a.AsSlice()) }

func addOffset(a netip.Addr, offset uint64) (sum netip.Addr, ok bool) {
	n := addrToInt(a)
	n.Add(n, new(big.Int).SetUint64(offset))
	if n.BitLen() > a.BitLen() {
		return netip.Addr{}, false
	}
	return netip.AddrFromSlice(n.FillBytes(make([]byte, a.BitLen()/8)))
}

// keyOf returns the key of an entry for a, which is its decimal offset from p.base. It returns "" if a is outside
// p, or if whereabouts could not read that offset.
func (p *ipPool) keyOf(a netip.Addr) string {
	n := addrToInt(a)
	n.Sub(n, addrToInt(p.base))
	if !p.cidr.Contains(a) || n.Sign() < 0 || !n.IsInt64() {
		return ""
	}
	return n.String()
}

// objectAt returns the object of p at another stage, and with other entries. An update with this object is a
// compare-and-swap on the version of p.
func (p *ipPool) objectAt(to stage, entries map[netip.Addr]entry) *unstructured.Unstructured {
	o := newObject(ipPoolResource, "IPPool", p.ref)
	if p.object != nil {
		o = p.object.DeepCopy()
	}
	allocations := map[string]any{}
	for key, e := range p.unreadable {
		allocations[key] = e.toMap()
	}
	for a, e := range entries {
		allocations[p.keyOf(a)] = e.toMap()
	}
	text := closedText + p.rangeText
	if to == open {
		text = p.rangeText
	}
	o.Object["spec"] = map[string]any{"range": text, "allocations": allocations}
	isClosed := to != open && to != finished
	for key, value := range map[string]string{rangeKey: p.rangeText, stageKey: string(to), spaceKey: p.space} {
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", key)
		if isClosed && value != "" {
			setAnnotation(o, key, value)
		}
	}
	return o
}

func (e entry) toMap() map[string]any {
	o := map[string]any{"id": e.ID, "podref": e.Pod}
	if e.IfName != "" {
		o["ifname"] = e.IfName
	}
	if e.Claim != "" {
		o["ipamclaimref"] = e.Claim
	}
	return o
}

// objectName returns the name that whereabouts gives to the object for a range or an address.
func objectName(scope, node, text string) string {
	if strings.HasSuffix(text, ":") {
		text += "0"
	}
	parts := []string{scope, node, strings.NewReplacer(":", "-", "/", "-").Replace(text)}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "-")
}

// nodeSlice is the part of a range from which one node allocates.
type nodeSlice struct {
	Node  string `json:"nodeName"` // "": the slice waits for a node
	Range string `json:"sliceRange"`
}

// overlapReservation is an OverlappingRangeIPReservation. It keeps other IPPools of its scope from an address.
type overlapReservation struct {
	object *unstructured.Unstructured
	addr   netip.Addr
	entry  // without ID
}

// parseOverlapReservation parses an OverlappingRangeIPReservation, whose name has its address. ok is false unless o is readable
// and belongs to the network_name scope.
func parseOverlapReservation(o *unstructured.Unstructured, scope string) (g overlapReservation, ok bool) {
	text := o.GetName()
	if scope != "" {
		text = strings.TrimPrefix(text, scope+"-")
	}
	a, err := netip.ParseAddr(strings.ReplaceAll(text, "-", ":"))
	g = overlapReservation{object: o, addr: a}
	ok = err == nil && objectName(scope, "", a.String()) == o.GetName() && decodeField(o, "spec", &g.entry) == nil
	return g, ok
}
