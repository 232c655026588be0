// SPDX-License-Identifier: Apache-2.0

// Package dra describes the addresses that Allod allocates for the network devices of DRANET, a driver for
// Dynamic Resource Allocation: the profile that names their pools, their records, and how a ResourceClaim reports
// them. It writes nothing.
package dra

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

const (
	profilePrefix = "allod.io/"
	// maxProfile is the length of the longest network name that a record can have.
	maxProfile = 253
)

// ErrUnknownProfile means that a profile is meant for another provider, or names a pool that does not exist.
var ErrUnknownProfile = errors.New("unknown profile")

// Profile is a valid profile: "allod.io/POOL[,POOL]", where each name may also be "POOL/RANGE". It is recorded as
// the network of an address.
type Profile string

// ParseProfile checks the profile of a device's configuration.
func ParseProfile(text string) (Profile, error) {
	if len(text) > maxProfile {
		return "", fmt.Errorf("the profile has %d bytes, and at most %d are recorded; name fewer pools", len(text), maxProfile)
	}
	if !strings.HasPrefix(text, profilePrefix) {
		return "", fmt.Errorf("%w %q: write %sPOOL, with the name of an IPPool", ErrUnknownProfile, text, profilePrefix)
	}
	for _, name := range Profile(text).listNames() {
		poolName, rangeName, hasRange := strings.Cut(name, "/")
		if strings.HasPrefix(name, profilePrefix) {
			return "", fmt.Errorf("the profile has %q twice; write it once, as in %[1]sPOOL,POOL", profilePrefix)
		}
		if !IsName(poolName) || (hasRange && !IsName(rangeName)) {
			return "", fmt.Errorf("%q in the profile is neither POOL nor POOL/RANGE; write %sPOOL[,POOL] without spaces", name, profilePrefix)
		}
	}
	return Profile(text), nil
}

// IsName reports whether text can be the name of a Kubernetes object.
func IsName(text string) bool { return len(validation.IsDNS1123Subdomain(text)) == 0 }

func (p Profile) listNames() []string {
	return strings.Split(strings.TrimPrefix(string(p), profilePrefix), ",")
}

// Selection has the pools of a profile.
type Selection struct {
	Pools []pool.Pool // at least one; all are in one address space
	// Names4 and Names6 are the profile's names of each family, in order of preference.
	Names4, Names6 []string
}

// AddressSpace returns the address space of the pools.
func (s Selection) AddressSpace() string { return s.Pools[0].Spec.AddressSpace }

// SelectPools finds the pools of p among those of all address spaces.
func (p Profile) SelectPools(all []pool.Pool) (Selection, error) {
	var s Selection
	for _, name := range p.listNames() {
		poolName, _, _ := strings.Cut(name, "/")
		i := slices.IndexFunc(all, func(candidate pool.Pool) bool { return candidate.Name == poolName })
		if i < 0 {
			return Selection{}, fmt.Errorf("%w: IP pool %s does not exist; create it, or correct the profile", ErrUnknownProfile, poolName)
		}
		s.Pools = append(s.Pools, all[i])
		if all[i].Spec.AddressSpace != s.AddressSpace() {
			return Selection{}, fmt.Errorf("IP pools %s and %s are in different address spaces; name the pools of one space in a profile", s.Pools[0].Name, poolName)
		}
		if hasTunnel(all[i]) {
			return Selection{}, fmt.Errorf("IP pool %s has a tunnel mode, so its packets go to the node and not to a device; name a pool without vxlanMode and ipipMode", poolName)
		}
		if all[i].Family() == pool.V4 {
			s.Names4 = append(s.Names4, name)
		} else {
			s.Names6 = append(s.Names6, name)
		}
	}
	return s, nil
}

func hasTunnel(p pool.Pool) bool {
	return p.Spec.HasTunnel()
}

// FindSpace returns the address space of p's pools. isKnown is false if none of them exists.
func (p Profile) FindSpace(all []pool.Pool) (space string, isKnown bool) {
	names := p.listNames()
	i := slices.IndexFunc(all, func(candidate pool.Pool) bool { return candidate.Named(names) })
	if i < 0 {
		return "", false
	}
	return all[i].Spec.AddressSpace, true
}

// KeepInSpace removes the bookings whose profile names a pool of another address space. An address whose pools no
// longer exist may belong to any space, and a record too many is safe.
func KeepInSpace(bookings []ipam.Booking, space string, all []pool.Pool) []ipam.Booking {
	return slices.DeleteFunc(bookings, func(b ipam.Booking) bool {
		home, isKnown := Profile(b.Owner.Network).FindSpace(all)
		return isKnown && home != space
	})
}

// Handle returns the handle of the addresses that a pod has through a ResourceClaim. It includes the pod, because a
// claim can pass from pod to pod. The next pod's addresses would otherwise keep those of a lost release (INV-9).
func Handle(claimUID, podUID string) block.HandleID {
	return block.HandleID("dra." + claimUID + "." + podUID)
}

// QueueDir returns the directory of the releases that wait for the store, in the state directory of a node.
func QueueDir(stateDir string) string { return filepath.Join(stateDir, "dranet-releases") }
