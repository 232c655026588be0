// SPDX-License-Identifier: Apache-2.0

//go:build integration

package moves

import (
	"context"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

const (
	burstPods   = 60
	burstRounds = 3
)

// slowServer takes two seconds to stop. Its arguments are kind, name, the label set, replicas, further fields, and further annotations.
const slowServer = `
apiVersion: apps/v1
kind: %[1]s
metadata: { name: %[2]s, labels: { set: %[3]s } }
spec:
  replicas: %[4]d
  selector: { matchLabels: { app: %[2]s } }
  %[5]s
  template:
    metadata: { labels: { app: %[2]s, set: %[3]s }, annotations: { k8s.v1.cni.cncf.io/networks: %[2]s, %[6]s } }
    spec:
      containers:
        - { name: c, image: busybox, imagePullPolicy: IfNotPresent, command: [sh, -c, 'trap "sleep 2; exit" TERM; sleep 100000 & wait'] }
---`

// measurePods replaces the pods of a Deployment and of a StatefulSet in five ways.
func (b bed) measurePods(ctx context.Context, n network) {
	GinkgoHelper()
	number := 20 + 2*slices.Index(networks, n)
	p := b.startPair(ctx, n, "Deployment", "dns", number, "strategy: { type: Recreate }", "")
	p.measureOutages(ctx, "deletion", "kubectl delete pods -l set="+p.set+" --wait=false")
	p.measureOutages(ctx, "Recreate", "kubectl rollout restart deployment -l set="+p.set)
	p.measureDrains(ctx, "drain")
	b.run(ctx, "kubectl delete deployment --cascade=foreground -l set="+p.set)

	p = b.startPair(ctx, n, "StatefulSet", "db", number+1, "", ", ipam.allod.io/sticky: Retain")
	p.measureOutages(ctx, "StatefulSet", "kubectl delete pods -l set="+p.set+" --wait=false")
	p.measureDrains(ctx, "StatefulSet, drain")
	b.run(ctx, "kubectl delete statefulset --cascade=foreground -l set="+p.set)
}

// startPair starts two workloads, whose IPs end with a number.
func (b bed) startPair(ctx context.Context, n network, kind, name string, number int, fields, annotations string) pair {
	GinkgoHelper()
	p := pair{bed: b, network: n, set: name + "-" + n.String(), ips: n.pickIPs(number)}
	b.apply(ctx, n.define(p.set, number, number),
		fmt.Sprintf(slowServer, kind, p.set+"-allod", p.set, 1, fields, fmt.Sprintf("ipam.allod.io/ipAddrs: %q%s", p.ips[0], annotations)),
		fmt.Sprintf(slowServer, kind, p.set+"-whereabouts", p.set, 1, fields, ""))
	p.awaitReplaced(ctx, nil)
	return p
}

// measureDrains drains the whole node of the pair, so that each drain also ends the leading collector.
func (p pair) measureDrains(ctx context.Context, way string) {
	GinkgoHelper()
	drain := "node=$(kubectl get pods -l set=" + p.set + " -o jsonpath={.items[0].spec.nodeName}) && " +
		"kubectl drain $node --ignore-daemonsets --delete-emptydir-data && kubectl uncordon $node"
	p.run(ctx, drain) // From now on, both pods and the leader are on one node.
	p.awaitReplaced(ctx, nil)
	p.measureOutages(ctx, way, drain)
}

// measureBursts prints the time from the creation of many pods until all are Running.
func (b bed) measureBursts(ctx context.Context, n network) {
	GinkgoHelper()
	b.apply(ctx, n.define("burst", 100, 199),
		fmt.Sprintf(slowServer, "Deployment", "burst-allod", "burst", 0, "", ""),
		fmt.Sprintf(slowServer, "Deployment", "burst-whereabouts", "burst", 0, "", ""))
	var times [2][]time.Duration
	for range burstRounds {
		for i, peer := range peers {
			deployment, began := " deployment/burst-"+peer, time.Now()
			b.run(ctx, fmt.Sprint("kubectl scale --replicas ", burstPods, deployment),
				fmt.Sprint("kubectl wait --timeout 10m --for jsonpath={.status.readyReplicas}=", burstPods, deployment))
			times[i] = append(times[i], time.Since(began))
			b.run(ctx, "kubectl scale --replicas 0"+deployment)
			Eventually(ctx, b.listPodUIDs, 2*fixture.Patience, 2*time.Second).WithArguments("burst").Should(BeEmpty())
		}
	}
	for i, peer := range peers {
		fmt.Printf("%d pods of %-12s until all are Running: median %.1f s, longest %.1f s; %d failed sandboxes in %d rounds\n",
			burstPods, peer, suite.Median(times[i]).Seconds(), slices.Max(times[i]).Seconds(), b.countFailedSandboxes(ctx, "burst-"+peer), burstRounds)
		fmt.Println(b.describeFailedSandboxes(ctx, "burst-"+peer))
	}
}
