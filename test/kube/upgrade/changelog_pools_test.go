// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// ownPools are the pools that the released manual describes without an example, or that its migrations make.
// The step marks only one of "annotated" and "forgotten".
var ownPools = lab.Pool("annotated", "10.80.0.0/24", "assignmentMode: Manual") +
	lab.Pool("forgotten", "10.81.0.0/24", "assignmentMode: Manual") +
	lab.Pool("host-local", "10.82.0.0/24", "assignmentMode: Manual, blockSize: 24") +
	lab.Pool("whereabouts", "192.168.30.0/24", "assignmentMode: Manual, allowedUses: [Workload], ranges: [{name: lan, addresses: [192.168.30.100-192.168.30.199]}]") +
	lab.Pool("proxied", "192.168.40.0/24", "assignmentMode: Manual") +
	lab.Pool("lan6", "fd00:10::/64", "assignmentMode: Manual")

// ownNetworks are such networks, by their names. Four have the name of their word in the step that checks the networks.
var ownNetworks = map[string]string{
	"host-local":      `"type": "bridge", "bridge": "cni1", "isGateway": true, "ipam": {"ipv4Pools": ["host-local"], "families": ["IPv4"], "routes": []}`,
	"whereabouts":     `"type": "macvlan", "master": "eth1", "ipam": {"ipv4Pools": ["whereabouts/lan"], "families": ["IPv4"], "mask": "pool", "routes": []}`,
	"probe":           `"type": "macvlan", "master": "eth1", "ipam": {"ipv4Pools": ["proxied"], "routes": []}`,
	"routes":          `"type": "macvlan", "master": "eth1", "ipam": {"ipv4Pools": ["lan"], "probe": true}`,
	"families":        `"type": "macvlan", "master": "eth1", "ipam": {"ipv4Pools": ["lan"], "ipv6Pools": ["lan6"], "routes": [], "probe": true}`,
	"isGateway":       `"type": "bridge", "bridge": "br0", "isGateway": true, "ipam": {"ipv4Pools": ["lan"], "routes": []}`,
	"without-an-ipam": `"type": "bridge", "bridge": "br0"`,
}

// wireLANs runs on the router. It has an IP in the range from whereabouts, and answers for the whole pool "proxied".
const wireLANs = `ip link add lan up type bridge; ip link set eth1 master lan; ip link set eth2 master lan
for address in 192.168.10.1/24 192.168.30.1/24 192.168.30.100/24; do ip address add $address dev lan; done
ip link set lo up; ip route add local 192.168.40.0/24 dev lo
ip route add 10.66.0.0/16 via 192.168.10.11; ip route add 10.66.0.0/16 via 192.168.30.11 metric 1`

// site is a node with two ports on a LAN, in a cluster whose networks a test can edit.
type site struct {
	*cluster
	node     *lab.Node
	router   *fixture.Netns
	networks map[string]fixture.Object // the configuration of each main plugin
	pods     int
}

// readExample returns the first block of code in a section of the released manual.
func readExample(page, heading, language string) string {
	GinkgoHelper()
	return suite.ManualBlock(suite.ManualSection(released.Root, page, heading), language)
}

func parseObject(text string) (o fixture.Object) {
	GinkgoHelper()
	Expect(json.Unmarshal([]byte(text), &o)).To(Succeed(), text)
	return o
}

// define writes a NetworkAttachmentDefinition.
func (s *site) define(ctx context.Context, name string, config fixture.Object) {
	GinkgoHelper()
	config["name"], s.networks[name] = strings.ToLower(name), config
	s.apply(ctx, fmt.Sprintf("{apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {name: %s, namespace: default}, spec: {config: %q}}",
		config["name"], must(json.Marshal(config))))
}

// defineMended defines a copy of a network under the name NAME-mended, with further fields as the changelog quotes them.
func (s *site) defineMended(ctx context.Context, name, quotation string) {
	GinkgoHelper()
	config := parseObject(string(must(json.Marshal(s.networks[name]))))
	fields := parseObject("{" + quotation + "}")
	if _, isOfMainPlugin := fields["isGateway"]; isOfMainPlugin {
		maps.Copy(config, fields)
	} else {
		maps.Copy(config["ipam"].(fixture.Object), fields)
	}
	s.define(ctx, name+"-mended", config)
}

// newPod returns a sandbox without interfaces. annotations are pairs of a key of Allod and its value.
func (s *site) newPod(ctx context.Context, annotations ...string) *lab.Pod {
	GinkgoHelper()
	s.pods++
	meta := metav1.ObjectMeta{Name: fmt.Sprint("pod-", s.pods), Annotations: map[string]string{}}
	for i := 0; i < len(annotations); i += 2 {
		meta.Annotations["ipam.allod.io/"+annotations[i]] = annotations[i+1]
	}
	return must(s.node.NewPod(ctx, meta))
}

// startPod starts a pod on the pod network.
func (s *site) startPod(ctx context.Context, annotations ...string) (*lab.Pod, error) {
	GinkgoHelper()
	p := s.newPod(ctx, annotations...)
	if err := p.Add(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

// attach gives a pod an interface on a network, with one ADD, and returns the interface's IPs.
func (s *site) attach(ctx context.Context, p *lab.Pod, network, ifName string) (ips []string, _ error) {
	GinkgoHelper()
	main := maps.Clone(s.networks[network])
	ipam := fixture.Object{"families": nil} // The lab would name both families.
	maps.Copy(ipam, main["ipam"].(fixture.Object))
	for _, key := range []string{"ipam", "name", "cniVersion"} {
		delete(main, key)
	}
	Expect(p.Use(lab.Network{Name: strings.ToLower(network), Main: main, IPAM: ipam}, ifName)).To(Succeed())
	if err := p.TryAdd(ctx); err != nil {
		Expect(p.Del(ctx)).To(Succeed())
		return nil, err
	}
	for _, prefix := range must(p.Addrs(ifName)) {
		ips = append(ips, prefix.Addr().String())
	}
	return ips, nil
}

// join starts a pod that has only an interface on a secondary network.
func (s *site) join(ctx context.Context, network string) ([]string, error) {
	GinkgoHelper()
	return s.attach(ctx, s.newPod(ctx), network, "net1")
}

// askFor gives a new pod a static IP on the network from whereabouts.
func (s *site) askFor(ctx context.Context, ip string) (*lab.Pod, error) {
	GinkgoHelper()
	p := s.newPod(ctx, "networks", `{"whereabouts": {"ipAddrs": ["`+ip+`"]}}`)
	if _, err := s.attach(ctx, p, "whereabouts", "net1"); err != nil {
		return nil, err
	}
	return p, nil
}

// listDefaultRoutes starts a pod on the pod network and on another network, and returns its default routes.
func (s *site) listDefaultRoutes(ctx context.Context, network string) string {
	GinkgoHelper()
	p := must(s.startPod(ctx))
	must(s.attach(ctx, p, network, "net1"))
	return must(p.Run(ctx, "ip -4 route show default"))
}

// useCommandsOf makes the commands of a version the administrator's "kubectl allod".
func (s *site) useCommandsOf(ctx context.Context, v *version) {
	GinkgoHelper()
	s.run(ctx, `ln -sf "$PROGRAM" kubectl-allod`, "PROGRAM="+v.agent())
}

// switchTo replaces the programs. The manifests must be applied.
func (s *site) switchTo(ctx context.Context, v *version) {
	GinkgoHelper()
	Expect(s.Server.AwaitRoles(ctx)).To(Succeed())
	s.restartCollector(v)
	for _, n := range s.Nodes {
		Expect(n.Agent.Stop()).To(Succeed())
		s.install(ctx, n, v)
		s.startAgent(ctx, n, v)
	}
	s.useCommandsOf(ctx, v)
}

// newSite creates the pools and networks of the changelog's table under the released version.
func newSite(ctx context.Context) *site {
	GinkgoHelper()
	s := &site{cluster: newCluster(ctx, released), networks: map[string]fixture.Object{}}
	s.node, s.router = s.Nodes[0], must(s.NewNetns("router"))
	s.useCommandsOf(ctx, released)
	for _, port := range []string{"eth1", "eth2"} {
		Expect(fixture.Cable(s.node.Netns, port, s.router, port)).To(Succeed())
	}
	must(s.router.Run(ctx, wireLANs))
	must(s.node.Run(ctx, `ip link add br0 up type bridge; ip link set eth2 master br0
		ip address add 192.168.10.11/24 dev eth1; ip address add 192.168.30.11/24 dev eth1`))

	s.apply(ctx, apiserver.NetworksCRD)
	s.run(ctx, "kubectl wait --for condition=Established crd/network-attachment-definitions.k8s.cni.cncf.io")
	s.apply(ctx, ownPools)
	for _, example := range [][2]string{
		{"pools.md", "Add a pool"},
		{"pools.md", "Use parts of a subnet"},
		{"pools.md", "Use one subnet on separate networks"},
		{"cni.md", "A subnet for each node"},
		{"load-balancer.md", "Give a Service an IP"},
		{"secondary-networks.md", "Give a pod a device"},
	} {
		pool, _, _ := strings.Cut(readExample(example[0], example[1], "yaml"), "---")
		s.apply(ctx, pool)
	}
	s.run(ctx, "kubectl allod configure --node-network Enabled; kubectl wait --for condition=Allocatable ippools.ipam.allod.io --all --timeout 2m")

	for name, fields := range ownNetworks {
		config := parseObject("{" + fields + "}")
		if ipam, exists := config["ipam"].(fixture.Object); exists {
			ipam["type"] = "allod"
		}
		s.define(ctx, name, config)
	}
	for name, page := range map[string]string{"lan": "pod-lan.md", "vm-lan": "vm-lan.md"} {
		for _, o := range must(apiserver.Decode([]byte(readExample(page, "2. Create the pool and the network", "yaml")))) {
			if o.GetKind() == "NetworkAttachmentDefinition" {
				s.define(ctx, name, parseObject(o.Object["spec"].(fixture.Object)["config"].(string)))
			}
		}
	}
	inSpace := parseObject(readExample("pools.md", "Use one subnet on separate networks", "json"))
	inSpace["master"] = "eth1" // The node has no VLAN.
	s.define(ctx, "vlan-10", inSpace)
	s.define(ctx, "blocks", parseObject(readExample("cni.md", "A subnet for each node", "json"))["plugins"].([]any)[0].(fixture.Object))
	return s
}

func haveIPs(prefixes ...string) OmegaMatcher {
	var matchers []OmegaMatcher
	for _, prefix := range prefixes {
		matchers = append(matchers, HavePrefix(prefix))
	}
	return ConsistOf(matchers)
}

var _ = Describe("After the changelog's steps and the upgrade", Ordered, ContinueOnFailure, func() {
	const addedIP, forgottenIP, printerIP = "192.168.30.20", "192.168.30.21", "192.168.30.100"
	var (
		s                     *site
		client                *lab.Pod // in the pool with NAT
		plainRouter, excepted = netip.MustParseAddr("192.168.10.1"), netip.MustParseAddr("192.168.30.1")
	)
	findSource := func(ctx context.Context, to netip.Addr) (string, error) {
		source, err := fixture.Small.Try(ctx, client.Netns, fixture.EchoAt(to))
		return source.String(), err
	}
	fromPool := func(name string) []string { return []string{"ipv4pools", name, "ipFamilies", "IPv4"} }

	BeforeAll(func(ctx SpecContext) {
		s = newSite(ctx)
		DeferCleanup(must(s.router.Echo(plainRouter, excepted)))

		By("using the pools and networks under the released version")
		client = must(s.startPod(ctx, fromPool("more")...))
		Eventually(ctx, findSource).WithArguments(plainRouter).Should(Equal(client.IPs[0].String()))
		must(s.startPod(ctx, fromPool("annotated")...))
		must(s.startPod(ctx, fromPool("forgotten")...))
		must(s.attach(ctx, s.newPod(ctx), "host-local", "eth0"))
		static := []*lab.Pod{must(s.askFor(ctx, addedIP)), must(s.askFor(ctx, forgottenIP))}
		Expect(s.join(ctx, "probe")).To(haveIPs("192.168.40."))
		Expect(s.join(ctx, "families")).To(haveIPs("192.168.10."))
		Expect(s.listDefaultRoutes(ctx, "routes")).To(ContainSubstring("net1"))
		Expect(s.join(ctx, "isGateway")).To(haveIPs("192.168.10."))

		By(string(stepMark))
		s.download(ctx, today)
		s.take(ctx, stepMark, "install.yaml")
		listed := s.take(ctx, stepMark, "show addresses")
		Expect(listed).To(ConsistOf("default-v4", "default-v6", "more", "annotated", "forgotten", "host-local"))
		for _, pool := range listed {
			if pool != "forgotten" {
				s.mark(ctx, pool)
			}
		}
		must(s.startPod(ctx, fromPool("annotated")...))

		By(string(stepRanges))
		Expect(s.take(ctx, stepRanges, "check")).To(ConsistOf("whereabouts "+addedIP, "whereabouts "+forgottenIP))
		s.take(ctx, stepRanges, "patch", "POOL=whereabouts", "NAME=static", "IP="+addedIP)
		Eventually(ctx, s.take).WithArguments(stepRanges, "check").Should(ConsistOf("whereabouts " + forgottenIP))
		for _, p := range static {
			Expect(p.Delete(ctx)).To(Succeed())
		}

		By(string(stepNetworks))
		for _, word := range []string{"probe", "routes", "families", "isGateway"} {
			s.defineMended(ctx, word, stepNetworks.findQuotation(`"`+word+`": `))
		}
		Expect(s.take(ctx, stepNetworks, "jq")).To(ConsistOf(
			"default/probe probe", "default/routes routes", "default/families families", "default/isgateway isGateway",
			"default/isgateway-mended probe", "default/whereabouts probe", "default/vlan-10 probe",
			"default/host-local isGateway", "default/blocks isGateway", "default/blocks routes"))
		must(s.node.Run(ctx, "GATEWAY_WITH_PREFIX=192.168.10.1/24 BRIDGE=br0; "+stepNetworks.findCommand("ip address")))

		By(string(stepNAT))
		s.take(ctx, stepNAT, "configure", "CIDRS=192.168.30.0/24")

		By("upgrading")
		s.follow(ctx, "kubectl apply -f install.yaml")
		s.switchTo(ctx, today)
	})

	It("each pool is what the table says", func(ctx SpecContext) {
		const networks = `kubectl allod show pools -o json | jq '[.pools[] | {(.name): (.network // "")}] | add'`
		Expect(s.run(ctx, networks)).To(MatchJSON(`{
			"default-v4": "pod", "default-v6": "pod", "more": "pod", "annotated": "pod", "host-local": "pod",
			"blocks": "any", "services-v4": "",
			"forgotten": "LAN", "scarce": "LAN", "spare": "LAN", "lan": "LAN", "lan6": "LAN", "fabric": "LAN", "vlan-10": "LAN",
			"whereabouts": "LAN", "proxied": "LAN"}`))
	})

	It("a marked pool serves the pod network, and status names a forgotten one", func(ctx SpecContext) {
		for pool, prefix := range map[string]string{"default-v4": "10.64.", "more": "10.66.", "annotated": "10.80."} {
			Expect(must(s.startPod(ctx, fromPool(pool)...)).IPs[0].String()).To(HavePrefix(prefix))
		}
		Expect(s.startPod(ctx, fromPool("forgotten")...)).Error().To(MatchError(ContainSubstring("podNetwork")))
		Expect(s.Nodes[1].StartAgentPod(ctx)).To(Succeed()) // status believes only the report of an agent that has a pod.
		const named = `{ kubectl allod status -o json || true; } | jq -r '.findings[] | select(.code == "LANPoolOnPodNetwork").pools[]'`
		Eventually(ctx, s.run).WithArguments(named).Should(Equal("forgotten\n"))
	})

	It("a static IP needs its range", func(ctx SpecContext) {
		Expect(s.askFor(ctx, addedIP)).Error().To(Succeed())
		Expect(s.askFor(ctx, forgottenIP)).Error().To(MatchError(ContainSubstring("ranges")))
	})

	It("the networks of the manual and of the migrations serve as before", func(ctx SpecContext) {
		for network, prefix := range map[string]string{
			"lan": "192.168.10.1", "vm-lan": "192.168.10.1", "vlan-10": "10.0.0.", "blocks": "10.1.", "host-local": "10.82.0.",
		} {
			Expect(s.join(ctx, network)).To(haveIPs(prefix), network)
		}
		Expect(s.listDefaultRoutes(ctx, "lan")).NotTo(ContainSubstring("net1"))
		Expect(s.listDefaultRoutes(ctx, "vm-lan")).To(ContainSubstring("net1"))
	})

	It("a network probes, unless it says otherwise", func(ctx SpecContext) {
		Expect(s.askFor(ctx, printerIP)).Error().To(MatchError(ContainSubstring("another machine")))
		Expect(s.join(ctx, "probe")).Error().To(MatchError(ContainSubstring(stepNetworks.findQuotation(`"probe": `))))
		Expect(s.join(ctx, "probe-mended")).To(haveIPs("192.168.40."))
	})

	It("a network gives a second default route only if it says so", func(ctx SpecContext) {
		Expect(s.listDefaultRoutes(ctx, "routes")).To(And(ContainSubstring("eth0"), Not(ContainSubstring("net1"))))
		Expect(s.listDefaultRoutes(ctx, "routes-mended")).To(ContainSubstring("net1"))
	})

	It("a network has the families of its pools, unless it lists others", func(ctx SpecContext) {
		Expect(s.join(ctx, "families")).To(haveIPs("192.168.10.", "fd00:10:"))
		Expect(s.join(ctx, "families-mended")).To(haveIPs("192.168.10."))
	})

	It("a bridge on the LAN serves only without isGateway", func(ctx SpecContext) {
		Expect(s.join(ctx, "isGateway")).Error().To(MatchError(ContainSubstring("isGateway")))
		Expect(s.join(ctx, "isGateway-mended")).To(haveIPs("192.168.10."))
		Expect(s.node.Addrs("br0")).To(BeEmpty())
	})

	It("a LAN sees the node's IP, unless it is excepted from NAT", func(ctx SpecContext) {
		Eventually(ctx, findSource).WithArguments(plainRouter).Should(Equal("192.168.10.11"))
		Eventually(ctx, findSource).WithArguments(excepted).Should(Equal(client.IPs[0].String()))
	})

	It("a short pool and network are still safe after the steps of the way back", func(ctx SpecContext) {
		s.apply(ctx, lab.Pool("short", "192.168.50.0/24", "ranges: [{addresses: [192.168.50.100-192.168.50.199]}]"))
		s.define(ctx, "short", parseObject(`{"type": "macvlan", "master": "eth1", "ipam": {"type": "allod", "ipv4Pools": ["short"]}}`))
		Eventually(ctx, s.join).WithArguments("short").Should(haveIPs("192.168.50.1"))

		s.defineMended(ctx, "short", stepBack.findQuotation(`"routes": `))
		s.take(ctx, stepBack, "patch", "POOL=short")
		s.run(ctx, "kubectl wait ippools.ipam.allod.io/short --for jsonpath={.status.activeGeneration}=2")
		s.download(ctx, released)
		s.follow(ctx, "install.yaml | kubectl apply")
		s.switchTo(ctx, released)

		Expect(s.listDefaultRoutes(ctx, "short-mended")).NotTo(ContainSubstring("net1"))
		Expect(s.startPod(ctx, "ipAddrs", "192.168.50.150")).Error().To(MatchError(ContainSubstring("LAN pool")))
		outside := s.newPod(ctx, "networks", `{"short-mended": {"ipAddrs": ["192.168.50.9"]}}`)
		Expect(s.attach(ctx, outside, "short-mended", "net1")).Error().To(MatchError(ContainSubstring("ranges")))
	})
})

var _ = It("After the changelog's first step, a new node of a cluster with only plain pools gets the pod network", func(ctx SpecContext) {
	c := newCluster(ctx, released)
	c.download(ctx, today)
	c.take(ctx, stepMark, "install.yaml")
	c.follow(ctx, "kubectl apply -f install.yaml")
	Expect(c.Server.AwaitRoles(ctx)).To(Succeed())
	// join returns the path of a new node's CNI configuration.
	join := func(name, setting string) string {
		n := must(c.AddNode(ctx, name))
		Expect(n.Install(ctx, today.Bin, setting)).To(Succeed())
		return filepath.Join(n.Dir(), "10-allod.conflist")
	}
	const asInManifests = "ALLOD_POD_NETWORK=false"
	Expect(join("unasked", asInManifests)).NotTo(BeAnExistingFile())
	Expect(join("asked", stepMark.findQuotation("ALLOD_POD_NETWORK"))).To(BeAnExistingFile())
	c.mark(ctx, "default-v4")
	Expect(join("marked", asInManifests)).To(BeAnExistingFile())
})
