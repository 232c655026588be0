// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	kjson "sigs.k8s.io/json"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Converter collects foreign pools with [Converter.Read], and then converts them together with
// [Converter.Pools]. The zero value is ready for use.
type Converter struct {
	// Warnings name what was not carried over. Notes say which range each foreign pool has become.
	Warnings, Notes []string

	sources []*source
	made    []v1alpha1.Object // the result of Pools
}

// source is a foreign pool.
type source struct {
	ref       string // kind/name
	isMetalLB bool
	meta      metav1.ObjectMeta
	rules     pool.AddressRange // without addresses
	addresses []netipx.IPRange
	// extents are the intervals that avoidBuggyIPs has cut into pieces. The pieces of each stay in one IPPool.
	extents  []netipx.IPRange
	rank     int // ranges with a lower rank are tried first; 0 if the product has no preference for the pool
	warnings []string
}

func (s *source) warn(format string, args ...any) {
	s.warnings = append(s.warnings, s.ref+": "+fmt.Sprintf(format, args...))
}

// readers has the function that reads the spec of each kind of foreign pool.
var readers = map[metav1.TypeMeta]func(s *source, object []byte) error{
	{APIVersion: "metallb.io/v1beta1", Kind: "IPAddressPool"}: (*source).readMetalLB,
	{APIVersion: "cilium.io/v2", Kind: ciliumKind}:            (*source).readCilium,
	{APIVersion: ciliumAlphaVersion, Kind: ciliumKind}:        (*source).readCilium,
}

// Refuse is the manifest.ForeignReader of apply without --convert.
func Refuse(t metav1.TypeMeta, _ []byte) (isKnown bool, err error) {
	if readers[t] == nil {
		return false, nil
	}
	return true, fmt.Errorf("kind: %s is not a kind of Allod; add --convert to make an IPPool of it", t.Kind)
}

// Read is a manifest.ForeignReader. It skips the other kinds that are not Allod's with a warning, because
// a pool is usually in one file with its advertisement or its namespace.
func (c *Converter) Read(t metav1.TypeMeta, object []byte) (isKnown bool, err error) {
	group, _, _ := strings.Cut(t.APIVersion, "/")
	if group == "" || t.Kind == "" || strings.EqualFold(group, v1alpha1.Group) {
		return false, nil
	}
	var head metav1.PartialObjectMetadata
	if err := kjson.UnmarshalCaseSensitivePreserveInts(object, &head); err != nil {
		return true, err
	}
	s := &source{ref: t.Kind + "/" + head.Name, meta: head.ObjectMeta}
	read := readers[t]
	switch {
	case read == nil:
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s of %s is skipped: it is no address pool that Allod can convert", s.ref, t.APIVersion))
		return true, nil
	case head.Name == "":
		return true, errors.New("metadata.name: missing")
	}

	s.rules = pool.AddressRange{Name: rangeNameOf(head.Name), AssignmentMode: pool.Automatic}
	if s.rules.Name != head.Name {
		s.warn("metadata.name: the name of a range has no dots and at most %d characters, so Services must ask for %s", validation.DNS1123LabelMaxLength, s.rules.Name)
	}
	if err := read(s, object); err != nil {
		return true, err
	}
	s.addresses = toSet(s.addresses).Ranges()
	if len(s.addresses) == 0 {
		s.warn("spec: has no usable address, so it becomes no range")
	}
	for _, other := range c.sources {
		if other.rules.Name == s.rules.Name {
			return true, fmt.Errorf("metadata.name: %s and %s would both become the range %s; rename or remove one", other.ref, s.ref, s.rules.Name)
		}
		if slices.ContainsFunc(other.addresses, toSet(s.addresses).OverlapsRange) {
			return true, fmt.Errorf("spec: %s overlaps %s; remove the shared addresses from one of them", s.ref, other.ref)
		}
	}
	c.sources = append(c.sources, s)
	return true, nil
}

func rangeNameOf(name string) string {
	name = strings.ReplaceAll(name, ".", "-")
	return strings.TrimRight(name[:min(len(name), validation.DNS1123LabelMaxLength)], "-")
}

func toSet(intervals []netipx.IPRange) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, r := range intervals {
		b.AddRange(r)
	}
	set, _ := b.IPSet() // the error is about empty intervals, which add nothing
	return set
}

// foreignObject is a foreign pool with a spec of type T.
type foreignObject[T any] struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        json.RawMessage `json:"metadata"`
	Spec            T               `json:"spec"`
	Status          json.RawMessage `json:"status"`
}

// decodeObject decodes a foreign pool, and warns about each field that T lacks.
func decodeObject[T any](s *source, object []byte) (o foreignObject[T], err error) {
	unknown, err := kjson.UnmarshalStrict(object, &o)
	for _, field := range unknown {
		s.warn("%v is not carried over", field)
	}
	return o, err
}

// parseInterval is [pool.Interval.Parse], but accepts host bits in a CIDR, as both products do.
func parseInterval(text string) (netipx.IPRange, error) {
	if cidr, err := netip.ParsePrefix(text); err == nil {
		text = cidr.Masked().String()
	}
	return pool.Interval(text).Parse()
}

// formatSelector returns a label selector in the syntax of a range.
func formatSelector(field string, selector metav1.LabelSelector) (string, error) {
	parsed, err := metav1.LabelSelectorAsSelector(&selector)
	if err != nil {
		return "", fmt.Errorf("%s: %w", field, err)
	}
	return parsed.String(), nil
}

// selectNamespaces returns the requirement that selects namespaces by name.
func selectNamespaces(operator metav1.LabelSelectorOperator, names []string) metav1.LabelSelectorRequirement {
	return metav1.LabelSelectorRequirement{Key: corev1.LabelMetadataName, Operator: operator, Values: names}
}
