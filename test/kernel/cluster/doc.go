// SPDX-License-Identifier: Apache-2.0

// Package cluster has the specs of real agents with every kind of tunnel. Nodes and pods are
// namespaces in the virtual machine; API server and collector run outside. The specs must change
// the tunnels only through pools and the configuration, except to break them.
package cluster
