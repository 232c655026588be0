// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

var moves = flag.Int("moves", 20, "how often `make bench-moves` replaces a pod in each way")

const (
	burstPods   = 60
	burstRounds = 3
)

// whereaboutsNetwork has the arguments name and range. whereabouts has no static IPs, so a range of one stands for them.
const whereaboutsNetwork = `
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: %[1]s }
spec:
  config: '{ "cniVersion": "1.0.0", "name": "%[1]s", "type": "macvlan", "master": "eth1", "ipam": { "type": "whereabouts", "range": "%[2]s" } }'
---`

// slowServer takes two seconds to stop. Its arguments are kind, name, the label set, replicas, further fields, and annotations.
const slowServer = `
apiVersion: apps/v1
kind: %[1]s
metadata: { name: %[2]s, labels: { set: %[3]s } }
spec:
  replicas: %[4]d
  selector: { matchLabels: { app: %[2]s } }
  %[5]s
  template:
    metadata: { labels: { app: %[2]s, set: %[3]s }, annotations: { %[6]s } }
    spec:
      containers:
        - { name: c, image: busybox, imagePullPolicy: Never, command: [sh, -c, 'trap "sleep 2; exit" TERM; sleep 100000 & wait'] }
---`

// peers are the IPAM plugins. Each has one workload in a set, whose name is SET-PEER.
var peers = [2]string{"allod", "whereabouts"}

// moveBed is a cluster with the README's LAN, and with whereabouts.
type moveBed struct {
	kubeadmHost // the control plane
	router      *fixture.Netns
}

func (b moveBed) apply(ctx context.Context, manifests ...string) {
	GinkgoHelper()
	b.write("/var/lib/moves.yaml", strings.Join(manifests, ""))
	b.run(ctx, "kubectl apply -f /var/lib/moves.yaml")
}

// startPair starts a set of two workloads, whose IPs end with a number.
func (b moveBed) startPair(ctx context.Context, kind, set string, number int, fields, annotations string) (ips [2]netip.Addr) {
	GinkgoHelper()
	ips = [2]netip.Addr{netip.MustParseAddr(fmt.Sprint("192.168.10.", number)), netip.MustParseAddr(fmt.Sprint("192.168.11.", number))}
	b.apply(ctx, fmt.Sprintf(whereaboutsNetwork, set, fmt.Sprintf("%[1]s-%[1]s/24", ips[1])),
		fmt.Sprintf(slowServer, kind, set+"-allod", set, 1, fields, multusNetworks+": lan, ipam.allod.io/ipAddrs: "+ips[0].String()+annotations),
		fmt.Sprintf(slowServer, kind, set+"-whereabouts", set, 1, fields, multusNetworks+": "+set))
	b.awaitReplaced(ctx, set, nil)
	return ips
}

func (b moveBed) listPodUIDs(ctx context.Context, set string) []string {
	GinkgoHelper()
	return strings.Fields(b.run(ctx, "kubectl get pods -l set="+set+" -o jsonpath={.items[*].metadata.uid}"))
}

// awaitReplaced waits until the two pods of a set run, and none of the old ones is left.
func (b moveBed) awaitReplaced(ctx context.Context, set string, old []string) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		pods := strings.Fields(b.run(ctx, "kubectl get pods -l set="+set+` -o jsonpath='{range .items[*]}{.metadata.uid}={.status.phase} {end}'`))
		g.Expect(pods).To(HaveLen(len(peers)))
		for _, pod := range pods {
			uid, phase, _ := strings.Cut(pod, "=")
			g.Expect(old).NotTo(ContainElement(uid))
			g.Expect(phase).To(Equal("Running"))
		}
	}, patience, 2*time.Second).Should(Succeed())
}

// countFailedSandboxes returns the failures of the pods whose names have a prefix.
func (b moveBed) countFailedSandboxes(ctx context.Context, prefix string) (failed int) {
	GinkgoHelper()
	const events = `kubectl get events --field-selector reason=FailedCreatePodSandBox -o jsonpath='{range .items[*]}{.involvedObject.name}={.count} {end}'`
	for _, event := range strings.Fields(b.run(ctx, events)) {
		if pod, count, _ := strings.Cut(event, "="); strings.HasPrefix(pod, prefix) {
			failed += suite.Must(strconv.Atoi(count))
		}
	}
	return failed
}

// describeFailedSandboxes returns the Events of those failures.
func (b moveBed) describeFailedSandboxes(ctx context.Context, prefix string) string {
	GinkgoHelper()
	return b.run(ctx, "kubectl get events --field-selector reason=FailedCreatePodSandBox | grep pod/"+prefix+"; true")
}

// measureMoves lets a command line replace both pods of a set at once, and prints how long their IPs do not answer the router.
func (b moveBed) measureMoves(ctx context.Context, title, set string, ips [2]netip.Addr, line string) {
	GinkgoHelper()
	var outages [2][]time.Duration
	var failedBefore [2]int
	for i, peer := range peers {
		failedBefore[i] = b.countFailedSandboxes(ctx, set+"-"+peer)
	}
	for range *moves {
		var pingers [2]*suite.Pinger
		for i, ip := range ips {
			pingers[i] = suite.StartPinger(b.router, ip, 0)
			pingers[i].AwaitAnswers(ctx, 5, "before the move")
		}
		old := b.listPodUIDs(ctx, set)
		b.run(ctx, line)
		b.awaitReplaced(ctx, set, old)
		for i, p := range pingers {
			p.AwaitAnswers(ctx, 5, "after the move")
			p.Stop()
			outages[i] = append(outages[i], p.FindLongestGap())
		}
	}
	for i, peer := range peers {
		failed := b.countFailedSandboxes(ctx, set+"-"+peer) - failedBefore[i]
		fmt.Printf("%-12s %-12s outage: median %5.2f s, longest %5.2f s; %d failed sandboxes in %d moves\n",
			title, peer, median(outages[i]).Seconds(), slices.Max(outages[i]).Seconds(), failed, *moves)
		if peer == "allod" {
			Expect(failed).To(BeZero(), b.describeFailedSandboxes(ctx, set+"-"+peer))
		}
	}
}

// measureDrains drains the whole node of a set, so that each drain also ends the leading collector.
func (b moveBed) measureDrains(ctx context.Context, title, set string, ips [2]netip.Addr) {
	GinkgoHelper()
	drain := "node=$(kubectl get pods -l set=" + set + " -o jsonpath={.items[0].spec.nodeName}) && " +
		"kubectl drain $node --ignore-daemonsets --delete-emptydir-data && kubectl uncordon $node"
	b.run(ctx, drain) // From now on, both pods and the leader are on one node.
	b.awaitReplaced(ctx, set, nil)
	b.measureMoves(ctx, title, set, ips, drain)
}

// measureBursts prints the time from the creation of many pods until all are Running.
func (b moveBed) measureBursts(ctx context.Context) {
	GinkgoHelper()
	b.apply(ctx, fmt.Sprintf(whereaboutsNetwork, "burst", "192.168.11.100-192.168.11.199/24"),
		fmt.Sprintf(slowServer, "Deployment", "burst-allod", "burst", 0, "", multusNetworks+": lan"),
		fmt.Sprintf(slowServer, "Deployment", "burst-whereabouts", "burst", 0, "", multusNetworks+": burst"))
	var times [2][]time.Duration
	for range burstRounds {
		for i, peer := range peers {
			deployment, began := " deployment/burst-"+peer, time.Now()
			b.run(ctx, fmt.Sprint("kubectl scale --replicas ", burstPods, deployment),
				fmt.Sprint("kubectl wait --timeout 10m --for jsonpath={.status.readyReplicas}=", burstPods, deployment))
			times[i] = append(times[i], time.Since(began))
			b.run(ctx, "kubectl scale --replicas 0"+deployment)
			Eventually(ctx, b.listPodUIDs, patience, 2*time.Second).WithArguments("burst").Should(BeEmpty())
		}
	}
	for i, peer := range peers {
		fmt.Printf("%d pods      %-12s until all are Running: median %.1f s, longest %.1f s; %d failed sandboxes in %d rounds\n",
			burstPods, peer, median(times[i]).Seconds(), slices.Max(times[i]).Seconds(), b.countFailedSandboxes(ctx, "burst-"+peer), burstRounds)
		fmt.Println(b.describeFailedSandboxes(ctx, "burst-"+peer))
	}
}

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

// `make bench-moves` runs this. It only prints the times, and fails if a sandbox of Allod fails in a move.
var _ = Describe("The benchmark of moves", func() {
	It("compares Allod with whereabouts on the README's LAN", func(ctx SpecContext) {
		underlay := suite.Must(workspace.NewUnderlay(ctx, "moves"))
		Expect(underlay.CarryPods(ctx, true)).To(Succeed()) // The other plugin has no tunnel.
		admin, worker := newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		installOtherNetwork(ctx, admin, worker)
		router, _ := followReadme(ctx, admin, worker)
		admin.addStaticRange(ctx)
		installWhereabouts(ctx, admin, worker)
		Expect(router.Run(ctx, "ip address add 192.168.11.1/24 dev lan")).Error().To(Succeed()) // whereabouts has its own subnet on the LAN
		admin.run(ctx, "kubectl taint node "+nodeName+" node-role.kubernetes.io/control-plane-", "kubectl delete statefulset web")
		b := moveBed{admin, router}

		ips := b.startPair(ctx, "Deployment", "dns", 53, "strategy: { type: Recreate }", "")
		fmt.Println()
		b.measureMoves(ctx, "deletion", "dns", ips, "kubectl delete pods -l set=dns --wait=false")
		b.measureMoves(ctx, "Recreate", "dns", ips, "kubectl rollout restart deployment -l set=dns")
		b.measureDrains(ctx, "drain", "dns", ips)
		b.run(ctx, "kubectl delete deployment -l set=dns")

		ips = b.startPair(ctx, "StatefulSet", "db", 60, "", ", ipam.allod.io/sticky: Retain")
		b.measureMoves(ctx, "StatefulSet", "db", ips, "kubectl delete pods -l set=db --wait=false")
		b.measureDrains(ctx, "its drain", "db", ips)

		b.measureBursts(ctx)
		b.run(ctx, "kubectl allod check")
	})
})
