// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// "show addresses" follows the namespace of the context. The older flag does not.
func TestShowFollowsContext(t *testing.T) {
	o := administrator(t)
	nobody(t)
	o.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28")).ends(0)
	attach(t, "node-a", "web", 1)
	other := owner("node-a", "db")
	other.Namespace = "till"
	add(t, other, 1)
	_, err := server.CreateNode(t.Context(), apiserver.Node("node-idle"))
	must(t, err)

	o.run("", "show", "addresses").ends(0, "No addresses found in namespace default", "-A").lacks("ADDRESS")
	config, err := clientcmd.LoadFromFile(o.kubeconfig)
	must(t, err)
	config.Contexts[config.CurrentContext].Namespace = "shop"
	must(t, clientcmd.WriteToFile(*config, o.kubeconfig))
	o.run("", "show", "addresses").ends(0, "shop/web").lacks("till/db")
	o.run("", "show", "addresses", "-o", "csv").ends(0, "shop/web", "1 of 2", "-A").lacks("till/db")
	o.run("", "show", "addresses", "-n", "till", "--pool", "v4").ends(0, "till/db").lacks("shop/web")
	for _, args := range []string{"addresses -A", "addresses --pool v4", "addresses --node node-a", "--addresses"} {
		o.run("", strings.Fields("show "+args)...).ends(0, "shop/web", "till/db")
	}
	o.run("", "show", "blocks", "--node", "node-idle").ends(0, "No blocks found")
	o.run("", "show", "blocks", "--node", "node-x").ends(1, "node-x", "node-a, node-idle")
	o.run("", "show", "tunnels", "-o", "csv").ends(0, "node,underlay,")
	o.run("", "map").ends(0, "15 of 16 blocks free", "15 more nodes")

	for args, want := range map[string]string{"map v": "v4", "delete ipp": "ippool/v4", "show blocks --node node-i": "node-idle"} {
		words := strings.Fields("__complete " + args)
		out, err := exec.CommandContext(t.Context(), agentPath, slices.Insert(words, 2, "--kubeconfig", o.kubeconfig)...).Output()
		if err != nil || string(out) != want+"\n:4\n" {
			t.Errorf("completion of %q: %q, %v; want %s", args, out, err, want)
		}
	}
}

// A pool with a tunnel that contains the address of a node is not shown as OK.
func TestShowPoolOverNodes(t *testing.T) {
	o := administrator(t)
	nobody(t)
	must(t, server.Apply(t.Context(), []byte(`{apiVersion: v1, kind: Node, metadata: {name: inside}}`)))
	_, err := server.Core().CoreV1().Nodes().PatchStatus(t.Context(), "inside", []byte(`{"status":{"addresses":[{"type":"InternalIP","address":"10.99.0.11"}]}}`))
	must(t, err)
	o.apply(apiserver.Manifest(v1alpha1.KindConfiguration, "default", "nodeNetwork: Enabled")+poolManifest("lan", "cidr: 10.99.0.0/24, vxlanMode: Always")).
		ends(0, "warning: ippool/lan", "10.99.0.11 of node inside")
	o.run("", "show", "pools").ends(0, "OverlapsCluster", "VXLAN", "10.99.0.11", "node inside").lacks(" OK ")
	nobody(t)
}

func TestApplyDryRun(t *testing.T) {
	admin := administrator(t)
	admin.apply(poolManifest("v4", "cidr: 10.64.0.0/24") + poolManifest("same", "cidr: 10.65.0.0/24")).ends(0)
	before := object(t, v1alpha1.KindPool, "v4").GetResourceVersion()
	o, calls := admin.through(nil)
	changes := poolManifest("v4", "cidr: 10.64.0.0/24, natOutgoing: true") + poolManifest("same", "cidr: 10.65.0.0/24") +
		poolManifest("new", "cidr: 10.66.0.0/24") + poolManifest("inner", "cidr: 10.64.0.0/25")
	o.run(changes, "apply", "-f", "-", "--dry-run").
		ends(0, "v4 configured (dry run)", "natOutgoing: false -> true", "same unchanged (dry run)", "new created (dry run)", "warning: ippool/inner", "CIDROverlap").
		lacks("warning: ippool/new", "warning: ippool/v4")
	o.run(poolManifest("v4", "cidr: 10.70.0.0/24"), "apply", "-f", "-", "--dry-run").ends(1, "ippool/v4", "cidr").lacks("(dry run)")
	if _, writes := calls.take(); len(writes) > 0 || object(t, v1alpha1.KindPool, "v4").GetResourceVersion() != before {
		t.Errorf("a dry run has written: %v", writes)
	}
	admin.run("", "show", "pools").ends(0).lacks("new", "inner")
}
