// SPDX-License-Identifier: Apache-2.0

// Package apiserver runs a real Kubernetes API server and its etcd for tests, on loopback. The
// server has Node and RBAC authorisation and NodeRestriction, but no controllers and no nodes.
// [Main] runs the tests of a package on one server. A [Pool] lends each test a clean server, which
// is much cheaper than a new one from [New] or [Start].
//
// The Makefile names the programs (ETCD, KUBE_APISERVER, KUBECTL). They end with the process
// that started them, even if that process is killed. The package must not know Allod's kinds:
// tests apply the objects that they need.
package apiserver
