// SPDX-License-Identifier: Apache-2.0

// Package apiserver runs a real Kubernetes API server and its etcd for tests, on loopback. The
// server has Node and RBAC authorisation and NodeRestriction, but no controllers and no nodes.
// [Main] runs the tests of a package on one server. A [Pool] lends each test a clean server, which
// is much cheaper than a new one from [New] or [Start].
//
// The package also has the fixture for the objects of a test: nodes, namespaces, pods, service
// accounts with their tokens, and Allod's records. Its methods return errors, so that tests, specs
// and their goroutines can all use them. A new server lacks Allod's CRDs, which a test applies.
//
// The Makefile names the programs (ETCD, KUBE_APISERVER, KUBECTL). They end with the process
// that started them, even if that process is killed.
package apiserver
