// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

const importPage = "vm-import.md"

// oldLAN is the network of the page before it gains Allod.
const oldLAN = `
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: old-lan, namespace: shop }
spec:
  config: '{ "cniVersion": "1.0.0", "name": "old-lan", "type": "bridge", "bridge": "br0", "ipam": {} }'
`

// existingVM knows nothing of Allod or of DNS. The arguments of the format are its name, its network and its MAC address.
const existingVM = `
apiVersion: kubevirt.io/v1
kind: VirtualMachine
metadata: { name: %s, namespace: shop }
spec:
  runStrategy: Always
  template:
    spec:
      networks: [{ name: lan, multus: { networkName: %s } }]
      domain:
        memory: { guest: 256Mi }
        devices: { interfaces: [{ name: lan, bridge: {}, macAddress: %q }] }
      volumes: [{ name: system, containerDisk: { image: "quay.io/containerdisks/fedora:latest" } }]
`

// lanDNS makes the LAN's DHCP server name the DNS servers of the manual.
const lanDNS = "dhcp-option=option:dns-server,192.168.10.2,192.168.10.3\n"

// startWithoutAllod starts VMs that get their IPs from the LAN's DHCP server, and report them by the guest agent.
func (s *site) startWithoutAllod(ctx context.Context, names ...string) (vms []*vm) {
	GinkgoHelper()
	s.apply(ctx, oldLAN)
	leases := lanDNS
	var manifests []string
	for i, name := range names {
		v := &vm{site: s, name: name, ip: netip.AddrFrom4([4]byte{192, 168, 10, byte(211 + i)}), client: s.Router.Netns}
		mac := fmt.Sprintf("52:54:00:00:11:%02d", i)
		leases += fmt.Sprintf("dhcp-host=%s,%s\n", mac, v.ip)
		vms, manifests = append(vms, v), append(manifests, fmt.Sprintf(existingVM, name, "old-lan", mac))
	}
	s.startDHCPServer(ctx, leases)
	s.apply(ctx, strings.Join(manifests, "---"))
	for _, v := range vms {
		s.await(ctx, v.queryInstance("{.status.phase}"), Equal("Running"))
		Expect(v.run(ctx, "qemu-ga --daemonize --path /dev/vport* --statedir /tmp --pidfile /tmp/agent.pid </dev/null >/dev/null 2>&1; echo $?")).To(Equal("0"))
	}
	for _, v := range vms {
		s.await(ctx, v.queryInstance("{.status.interfaces[*].ipAddresses}"), ContainSubstring(v.ip.String()))
	}
	return vms
}

// followImportUntilMove runs the steps 1 to 4 of the page, for both kinds of VMs.
func (s *site) followImportUntilMove(ctx context.Context) {
	GinkgoHelper()
	readBlock := func(heading, language string) string {
		return suite.ManualBlock(s.readSection(importPage, heading), language)
	}
	Expect(s.Save("vms.csv", readBlock("VMs on another hypervisor", "csv"))).To(Succeed())
	s.followPage(ctx, importPage, "VMs on another hypervisor")
	s.run(ctx, readBlock("VMs that already run in KubeVirt", "sh"))
	s.followPage(ctx, importPage, "2. Apply the MAC reservations")
	Expect(s.run(ctx, "kubectl allod apply -f running.yaml")).To(And(HaveSuffix("ipreservation/running created"), Not(ContainSubstring("warning"))))
	s.startDHCPServer(ctx, lanDNS+s.run(ctx, readBlock("3. Tell the LAN's DHCP server", "sh")))

	const stepDNS = "Without Helm" // test/kube/kubevirt shows that the Helm value does the same
	policy := readBlock(stepDNS, "yaml")
	if !strings.Contains(s.run(ctx, "kubectl get --raw /apis/admissionregistration.k8s.io/v1"), "MutatingAdmissionPolicy") {
		policy = strings.ReplaceAll(policy, "k8s.io/v1\n", "k8s.io/v1beta1\n")
	}
	Expect(s.Save("vm-dns.yaml", policy)).To(Succeed())
	s.run(ctx, readBlock(stepDNS, "sh"))
	s.await(ctx, `kubectl -n shop run probe --image none --dry-run=server -o 'jsonpath={.spec.dnsPolicy}' --labels kubevirt.io=virt-launcher `+
		`--annotations 'k8s.v1.cni.cncf.io/networks=[{"name":"vm-lan","namespace":"shop"}]'`, Equal("None"))
}

// expectImported checks the guest of a VM that nobody has edited.
func (v *vm) expectImported(ctx context.Context) {
	GinkgoHelper()
	v.expectRunning(ctx)
	Expect(v.run(ctx, "resolvectl dns")).To(Equal("eth0: 192.168.10.2 192.168.10.3"))
	Expect(v.site.run(ctx, "kubectl -n shop get vm "+v.name+" -o jsonpath={.metadata.generation}")).To(Equal("1"))
}

// importVMs follows the page with three VMs from an export, and two that already run. Then it removes them.
func (s *site) importVMs(ctx context.Context) {
	GinkgoHelper()
	running := s.startWithoutAllod(ctx, "wiki", "mail")
	wiki, mail := running[0], running[1]
	expectWikiOpen, expectMailOpen := openConnection(ctx, wiki.client, wiki.ip), openConnection(ctx, mail.client, mail.ip)
	s.followImportUntilMove(ctx)

	wiki.expectMigration(ctx, func() { s.followPage(ctx, importPage, "Add Allod to the network of running VMs") })
	mail.migrate(ctx)
	expectWikiOpen()
	expectMailOpen()
	mail.expectImported(ctx)
	mail.delete(ctx)
	wiki.restart(ctx, func() { wiki.virtctl(ctx, "restart") })
	wiki.expectImported(ctx)
	wiki.delete(ctx)

	var imported []*vm
	for name, last := range map[string]byte{"erp": 31, "files": 32, "print": 73} {
		s.apply(ctx, fmt.Sprintf(existingVM, name, "vm-lan", fmt.Sprintf("00:50:56:aa:bb:%d", last)))
		imported = append(imported, &vm{site: s, name: name, ip: netip.AddrFrom4([4]byte{192, 168, 10, last}), client: s.Router.Netns})
	}
	for _, v := range imported {
		v.expectImported(ctx)
	}
	s.followPage(ctx, importPage, "Start VMs from another hypervisor")
	s.run(ctx, "kubectl -n shop delete --cascade=foreground --timeout 5m vm erp files print", "kubectl delete -f old-lan.yaml -f vm-dns.yaml -f imported.yaml -f running.yaml")
	s.startDHCPServer(ctx, suite.ManualBlock(s.readSection(tutorial, stepVM), "text"))
}
