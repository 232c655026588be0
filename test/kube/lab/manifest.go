// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// NamespaceManifest returns a YAML document with a namespace and the account that its pods need.
func NamespaceManifest(name string) string {
	return fmt.Sprintf("---\napiVersion: v1\nkind: Namespace\nmetadata: {name: %s}\n"+
		"---\napiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default, namespace: %[1]s}\n", name)
}

// Pool returns the manifest of a pool with further fields. The second address is the gateway.
func Pool(name, cidr, fields string) string {
	gateway := netip.MustParsePrefix(cidr).Addr().Next()
	return apiserver.Manifest(v1alpha1.KindPool, name, fmt.Sprintf("cidr: %q, gateway: %q, %s", cidr, gateway, fields))
}

// Configuration returns the manifest of the IPAMConfiguration.
func Configuration(fields string) string {
	return apiserver.Manifest(v1alpha1.KindConfiguration, "default", fields)
}
