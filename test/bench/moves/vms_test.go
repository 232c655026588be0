// SPDX-License-Identifier: Apache-2.0

//go:build integration

package moves

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// guestTTL is that of the small guest's packets. Its launcher's kernel can answer in its place, with a lower one.
const guestTTL = 200

// smallVM has the arguments name, the label set, and the last digit of its MAC address.
const smallVM = `
apiVersion: kubevirt.io/v1
kind: VirtualMachine
metadata: { name: %[1]s }
spec:
  runStrategy: Always
  template:
    metadata: { labels: { set: %[2]s } }
    spec:
      networks: [{ name: lan, multus: { networkName: %[1]s } }]
      domain:
        memory: { guest: 256Mi }
        devices: { interfaces: [{ name: lan, bridge: {}, macAddress: "02:00:00:00:20:0%[3]d" }] }
      volumes: [{ name: system, containerDisk: { image: "quay.io/containerdisks/fedora:latest" } }]
---`

// reservation gives the first MAC address of smallVM an IP.
const reservation = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: { name: vms }
spec: { hosts: [{ mac: "02:00:00:00:20:00", addresses: [%s] }] }
---`

// measureRestarts installs KubeVirt, and restarts two VMs.
func (b bed) measureRestarts(ctx context.Context, n network) {
	GinkgoHelper()
	Expect(b.InstallKubeVirt(ctx)).To(Succeed())
	Expect(b.AwaitKubeVirt(ctx)).To(Succeed())
	const number = 60
	p := pair{bed: b, network: n, set: "vm", ips: n.pickIPs(number), minTTL: guestTTL}
	b.apply(ctx, fmt.Sprintf(reservation, p.ips[0]), n.define(p.set, number, number))
	b.apply(ctx, fmt.Sprintf(smallVM, "vm-allod", p.set, 0), fmt.Sprintf(smallVM, "vm-whereabouts", p.set, 1))
	p.awaitReplaced(ctx, nil)
	p.measureOutages(ctx, "a VM's restart", "printf 'vm-%s\n' allod whereabouts | xargs -P 2 -n 1 virtctl restart")
}
