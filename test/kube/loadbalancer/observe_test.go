// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"crypto/rand"
	"encoding/json"
	"net/netip"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// followServices feeds the ledger until the cluster ends.
func (c *cluster) followServices() {
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(c.core.CoreV1().RESTClient(), "services", "", fields.Everything()),
		ObjectType:    &corev1.Service{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { c.ledger.saw(o.(*corev1.Service)) },
			UpdateFunc: func(_, o any) { c.ledger.saw(o.(*corev1.Service)) },
			DeleteFunc: func(o any) {
				if missed, ok := o.(cache.DeletedFinalStateUnknown); ok {
					o = missed.Obj
				}
				c.ledger.deleted(o.(*corev1.Service).UID)
			},
		},
	})
	informer.RunWithContext(c.ctx)
}

// catchUp returns when the ledger has all earlier changes of Services.
func (c *cluster) catchUp() {
	GinkgoHelper()
	mark := rand.Text()
	c.marker.change(annotated("mark", mark))
	fixture.Await(GinkgoT(), "the ledger has caught up", func() bool { return c.ledger.latest(c.marker.uid).Annotations["mark"] == mark }, nil)
}

// await replaces ended replicas until check returns nil. Each kill renews the patience.
func (c *cluster) await(check func() error) {
	GinkgoHelper()
	const mostKills = 300
	for kills, end := 0, time.Now().Add(fixture.Patience); ; {
		if c.revive() {
			kills, end = kills+1, time.Now().Add(fixture.Patience)
		}
		began := time.Now()
		err := check()
		Expect(c.ledger.takeFaults()).To(Succeed())
		if err == nil {
			return
		}
		if began.After(end) || kills > mostKills {
			Fail(err.Error())
		}
		<-time.After(20*time.Millisecond + 2*time.Since(began)) // a costly check must leave CPU for the leader
	}
}

// awaitPass returns when a whole pass has begun and ended. Specs call it before they expect that
// nothing has changed. The second answer to the probe shows that the pass of the first has ended.
func (c *cluster) awaitPass() {
	GinkgoHelper()
	for range 2 {
		name := "missing-" + strings.ToLower(rand.Text())
		c.probe.change(fromPool(name))
		c.await(func() error {
			return InterceptGomegaFailure(func() { Expect(condition(c.ledger.latest(c.probe.uid)).Message).To(ContainSubstring(name)) })
		})
	}
}

// settle waits until slots and intents have exactly the addresses that the Services show.
func (c *cluster) settle() {
	GinkgoHelper()
	c.catchUp()
	c.await(func() error { return c.ledger.judgeRest(c.slots(), c.intents()) })
}

// specsOf lists a kind of Allod without the product's types.
func specsOf[T any](c *cluster, resource string) []struct{ Spec T } {
	var list struct{ Items []struct{ Spec T } }
	request := c.core.CoreV1().RESTClient().Get().AbsPath("/apis/ipam.allod.io/v1alpha1", resource).SetHeader("Accept", "application/json")
	Expect(json.Unmarshal(suite.Must(request.DoRaw(c.ctx)), &list)).To(Succeed())
	return list.Items
}

// slots returns the handle of each allocated address.
func (c *cluster) slots() map[string]string {
	type block struct {
		CIDR  netip.Prefix
		Slots []string // "ordinal state handle …"
	}
	handles := map[string]string{}
	for _, b := range specsOf[block](c, "ipamblocks") {
		for _, line := range b.Spec.Slots {
			if words := strings.Fields(line); words[1] == fixture.Allocated {
				addr := b.Spec.CIDR.Addr()
				for range suite.Must(strconv.Atoi(words[0])) {
					addr = addr.Next()
				}
				handles[addr.String()] = words[2]
			}
		}
	}
	return handles
}

// intents returns the addresses of each IPAMHandle.
func (c *cluster) intents() map[string][]string {
	type intent struct {
		Handle    string
		Addresses []string
	}
	addrs := map[string][]string{}
	for _, i := range specsOf[intent](c, "ipamhandles") {
		addrs[i.Spec.Handle] = i.Spec.Addresses
	}
	return addrs
}
