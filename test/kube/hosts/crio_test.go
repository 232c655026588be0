// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hosts

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// takeOverByGuest does to a pod what KubeVirt's bridge binding does. A bridge stands in for the dummy link, which not
// every kernel has.
const takeOverByGuest = `ip link set eth0 down
ip address flush dev eth0
ip link set eth0 name eth0-nic
ip link add k6t-eth0 up type bridge
ip link set eth0-nic master k6t-eth0 up
ip link add eth0 type bridge
ip address add "$1" dev eth0`

var _ = DescribeTable("CRI-O finds the IPs of a VM after its restart", func(ctx SpecContext, name, runtime string, isFound bool) {
	n := must(cluster.AddNode(ctx, name))
	patch := fmt.Appendf(nil, `{"status": {"nodeInfo": {"containerRuntimeVersion": %q}}}`, runtime)
	must(cluster.Core.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status"))
	dir := GinkgoT().TempDir()
	Expect(os.WriteFile(filepath.Join(dir, "10-allod.conflist"), must(startAllod(ctx, n).InstalledNetwork()).Bytes, 0o600)).To(Succeed())
	pod := must(n.NewPod(ctx, metav1.ObjectMeta{Name: name}))
	s := pod.CNI()
	sandbox := must(json.Marshal(fixture.Object{"Name": s.Pod, "Namespace": s.Namespace, "UID": s.UID, "ID": s.ContainerID, "NetNS": s.Netns}))
	crio := func(verb string) (string, error) {
		return n.Run(ctx, `sandbox=$1; shift; echo "$sandbox" | "$@" 2>`+dir+`/log || { cat `+dir+`/log; exit 1; }`,
			string(sandbox), os.Getenv("OCICNI"), verb, dir, dir+"/cache", n.BinDir(), cluster.Plugins)
	}
	ips := must(crio("add"))
	Expect(strings.Fields(ips)).To(HaveLen(2))
	Expect(crio("restore")).To(Equal(ips))

	must(pod.Run(ctx, takeOverByGuest, strings.Fields(ips)[0]))
	restored, _ := crio("restore")
	Expect(restored == ips).To(Equal(isFound))
	must(crio("delete"))
	Expect(cluster.Operator.Must(ctx, "", "show", "addresses", "--node", n.Name)).NotTo(MatchRegexp("allocated +default/" + name))
},
	Entry("on the network for CRI-O", "crio", "cri-o://1.34.0", true),
	Entry("but not on one without disableCheck", "with-check", "containerd://2.1.0", false),
)
