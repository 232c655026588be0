// SPDX-License-Identifier: Apache-2.0

// Package ipamclaim speaks the IPAMClaim protocol of the Network Plumbing Working Group. It finds the
// claim that a pod names for an interface, and writes the claim's status.
//
// A status is a report. No decision about an address may rest on it, because a restored claim has none
// (case K26). The package never creates or deletes a claim: that is left to the workload's controller.
package ipamclaim

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/vmipam"
)

// referenceKey names the claim in an annotation of Multus. Multus does not pass it on to plugins (case K21).
const referenceKey = "ipam-claim-reference"

// Mentioned reports whether an annotation of a pod can name a claim.
func Mentioned(key, value string) bool {
	return (key == multus.NetworksKey || key == multus.DefaultNetworkKey) && strings.Contains(strings.ToLower(value), referenceKey)
}

// Reference returns the name of the claim that a pod with these annotations names for an interface, or "".
// The claim is in the pod's namespace, wherever the network is defined (case K22).
func Reference(annotations map[string]string, ifName string) (string, error) {
	key := multus.NetworksKey
	if ifName == vmipam.FirstInterface {
		key = multus.DefaultNetworkKey
	}
	if !Mentioned(key, annotations[key]) {
		return "", nil
	}
	name := "pod annotation " + key
	elements, err := multus.ParseSelections(annotations[key])
	if err != nil {
		text := []byte(strings.TrimPrefix(annotations[key], "\ufeff"))
		return "", fmt.Errorf(`%s: want a JSON list, for example [{"name": "lan", "interface": "net1", %q: "db"}]%s`, name, referenceKey, annotation.Because(text, err))
	}
	e, err := elementOf(elements, ifName)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w", name, err)
	case e.Claim == "":
		return "", nil
	case len(e.IPs) > 0:
		return "", fmt.Errorf(`%s: network %.80q has both "ips" and %q; remove one of them`, name, e.Name, referenceKey)
	case len(validation.IsDNS1123Subdomain(e.Claim)) > 0:
		return "", fmt.Errorf("%s: %.260q is not a valid name for an IPAMClaim; want lower case letters, digits, '-' and '.'", name, e.Claim)
	}
	return e.Claim, nil
}

// Interfaces returns the interfaces for which [Reference] may return a claim or an error. net1 is always among
// them, so that a fault in the annotation is reported even if it names no interface.
func Interfaces(annotations map[string]string) []string {
	elements, _ := multus.ParseSelections(annotations[multus.NetworksKey]) // Reference has the error
	names := []string{vmipam.FirstInterface, "net1"}
	for _, e := range elements {
		if e.Interface != "" && !slices.Contains(names, e.Interface) {
			names = append(names, e.Interface)
		}
	}
	return names
}

// elementOf returns the entry of a Multus annotation that applies to an interface, or the zero value. An entry for
// a secondary interface must name it. The names net1, net2 and so on are never derived from the position, because
// Multus can add networks that the annotation lacks (case K33).
func elementOf(elements []multus.Selection, ifName string) (found multus.Selection, err error) {
	if ifName == vmipam.FirstInterface {
		if len(elements) != 1 {
			return found, fmt.Errorf("%d networks; want one", len(elements))
		}
		return elements[0], nil
	}
	for _, e := range elements {
		switch {
		case e.Interface == "" && e.Claim != "":
			err = fmt.Errorf(`network %.80q has %q and no "interface"; add one, for example "interface": "net1"`, e.Name, referenceKey)
		case e.Interface != ifName:
			continue
		case found.Interface != "":
			return found, fmt.Errorf("interface %s is listed twice; give each network an interface of its own", ifName)
		default:
			found = e
		}
	}
	// An entry with a claim and no interface is an error only if no other entry names ifName.
	if found.Interface != "" {
		return found, nil
	}
	return found, err
}
