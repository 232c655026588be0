// SPDX-License-Identifier: Apache-2.0

// Package multus parses the pod annotations of Multus, as the Network Plumbing Working Group defines them.
// Everybody with write access to a pod can choose their text, so callers must validate names before they
// use them.
package multus

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
)

const (
	// NetworksKey selects the secondary networks of a pod.
	NetworksKey = "k8s.v1.cni.cncf.io/networks"
	// DefaultNetworkKey selects the network of a pod's first interface.
	DefaultNetworkKey = "v1.multus-cni.io/default-network"
	// StatusKey has the IP addresses of a pod on all its networks. Multus writes it.
	StatusKey = "k8s.v1.cni.cncf.io/network-status"
)

// trimBOM removes the byte order mark that some editors put before a text.
func trimBOM(text string) string { return strings.TrimPrefix(text, "\ufeff") }

// Selection is one network in the annotation NetworksKey or DefaultNetworkKey.
type Selection struct {
	Name      string   `json:"name"`
	Interface string   `json:"interface"`
	IPs       []string `json:"ips"`
	Claim     string   `json:"ipam-claim-reference"` // the name of an IPAMClaim
}

// ParseSelections parses the JSON form of NetworksKey or DefaultNetworkKey. If a field has the wrong type,
// it returns the other fields with the error.
func ParseSelections(text string) ([]Selection, error) {
	var selections []Selection
	err := json.Unmarshal([]byte(trimBOM(text)), &selections)
	var old []struct{ InterfaceRequest string } // Multus still reads this key in place of "interface".
	_ = json.Unmarshal([]byte(trimBOM(text)), &old)
	for i := range old {
		selections[i].Interface = cmp.Or(selections[i].Interface, old[i].InterfaceRequest)
	}
	return selections, err
}

// SecondaryInterfaces returns the interfaces that the annotation NetworksKey asks for, in JSON or in the
// short form "network@interface, …". An interface without a name is called net1, net2 and so on, by its
// position. Multus can add networks that the annotation lacks, so such a name is only a guess.
func SecondaryInterfaces(text string) []string {
	var names []string
	for _, n := range ParseNetworks(text, "") {
		names = append(names, n.Interface)
	}
	return names
}

// Status is one network in the annotation StatusKey.
type Status struct {
	// Name is namespace/name of a NetworkAttachmentDefinition, or a name alone.
	Name      string
	Interface string
	Addrs     []netip.Addr
}

// ParseStatus parses the annotation StatusKey. An error means that the pod may have further addresses; the
// readable ones are returned with it.
func ParseStatus(text string) ([]Status, error) {
	text = strings.TrimSpace(trimBOM(text))
	if text == "" {
		return nil, nil
	}
	var networks []struct {
		Name, Interface any // a name of another type hides no address, so it is no error
		IPs             []string
	}
	firstErr := json.Unmarshal([]byte(text), &networks)
	all := make([]Status, len(networks))
	for i, n := range networks {
		s := &all[i]
		s.Name, _ = n.Name.(string)
		s.Interface, _ = n.Interface.(string)
		for _, ip := range n.IPs {
			ip, _, _ = strings.Cut(ip, "/") // some plugins add the prefix length
			addr, err := netip.ParseAddr(ip)
			switch {
			case err == nil:
				s.Addrs = append(s.Addrs, addr.Unmap().WithZone(""))
			case firstErr == nil:
				firstErr = fmt.Errorf("%.80q is not an IP address", ip)
			}
		}
	}
	return all, firstErr
}
