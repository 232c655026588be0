// SPDX-License-Identifier: Apache-2.0

package multus

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"strconv"
	"strings"
)

// MaxNetworks limits the networks of a pod, because each takes memory in every process that reads the pod.
const MaxNetworks = 256

// Network is one attachment that a pod asks for.
type Network struct {
	Namespace, Name string // of the NetworkAttachmentDefinition
	// Interface is net1, net2 and so on, by position, unless the pod names it. That is wrong if Multus adds networks
	// of its own.
	Interface string
	IPs       []string // the static addresses that Multus passes on
	MAC       string
	// DefaultRouters are the gateways to which the pod wants its default routes to lead.
	DefaultRouters []netip.Addr `json:"default-route"`
}

// Definition returns the name of the NetworkAttachmentDefinition as Multus reports it.
func (n Network) Definition() string { return n.Namespace + "/" + n.Name }

// ParseNetworks reads the annotation k8s.v1.cni.cncf.io/networks of a pod in this namespace, in JSON or in the short form
// "namespace/network@interface, …". Of an invalid one it returns what it can read, because Multus starts no such pod.
// It returns at most one network more than MaxNetworks.
func ParseNetworks(text, namespace string) (networks []Network) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	switch {
	case strings.ContainsAny(text, `[{"`): // the rule by which Multus tells the forms apart
		var entries []struct {
			Network
			InterfaceRequest string // the old key for Interface, which Multus still reads
		}
		_ = json.Unmarshal([]byte(text), &entries)
		for _, e := range entries[:min(len(entries), MaxNetworks+1)] {
			e.Interface = cmp.Or(e.Interface, e.InterfaceRequest)
			networks = append(networks, e.Network)
		}
	case text != "":
		for _, item := range strings.SplitN(text, ",", MaxNetworks+1) {
			networks = append(networks, parseShort(item))
		}
	}
	for i := range networks {
		n := &networks[i]
		n.Namespace, n.Interface = cmp.Or(n.Namespace, namespace), cmp.Or(n.Interface, "net"+strconv.Itoa(i+1))
	}
	return networks
}

func parseShort(item string) Network {
	definition, ifName, _ := strings.Cut(item, "@")
	namespace, name, hasNamespace := strings.Cut(definition, "/")
	if !hasNamespace {
		namespace, name = "", definition
	}
	return Network{Namespace: strings.TrimSpace(namespace), Name: strings.TrimSpace(name), Interface: strings.TrimSpace(ifName)}
}
