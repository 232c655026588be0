// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/suite"
)

// inventory has one line for each thing in a cluster and on its nodes. A line begins with the place and
// the kind of the thing: "cluster configmaps …", "node-a link …".
type inventory = sets.Set[string]

// listHost prints the lines of a host, whose own directories are the arguments. It leaves out the directories of
// kubelet and containerd, and of the test itself.
const listHost = `as() { sed "s/^/$1 /"; }
ip -br link | as link
ip -br address | as address
for family in -4 -6; do
	ip $family route show table all | as route
	ip $family rule | as "rule $family"
done
nft --stateless list ruleset | as nftables
iptables-legacy-save | grep -e '^-' | as iptables
(cd /proc/sys/net; grep -rs '' ipv4/conf ipv6/conf) | as sysctl
find "$@" \( -path ` + fixture.WorkspaceRoot + ` -o -path '/run/containerd/*' -o -path '/var/lib/kubelet/*' -o -path '/var/log/*/*' \) -prune \
	-o -type f -printf '%p %M %s\n' -o -printf '%p %M\n' | as file`

// takeInventory lists all objects of all kinds, and the state of the nodes.
func takeInventory(ctx context.Context, nodes []*member) (inventory, error) {
	all, err := nodes[0].objects(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		out, err := n.runtime.Command(ctx, append([]string{"sh", "-ec", listHost, "sh"}, containerd.HostDirs...)...).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("inventory of %s: %w\n%s", n.net.Name, err, out)
		}
		for line := range strings.Lines(string(out)) {
			all.Insert(n.net.Name + " " + strings.Join(strings.Fields(line), " "))
		}
	}
	return all, nil
}

// objects returns the lines of the kinds that the API server serves, and of their objects.
func (c *cluster) objects(ctx context.Context) (inventory, error) {
	cfg := c.server.Config()
	cfg.QPS, cfg.WarningHandlerWithContext = -1, rest.NoWarnings{}
	api, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return nil, err
	}
	served, err := c.core.Discovery().ServerPreferredResources()
	if err != nil {
		return nil, err
	}
	resources, err := discovery.GroupVersionResources(discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list", "watch"}}, served))
	if err != nil {
		return nil, err
	}
	all := inventory{}
	for r := range resources {
		list, err := api.Resource(r).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", r, err)
		}
		all.Insert("cluster kind " + r.GroupResource().String())
		for _, o := range list.Items {
			all.Insert(fmt.Sprintf("cluster %s %s/%s %s", r.GroupResource(), o.GetNamespace(), o.GetName(), lasting(o)))
		}
	}
	return all, nil
}

// lasting describes an object, without the fields that Kubernetes changes all the time.
func lasting(o unstructured.Unstructured) string {
	meta := fmt.Sprint(o.GetLabels(), o.GetAnnotations(), o.GetFinalizers())
	delete(o.Object, "metadata")
	delete(o.Object, "status")
	unstructured.RemoveNestedField(o.Object, "spec", "renewTime")
	return meta + " " + fixture.Digest(fmt.Sprint(o.Object))[:10]
}

// firstInventory waits until the kubelets have registered and the hosts' addresses are final. Then it
// takes an inventory.
func firstInventory(ctx context.Context, nodes []*member) inventory {
	GinkgoHelper()
	for _, n := range nodes {
		n.kubectl("-n", "kube-node-lease", "wait", "--for=create", "--timeout="+patience.String(), "lease/"+n.net.Name)
		n.kubectl("wait", "--for=create", "--timeout="+patience.String(), "csinode/"+n.net.Name)
		Eventually(n.net.Run, patience).WithArguments(ctx, "ip -6 address show tentative").Should(BeEmpty())
	}
	return suite.Must(takeInventory(ctx, nodes))
}

// differences returns the lines that only one of two inventories has, marked with - and +. It leaves
// out the things that the manual names as staying.
func differences(before, after inventory) []string {
	var found []string
	for _, line := range sets.List(before.SymmetricDifference(after)) {
		if slices.ContainsFunc(staying, func(s stays) bool { return s.line.MatchString(line) }) {
			continue
		}
		if before.Has(line) {
			found = append(found, "- "+line)
		} else {
			found = append(found, "+ "+line)
		}
	}
	return found
}

// changesSince returns a function for Eventually that compares the present state with before.
func changesSince(ctx context.Context, before inventory, nodes []*member) func() ([]string, error) {
	return func() ([]string, error) {
		after, err := takeInventory(ctx, nodes)
		return differences(before, after), err
	}
}
