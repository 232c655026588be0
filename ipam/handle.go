// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
)

// DefaultNetwork is the network name of a handle when none is given.
const DefaultNetwork = "k8s-pod-network"

// WindowsHandle is the handle of the ordinals that hosts reserve of their blocks.
const WindowsHandle block.HandleID = home.ReservedHandle

// SandboxHandle is the handle of a pod sandbox: <network>.<containerID>. The
// interface is not part of it; a DEL of one interface releases that one only.
func SandboxHandle(network, containerID string) block.HandleID {
	if network == "" {
		network = DefaultNetwork
	}
	return block.HandleID(network + "." + containerID)
}

// WorkloadHandle is the handle of an allocation known by its workload:
// <namespace>.<pod>.
func WorkloadHandle(namespace, pod string) block.HandleID {
	return block.RebuiltHandle(namespace, pod)
}

// TunnelHandle is the handle of a node's tunnel address of a type; "" for a type that is no
// tunnel's.
func TunnelHandle(t block.Type, node string) block.HandleID {
	rules := RulesOf(t)
	if rules.Owner != OwnerNode {
		return ""
	}
	return rules.handle(block.Owner{Node: node})
}

const servicePrefix = "lb-"

// ServiceHandle is the handle of a Service: "lb-" and the SHA-256 of <service>-<namespace>-<UID>. For a
// sharing group the hash is of <namespace>/<key>.
func ServiceHandle(o block.Owner) block.HandleID {
	name := o.Service + "-" + o.Namespace + "-" + o.ServiceUID
	if o.SharingKey != "" {
		name = o.Namespace + "/" + o.SharingKey
	}
	sum := sha256.Sum256([]byte(name))
	return block.HandleID(servicePrefix + hex.EncodeToString(sum[:]))
}

// IsServiceHandle reports whether h has the form of a [ServiceHandle]. No handle of a pod, a VM or a
// tunnel has this form.
func IsServiceHandle(h block.HandleID) bool {
	sum, ok := strings.CutPrefix(string(h), servicePrefix)
	return ok && len(sum) == hex.EncodedLen(sha256.Size) && strings.Trim(sum, "0123456789abcdef") == ""
}
