// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/containernetworking/cni/pkg/utils"
	kjson "sigs.k8s.io/json"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/vmipam"
)

const (
	onlyPods        = "static IP addresses can be set on a pod only; move the annotation to the pod"
	networksExample = `{"lan": {"ipv4pools": ["blue"]}}`
)

// networkEntries holds one NetworksKey annotation. The key is the name of a network, or name@interface if
// the pod has several interfaces on that network. nil means that the annotation does not exist.
type networkEntries map[string]source

// find returns the entry for an attachment.
func (e networkEntries) find(a agentapi.Attachment) (source, bool) {
	s, ok := e[a.Network+"@"+a.IfName]
	if !ok {
		s, ok = e[a.Network]
	}
	return s, ok
}

// checkEntryNotNeeded returns an error if an attachment that has no entry should have one. A pod with entries
// needs one for each network, because a misspelt network name must not lead to an address from another pool. The
// interfaces of a VM are exempt. So is the first interface, unless a key names that interface: then the key has
// the wrong network.
func (e networkEntries) checkEntryNotNeeded(a agentapi.Attachment, labels map[string]string) error {
	if e == nil || vmipam.HasLauncherLabel(labels) { // a VM can get interfaces while it runs
		return nil
	}
	keys := slices.Sorted(maps.Keys(e))
	keyNamesInterface := slices.ContainsFunc(keys, func(key string) bool { return strings.HasSuffix(key, "@"+a.IfName) })
	if a.IfName == vmipam.FirstInterface && !keyNamesInterface {
		return nil
	}
	return fmt.Errorf("pod annotation %s: no entry for %s, which is on network %q; its keys: %s. Correct a key, or add %q: {} to use the network's own configuration",
		annotation.NetworksKey, a.IfName, a.Network, cmp.Or(strings.Join(keys, ", "), "none"), a.Network)
}

// unusedKeys lists the keys that match none of the interfaces.
func (e networkEntries) unusedKeys(joined []agentapi.Attachment) []string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(e)) {
		network, ifName, hasInterface := strings.Cut(key, "@")
		matches := func(a agentapi.Attachment) bool {
			return a.Network == network && (!hasInterface || a.IfName == ifName)
		}
		if !slices.ContainsFunc(joined, matches) {
			out = append(out, key)
		}
	}
	return out
}

// parseNetworkEntries reads the NetworksKey annotation of a pod or namespace. It checks all entries, so that
// a wrong entry fails the pod's first interface and not its last.
func parseNetworkEntries(whose string, annotations map[string]string) (networkEntries, error) {
	value, ok := annotations[annotation.NetworksKey]
	if !ok {
		return nil, nil
	}
	name := whose + " annotation " + annotation.NetworksKey
	text, err := annotation.JSON(name, value)
	if err != nil {
		return nil, err
	}
	members, err := parseObject(name, text)
	if err != nil {
		return nil, err
	}
	if len(members) > annotation.MaxItems {
		return nil, fmt.Errorf("%s: %d entries; want at most %d", name, len(members), annotation.MaxItems)
	}
	out := networkEntries{}
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(members)) {
		s, err := parseNetworkEntry(whose, key, members[key])
		errs = append(errs, err)
		out[key] = s
	}
	return out, errors.Join(errs...)
}

// parseNetworkEntry reads the entry with this key in a NetworksKey annotation, and checks the key and all values.
// whose is "pod" or "namespace".
func parseNetworkEntry(whose, key string, text json.RawMessage) (source, error) {
	s := source{whose: whose, entry: key, isExclusive: whose == "pod", values: map[string]string{}}
	name := fmt.Sprintf("entry %q in %s annotation %s", key, whose, annotation.NetworksKey)
	network, ifName, hasInterface := strings.Cut(key, "@")
	if utils.ValidateNetworkName(network) != nil || (hasInterface && utils.ValidateInterfaceName(ifName) != nil) {
		return s, fmt.Errorf(`%s: want the "name" in the network's CNI configuration, or name@interface`, name)
	}
	members, err := parseObject(name, text)
	if err != nil {
		return s, err
	}
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(members)) {
		plain := annotation.Prefix + key
		switch {
		case !slices.Contains(plainKeys, plain):
			known := strings.ReplaceAll(strings.Join(plainKeys, ", "), annotation.Prefix, "")
			errs = append(errs, fmt.Errorf("%s: %q is unknown; use one of %s", name, key, known))
		case slices.Contains(staticKeys, plain) && !s.isExclusive:
			errs = append(errs, errors.New(s.describeKey(plain)+": "+onlyPods))
		default:
			s.values[plain] = toPlainValue(plain, members[key])
		}
	}
	_, err = sources{s}.parse() // only to check the values
	return s, errors.Join(append(errs, err)...)
}

// toPlainValue returns a value of an entry as the plain annotation with this key would have it. A list may be
// given as one JSON string, such as "a, b".
func toPlainValue(key string, text json.RawMessage) string {
	isList := key != annotation.StickyKey && key != annotation.PinnedKey
	var unquoted *string
	if err := json.Unmarshal(text, &unquoted); err == nil && unquoted != nil && isList {
		return *unquoted
	}
	return string(text)
}

// parseObject reads the members of a JSON object. A repeated key is an error, even if both values are
// equal.
func parseObject(name string, text []byte) (map[string]json.RawMessage, error) {
	var members map[string]json.RawMessage
	twice, err := kjson.UnmarshalStrict(text, &members, kjson.DisallowDuplicateFields)
	if err != nil || members == nil {
		return nil, fmt.Errorf("%s: want a JSON object, for example %s%s", name, networksExample, annotation.Because(text, err))
	}
	if len(twice) > 0 {
		return nil, fmt.Errorf("%s: %w", name, errors.Join(twice...))
	}
	return members, nil
}
