// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// inUse has a pod with the recorded address 10.9.0.2, a leaked address, a tunnel address, and a pod
// that reports an address without a record.
const inUse = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: default}
---
apiVersion: v1
kind: Node
metadata: {name: node-a}
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: default}
spec: {nodeName: node-a, containers: [{name: c, image: none}]}
---
apiVersion: v1
kind: Pod
metadata: {name: unrecorded, namespace: default}
spec: {nodeName: node-a, containers: [{name: c, image: none}]}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: allod-gc, namespace: kube-system}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: {name: default, annotations: {ipam.allod.io/move-flannel: '{"direction":"forward"}'}}
spec: {}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: small, finalizers: [FINALIZER]}
spec: {cidr: 10.9.0.0/29, blockSize: 29}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMBlock
metadata:
  name: 10-9-0-0-29
  labels: {ipam.allod.io/pool: small, ipam.allod.io/space: free, ipam.allod.io/empty: "false"}
spec:
  format: 1
  cidr: 10.9.0.0/29
  affinity: host:node-a
  claimedAt: "2026-12-01T10:00:00Z"
  sequence: 1796119320000000003
  queue: 0,4-7
  slots:
  - 1 allocated vxlan-tunnel-addr-node-a 1796119320000000001 type=TUNNEL since=2026-12-01T10:02:00Z node=node-a
  - 2 allocated lan.3f9c 1796119320000000002 type=workload since=2026-12-01T10:02:00Z net=lan pod=default/web cid=3f9c if=eth0 node=node-a
  - 3 allocated lan.dead 1796119320000000003 type=workload since=2026-12-01T10:02:00Z net=lan pod=default/gone cid=dead if=eth0 node=node-a
`

// inUseInBlue has a pod in another address space with 10.9.0.3, which is leaked in the default space.
const inUseInBlue = `
apiVersion: v1
kind: Pod
metadata: {name: db, namespace: default}
spec: {nodeName: node-a, containers: [{name: c, image: none}]}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: blue}
spec: {cidr: 10.9.0.0/29, blockSize: 29, addressSpace: blue, assignmentMode: Manual, allowedUses: [Workload], disabled: true}
---
apiVersion: ipam.allod.io/v1alpha1
kind: AddressSpaceBlock
metadata:
  name: blue.10-9-0-0-29
  annotations: {ipam.allod.io/allow-deletion: "true"}
  labels: {ipam.allod.io/address-space: blue, ipam.allod.io/pool: blue, ipam.allod.io/space: free, ipam.allod.io/empty: "false"}
spec:
  format: 1
  cidr: 10.9.0.0/29
  affinity: host:node-a
  claimedAt: "2026-12-01T10:00:00Z"
  sequence: 1796119320000000003
  queue: 0-2,4-7
  slots:
  - 3 allocated blue.beef 1796119320000000003 type=workload since=2026-12-01T10:02:00Z net=blue pod=default/db cid=beef if=net1 node=node-a
`

// The cluster's part of uninstall-cluster: it refuses while an address is in use (INV-2), and completes
// a run that has failed at any write. test/kube/kubelet has the nodes' part.
func TestUninstallCluster(t *testing.T) {
	ctx, own := t.Context(), apiserver.New(t) // the kinds are deleted
	files, err := resources()
	must(t, err)
	must(t, own.ApplyFile(ctx, files...))
	must(t, own.Apply(ctx, []byte(strings.NewReplacer("FINALIZER", v1alpha1.PoolFinalizer, "TUNNEL", string(block.VXLANTunnel)).Replace(inUse))))
	must(t, own.Apply(ctx, []byte(inUseInBlue)))
	kubectl := func(line string) string {
		t.Helper()
		out, err := own.Kubectl(ctx, strings.Fields(line)...)
		must(t, err)
		return out
	}
	kubectl(`patch pod unrecorded --subresource=status -p {"status":{"podIPs":[{"ip":"10.9.0.6"}]}}`)

	var writes sync.Map // each write fails at its first try
	proxy := own.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method != http.MethodGet && !strings.HasSuffix(r.URL.Path, "/subjectaccessreviews") {
			if _, again := writes.LoadOrStore(r.Method+r.URL.Path, true); !again {
				http.Error(w, "the test's fault", http.StatusForbidden)
				return
			}
		}
		server.ServeHTTP(w, r)
	})
	defer proxy.Close()
	admin := fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Kubeconfig: filepath.Join(t.TempDir(), "kubeconfig")}
	must(t, proxy.Kubeconfig(admin.Kubeconfig, own.AdminToken()))
	uninstall := func() fixture.Output {
		t.Helper()
		out, err := admin.Run(ctx, "", "uninstall-cluster", "--skip-all-nodes")
		must(t, err)
		return out
	}

	for _, obstacle := range []struct{ message, remedy string }{
		{"a migration from flannel is in progress", "annotate ipamconfigurations.ipam.allod.io default ipam.allod.io/move-flannel-"},
		{"2 addresses are in use; .*\n10.9.0.2 .*default/web", "delete pod web --force"},
		{"1 address is in use; .*\n10.9.0.3 in address space blue .*default/db", "delete addressspaceblocks blue.10-9-0-0-29"},
		{"10.9.0.6 of ippool/small has no record, but pod default/unrecorded reports it", "delete pod unrecorded --force"},
	} {
		out := uninstall()
		writes.Range(func(write, _ any) bool {
			t.Fatalf("%s in spite of %q: breaks INV-2", write, obstacle.message)
			return false
		})
		if out.Exit != 1 || !regexp.MustCompile("(?s)nothing was changed: .*"+obstacle.message).MatchString(out.Stderr) {
			t.Fatalf("want %q, got %+v", obstacle.message, out)
		}
		kubectl(obstacle.remedy)
	}

	// The enabled pool, two DaemonSets, the block, the Deployment, the Lease, two for each of eleven CRDs, the pool's finalizer,
	// and two for each of the three protecting policies and their bindings.
	const allWrites = 41
	failed := 0
	for out := uninstall(); out.Exit != 0; out = uninstall() {
		if failed++; failed > allWrites || !strings.Contains(out.Stderr, "run the same command again") {
			t.Fatalf("run %d: %+v", failed, out)
		}
	}
	if failed != allWrites {
		t.Errorf("%d runs have failed, want one for each of %d writes", failed, allWrites)
	}
	if left := kubectl("get crds,leases -A -o name") + kubectl("get -f "+manifest("protect-blocks.yaml")+","+manifest("protect-fields.yaml")+" --ignore-not-found"); strings.Contains(left, "allod") {
		t.Errorf("left:\n%s", left)
	}
	if out := uninstall(); out.Exit != 0 || len(lines(out.Stdout)) != 1 {
		t.Errorf("a run after the end: %+v", out)
	}
}
