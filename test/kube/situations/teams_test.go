// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

// This file has a spec for each thing that docs/security.md says a user or the author of a network cannot do.

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// team is a namespace, and the user who may do everything inside it.
type team string

func addTeam(ctx context.Context, name string) team {
	GinkgoHelper()
	Expect(cluster.Server.Apply(ctx, []byte(lab.NamespaceManifest(name)))).To(Succeed())
	kubectl(ctx, "create", "rolebinding", "all", "-n", name, "--clusterrole=cluster-admin", "--user="+name)
	Expect(cluster.Server.AwaitRoles(ctx)).To(Succeed())
	return team(name)
}

func (t team) kubectl(ctx context.Context, args ...string) (string, error) {
	return cluster.Server.Kubectl(ctx, append(args, "--as", string(t), "-n", string(t))...)
}

func writeManifest(text string) string {
	GinkgoHelper()
	path := filepath.Join(GinkgoT().TempDir(), "object.yaml")
	Expect(os.WriteFile(path, []byte("---\n"+text), 0o600)).To(Succeed())
	return path
}

// createPod returns the sandbox of a new pod, before its ADD.
func (t team) createPod(ctx context.Context, name, metadata string) *lab.Pod {
	GinkgoHelper()
	const form = "{apiVersion: v1, kind: Pod, metadata: {name: %s, %s}, spec: {nodeName: node1, containers: [{name: c, image: x}]}}"
	must(t.kubectl(ctx, "create", "-f", writeManifest(fmt.Sprintf(form, name, metadata))))
	return must(node1.Sandbox(ctx, must(cluster.Core.CoreV1().Pods(string(t)).Get(ctx, name, metav1.GetOptions{}))))
}

// tryPod returns the result of a pod's ADD, and deletes the pod.
func (t team) tryPod(ctx context.Context, annotation string) error {
	GinkgoHelper()
	pod := t.createPod(ctx, "try", "annotations: {ipam.allod.io/"+annotation+"}")
	defer func() { Expect(pod.Delete(ctx)).To(Succeed()) }()
	return pod.TryAdd(ctx)
}

const teamsPool = `cidr: 10.85.0.0/24, gateway: 10.85.0.254, assignmentMode: Manual, vxlanMode: Always, natOutgoing: true, allowedUses: [Workload],
  ranges: [{addresses: [10.85.0.100-10.85.0.199]}, {name: red, addresses: [10.85.0.10], namespaceSelector: kubernetes.io/metadata.name=red}]`

var _ = Describe("In a shared cluster", Ordered, ContinueOnFailure, func() {
	var red, blue team
	refusedAs := func(code string) OmegaMatcher { return MatchError(ContainSubstring("[allod:" + code)) }
	BeforeAll(func(ctx SpecContext) {
		red, blue = addTeam(ctx, "red"), addTeam(ctx, "blue")
		addPool(ctx, "teams", teamsPool)
		Eventually(ctx, red.tryPod).WithArguments("ipAddrs: 10.85.0.10").Should(Succeed())
	})

	It("a user gets no IP of another team's range, nor one outside the ranges", func(ctx SpecContext) {
		Expect(blue.tryPod(ctx, "ipAddrs: 10.85.0.10")).To(refusedAs("NoEligiblePool"))
		Expect(blue.tryPod(ctx, "ipv4pools: teams/red")).To(refusedAs("NoEligiblePool"))
		Expect(blue.tryPod(ctx, "ipAddrs: 10.85.0.1")).To(refusedAs("AddressNotAllowed"))
	})

	It("a user changes no pool and no record", func(ctx SpecContext) {
		for _, object := range strings.Fields(kubectl(ctx, "get", "ippools,ipreservations,ipamconfigurations,ipamblocks,blockaffinities", "-o", "name")) {
			Expect(blue.kubectl(ctx, "delete", "--dry-run=server", object)).Error().To(MatchError(ContainSubstring("Forbidden")))
		}
		Expect(blue.kubectl(ctx, "create", "-f", writeManifest(apiserver.Manifest("IPPool", "own", tinySpec)))).Error().To(MatchError(ContainSubstring("Forbidden")))
	})

	It("a user gets no IP of another namespace, until that is deleted", func(ctx SpecContext) {
		const address = "ipAddrs: 10.85.0.150"
		pod := addTeam(ctx, "green").createPod(ctx, "db-0", "annotations: {ipam.allod.io/sticky: Retain, ipam.allod.io/"+address+
			"}, ownerReferences: [{apiVersion: missing.example.com/v1, kind: Cluster, name: db, uid: u1, controller: true}]")
		Expect(pod.TryAdd(ctx)).To(Succeed())
		Expect(blue.tryPod(ctx, address)).To(refusedAs("AddressInUse"))
		Expect(pod.Delete(ctx)).To(Succeed())
		Eventually(ctx, blue.tryPod).WithArguments(address).Should(refusedAs("AddressKept"))

		kubectl(ctx, "delete", "namespace", "green", "--wait=false")
		namespace := must(cluster.Core.CoreV1().Namespaces().Get(ctx, "green", metav1.GetOptions{}))
		namespace.Spec.Finalizers = nil
		must(cluster.Core.CoreV1().Namespaces().Finalize(ctx, namespace, metav1.UpdateOptions{}))
		Expect(cluster.Operator.Apply(ctx, configuration("leakGracePeriod: 2s"))).To(Succeed())
		DeferCleanup(func(ctx SpecContext) error { return cluster.Operator.Apply(ctx, configuration("")) })
		Eventually(ctx, blue.tryPod).WithArguments(address).Should(Succeed())
	})

	It("the Service whose external IPs block another team is named", func(ctx SpecContext) {
		addPool(ctx, "public", "cidr: 10.86.0.1/32, allowedUses: [LoadBalancer]")
		must(blue.kubectl(ctx, "create", "-f", writeManifest("{apiVersion: v1, kind: Service, metadata: {name: stray}, spec: {ports: [port: 80], externalIPs: [10.85.0.10, 10.86.0.1]}}")))
		DeferCleanup(func(ctx SpecContext) { must(blue.kubectl(ctx, "delete", "service", "stray")) })
		namesIt := ContainSubstring("blue/stray")
		Eventually(ctx, red.tryPod).WithArguments("ipv4pools: teams/red").Should(MatchError(namesIt))
		createService(ctx, "web", "loadBalancerClass: ipam.allod.io/loadbalancer")
		Eventually(ctx, kubectl).WithArguments("get", "service", "web", "-o", "jsonpath={.status}").Should(namesIt)
		Expect([]string{run(ctx, "who-has", "10.85.0.10").Stdout, run(ctx, "who-has", "10.86.0.1").Stdout}).To(HaveEach(namesIt))
	})

	It("the author of a network has no program run and no file made", func(ctx SpecContext) {
		Expect(cluster.Server.Apply(ctx, []byte(apiserver.NetworksCRD))).To(Succeed())
		dir, program := GinkgoT().TempDir(), filepath.Join(GinkgoT().TempDir(), "program")
		Expect(os.WriteFile(program, []byte("#!/bin/sh\n>"+dir+"/ran\n"), 0o700)).To(Succeed())
		removeAgent(ctx, node1) // direct mode uses all paths
		for key, isServed := range map[string]bool{"kubeconfig": true, "path": false} {
			paths := fixture.Object{
				"type": "allod", "agentBinary": program, "socket": dir + "/socket", "lockFile": dir + "/lock", "stateDir": dir + "/state", "readyFile": dir + "/ready",
				"datastore": fixture.Object{key: dir + "/store"},
			}
			const form = "{apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {name: %s}, spec: {config: '%s'}}"
			definition := writeManifest(fmt.Sprintf(form, key, must(json.Marshal(fixture.Object{"type": "ptp", "ipam": paths}))))
			must(blue.kubectl(ctx, "create", "-f", definition))
			out, _ := administratorShell().Command(ctx, "allod-agent preflight").CombinedOutput()
			Expect(string(out)).To(containAll("blue/"+key, "datastore."+key+"="+dir))
			pod := blue.createPod(ctx, key, "")
			Expect(pod.Use(lab.Network{Name: key, Main: lab.PodNetwork.Main, IPAM: paths}, "net1")).To(Succeed())
			Expect(pod.TryAdd(ctx)).To(map[bool]OmegaMatcher{true: Succeed(), false: MatchError(containAll("ipam.datastore.path", "ALLOD_ALLOWED_PATHS"))}[isServed])
			Expect(pod.Delete(ctx)).To(Succeed())
			must(blue.kubectl(ctx, "delete", "-f", definition))
		}
		Expect(os.ReadDir(dir)).To(BeEmpty())
	})
})
