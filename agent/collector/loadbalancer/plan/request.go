// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/pool"
)

// wish restricts the address of one family. The zero wish accepts every address.
type wish struct {
	addr  netip.Addr
	pools []string // names or CIDRs of pools, "pool/range", or names of ranges; the best first
}

func (w wish) isZero() bool { return w.equal(wish{}) }

func (w wish) equal(o wish) bool { return w.addr == o.addr && slices.Equal(w.pools, o.pools) }

func (w wish) String() string {
	if w.addr.IsValid() {
		return w.addr.String()
	}
	return "an address of IP pool " + joinFirst(w.pools, " or ")
}

// request is what the annotations and the spec of a Service ask for.
type request struct {
	wishes map[pool.Family]wish
	notes  []string // about settings that have no effect
}

var poolsKey = map[pool.Family]string{pool.V4: annotation.IPv4PoolsKey, pool.V6: annotation.IPv6PoolsKey}

// foreignKeys are annotations of other products, each with its counterpart. They are not obeyed.
var foreignKeys = map[string]string{
	"metallb.io/loadBalancerIPs":          annotation.AddrsKey,
	"metallb.io/address-pool":             annotation.IPv4PoolsKey,
	"metallb.io/allow-shared-ip":          annotation.SharingKey,
	"metallb.universe.tf/loadBalancerIPs": annotation.AddrsKey,
	"metallb.universe.tf/address-pool":    annotation.IPv4PoolsKey,
	"metallb.universe.tf/allow-shared-ip": annotation.SharingKey,
	"lbipam.cilium.io/ips":                annotation.AddrsKey,
	"lbipam.cilium.io/sharing-key":        annotation.SharingKey,
	"io.cilium/lb-ipam-ips":               annotation.AddrsKey,
	"io.cilium/lb-ipam-sharing-key":       annotation.SharingKey,
	"projectcalico.org/loadBalancerIPs":   annotation.AddrsKey,
	"projectcalico.org/ipv4pools":         annotation.IPv4PoolsKey,
	"projectcalico.org/ipv6pools":         annotation.IPv6PoolsKey,
	"kube-vip.io/loadbalancerIPs":         annotation.AddrsKey,
}

// Reads reports whether [Decide] looks at the annotation with this key.
func Reads(key string) bool {
	return annotation.Ours(key) || foreignKeys[key] != "" || annotation.HasMisspeltPrefix(key)
}

// requestOf parses the addresses and pools that s asks for. The error joins everything that is wrong with the
// request. Settings that have no effect become notes.
func requestOf(s *Service, among pools) (request, error) {
	r := request{wishes: map[pool.Family]wish{}}
	addrs, setting, errAddrs := r.readAddrs(s)
	errs := []error{errAddrs, checkKeys(s)}
	for _, a := range addrs {
		switch f := pool.FamilyOf(a); {
		case !slices.Contains(s.Families, f):
			errs = append(errs, fmt.Errorf("%s: %s is %s, which spec.ipFamilies lacks; add the family, or remove the address", setting, a, f))
		case r.wishes[f].addr.IsValid():
			errs = append(errs, fmt.Errorf("%s: %s and %s are both %s; a Service has one address of a family", setting, r.wishes[f].addr, a, f))
		default:
			r.wishes[f] = wish{addr: a}
		}
	}
	for _, f := range []pool.Family{pool.V4, pool.V6} {
		names, err := readList(s, poolsKey[f], parsePoolNames)
		switch a := r.wishes[f].addr; {
		case names == nil: // the annotation is absent or invalid
			errs = append(errs, err)
		case !slices.Contains(s.Families, f):
			r.addNote("annotation %s has no effect, because spec.ipFamilies lacks %s", poolsKey[f], f)
		case !a.IsValid():
			r.wishes[f] = wish{pools: names}
			r.noteMissingPools(f, names, among)
		case !among.satisfies(wish{pools: names}, a): // case L24
			errs = append(errs, fmt.Errorf("%s asks for %s, and annotation %s for %s; correct or remove one of the two",
				setting, a, poolsKey[f], wish{pools: names}))
		case among.isOutsideRequestedRanges(wish{pools: names}, a):
			r.addNote("annotation %s has no effect, because %s asks for %s, which is in another range", poolsKey[f], setting, a)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return request{}, err
	}
	for _, key := range slices.Sorted(maps.Keys(s.Annotations)) {
		if ours := foreignKeys[key]; ours != "" && s.Annotations[ours] == "" {
			r.addNote("Allod does not read annotation %s; use %s", key, ours)
		} else if annotation.HasMisspeltPrefix(key) {
			r.addNote("Allod does not read annotation %s; its annotations begin with %s", key, annotation.Prefix)
		}
	}
	return r, nil
}

// requestForShown returns a request for exactly the addresses that s shows. It replaces the request of a
// Service that is invalid or being deleted, so that its sharing group keeps its addresses meanwhile.
func requestForShown(s *Service) request {
	r := request{wishes: map[pool.Family]wish{}}
	for _, a := range s.Shown {
		r.wishes[pool.FamilyOf(a)] = wish{addr: a}
	}
	return r
}

// checkKeys returns an error for an unknown annotation with our prefix, and for an invalid sharing key.
func checkKeys(s *Service) error {
	_, err := parseSharingKey(s.Annotations[annotation.SharingKey])
	return errors.Join(err, annotation.Unknown("Service", s.Annotations,
		annotation.AddrsKey, annotation.IPv4PoolsKey, annotation.IPv6PoolsKey, annotation.SharingKey))
}

// noteMissingPools notes the names that no pool or range has. They matter when the Service next needs an address.
func (r *request) noteMissingPools(f pool.Family, names []string, among pools) {
	key := poolsKey[f]
	for _, name := range names {
		switch {
		case slices.ContainsFunc(among, func(p pool.Pool) bool { return p.Named([]string{name}) }):
		case len(among.findRanges(name, f)) > 0:
		case among.hasName(name):
			r.addNote("IP pool %s was split or renamed; name what replaced it in annotation %s", name, key)
		default:
			r.addNote("annotation %s names %q, which is not an IP pool", key, name)
		}
	}
}

func (r *request) addNote(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// readAddrs returns the addresses that s asks for, and the name of the setting that has them. The annotation
// wins over spec.loadBalancerIP.
func (r *request) readAddrs(s *Service) (addrs []netip.Addr, by string, err error) {
	const field = "spec.loadBalancerIP"
	addrs, err = readList(s, annotation.AddrsKey, annotation.Addrs)
	inSpec, errSpec := parseList(field, s.LoadBalancerIP, annotation.Addrs)
	if addrs == nil && err == nil {
		return inSpec, field, errSpec
	}
	by = "annotation " + annotation.AddrsKey
	specDiffers := len(inSpec) > 0 && !slices.Contains(addrs, inSpec[0])
	if errSpec != nil || specDiffers {
		r.addNote("%s has no effect beside %s", field, by)
	}
	return addrs, by, err
}
