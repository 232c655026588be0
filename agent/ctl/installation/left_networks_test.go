// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/release"
	"github.com/allod/allod/agent/ctl/store/clustertest"
)

func TestVMOnANetworkThatHasLeftIsNoObstacle(t *testing.T) {
	const (
		record        = "2 allocated lan.shop-db 5 type=vm vm=db vmuid=vm-db since=2020-01-01T00:00:00Z net=lan pod=shop/ if=net1"
		plain, served = `{}`, `{"type": "allod"}`
	)
	withPod := strings.Replace(record, "pod=shop/", "vmi=vmi-db pod=shop/virt-launcher-db-a uid=a cid=a node=n0", 1)
	for name, tt := range map[string]struct {
		line      string
		ipams     []string // of the definitions with the network's name
		isRefused bool
	}{
		"the network has left":    {record, []string{plain, plain}, false},
		"it has not":              {record, []string{served}, true},
		"one definition has not":  {record, []string{plain, served, plain}, true},
		"it has no definition":    {record, nil, true},
		"the VM has not migrated": {withPod, []string{plain}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := clustertest.NewHealthyCluster(t, 0)
			s.PutYAML("apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: db, uid: vm-db}")
			s.PutBlock("v4", "10.64.99.0/28", tt.line)
			for i, ipam := range tt.ipams {
				s.PutYAML(fmt.Sprintf(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: lan-%d},
					spec: {config: '{"cniVersion": "1.0.0", "name": "lan", "type": "bridge", "ipam": %s}'}`, i, ipam))
			}
			leaked, err := checkNoAddressInUse(t.Context(), s.Cluster, &release.Releaser{Store: s.Cluster, Progress: output.NewProgress(io.Discard)})
			if (err != nil) != tt.isRefused || (err != nil && !strings.Contains(err.Error(), "10.64.99.2")) {
				t.Errorf("got %v, %v", leaked, err)
			}
		})
	}
}
