// SPDX-License-Identifier: Apache-2.0

package kubefacts

import (
	"net/netip"

	"github.com/allod/allod/internal/kubeobjects/podstatus"
)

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
	annotated, ok := podstatus.ReadAnnotation(annotations, podstatus.MaxAnnotated)
	for _, a := range annotated {
		addrs = append(addrs, ReportedAddress{Addr: a.Addr, Interface: a.Interface, Definition: a.Definition()})
	}
	return addrs, ok
}
