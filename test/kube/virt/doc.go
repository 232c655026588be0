// SPDX-License-Identifier: Apache-2.0

// Package virt plays KubeVirt on an [apiserver.Server]: it writes the VMs, VM instances (VMIs),
// migrations and launcher pods that KubeVirt's controllers would write. [BootGuest] plays a guest in a
// network namespace.
//
// The package makes no CNI call and must not know Allod. Its objects have no finalizers, and a
// deletion takes effect at once. Different VMs can be used concurrently.
package virt
