// SPDX-License-Identifier: Apache-2.0

//go:build integration

package crds

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"pgregory.net/rapid"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func newPool(spec map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.APIVersion, "kind": v1alpha1.KindPool, "metadata": map[string]any{"name": "ranges"}, "spec": spec,
	}}
}

// causes are the refusals of addresses that the API server must word as the library does.
var causes = []string{"overlaps", "runs backwards", "is not in spec.cidr", "has host bits set", "is no CIDR, address or range"}

// compareVerdicts returns an error unless the API server and the library both accept a new pool, or both
// refuse it. If the library finds only one fault, the API server must name its cause.
func compareVerdicts(t *testing.T, spec map[string]any) (isAccepted bool, err error) {
	t.Helper()
	o := newPool(spec)
	server, library := dry(t, o, o.GetName()), libraryRefuses(o)
	if server != nil && library == nil { // apply reads further spellings, and sends the plain one
		server = dry(t, asApplied(t, o), o.GetName())
	}
	differs := fmt.Errorf("%.2000v\nthe API server says: %.2000s\nthe library says: %.2000s", spec, fmt.Sprint(server), fmt.Sprint(library))
	if (server == nil) != (library == nil) {
		return false, differs
	}
	if server == nil {
		return true, nil
	}
	hasOneFault := !strings.Contains(library.Error(), "\n")
	for _, cause := range causes {
		if hasOneFault && strings.Contains(library.Error(), cause) && !strings.Contains(server.Error(), cause) {
			return false, differs
		}
	}
	if strings.Contains(server.Error(), "evaluat") { // A rule has failed to run.
		return false, differs
	}
	return false, nil
}

// asApplied returns a valid pool as apply has read it.
func asApplied(t *testing.T, o *unstructured.Unstructured) *unstructured.Unstructured {
	t.Helper()
	text, err := o.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	objects, _, err := manifest.Read(bytes.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	read, err := runtime.DefaultUnstructuredConverter.ToUnstructured(objects[0])
	if err != nil {
		t.Fatal(err)
	}
	return &unstructured.Unstructured{Object: read}
}

// subnets have addresses in ascending order, whose texts sort in another order. The first and the last
// address lie outside the subnet.
var subnets = map[string]string{
	"10.64.0.0/16": "10.63.255.255 10.64.0.0 10.64.0.2 10.64.0.9 10.64.0.10 10.64.0.99 10.64.0.100 10.64.0.255 10.64.1.0 " +
		"10.64.9.7 10.64.10.0 10.64.100.1 10.64.255.255 10.65.0.0",
	"fd00::/16": "fcff:ffff:ffff:ffff:ffff:ffff:ffff:ffff fd00:: fd00::9 fd00::a fd00::10 fd00::ffff fd00::1:0 fd00::1:0:0:1 fd00:0:0:1:: " +
		"fd00:0:0:1::1 fd00:0:1:2:3:4:5:6 fd00:9:: fd00:a0::1:0:0 fd00:ffff:ffff:ffff:ffff:ffff:ffff:ffff fd01::",
}

// drawInterval returns an address, a CIDR or a range, in any spelling. Most are valid.
func drawInterval(t *rapid.T, addresses []string) string {
	spell := func(a netip.Addr) string {
		return rapid.SampledFrom([]string{a.String(), a.StringExpanded(), strings.ToUpper(a.String())}).Draw(t, "spelling")
	}
	i := rapid.IntRange(0, len(addresses)-1).Draw(t, "first")
	if i == 0 && rapid.Bool().Draw(t, "stays inside") {
		i = len(addresses) / 2
	}
	first := netip.MustParseAddr(addresses[i])
	switch rapid.IntRange(0, 3).Draw(t, "form") {
	case 0:
		return spell(first)
	case 1:
		hostBits := rapid.SampledFrom([]int{0, 1, 4, 8, 16, 17}).Draw(t, "host bits")
		cidr := netip.PrefixFrom(first, first.BitLen()-hostBits).Masked()
		return fmt.Sprintf("%s/%d", spell(cidr.Addr()), cidr.Bits())
	}
	j := min(max(i+rapid.IntRange(-1, 3).Draw(t, "length"), 0), len(addresses)-1)
	return spell(first) + rapid.SampledFrom([]string{"-", " - "}).Draw(t, "dash") + spell(netip.MustParseAddr(addresses[j]))
}

// CEL cannot compare addresses, so the rules sort texts that they compute. The library is the oracle.
func TestServerAndLibraryAgreeOnAddresses(t *testing.T) {
	for cidr, addresses := range subnets {
		seen := map[bool]bool{}
		rapid.Check(t, func(rt *rapid.T) {
			var ranges []any
			for range rapid.IntRange(1, 2).Draw(rt, "ranges") {
				var intervals []any
				for range rapid.IntRange(1, 2).Draw(rt, "intervals") {
					intervals = append(intervals, drawInterval(rt, strings.Fields(addresses)))
				}
				ranges = append(ranges, map[string]any{"addresses": intervals})
			}
			isAccepted, err := compareVerdicts(t, map[string]any{"cidr": cidr, "ranges": ranges})
			if err != nil {
				rt.Fatal(err)
			}
			seen[isAccepted] = true
		})
		if len(seen) != 2 {
			t.Errorf("%s: all pools had the same verdict: %v", cidr, seen)
		}
	}
}

func TestServerAndLibraryAgreeOnOddAddresses(t *testing.T) {
	for cidr, addresses := range subnets {
		sorted := strings.Fields(addresses)
		var intervals []string
		for i := range len(sorted) - 1 {
			intervals = append(intervals, sorted[i]+"-"+sorted[i+1], sorted[i+1]+"-"+sorted[i])
		}
		a, b := sorted[2], sorted[3]
		intervals = append(intervals,
			"", " ", "-", "/", ",", a+"-", "-"+a, a+"--"+b, a+"-"+b+"-"+b, a+","+b, a+"-"+b+"/24", a+"/16", a+"/129", cidr+"-"+b,
			" "+a+"\t", " "+cidr+" ", strings.Replace(cidr, "/", " /", 1), strings.Replace(cidr, "/", "/0", 1), a+"%eth0",
			"10.64.0.1-fd00::1", "fd00::1-10.64.0.1", "10.64.0.01", "::ffff:10.64.0.1", "::ffff:10.64.0.0/120", "fd00::10.64.0.1", "::", "::/0", "0.0.0.0/0",
			fmt.Sprintf("%96s", a), fmt.Sprintf("%97s", a))
		for _, interval := range intervals {
			if _, err := compareVerdicts(t, map[string]any{"cidr": cidr, "ranges": []any{map[string]any{"addresses": []any{interval}}}}); err != nil {
				t.Error(err)
			}
		}
	}
}

// The fields of a range, the address space and the fields of the pool restrict each other.
func TestServerAndLibraryAgreeOnRangeFields(t *testing.T) {
	uses := []any{[]any{}, []any{"Workload"}, []any{"Tunnel"}, []any{"LoadBalancer"}, []any{"Workload", "Tunnel"}}
	selectors := []any{"", "a=b", " ", strings.Repeat(" ", 513)}
	type field struct {
		name   string
		values []any
	}
	ofPool := []field{
		{"addressSpace", []any{"", "blue"}},
		{"allowedUses", uses},
		{"namespaceSelector", selectors},
		{"nodeSelector", selectors},
		{"ipipMode", []any{"Never", "CrossSubnet"}},
		{"vxlanMode", []any{"Never", "Always"}},
		{"natOutgoing", []any{false, true}},
	}
	ofRange := []field{
		{"name", []any{"", "a", nines(63), nines(64)}},
		{"assignmentMode", []any{"", "Manual", "Automatic"}},
		{"allowedUses", uses},
		{"namespaceSelector", selectors},
		{"podSelector", selectors},
		{"serviceSelector", selectors},
	}
	// Each rule relates at most two of these fields, so all pairs cover the rules.
	all := slices.Concat(ofPool, ofRange)
	for i, first := range all {
		for j := max(i+1, len(ofPool)); j < len(all); j++ {
			isRelated := first.name == "allowedUses" || all[j].name == "allowedUses" || first.name == "name"
			if !isRelated {
				continue
			}
			for _, x := range first.values {
				for _, y := range all[j].values {
					part := map[string]any{"addresses": []any{"10.64.0.0/24"}, all[j].name: y}
					spec := map[string]any{"cidr": "10.64.0.0/16", "assignmentMode": "Manual", "ranges": []any{part}}
					if i < len(ofPool) {
						spec[first.name] = x
					} else {
						part[first.name] = x
					}
					if _, err := compareVerdicts(t, spec); err != nil {
						t.Error(err)
					}
				}
			}
		}
	}
}

// The rules stay within the cost limits of CEL for the largest pools, and still name the cause.
func TestLargestRanges(t *testing.T) {
	const subnet = "fd00:1111:2222:3333:4444:5555"
	selector := "a in (" + list("b", 253) + ")"
	for form, format := range map[string]string{"ranges": subnet + ":%[1]x:1000-" + subnet + ":%[1]x:ffff", "CIDRs": subnet + ":%x:f000/116"} {
		var intervals []any
		for i := range pool.MaxIntervals + 1 {
			intervals = append(intervals, fmt.Sprintf(format, 0x1000+i))
		}
		allButOne := intervals[: pool.MaxIntervals-1 : pool.MaxIntervals-1]
		for cause, tt := range map[string]struct {
			intervals []any
			perRange  int
		}{
			"":                        {intervals[:pool.MaxIntervals], 1},
			"overlaps":                {append(allButOne, allButOne[len(allButOne)-1]), 1},
			"is not in spec.cidr":     {append(allButOne, "fd01::1"), pool.MaxIntervals},
			"at most 128 are allowed": {intervals, 2},
		} {
			var ranges []any
			for part := range slices.Chunk(tt.intervals, tt.perRange) {
				ranges = append(ranges, map[string]any{
					"name": fmt.Sprintf("%063d", len(ranges)), "addresses": part, "allowedUses": []any{"Workload"},
					"namespaceSelector": selector, "podSelector": selector,
				})
			}
			o := newPool(map[string]any{"cidr": subnet + "::/96", "ranges": ranges})
			server, library := dry(t, o, o.GetName()), libraryRefuses(o)
			if cause != "" {
				refusal(t, "the API server", server, cause)
				refusal(t, "the library", library, cause)
			} else if server != nil || library != nil {
				t.Errorf("%d %s\nthe API server says: %.2000v\nthe library says: %.2000v", len(ranges), form, server, library)
			}
		}
	}
}

// The API server and the library allow the same changes of the CIDR, block size and gateway of an active pool.
func TestServerAndLibraryAgreeOnResizing(t *testing.T) {
	for _, specs := range [][]map[string]any{
		{
			{"cidr": "10.64.0.0/23"},
			{"cidr": "10.64.0.0/23", "blockSize": int64(28)},
			{"cidr": "10.64.0.0/24", "blockSize": int64(26)},
			{"cidr": "10.64.1.0/24", "blockSize": int64(0)},
			{"cidr": "10.64.1.0/26", "blockSize": int64(27)},
			{"cidr": "10.64.1.16/28"},
			{"cidr": "fd00::/64"},
		},
		{
			{"cidr": "fd00::/64"},
			{"cidr": "FD00:0::/64", "blockSize": int64(124)},
			{"cidr": "fd00::/63", "blockSize": int64(124)},
			{"cidr": "fd00:0:0:1::/64"},
			{"cidr": "fd00::10/124"},
		},
		{
			{"cidr": "10.64.1.0/24", "gateway": "10.64.1.1"},
			{"cidr": "10.64.0.0/23", "gateway": "10.64.1.1"},
			{"cidr": "10.64.0.0/23", "gateway": "10.64.0.1"},
			{"cidr": "10.64.0.0/23"},
		},
	} {
		for _, from := range specs {
			t.Run(fmt.Sprint(from), func(t *testing.T) {
				old := store(t, newPool(from))
				old.Object["status"] = map[string]any{"activeCIDR": from["cidr"], "activeSpec": "{}"}
				old, err := resource(t, old).UpdateStatus(t.Context(), old, metav1.UpdateOptions{})
				if err != nil {
					t.Fatal(err)
				}
				for _, to := range specs {
					o := newPool(to)
					o.SetResourceVersion(old.GetResourceVersion())
					_, server := resource(t, o).Update(t.Context(), o, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
					library := changeRefused(newPool(from), o)
					if library != nil {
						_, advice, _ := strings.Cut(library.Error(), "; ")
						refusal(t, fmt.Sprintf("for %v the API server", to), server, advice)
					} else if server != nil {
						t.Errorf("only the API server refuses %v: %v", to, server)
					}
				}
			})
		}
	}
}

// An edit that admission has refused can be taken back, even if it lies far from the active CIDR.
func TestServerAcceptsTheActiveCIDRAgain(t *testing.T) {
	edited := store(t, newPool(map[string]any{"cidr": "10.64.1.0/24"}))
	edited.Object["status"] = map[string]any{"activeCIDR": "10.64.0.0/24", "activeSpec": "{}"}
	edited, err := resource(t, edited).UpdateStatus(t.Context(), edited, metav1.UpdateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	back := newPool(map[string]any{"cidr": "10.64.0.0/24"})
	back.SetResourceVersion(edited.GetResourceVersion())
	if _, err := resource(t, back).Update(t.Context(), back, metav1.UpdateOptions{}); err != nil {
		t.Error(err)
	}
}
