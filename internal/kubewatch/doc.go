// SPDX-License-Identifier: Apache-2.0

// Package kubewatch keeps a trimmed copy of all objects of a Kubernetes resource in memory, in
// step with the API server. The reflector of client-go lists and watches the objects. This package
// trims them, says whether the copy is current while the watch fails (INV-2), and logs faults.
//
// The package must not know the purpose of the objects. Its users, the node agent and the
// collector, say how to trim them.
package kubewatch
