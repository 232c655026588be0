// SPDX-License-Identifier: Apache-2.0

package kubefacts

import (
	"encoding/json"
	"net/netip"
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// networkStatusKey is the annotation with the addresses of a pod on all its networks, as defined by
// the Network Plumbing Working Group. Multus writes the annotation. Everybody with write access to
// the pod can change it.
const networkStatusKey = "k8s.v1.cni.cncf.io/network-status"

// maxReported limits the addresses that are read from the annotation, because each of them takes
// memory.
const maxReported = 64

// maxInterfaceName is the longest name of an interface that Linux allows.
const maxInterfaceName = 15

// ReportedAddress is an address in the annotation network-status of a pod.
type ReportedAddress struct {
	Addr netip.Addr
	// Interface is "" if the annotation has no valid name for it.
	Interface string
	// Definition is the name of the NetworkAttachmentDefinition, without its namespace. Most
	// networks have the same name in their CNI configuration. It is "" if the name is not valid.
	Definition string
}

// NetworkStatus returns the addresses that the annotations of a pod report for its networks. ok is false
// if some of them could not be read.
func NetworkStatus(annotations map[string]string) (addrs []ReportedAddress, ok bool) {
	text := annotations[networkStatusKey]
	if text == "" {
		return nil, true
	}
	var networks []struct {
		Name      any      `json:"name"`
		Interface any      `json:"interface"`
		IPs       []string `json:"ips"`
	}
	if err := json.Unmarshal([]byte(text), &networks); err != nil {
		return nil, false
	}
	ok = true
	for _, n := range networks {
		name, _ := n.Name.(string)
		if name = path.Base(name); len(validation.IsDNS1123Subdomain(name)) > 0 {
			name = ""
		}
		ifName, _ := n.Interface.(string)
		if len(ifName) > maxInterfaceName || strings.Contains(ifName, " ") {
			ifName = ""
		}
		for _, ip := range n.IPs {
			if len(addrs) == maxReported {
				return addrs, false
			}
			ip, _, _ = strings.Cut(ip, "/") // some plugins add the length of the prefix
			addr, err := netip.ParseAddr(ip)
			if err != nil {
				ok = false
				continue
			}
			addrs = append(addrs, ReportedAddress{Addr: addr.Unmap(), Interface: ifName, Definition: name})
		}
	}
	return addrs, ok
}
