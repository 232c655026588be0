// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

var _ = Describe("The policy for the endpoints of VMs", Ordered, ContinueOnFailure, func() {
	type (
		endpoints  = []discoveryv1.Endpoint
		conditions = discoveryv1.EndpointConditions
	)
	const controller = "endpointslice-controller.k8s.io"
	var (
		ready     = conditions{Ready: new(true), Serving: new(true), Terminating: new(false)}
		notReady  = conditions{Ready: new(false), Serving: new(false), Terminating: new(false)}
		published = conditions{Ready: new(true), Serving: new(false), Terminating: new(false)} // by publishNotReadyAddresses
		draining  = conditions{Ready: new(false), Serving: new(true), Terminating: new(true)}
		stopped   = conditions{Ready: new(false), Serving: new(false), Terminating: new(true)}
		server    *apiserver.Server
	)
	launcherOn := func(node string, c conditions) discoveryv1.Endpoint {
		return discoveryv1.Endpoint{
			Addresses: []string{"fd00:64::1"}, Conditions: c, NodeName: &node, Hostname: new("db"),
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "virt-launcher-db-" + node},
		}
	}
	withIP := func(ip string, e discoveryv1.Endpoint) discoveryv1.Endpoint {
		e.Addresses = []string{ip}
		return e
	}
	withHints := func(e discoveryv1.Endpoint) discoveryv1.Endpoint {
		e.Zone = new("zone-" + *e.NodeName)
		e.Hints = &discoveryv1.EndpointHints{ForZones: []discoveryv1.ForZone{{Name: *e.Zone}}}
		return e
	}
	ordinaryPod := func(e discoveryv1.Endpoint) discoveryv1.Endpoint {
		e.TargetRef.Name = "web-" + *e.NodeName
		return e
	}
	create := func(ctx context.Context, manager string, written endpoints) *discoveryv1.EndpointSlice {
		return suite.Must(server.Core().DiscoveryV1().EndpointSlices("default").Create(ctx, &discoveryv1.EndpointSlice{
			ObjectMeta:  metav1.ObjectMeta{GenerateName: "db-", Labels: map[string]string{discoveryv1.LabelManagedBy: manager}},
			AddressType: discoveryv1.AddressTypeIPv6, Endpoints: written,
		}, metav1.CreateOptions{}))
	}
	// expectStates checks that each entry is stored with the state of the written entry whose index is in from.
	expectStates := func(ctx SpecContext, written endpoints, from []int) {
		var want endpoints
		for i, own := range written {
			e := written[from[i]]
			e.Addresses, e.TargetRef = own.Addresses, own.TargetRef
			want = append(want, e)
		}
		stored := create(ctx, controller, written)
		Expect(stored.Endpoints).To(BeComparableTo(want))

		// The controller writes its own view at each sync. Only a new generation would make it sync again.
		for _, again := range []endpoints{written, want} {
			stored.Endpoints = again
			stored = suite.Must(server.Core().DiscoveryV1().EndpointSlices("default").Update(ctx, stored, metav1.UpdateOptions{}))
			Expect(stored.Generation).To(BeEquivalentTo(1))
		}
	}

	BeforeAll(func(ctx SpecContext) {
		const group = "admissionregistration.k8s.io"
		server = suite.Must(apiserver.Start(ctx, GinkgoT().TempDir(), "--feature-gates=MutatingAdmissionPolicy=true", "--runtime-config="+group+"/v1beta1=true"))
		DeferCleanup(server.Stop)
		manifest := suite.Must(os.ReadFile(filepath.Join(suite.Must(fixture.ModuleRoot(ctx)), "manifests", "vm-endpoints.yaml")))
		stable := suite.Must(server.Core().Discovery().ServerResourcesForGroupVersion(group + "/v1")).APIResources
		if !slices.ContainsFunc(stable, func(r metav1.APIResource) bool { return r.Kind == "MutatingAdmissionPolicy" }) {
			manifest = bytes.ReplaceAll(manifest, []byte(group+"/v1\n"), []byte(group+"/v1beta1\n"))
		}
		Expect(server.Apply(ctx, manifest)).To(Succeed())
		Eventually(ctx, func() (conditions, error) {
			stored, err := server.Core().DiscoveryV1().EndpointSlices("default").Create(ctx, &discoveryv1.EndpointSlice{
				ObjectMeta:  metav1.ObjectMeta{Name: "first", Labels: map[string]string{discoveryv1.LabelManagedBy: controller}},
				AddressType: discoveryv1.AddressTypeIPv6, Endpoints: endpoints{launcherOn("a", ready), launcherOn("b", notReady)},
			}, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			if err != nil {
				return conditions{}, err
			}
			return stored.Endpoints[1].Conditions, nil
		}).WithTimeout(fixture.Patience).WithPolling(100 * time.Millisecond).Should(Equal(ready))
	})

	DescribeTable("gives launchers with one IP the state of the one that serves", expectStates,
		Entry("while the target starts", endpoints{launcherOn("a", ready), launcherOn("b", notReady)}, []int{0, 0}),
		Entry("after the migration", endpoints{launcherOn("a", notReady), launcherOn("b", ready)}, []int{1, 1}),
		Entry("after two migrations", endpoints{launcherOn("a", notReady), launcherOn("b", ready), launcherOn("c", notReady)}, []int{1, 1, 1}),
		Entry("after a cancellation", endpoints{launcherOn("a", ready), launcherOn("b", stopped)}, []int{0, 0}),
		Entry("while the source terminates", endpoints{launcherOn("a", draining), launcherOn("b", notReady)}, []int{0, 0}),
		Entry("and prefers a ready one", endpoints{launcherOn("a", ready), launcherOn("b", draining)}, []int{0, 0}),
		Entry("with publishNotReadyAddresses", endpoints{launcherOn("a", published), launcherOn("b", ready)}, []int{1, 1}),
		Entry("with absent conditions", endpoints{launcherOn("a", conditions{}), launcherOn("b", conditions{Ready: new(false)})}, []int{0, 0}),
		Entry("with its zone and hints", endpoints{withHints(launcherOn("a", ready)), launcherOn("b", notReady), withHints(launcherOn("c", notReady))}, []int{0, 0, 0}),
		Entry("without a zone that it lacks", endpoints{launcherOn("a", ready), withHints(launcherOn("b", notReady))}, []int{0, 0}),
	)

	DescribeTable("changes nothing", expectStates,
		Entry("for a VM that is not ready", endpoints{launcherOn("a", notReady), launcherOn("b", stopped)}, []int{0, 1}),
		Entry("while both launchers are ready", endpoints{launcherOn("a", ready), launcherOn("b", ready)}, []int{0, 1}),
		Entry("for different IPs", endpoints{launcherOn("a", ready), withIP("fd00:64::2", withHints(launcherOn("b", draining)))}, []int{0, 1}),
		Entry("for other pods", endpoints{ordinaryPod(launcherOn("a", ready)), launcherOn("b", notReady), ordinaryPod(launcherOn("c", notReady))}, []int{0, 1, 2}),
		Entry("in an empty slice", endpoints(nil), []int{}),
	)

	// A step is what the controller writes, and the conditions that are then stored.
	type step struct {
		written endpoints
		want    []conditions
	}
	fallback := draining
	migrating := step{endpoints{launcherOn("a", ready), launcherOn("b", notReady)}, []conditions{ready, ready}}
	between := step{endpoints{launcherOn("a", notReady), launcherOn("b", notReady)}, []conditions{fallback, fallback}}
	withoutSource := step{endpoints{launcherOn("b", notReady)}, []conditions{fallback}}
	arrived := step{endpoints{launcherOn("b", ready)}, []conditions{ready}}
	paused := step{endpoints{launcherOn("b", notReady)}, []conditions{notReady}}

	DescribeTable("bridges the time in which neither launcher is ready", func(ctx SpecContext, steps ...step) {
		stored := create(ctx, controller, nil)
		for i, s := range steps {
			stored.Endpoints = s.written
			stored = suite.Must(server.Core().DiscoveryV1().EndpointSlices("default").Update(ctx, stored, metav1.UpdateOptions{}))
			var got []conditions
			for _, e := range stored.Endpoints {
				got = append(got, e.Conditions)
			}
			Expect(got).To(BeComparableTo(s.want), "step %d", i)
		}
	},
		Entry("until the target is ready", migrating, between, between, withoutSource, withoutSource, arrived, paused),
		Entry("if the source ends at once", migrating, withoutSource, arrived),
		Entry("until the VM stops", migrating, between, step{endpoints{launcherOn("b", stopped)}, []conditions{stopped}}),
		Entry("until the migration is aborted", migrating, between, between,
			step{endpoints{launcherOn("a", notReady), launcherOn("b", stopped)}, []conditions{notReady, stopped}}),
		Entry("until the target is gone", migrating, between, step{endpoints{launcherOn("a", notReady)}, []conditions{notReady}}),
		Entry("but not for a VM that was not ready", step{between.written, []conditions{notReady, notReady}}, paused),
		Entry("nor for a VM that is paused without a migration", arrived, paused, paused),
		Entry("nor after a cancellation", migrating, step{endpoints{launcherOn("a", notReady), launcherOn("b", stopped)}, []conditions{notReady, stopped}}),
		Entry("nor for another VM", migrating, step{
			endpoints{launcherOn("b", notReady), withIP("fd00:64::2", launcherOn("c", notReady))}, []conditions{fallback, notReady},
		}),
	)

	It("leaves the slices of other controllers alone", func(ctx SpecContext) {
		written := endpoints{launcherOn("a", ready), launcherOn("b", notReady)}
		Expect(create(ctx, "mesh.example.com", written).Endpoints).To(Equal(written))
	})

	DescribeTable("stays within the cost limit", func(ctx SpecContext, vms, migrating int) {
		var written endpoints
		var from []int
		for i := range vms + migrating {
			e := withHints(launcherOn("a", ready))
			if i >= vms {
				e = launcherOn("b", notReady)
			}
			written = append(written, withIP(fmt.Sprintf("fd00:1111:2222:3333:4444:5555:6666:%x", 0x1000+i%vms), e))
			from = append(from, i%vms)
		}
		expectStates(ctx, written, from)
	},
		Entry("in a slice of the default size", 50, 50),
		Entry("in a slice of the largest size", 500, 500),
	)
})
