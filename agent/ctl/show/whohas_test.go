// SPDX-License-Identifier: Apache-2.0

package show

import (
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// who-has gives the same answer as from the whole store. Unless the case is odd, it reads as many objects in a large
// cluster as in a small one.
func TestWhoHasReadsOnlyWhatItNeeds(t *testing.T) {
	small, large := clustertest.NewCluster(t, clustertest.Sizes[0]), clustertest.NewCluster(t, clustertest.Sizes[1])
	progress := output.NewProgress(io.Discard)
	whole, err := small.Cluster.Snapshot(t.Context(), progress)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name, address, shows string
		isOdd                bool
	}{
		{name: "ordinary", address: "10.64.20.2", shows: "OwnerExists"},
		{name: "free", address: "10.64.20.3", shows: "10.64.20.0/28"},
		{name: "in no block", address: "10.64.250.3", shows: "state: free"},
		{name: "of a node", address: "172.16.0.3", shows: "unmanaged"},
		{name: "borrowed", address: "10.64.200.1", shows: "borrower"},
		{name: "leaked", address: "10.64.200.3", shows: "OwnerGone"},
		{name: "of an earlier sandbox", address: "10.64.200.4", shows: "OwnerHasAnother"},
		{name: "in two blocks", address: "10.64.4.2", shows: "twin"},
		{name: "in a block of another size", address: "10.64.4.40", shows: "wide"},
		{name: "in no pool", address: "10.99.0.1", shows: "stray"},
		{name: "tunnel of a deleted node", address: "10.64.204.1", shows: "NodeHasPods"},
		{name: "in three spaces", address: "10.64.0.2", shows: "addressSpace: lost"},
		{name: "used without a record", address: "10.64.11.9", shows: "squatter"},
		{name: "sticky", address: "10.64.206.1", shows: "db-0"},
		{name: "of a Service", address: "192.0.2.1", shows: "front"},
		{name: "of a VM without its handle", address: "10.64.207.1", shows: "guest", isOdd: true},
		{name: "handle on two nodes", address: "10.65.0.1", shows: "SiblingIsInUse", isOdd: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			addrs := []netip.Addr{netip.MustParseAddr(tc.address)}
			answerFrom := func(server *clustertest.Server, s snapshot.Snapshot) string {
				list, err := findHolders(t.Context(), server.Cluster, s, addrs, problem.Agent)
				if err != nil {
					t.Fatal(err)
				}
				var text strings.Builder
				if err := output.YAML.Write(&text, list, nil); err != nil {
					t.Fatal(err)
				}
				return text.String()
			}
			ask := func(server *clustertest.Server) (answer string, objects int) {
				server.TakeSent()
				part, err := readAddresses(t.Context(), server.Cluster, addrs, progress)
				if err != nil {
					t.Fatal(err)
				}
				answer = answerFrom(server, part.Snapshot())
				return answer, server.TakeSent()
			}
			got, few := ask(small)
			if d := cmp.Diff(answerFrom(small, whole.AsOf(whole.At)), got); d != "" || !strings.Contains(got, tc.shows) {
				t.Errorf("want %q in %s(-whole store +part):\n%s", tc.shows, got, d)
			}
			if _, many := ask(large); many != few && !tc.isOdd {
				t.Errorf("it reads %d objects of the small cluster, and %d of the large one", few, many)
			}
		})
	}
}

func TestWhoHasNamesNodesAndServicesInItsFirstLine(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	nodes[0].Report.Status.Networks = []v1alpha1.NetworkReport{{Name: "vlan", Pools: []string{"of-another-space"}, LinkAddresses: []string{"10.64.9.2/16"}}}
	nodes[1].Report.Status.Networks = []v1alpha1.NetworkReport{{Name: "lan", Pools: []string{"v4"}, LinkAddresses: []string{"10.64.9.25/16"}}}
	s.PutNodes(nodes)
	s.PutPool("v4", func(spec *pool.Spec) {
		spec.VXLANMode, spec.AllowedUses = pool.Never, []pool.Use{pool.UseWorkload, pool.UseLoadBalancer}
	})
	s.Put(&corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "front"},
		Spec: corev1.ServiceSpec{ExternalIPs: []string{"10.64.9.030"}},
	})
	for address, want := range map[string]string{"10.64.9.25": "node n1", "10.64.9.2": "is free", "10.64.9.30": "shop/front"} {
		addrs := []netip.Addr{netip.MustParseAddr(address)}
		part, err := readAddresses(t.Context(), s.Cluster, addrs, output.NewProgress(io.Discard))
		if err != nil {
			t.Fatal(err)
		}
		list, err := findHolders(t.Context(), s.Cluster, part.Snapshot(), addrs, problem.Agent)
		var text strings.Builder
		list.WriteText(&text, output.DefaultWidth)
		if first, _, _ := strings.Cut(text.String(), "\n"); !strings.Contains(first, want) {
			t.Errorf("want %q first, got %s(%v)", want, &text, err)
		}
	}
}

func TestWhoHasTellsAFinishedPodFromADeletedOne(t *testing.T) {
	for _, isNodeReady := range []bool{true, false} {
		s, nodes := clustertest.NewHealthyCluster(t, 1)
		if !isNodeReady {
			nodes[0].Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
		}
		s.PutNodes(nodes)
		pod, err := s.Cluster.API.Core.Pods("shop").Get(t.Context(), "web-0", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		pod.APIVersion, pod.Kind, pod.Status.Phase = "v1", "Pod", corev1.PodSucceeded
		s.Put(pod)
		whole, err := s.Cluster.Snapshot(t.Context(), output.NewProgress(io.Discard))
		if err != nil {
			t.Fatal(err)
		}
		list, err := findHolders(t.Context(), s.Cluster, whole, []netip.Addr{netip.MustParseAddr("10.64.0.2")}, problem.Agent)
		if err != nil {
			t.Fatal(err)
		}
		if why := list.Addresses[0].Why; !strings.Contains(why, "has finished") || strings.Contains(why, "deleted") {
			t.Errorf("node is ready: %t: %s", isNodeReady, why)
		}
	}
}
