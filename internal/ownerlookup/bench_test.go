// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	goruntime "runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
)

// realistic returns pod i of a large cluster. The pods are dual-stack, with names as a Deployment
// gives them. Every tenth has a second interface, and each node has a static pod.
func realistic(random *rand.Rand, i int) *corev1.Pod {
	u := uid{6: 0x40, 8: 0x80}
	for _, at := range []int{0, 1, 2, 3, 4, 5, 7, 9, 10, 11, 12, 13, 14, 15} {
		u[at] = byte(random.Uint32())
	}
	v4 := netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}).String()
	v6 := fmt.Sprintf("2001:db8:1:%x::%x", i>>6, i&63)
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: fmt.Sprintf("team-%03d-staging", i%997), Name: fmt.Sprintf("checkout-api-%08x-%05x", random.Uint32(), i), UID: types.UID(u.String()),
			Annotations: map[string]string{"kubectl.kubernetes.io/last-applied-configuration": strings.Repeat("x", 4<<10)},
		},
		Spec:   corev1.PodSpec{NodeName: fmt.Sprintf("ip-10-0-%d-%d.eu-central-1.compute.internal", i/110/256, i/110%256)},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: v4}, {IP: v6}}},
	}
	switch {
	case i%10 == 0:
		p.Annotations[multus.StatusKey] = fmt.Sprintf(`[{"name":"k8s-pod-network","ips":[%q,%q],"default":true},{"name":"storage","interface":"net1","ips":["192.168.%d.%d"]}]`, v4, v6, i>>8&255, i&255)
	case i%110 == 1:
		mirrors(fmt.Sprintf("%032x", i))(p)
	}
	return p
}

// cached returns a Cache of n realistic pods, read page by page. It calls see with each pod.
func cached(t testing.TB, n int, see func(i int, p *corev1.Pod)) *Cache {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	api, err := newServer(&rest.Config{})
	if err != nil {
		t.Fatal(err)
	}
	f := newCache(api, &cache.ListWatch{ListWithContextFunc: func(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
		page := &corev1.PodList{}
		i, _ := strconv.Atoi(o.Continue)
		for ; i < n && len(page.Items) < int(o.Limit); i++ {
			p := realistic(random, i)
			see(i, p)
			page.Items = append(page.Items, *p)
		}
		if i < n {
			page.Continue = strconv.Itoa(i)
		}
		return page, nil
	}}, slog.New(slog.DiscardHandler))
	if err := f.pods.Fill(t.Context(), func(int) {}); err != nil {
		t.Fatal(err)
	}
	return f
}

// heap returns the number of bytes in use.
func heap() uint64 {
	goruntime.GC()
	goruntime.GC() // frees the objects that the first run finalized
	var m goruntime.MemStats
	goruntime.ReadMemStats(&m)
	return m.HeapAlloc
}

// bytesPerPod returns the memory that a Cache takes for each of n pods.
func bytesPerPod(t testing.TB, n int) float64 {
	t.Helper()
	before := heap()
	f := cached(t, n, func(int, *corev1.Pod) {})
	after := heap()
	goruntime.KeepAlive(f)
	return float64(after-before) / float64(n)
}

// Case E9: a Cache keeps a small part of each pod, and no reference to the rest.
func TestMemory(t *testing.T) {
	const budget = 400
	if got := bytesPerPod(t, 20_000); got > budget {
		t.Errorf("%.0f bytes a pod; the budget is %d", got, budget)
	}
}

func BenchmarkPods(b *testing.B) {
	for b.Loop() {
		b.ReportMetric(bytesPerPod(b, 150_000), "B/pod")
	}
}

// A pass calls Owners for each block. The pods come in random order here, so that none of them is
// in the processor's caches.
func BenchmarkOwner(b *testing.B) {
	holders := make([]owner.Holder, 150_000)
	f := cached(b, len(holders), func(i int, p *corev1.Pod) {
		holders[i] = owner.Holder{
			Type: block.Workload, Addr: netip.MustParseAddr(p.Status.PodIPs[i%2].IP),
			Owner: block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: string(p.UID)},
		}
	})
	rand.Shuffle(len(holders), func(i, j int) { holders[i], holders[j] = holders[j], holders[i] })
	for i, h := range holders { // a pass has just read the holders, so their texts are close together in memory
		holders[i].Namespace, holders[i].Pod, holders[i].PodUID = strings.Clone(h.Namespace), strings.Clone(h.Pod), strings.Clone(h.PodUID)
	}
	b.ReportAllocs()
	for b.Loop() {
		for block := range slices.Chunk(holders, 32) {
			for i, is := range f.Owners(block...) {
				if is != owner.Present {
					b.Fatalf("%+v is %v", block[i], is)
				}
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(holders)), "ns/owner")
}
