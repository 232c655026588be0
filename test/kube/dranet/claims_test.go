// SPDX-License-Identifier: Apache-2.0

//go:build integration

package dranet

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

var exhaustive = flag.Bool("exhaustive", false, "use 10,000 claims, and kill the agents 50 times")

func TestDRANET(t *testing.T) { suite.Run(t, "dranet") }

const (
	leakGracePeriod = 2 * time.Second
	clientsPerNode  = 4
	// podsPerClient is the number of pods that a client keeps, so that a duplicate finds its victim alive.
	podsPerClient = 5
	deviceName    = "lan0"
)

var subnet = netip.MustParsePrefix("10.141.7.0/24")

func socketOf(node *lab.Node) string { return filepath.Join(node.Dir(), "dranet.sock") }

// churn is a cluster in which pods with claims come and go.
type churn struct {
	*lab.Lab
	ledger fixture.Ledger

	repeated, dropped, failed atomic.Int64 // preparations that failed; releases that were not sent, or that failed
}

// device is the prepared device of a pod.
type device struct {
	owner   fixture.Sandbox // for the ledger
	release request
}

// prepareDevice repeats the preparation until it succeeds, as the kubelet does.
func (c *churn) prepareDevice(ctx context.Context, via *client, pod *corev1.Pod) (device, error) {
	claim := newClaim(pod, deviceName, "allod.io/lan")
	var got answer
	err := fixture.Retry(ctx, func(context.Context) (err error) {
		if got, err = via.sendRequest(request{Device: deviceName, Claim: claim}); err != nil || got.Error == "" {
			return err
		}
		c.repeated.Add(1)
		return errors.New(got.Error)
	})
	if err != nil {
		return device{}, fmt.Errorf("prepare the claim of %s: %w", pod.Name, err)
	}
	if len(got.Addresses) != 1 {
		return device{}, fmt.Errorf("%s has the addresses %v, want one", pod.Name, got.Addresses)
	}
	address, err := netip.ParsePrefix(got.Addresses[0])
	if err != nil || address.Masked() != subnet {
		return device{}, fmt.Errorf("%s has the address %s, want one of %s with that mask", pod.Name, got.Addresses[0], subnet)
	}
	// The release names no device, because DRANET does not find a link that is inside a pod.
	d := device{fixture.Sandbox{Pod: pod.Name, ContainerID: pod.Name, IfName: deviceName}, request{Claim: claim, Release: got.Config}}
	c.ledger.Added(d.owner, address.Addr())
	return d, nil
}

// endPod deletes a pod. Like DRANET, it never repeats a release.
func (c *churn) endPod(ctx context.Context, via *client, d device, dropRelease bool) error {
	c.ledger.Ends(d.owner)
	if dropRelease {
		c.dropped.Add(1)
	} else if got, err := via.sendRequest(d.release); err != nil {
		return err
	} else if got.Error != "" {
		c.failed.Add(1)
	}
	return c.Server.DeletePod(ctx, lab.Namespace, d.owner.Pod)
}

// runPods starts a pod for each number that it receives, and ends them all. It drops every tenth release.
func (c *churn) runPods(ctx context.Context, via *client, numbers <-chan int) error {
	type running struct {
		device
		number int
	}
	var pods []running
	endAllBut := func(keep int) error {
		for ; len(pods) > keep; pods = pods[1:] {
			if err := c.endPod(ctx, via, pods[0].device, pods[0].number%10 == 0); err != nil {
				return err
			}
		}
		return nil
	}
	for number := range numbers {
		pod, err := c.Server.CreatePod(ctx, apiserver.Pod(via.node.Name, metav1.ObjectMeta{Name: fmt.Sprint("job-", number)}))
		if err != nil {
			return err
		}
		d, err := c.prepareDevice(ctx, via, pod)
		if err != nil {
			return err
		}
		pods = append(pods, running{d, number})
		if err := endAllBut(podsPerClient); err != nil {
			return err
		}
	}
	return endAllBut(0)
}

// judgeStore compares the addresses of devices in the store with the ledger.
func (c *churn) judgeStore(ctx context.Context) (fixture.Faults, error) {
	stored, err := c.Operator.Allocations(ctx)
	stored = slices.DeleteFunc(stored, func(h fixture.Allocation) bool { return !subnet.Contains(h.Address) })
	for i, h := range stored {
		if h.Type == string(block.DRA) {
			stored[i].ContainerID = h.Pod // a device belongs to no sandbox
		}
	}
	return c.ledger.Judge(stored), err
}

// awaitNoLeaks waits for the collector. The other faults must not occur even for a moment.
func (c *churn) awaitNoLeaks(ctx context.Context) (faults fixture.Faults) {
	GinkgoHelper()
	Eventually(func() []string {
		faults = suite.Must(c.judgeStore(ctx))
		Expect(slices.Concat(faults.Duplicates, faults.LiveFrees)).To(BeEmpty())
		return faults.Leaks
	}, fixture.Patience, 250*time.Millisecond).Should(BeEmpty())
	return faults
}

var _ = It("Claims through a /24 get no address twice and leave none, although agents are killed and releases are lost", func(ctx SpecContext) {
	claims, kills := 300, 2
	if *exhaustive {
		claims, kills = 10_000, 50
	}
	programs, remove, err := fixture.FindPrograms(ctx, "test-dranet-client", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	c := &churn{Lab: suite.Must(lab.Start(ctx, lab.Options{Programs: programs, Families: []fixture.Family{fixture.IPv4}}))}
	DeferCleanup(c.Close)
	DeferCleanup(func(ctx SpecContext) {
		if CurrentSpecReport().Failed() {
			GinkgoWriter.Println(c.Describe(ctx))
		}
	})
	Expect(c.Operator.Apply(ctx, lab.Configuration("leakGracePeriod: "+leakGracePeriod.String())+
		lab.Pool("pods", "10.141.8.0/24", "")+lab.Pool("lan", subnet.String(), "assignmentMode: Manual"))).To(Succeed())
	restartAgent := func(node *lab.Node) error { return node.StartAgent(ctx, "--dranet-socket", socketOf(node)) }

	By("starting a resident on each node, which outlives the grace period and reports only its pod IP")
	var clients []*client
	residents := map[*client]device{}
	for _, name := range []string{"node-a", "node-b"} {
		node := suite.Must(c.AddNode(ctx, name))
		Expect(restartAgent(node)).To(Succeed())
		for range clientsPerNode {
			clients = append(clients, startClient(node))
		}
		via := clients[len(clients)-1]
		pod := suite.Must(node.NewPod(ctx, metav1.ObjectMeta{Name: "resident-" + name}))
		residents[via] = suite.Must(c.prepareDevice(ctx, via, suite.Must(c.Core.CoreV1().Pods(lab.Namespace).Get(ctx, pod.Name, metav1.GetOptions{}))))
		Expect(pod.Add(ctx)).To(Succeed())
		Expect(pod.PublishIPs(ctx)).To(Succeed())
	}

	By("running the pods, and killing the agents in turn")
	began := time.Now()
	numbers, victims := make(chan int), make(chan *lab.Node, kills)
	group, running := errgroup.WithContext(ctx)
	for _, via := range clients {
		group.Go(func() error { return c.runPods(running, via, numbers) })
	}
	group.Go(func() error {
		for node := range victims {
			if err := restartAgent(node); err != nil {
				return err
			}
		}
		return nil
	})
	for number, between := 0, claims/kills; number < claims && running.Err() == nil; number++ {
		if number%between == between/2 {
			victims <- c.Nodes[number/between%len(c.Nodes)]
		}
		select {
		case numbers <- number:
		case <-running.Done():
		}
	}
	close(numbers)
	close(victims)
	Expect(group.Wait()).To(Succeed())
	ended := time.Now()

	By("waiting for the collector, which must leave the residents' addresses")
	c.awaitNoLeaks(ctx)
	collected := time.Since(ended)
	Expect(c.ledger.Held()).To(HaveLen(len(residents)))

	By("releasing the residents' addresses while their pods exist, so that the collector cannot help")
	for via, d := range residents {
		c.ledger.Ends(d.owner)
		Expect(via.sendRequest(d.release)).To(HaveField("Error", BeEmpty()))
	}
	faults := c.awaitNoLeaks(ctx)
	Expect(c.Operator.Must(ctx, "", "check")).Error().To(Succeed())
	AddReportEntry("figures", fmt.Sprintf("%d claims in %s, %d kills, %d repeated preparations, %d dropped and %d failed releases; %s after another %s",
		claims, ended.Sub(began).Round(time.Second), kills, c.repeated.Load(), c.dropped.Load(), c.failed.Load(), faults, collected.Round(time.Second)))
})
