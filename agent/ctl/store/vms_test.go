// SPDX-License-Identifier: Apache-2.0

package store_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/store/clustertest"
)

func TestVMIsDeleting(t *testing.T) {
	const (
		vm, instance = "kind: VirtualMachine, ", "kind: VirtualMachineInstance, "
		stays        = "metadata: {namespace: shop, name: db, uid: u}"
		goes         = `metadata: {namespace: shop, name: db, uid: u, deletionTimestamp: "2027-01-01T00:00:00Z"}`
	)
	for name, tt := range map[string]struct {
		objects []string
		want    bool
	}{
		"a VM that runs":          {[]string{vm + stays, instance + stays}, false},
		"a VM that stops":         {[]string{vm + stays, instance + goes}, false},
		"a deleted VM":            {[]string{vm + goes, instance + stays}, true},
		"a bare instance":         {[]string{instance + stays}, false},
		"a deleted bare instance": {[]string{instance + goes}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := clustertest.NewServer(t)
			for _, object := range tt.objects {
				s.PutYAML("apiVersion: kubevirt.io/v1, " + object)
			}
			vms, err := s.Cluster.ListVMs(t.Context(), "shop")
			got, exists := vms[types.NamespacedName{Namespace: "shop", Name: "db"}]
			if err != nil || !exists || got.IsDeleting != tt.want {
				t.Errorf("got %+v, %v; want one VM with IsDeleting %t", vms, err, tt.want)
			}
		})
	}
}
