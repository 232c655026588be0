// SPDX-License-Identifier: Apache-2.0

// Package kubevirt tests Allod with a whole KubeVirt, from virt-operator to libvirt and QEMU, on the site of
// test/fixture/testbed. Run it with `make test-kubevirt`.
//
// The specs play only the administrator and the clients of the VMs. One site has another CNI plugin and thin Multus,
// and the other has Allod as its pod network and thick Multus. Throughout, `status` and `check` must stay calm.
package kubevirt
