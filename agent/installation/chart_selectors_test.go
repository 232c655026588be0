// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	"sigs.k8s.io/yaml"
)

func TestValuesThatOpenAReservation(t *testing.T) {
	const hosts = `hosts: [{mac: "02:00:00:00:00:01", addresses: [10.0.0.1]}]`
	read := func(name, spec string) *unstructured.Unstructured {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: %s}, spec: {%s}}", name, spec), o); err != nil {
			t.Fatal(err)
		}
		return o
	}
	client := fake.NewSimpleDynamicClient(runtime.NewScheme(), read("vms", hosts+", namespaceSelector: a"))
	for wanted, isRefused := range map[[2]string]bool{
		{"vms", hosts}: true, {"vms", hosts + ", namespaceSelector: b"}: false, {"vms", hosts + ", namespaceSelector: ''"}: false,
		{"vms", "reservedCIDRs: [10.0.0.1]"}: false, {"other", hosts}: false,
	} {
		if err := checkReservations(t.Context(), client, []chartObject{{read(wanted[0], wanted[1]), "chart"}}); (err != nil) != isRefused || isInvalidValue(err) != isRefused {
			t.Errorf("%q: got %v", wanted, err)
		}
	}
}
