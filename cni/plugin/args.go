// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/cni/agentapi"
)

// cniArgs is the decoded CNI_ARGS.
type cniArgs struct {
	pod      agentapi.Pod
	static   []netip.Addr // IP
	gateways []netip.Addr // GATEWAY
}

// addTo returns r with the addresses and gateways of CNI_ARGS added.
func (a cniArgs) addTo(r podRequest) podRequest {
	if len(a.static) > 0 {
		r.static = append(slices.Clip(r.static), staticList{argsIP, a.static})
	}
	if len(a.gateways) > 0 {
		r.gateways = append(slices.Clip(r.gateways), a.gateways...)
	}
	return r
}

// parseArgs decodes CNI_ARGS: pairs "key=value" joined by ";". By convention an unknown
// key is an error unless IgnoreUnknown is set, as every Kubernetes runtime does. lenient skips
// invalid keys instead of returning an error. Errors are *agentapi.Error.
//
// A key may occur several times, because a meta plugin such as Multus adds the runtime's arguments
// to its own. The values must then have the same meaning, but need not have the same spelling.
func parseArgs(s string, how strictness) (cniArgs, error) {
	var (
		a             cniArgs
		unknown       []string
		ignoreUnknown bool
	)
	ignored := func([]string) error { return nil }
	known := map[string]func(values []string) error{
		"K8S_POD_NAMESPACE":          bindArgument(&a.pod.Namespace, parseToken, isEqual),
		"K8S_POD_NAME":               bindArgument(&a.pod.Name, parseToken, isEqual),
		"K8S_POD_UID":                bindArgument(&a.pod.UID, parseToken, isEqual),
		"K8S_POD_INFRA_CONTAINER_ID": ignored, // same as CNI_CONTAINERID
		"MAC":                        ignored, // for the main plugin
		"IP":                         bindArgument(&a.static, parseAddressList, isSameSet),
		"GATEWAY":                    bindArgument(&a.gateways, parseAddressList, isSameSet),
		"IgnoreUnknown":              bindArgument(&ignoreUnknown, parseBool, isEqual),
	}
	keys, values, err := splitArgs(s)
	errs := []error{err}
	for _, key := range keys {
		set, ok := known[key]
		if !ok {
			unknown = append(unknown, quoteShort(key))
			continue
		}
		if err := set(values[key]); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", key, err))
		}
	}
	if len(unknown) > 0 && !ignoreUnknown {
		errs = append(errs, fmt.Errorf("unknown %s (IgnoreUnknown=1 ignores unknown keys)", strings.Join(unknown, ", ")))
	}
	if err := errors.Join(errs...); err != nil && how == strict {
		return cniArgs{}, &agentapi.Error{
			Code:    agentapi.CodeBadEnvironment,
			Msg:     "CNI_ARGS",
			Details: strings.ReplaceAll(err.Error(), "\n", "; "),
		}
	}
	return a, nil
}

// splitArgs returns the keys of CNI_ARGS in their order, and the values of each key. An empty value
// counts as absent. The error names the parts without "=".
func splitArgs(s string) (keys []string, values map[string][]string, err error) {
	values = map[string][]string{}
	for text := range strings.SplitSeq(s, ";") {
		if strings.TrimSpace(text) == "" { // CNI_ARGS is empty, or has a ";" too many
			continue
		}
		key, value, found := strings.Cut(text, "=")
		if !found {
			err = errors.Join(err, fmt.Errorf("%s: want key=value", quoteShort(text)))
			continue
		}
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if _, seen := values[key]; !seen {
			keys = append(keys, key)
			values[key] = nil
		}
		if value != "" {
			values[key] = append(values[key], value)
		}
	}
	return keys, values, err
}

// bindArgument returns a function that parses all values of one key, and stores the result in dst. It
// stores nothing if a value is invalid, or if two values contradict each other.
func bindArgument[T any](dst *T, parse func(string) (T, error), isSame func(a, b T) bool) func(values []string) error {
	return func(values []string) error {
		var first T
		for i, text := range values {
			v, err := parse(text)
			switch {
			case err != nil:
				return err
			case i == 0:
				first = v
			case !isSame(first, v):
				return fmt.Errorf("occurs twice, with different values: %s and %s", quoteShort(values[0]), quoteShort(text))
			}
		}
		*dst = first
		return nil
	}
}

func isEqual[T comparable](a, b T) bool { return a == b }

// isSameSet reports whether two lists without repetitions have the same elements, in any order.
func isSameSet[T comparable](a, b []T) bool {
	if len(a) != len(b) {
		return false
	}
	for _, x := range a {
		if !slices.Contains(b, x) {
			return false
		}
	}
	return true
}

// parseToken accepts a name or UID. Other runtimes than Kubernetes pass names of their own, so all
// characters of a container ID are allowed.
func parseToken(s string) (string, error) {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"
	if len(s) > 253 || strings.Trim(s, letters) != "" {
		return "", fmt.Errorf("%s is not a name (letters, digits, '.', '-', '_', at most 253)", quoteShort(s))
	}
	return s, nil
}

// parseAddressList parses a comma-separated list of addresses.
func parseAddressList(s string) ([]netip.Addr, error) {
	return parseStaticAddresses(strings.Split(s, ","))
}

func parseBool(s string) (bool, error) {
	switch strings.ToLower(s) {
	case "1", "true":
		return true, nil
	case "0", "false":
		return false, nil
	}
	return false, fmt.Errorf("%s, want 1, true, 0 or false", quoteShort(s))
}
