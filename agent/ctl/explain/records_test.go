// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// explainObject returns the explanation as JSON and as text.
func explainObject(t *testing.T, s *clustertest.Server, object string, readsEverything bool) (asJSON, asText string) {
	t.Helper()
	target, err := parseArgs([]string{object}, "shop")
	must(t, err)
	part, err := store.ReadPart(t.Context(), s.Cluster, output.NewProgress(io.Discard))
	must(t, err)
	if readsEverything {
		must(t, part.AddEverything(t.Context()))
	}
	doc, err := explainTarget(t.Context(), s.Cluster, part, target, problem.Agent)
	must(t, err)
	text, err := json.MarshalIndent(doc, "", " ")
	must(t, err)
	return string(text), render(doc, 120)
}

// An explanation is the same as that from the whole store. Unless the case is odd, it reads as many objects in a
// large cluster as in a small one. Endpoints are only searched, and not decoded.
func TestReadsOnlyWhatItNeeds(t *testing.T) {
	small, large := clustertest.NewCluster(t, clustertest.Sizes[0]), clustertest.NewCluster(t, clustertest.Sizes[1])
	for _, tc := range []struct {
		object, shows string
		isOdd         bool
	}{
		{object: "pod/web-20", shows: "has the IP 10.64.20.2"},
		{object: "pod/web-9", shows: `"addressSpace": "blue"`},
		{object: "pod/borrower", shows: "10.64.200.1"},
		{object: "pod/restarted", shows: "10.64.200.4"},
		{object: "pod/waits", shows: "would get 10.64.12.1"},
		{object: "pod/crowded", shows: "is full"},
		{object: "node/node-1", shows: "10.64.202.0/28"},
		{object: "node/node-5", shows: "10.99.0.0/27"},
		{object: "node/node-12", shows: `"pod": "waits"`},
		{object: "node/node-15", shows: "10.64.208.0/28"},
		{object: "node/new", shows: `"network": "net"`},
		{object: "node/deleted", shows: "10.64.204.0/28"},
		{object: "service/front", shows: `"state": "allocated"`},
		{object: "pod/moved", shows: "10.64.203.1", isOdd: true},
		{object: "pod/web-15", shows: "10.64.208.0", isOdd: true},
		{object: "pod/leaked", shows: "10.64.200.3", isOdd: true},
		{object: "pod/ended", shows: "10.64.200.2", isOdd: true},
		{object: "pod/db-0", shows: "10.64.206.1", isOdd: true},
		{object: "pod/dead", shows: "SiblingIsInUse", isOdd: true},
		{object: "pod/squatter", shows: "free in the store", isOdd: true},
		{object: "pod/intruder", shows: "allocated to pod shop/web-11", isOdd: true},
		{object: "pod/first", shows: "would get 10.64.", isOdd: true},
		{object: "pod/static", shows: "web-13", isOdd: true},
		{object: "service/old", shows: "192.0.2.2", isOdd: true},
		{object: "pool/v4", shows: "waits", isOdd: true},
		{object: "pool/tiny", shows: "crowded", isOdd: true},
		{object: "pool/second", shows: "node-8", isOdd: true},
		{object: "pool/blue", shows: "node-9", isOdd: true},
		{object: "vm/guest", shows: "10.64.207.1", isOdd: true},
	} {
		t.Run(tc.object, func(t *testing.T) {
			want, _ := explainObject(t, small, tc.object, true)
			if !strings.Contains(want, tc.shows) {
				t.Errorf("%q is not in %s", tc.shows, want)
			}
			small.TakeSent()
			got, _ := explainObject(t, small, tc.object, false)
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("(-whole store +part):\n%s", d)
			}
			if tc.isOdd {
				return
			}
			explainObject(t, large, tc.object, false)
			if few, many := small.TakeSent("tunnelendpoints"), large.TakeSent("tunnelendpoints"); many != few {
				t.Errorf("it reads %d objects of the small cluster, and %d of the large one", few, many)
			}
		})
	}
}

// A pool's explanation decodes no more blocks of other pools in a large cluster than in a small one, and keeps
// the pods of no more blocks.
func TestPoolKeepsOnlyWhatItNeeds(t *testing.T) {
	countKept := func(nodes int, poolName string) (blocks, pods int) {
		s := clustertest.NewCluster(t, nodes)
		part, err := store.ReadPart(t.Context(), s.Cluster, output.NewProgress(io.Discard))
		must(t, err)
		_, err = explainPool(t.Context(), s.Cluster, part, poolName, problem.Agent)
		must(t, err)
		return len(part.Stored().Blocks), len(part.Stored().Where(func(s block.Slot) bool { return s.Active.Pod != "" }))
	}
	few, _ := countKept(clustertest.Sizes[0], "second")
	if many, _ := countKept(clustertest.Sizes[1], "second"); many > few {
		t.Errorf("it decodes %d blocks of the small cluster, and %d of the large one", few, many)
	}
	_, few = countKept(clustertest.Sizes[0], "v4")
	if _, many := countKept(clustertest.Sizes[1], "v4"); many > few {
		t.Errorf("it keeps %d pods of the small cluster, and %d of the large one", few, many)
	}
}

// The text about an object starts with the result, and fits the screen.
func TestWording(t *testing.T) {
	s := clustertest.NewCluster(t, 16) // node-12 has an agent
	const pod = "apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: "
	const owner = " 5 type=workload pod=shop/multi uid=u cid=c node=node-12 "
	for _, fields := range []string{
		pod + `new}`,
		pod + `host}, spec: {nodeName: node-12, hostNetwork: true}`,
		pod + `done}, spec: {nodeName: node-12}, status: {phase: Succeeded}`,
		pod + `slip, annotations: {ipam.allod.io/ipv4pool: v4}}, spec: {nodeName: node-12}`,
		pod + `picky, annotations: {ipam.allod.io/networks: '{"net": {"ipv4pools": ["red"]}}'}}, spec: {nodeName: node-12}`,
		pod + `multi, uid: u, annotations: {ipam.allod.io/ipv4pools: '["v4"]',
			ipam.allod.io/networks: "{\n  \"lan\": {},\n  \"lab@net2\": {\"ipAddrs\": [\"10.64.0.9\"]},\n  \"lna\": {}\n}\n"}}, spec: {nodeName: node-12}`,
		`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-99-0-28}, spec: {format: 1, cidr: 10.64.99.0/28, sequence: "5", queue: 4-15,
			slots: [0 allocated net.c` + owner + `net=net if=eth0, 1 allocated lan.c` + owner + `net=lan if=net1,
			2 allocated lab.c` + owner + `net=lab if=net2, 3 allocated more.c` + owner + `net=more if=net3]}`,
	} {
		var object map[string]any
		must(t, yaml.Unmarshal([]byte("{"+fields+"}"), &object))
		s.Put(object)
	}
	for object, says := range map[string][]string{
		"pod/new":     {"Pod shop/new ", "not scheduled"},
		"pod/host":    {"Pod shop/host ", "hostNetwork"},
		"pod/done":    {"Pod shop/done ", "has terminated"},
		"pod/slip":    {"Pod shop/slip has no IP address: ", "annotation ipam.allod.io/ipv4pool"},
		"pod/picky":   {"Pod shop/picky has no IP address", "red is not eligible"},
		"pod/never":   {"Pod shop/never does not exist, and no IP address is recorded", "--at"},
		"node/node-z": {"Node node-z does not exist"},
		"pool/v5":     {"Pool v5 does not exist", "second, services, tiny, v4"},
		"pod/multi": {
			"Pod shop/multi ", `ipam.allod.io/networks: { "lan": {}, "lab@net2"`, `is on their network: "lna" in pod annotation`,
			`eth0 on network net: pod annotation ipam.allod.io/ipv4pools: ["v4"]`, `net1 on network lan: no annotation applies`,
			`net2 on network lab: ipAddrs of "lab@net2" in pod annotation ipam.allod.io/networks: ["10.64.0.9"]`,
			`net3 on network more: pod annotation ipam.allod.io/networks: no entry for net3`,
		},
	} {
		_, text := explainObject(t, s, object, false)
		if !strings.HasPrefix(text, says[0]) || regexp.MustCompile(`.{121}`).MatchString(text) {
			t.Errorf("want the start %q, and at most 120 columns:\n%s", says[0], text)
		}
		for _, want := range says {
			if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
				t.Errorf("%q is not in\n%s", want, text)
			}
		}
	}
}
