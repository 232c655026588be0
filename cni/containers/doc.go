// SPDX-License-Identifier: Apache-2.0

// Package containers finds out which containers run on this host. It does not ask a container
// runtime: many runtimes exist, and a container may belong to none. It reads /proc and the
// addresses in every network namespace, and changes nothing.
//
// One of two signs is enough. First, a process that names the container's ID: the runtime's monitor
// in its command line, the container's processes in their cgroup, a CNI plugin in its environment.
// Second, an interface with the container's address.
//
// Processes and namespaces that cannot be read are reported as an error, because they may belong to
// a container (INV-2).
package containers
