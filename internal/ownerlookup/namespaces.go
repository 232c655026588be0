// SPDX-License-Identifier: Apache-2.0

package ownerlookup

// A deleted namespace holds no address. That decides where the owner of an address cannot: its kind is missing or
// forbidden, or it has no namespace.

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const namespaceKind = "Namespace"

var namespaceResource = corev1.SchemeGroupVersion.WithResource("namespaces")

// isNamespaceGone answers from the cache. The first question makes Run watch the namespaces.
func (c *Cache) isNamespaceGone(name string) bool {
	if isGone, wasRead := c.keepers.goneNamespaces[name]; wasRead {
		return isGone
	}
	namespaces := c.keepers.cacheOf(namespaceKind)
	namespaces.noteQuestion()
	_, exists, isCurrent := namespaces.Get(keeperName{name: name})
	return isCurrent && !exists && name != ""
}

// isNamespaceGone is false unless the API server says so.
func (s *server) isNamespaceGone(ctx context.Context, name string) bool {
	_, err := s.meta.Resource(namespaceResource).Get(ctx, name, metav1.GetOptions{})
	return err != nil && ignoreNotFound(err, namespaceResource.GroupResource(), name) == nil
}
