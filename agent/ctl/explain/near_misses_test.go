// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/kube/annotation"
)

// The pod has 10.64.99.0 from Allod, and 172.30.0.5 from another plugin.
func TestRequestsForOtherProducts(t *testing.T) {
	const (
		forklift  = "network.kubevirt.io/addresses"
		kubeOVN   = "lan.shop.kubernetes.io/ip_address"
		harvester = "static-ip.harvesterhci.io/lan"
		cilium    = "ipam.cilium.io/ip-pool"
		host      = "spec.hosts"
	)
	for name, tt := range map[string]struct {
		object, onPod, onTemplate, onVM string
		named, advised                  string
	}{
		"a pod's IP":                     {object: "pod/web", onPod: kubeOVN + ": 10.64.99.7", named: kubeOVN, advised: annotation.AddrsKey},
		"a pod's pool":                   {object: "pod/web", onPod: cilium + ": blue", named: cilium, advised: annotation.IPv4PoolsKey},
		"a pod's list of IPs":            {object: "pod/web", onPod: "ovn.kubernetes.io/ip_pool: '10.64.99.7,10.64.99.8'", named: "ovn.kubernetes.io/ip_pool", advised: annotation.ReplicaIPsKey},
		"a pod has its IP by chance":     {object: "pod/web", onPod: kubeOVN + ": 10.64.99.0", named: kubeOVN, advised: annotation.AddrsKey},
		"the other plugin has served it": {object: "pod/web", onPod: "ipam.antrea.io/pod-ips: 172.30.0.5"},
		"a launcher":                     {object: "pod/launcher", onPod: kubeOVN + ": 10.64.99.7", named: kubeOVN, advised: host},
		"a VM's launcher":                {object: "vm/db", onPod: forklift + `: '{"lan": ["10.64.99.7"]}'`, named: forklift, advised: host},
		"a VM's template":                {object: "vm/db", onTemplate: kubeOVN + ": 10.64.99.7", named: kubeOVN, advised: host},
		"a VM itself":                    {object: "vm/db", onVM: harvester + ": 10.64.99.7", named: harvester, advised: host},
		"a VM that has never run":        {object: "vm/new", onTemplate: kubeOVN + ": 10.64.99.7", named: kubeOVN, advised: host},
		"its host has the IP":            {object: "vm/new", onTemplate: kubeOVN + ": 10.64.99.9"},
		"a VM's pool":                    {object: "vm/db", onTemplate: cilium + ": blue", named: cilium, advised: annotation.IPv4PoolsKey},
		"a VM has both IPs":              {object: "vm/db", onTemplate: forklift + `: '{"lan": ["10.64.99.0"], "default": ["172.30.0.5"]}'`},
		"ours is on the VM itself":       {object: "vm/db", onVM: annotation.AddrsKey + ": 10.64.99.7", named: annotation.AddrsKey, advised: "spec.template"},
	} {
		t.Run(name, func(t *testing.T) {
			pod, ofLauncher, slot := "web", "", "type=workload"
			if tt.object != "pod/web" {
				pod, slot = "launcher", "type=vm vm=db vmuid=db vmi=i"
				ofLauncher = `labels: {kubevirt.io: virt-launcher},
					ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, name: db, uid: i, controller: true}], `
			}
			vm := func(name string) string {
				return "apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: " + name + ", uid: " + name +
					", annotations: {" + tt.onVM + "}}, spec: {template: {metadata: {annotations: {" + tt.onTemplate + "}}, " +
					"spec: {networks: [{name: lan, multus: {}}], domain: {devices: {interfaces: [{name: lan, macAddress: 02-00-00-00-00-0A}]}}}}}"
			}
			s := clustertest.NewCluster(t, 16) // node-12 has an agent
			for _, fields := range []string{
				vm("db"), vm("new"),
				`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
					spec: {hosts: [{mac: "02:00:00:00:00:0a", addresses: [10.64.99.9]}, {mac: "02:00:00:00:00:0b", addresses: [10.64.99.7]}]}`,
				"apiVersion: v1, kind: Pod, metadata: {namespace: shop, uid: u, name: " + pod + ", " + ofLauncher + "annotations: {" + tt.onPod + `}},
					spec: {nodeName: node-12}, status: {phase: Running, podIPs: [{ip: 172.30.0.5}, {ip: 10.64.99.0}]}`,
				`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-99-0-28}, spec: {format: 1, cidr: 10.64.99.0/28, sequence: "5", queue: 1-15,
					slots: [0 allocated lan.c 5 ` + slot + " pod=shop/" + pod + " uid=u cid=c node=node-12 net=lan if=net1]}",
			} {
				var object map[string]any
				must(t, yaml.Unmarshal([]byte("{"+fields+"}"), &object))
				s.Put(object)
			}
			_, text := explainObject(t, s, tt.object, false)
			text = strings.Join(strings.Fields(text), " ")
			_, finding, isNamed := strings.Cut(text, "he annotation "+tt.named)
			if isNamed != (tt.named != "") || !strings.Contains(finding, tt.advised) {
				t.Errorf("want the annotation %q and the advice %q in\n%s", tt.named, tt.advised, text)
			}
		})
	}
}
