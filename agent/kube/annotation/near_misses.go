// SPDX-License-Identifier: Apache-2.0

package annotation

import (
	"net/netip"
	"path"
	"slices"
	"strings"
)

// foreignKeys has our counterpart for each key by which another product asks for a static IP or a pool, and whose
// name is not one of ours. The keys are patterns of path.Match in lower case, and no key matches two of them.
var foreignKeys = map[string]string{
	"network.kubevirt.io/addresses":              AddrsKey, // OVN-Kubernetes; Forklift writes it
	"static-ip.harvesterhci.io/*":                AddrsKey,
	"kubevirtiphelper.k8s.binbash.org/static-ip": AddrsKey,
	"*.kubernetes.io/ip_address":                 AddrsKey, // Kube-OVN
	"*.kubernetes.io/ip_address.*":               AddrsKey,
	"*.kubernetes.io/ip_pool":                    IPv4PoolsKey,
	"*.kubernetes.io/logical_switch":             IPv4PoolsKey,
	"cni.projectcalico.org/ipaddrsnoipam":        AddrsKey,
	"cni.projectcalico.org/*.ipaddrs":            AddrsKey,
	"ipam.antrea.io/pod-ips":                     AddrsKey,
	"ipam.antrea.io/ippools":                     IPv4PoolsKey,
	"ipam.cilium.io/ip-pool":                     IPv4PoolsKey,
	"ipam.cilium.io/ipv4-pool":                   IPv4PoolsKey,
	"ipam.cilium.io/ipv6-pool":                   IPv6PoolsKey,
	"ipam.spidernet.io/ippool":                   IPv4PoolsKey,
	"ipam.spidernet.io/ippools":                  IPv4PoolsKey,
	"ipam.spidernet.io/subnet":                   IPv4PoolsKey,
	"ipam.spidernet.io/subnets":                  IPv4PoolsKey,
	"ipam.spidernet.io/default-ipv4-ippool":      IPv4PoolsKey,
	"ipam.spidernet.io/default-ipv6-ippool":      IPv6PoolsKey,
	"networking.alibaba.com/ip-pool":             ReplicaIPsKey, // Hybridnet
}

// HasMisspeltPrefix reports whether key has a prefix such as allod.io/, which was probably meant to be ours.
func HasMisspeltPrefix(key string) bool {
	prefix, _, ok := strings.Cut(strings.ToLower(key), "/")
	return ok && !Ours(key) && slices.Contains(strings.Split(prefix, "."), "allod")
}

// NearMisses returns the sorted keys of a pod, VM or namespace that Allod does not read, although their author
// may expect it to. Such a key has a misspelt prefix, or a counterpart among ours. A key does not count if its
// counterpart stands beside it, or if Kube-OVN has served it.
func NearMisses(annotations map[string]string) []string {
	var keys []string
	for key := range annotations {
		if Ours(key) {
			continue
		}
		meant := FindMeantKey(key)
		if _, isSet := annotations[meant]; isSet {
			continue
		}
		if (meant != "" && !isServedByKubeOVN(key, annotations)) || HasMisspeltPrefix(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// FindMeantKey returns our counterpart of key, or "". That is our key of the same name, as for
// cni.projectcalico.org/ipv4pools, or the entry of foreignKeys. Other products use "networks", "sticky" and
// "pinned" for other things, so these names count only behind a prefix that resembles ours.
func FindMeantKey(key string) string {
	candidates := []string{IPv4PoolsKey, IPv6PoolsKey, AddrsKey, ReplicaIPsKey, FamiliesKey}
	if strings.HasPrefix(key, "ipam.") || HasMisspeltPrefix(key) {
		candidates = append(candidates, NetworksKey, StickyKey, PinnedKey)
	}
	name := key[strings.LastIndexByte(key, '/')+1:]
	for _, ours := range candidates {
		if strings.EqualFold(name, strings.TrimPrefix(ours, Prefix)) {
			return ours
		}
	}
	key = strings.ToLower(key)
	for pattern, ours := range foreignKeys {
		if matches, _ := path.Match(pattern, key); matches {
			return ours
		}
	}
	return ""
}

// isServedByKubeOVN reports whether Kube-OVN serves the provider that key names. It writes its results under the keys of
// the requests, on each of its pods and on all namespaces, and then adds keys that no user writes. In those, the
// provider's name may go on with ".ovn" and an interface.
func isServedByKubeOVN(key string, annotations map[string]string) bool {
	provider, _, ok := strings.Cut(key, ".kubernetes.io/")
	if !ok {
		return false
	}
	for other := range annotations {
		isResult := strings.HasSuffix(other, ".kubernetes.io/allocated") || strings.HasSuffix(other, ".kubernetes.io/cidr")
		if isResult && strings.HasPrefix(other, provider+".") {
			return true
		}
	}
	return false
}

// FindAskedAddrs returns the IPs in the value of a near miss, whatever its syntax. An IP with a prefix length counts only
// in a request for static IPs, because elsewhere it names a pool.
func FindAskedAddrs(key, value string) (addrs []netip.Addr) {
	isStatic := FindMeantKey(key) == AddrsKey
	isSeparator := func(c rune) bool { return IsBlank(c) || strings.ContainsRune(`[]{}"',;`, c) }
	for word := range strings.FieldsFuncSeq(value, isSeparator) {
		if a, ok := parseAddr(word); ok && (isStatic || !strings.Contains(word, "/")) && len(addrs) < MaxItems {
			addrs = append(addrs, a)
		}
	}
	return addrs
}
