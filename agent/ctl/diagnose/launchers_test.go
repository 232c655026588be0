// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"io"
	"net/netip"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/check"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// workstation is a machine outside the cluster.
type workstation struct{ check.HostChecker }

func (workstation) Addresses() ([]netip.Addr, error) { return nil, nil }

func readReport(t *testing.T, s *clustertest.Server) Report {
	t.Helper()
	return Judge(Reader{Store: s.Cluster, Host: workstation{}, Progress: output.NewProgress(io.Discard)}.Read(t.Context()), problem.Agent)
}

func readRecords(t *testing.T, s *clustertest.Server) snapshot.Snapshot {
	t.Helper()
	records, err := store.ReadCompact(t.Context(), s.Cluster, output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func putDefinition(s *clustertest.Server, poolName string) {
	s.PutYAML(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: back},
		spec: {config: '{"cniVersion":"1.0.0","type":"bridge","ipam":{"type":"allod","routes":[],"ipv4Pools":["` + poolName + `"]}}'}`)
}

func TestHotPlug(t *testing.T) {
	requiredFor := func(age time.Duration) string {
		return `conditions: [{type: MigrationRequired, status: "True", lastTransitionTime: "` + time.Now().Add(-age).UTC().Format(time.RFC3339) + `"}]`
	}
	recent, overdue := "nodeName: n0, "+requiredFor(time.Minute), "nodeName: n0, "+requiredFor(time.Hour)
	const migration = ", migrationState: {migrationUid: m, sourcePod: virt-launcher-db-a, targetNode: n1"
	justWritten := func(_ *clustertest.Server, p *corev1.Pod) {
		p.ManagedFields = []metav1.ManagedFieldsEntry{{Time: new(metav1.Now())}}
	}
	for name, tt := range map[string]struct {
		status    string // of the instance
		change    func(*clustertest.Server, *corev1.Pod)
		isLacking bool
	}{
		"the pod has just changed":    {status: "nodeName: n0", change: justWritten},
		"a migration is required":     {status: recent},
		"a slow migration":            {status: overdue + migration + "}"},
		"the guest has left the pod":  {status: "nodeName: n1"},
		"the instance cannot be read": {status: overdue, change: func(s *clustertest.Server, _ *corev1.Pod) { s.Refuse("virtualmachineinstances") }},
		"no migration is asked for":   {status: "nodeName: n0", isLacking: true},
		"no migration begins":         {status: overdue, change: justWritten, isLacking: true},
		"the migration has failed":    {status: overdue + migration + ", failed: true}", isLacking: true},
		"Multus did not start the pod": {status: recent, isLacking: true, change: func(_ *clustertest.Server, p *corev1.Pod) {
			delete(p.Annotations, multus.StatusKey)
		}},
		"an ordinary pod": {status: recent, isLacking: true, change: func(_ *clustertest.Server, p *corev1.Pod) { p.OwnerReferences = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			s, nodes := clustertest.NewHealthyCluster(t, 2)
			s.PutNodes(nodes)
			putDefinition(s, "tiny")
			pod := s.PutVM()
			s.PutInstance("masquerade: {}", tt.status)
			pod.Annotations = map[string]string{multus.NetworksKey: "back", multus.StatusKey: `[{"name": "net", "interface": "eth0", "default": true}]`}
			if tt.change != nil {
				tt.change(s, pod)
			}
			s.Put(pod)

			ofNode, err := ReadNode(t.Context(), s.Cluster, readRecords(t, s), "n0", false)
			if err != nil {
				t.Fatal(err)
			}
			for command, r := range map[string]Report{"status": readReport(t, s), "explain": Judge(ofNode, problem.Agent)} {
				if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Code == podLacksNetwork }) != tt.isLacking {
					t.Errorf("%s finds %+v", command, r.Findings)
				}
			}
		})
	}
}
