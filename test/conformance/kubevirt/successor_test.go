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

const inheritedIP = "192.168.10.24"

// The argument of the format is the MAC address.
const inheritance = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: { name: inheritance }
spec:
  hosts: [{ mac: %q, addresses: [` + inheritedIP + `] }]
`

// createHeir creates a VM with a MAC address of its own, and moves the reservation to it.
func (s *site) createHeir(ctx context.Context, generation int) *vm {
	GinkgoHelper()
	name, mac := fmt.Sprint("heir-", generation), fmt.Sprintf("02:00:00:00:24:%02d", generation)
	s.apply(ctx, fmt.Sprintf(inheritance, mac))
	s.createLikeTutorial(ctx, name, mac)
	return &vm{site: s, name: name, ip: netip.MustParseAddr(inheritedIP), client: s.Router.Netns}
}

// queryFailedADDs returns the command line that prints the message of each failed sandbox of the VM.
func (v *vm) queryFailedADDs() string {
	const template = `{{range .items}}{{printf "%s %q\n" .involvedObject.name .message}}{{end}}`
	return "kubectl -n shop get events --field-selector reason=FailedCreatePodSandBox -o 'go-template=" + template + "' | sed -n /^virt-launcher-" + v.name + "-/p"
}

// replaceVMs passes one reserved IP from VM to VM, as one commit does each time.
func (s *site) replaceVMs(ctx context.Context) {
	GinkgoHelper()
	first := s.createHeir(ctx, 1)
	first.expectRunning(ctx)

	s.run(ctx, "kubectl -n shop delete --wait=false vm "+first.name)
	second := s.createHeir(ctx, 2)
	second.expectRunning(ctx)
	for failure := range strings.Lines(suite.Must(s.read(ctx, second.queryFailedADDs()))) {
		Expect(failure).To(ContainSubstring("that pod is being deleted"), "an ADD has failed after the old pod's end")
	}

	By("deleting a launcher by force, while its kubelet cannot stop it")
	second.moveTo(ctx, s.Nodes[1])
	s.stopAlarms()
	hung := s.Nodes[1]
	s.run(ctx, "kubectl cordon "+hung.Station.Name)
	suite.Must(hung.Run(ctx, "systemctl stop kubelet"))
	s.run(ctx, "kubectl -n shop delete --wait=false vm "+second.name,
		"kubectl -n shop delete pod --force --grace-period=0 -l vm.kubevirt.io/name="+second.name,
		"kubectl -n shop wait --for delete --timeout 5m vm/"+second.name)
	third := s.createHeir(ctx, 3)
	s.await(ctx, third.queryFailedADDs(), ContainSubstring("virt-launcher-"+second.name))
	Expect(s.run(ctx, "kubectl allod who-has "+inheritedIP)).To(ContainSubstring("shop/"+second.name+" "), "breaks INV-1")

	suite.Must(hung.Run(ctx, "systemctl start kubelet"))
	s.run(ctx, "kubectl wait --for condition=Ready --timeout 5m node/"+hung.Station.Name, "kubectl uncordon "+hung.Station.Name)
	third.expectRunning(ctx)
	third.delete(ctx)
	s.run(ctx, "kubectl delete ipreservation inheritance")
	Expect(s.AwaitKubeVirt(ctx)).To(Succeed())
}
