// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// exposedVM is a cluster in which the Service "db" selects a VM.
type exposedVM struct {
	*clustertest.Server
	nodes    []*clustertest.NodeObjects
	launcher *corev1.Pod
	service  corev1.Service
	config   datastore.Config
	versions []string // of MutatingAdmissionPolicies
}

func (c *exposedVM) installPolicy(version string, kinds ...string) {
	c.versions = []string{version}
	for _, kind := range kinds {
		c.PutYAML("apiVersion: admissionregistration.k8s.io/" + version + ", kind: " + kind + ", metadata: {name: " + endpointsPolicyName + "}")
	}
}

// editRecord replaces words in the record of the VM's IP.
func (c *exposedVM) editRecord(oldAndNew ...string) {
	line := "2 allocated net.shop-db 5 type=vm vm=db vmuid=vm-db net=net pod=shop/virt-launcher-db-a if=eth0 node=n0 cid=c uid=" + string(c.launcher.UID)
	c.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-99-0-28}, spec: {format: 1, cidr: 10.64.99.0/28,
		affinity: "host:n0", sequence: "5", queue: "0-1,3-15", slots: [` + strings.NewReplacer(oldAndNew...).Replace(line) + "]}")
}

func TestServicesOfAVM(t *testing.T) {
	const policy, binding = "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"
	const patch, install, unknown, gate = "patch db", "install or patch db", "unknown", "check the gate"
	disable := func(c *exposedVM) { c.config.KubeVirtVMAddressPersistence = false }
	asPod := []string{"type=vm vm=db vmuid=vm-db", "type=workload"}
	for name, tt := range map[string]struct {
		change func(*exposedVM)
		want   string
	}{
		"an old Kubernetes":  {func(*exposedVM) {}, patch},
		"no policy":          {func(c *exposedVM) { c.installPolicy("v1") }, install},
		"no binding":         {func(c *exposedVM) { c.installPolicy("v1", policy) }, install},
		"only a binding":     {func(c *exposedVM) { c.installPolicy("v1beta1", binding) }, install},
		"the policy":         {func(c *exposedVM) { c.installPolicy("v1", policy, binding) }, ""},
		"the policy in beta": {func(c *exposedVM) { c.installPolicy("v1beta1", policy, binding) }, gate},
		"in beta, but not migratable": {func(c *exposedVM) {
			c.installPolicy("v1beta1", policy, binding)
			c.PutInstance("bridge: {}", `conditions: [{type: LiveMigratable, status: "False"}]`)
		}, ""},
		"no permission":    {func(c *exposedVM) { c.installPolicy("v1"); c.Refuse("mutatingadmissionpolicies") }, unknown},
		"unreadable VMs":   {func(c *exposedVM) { c.Refuse("virtualmachineinstances") }, unknown},
		"two Services":     {func(c *exposedVM) { c.Put(&c.service); c.service.Name, c.service.UID = "ssh", "ssh" }, "patch db ssh"},
		"it was patched":   {func(c *exposedVM) { c.service.Spec.PublishNotReadyAddresses = true }, ""},
		"headless":         {func(c *exposedVM) { c.service.Spec.ClusterIP = corev1.ClusterIPNone }, ""},
		"an external name": {func(c *exposedVM) { c.service.Spec.Type = corev1.ServiceTypeExternalName }, ""},
		"another proxy": {func(c *exposedVM) {
			c.service.Labels = map[string]string{"service.kubernetes.io/service-proxy-name": "x"}
		}, ""},
		"no selector":        {func(c *exposedVM) { c.service.Spec.Selector = nil }, ""},
		"other pods":         {func(c *exposedVM) { c.service.Spec.Selector["tier"] = "web" }, ""},
		"another namespace":  {func(c *exposedVM) { c.service.Namespace = "lab" }, ""},
		"the pod has ended":  {func(c *exposedVM) { c.launcher.Status.Phase = corev1.PodSucceeded }, ""},
		"the pod is deleted": {func(c *exposedVM) { c.launcher.DeletionTimestamp = new(metav1.Now()) }, ""},
		"not migratable": {func(c *exposedVM) {
			c.PutInstance("bridge: {}", `conditions: [{type: LiveMigratable, status: "False"}]`)
		}, ""},
		"one node":       {func(c *exposedVM) { c.nodes = c.nodes[:1] }, ""},
		"strictAffinity": {func(c *exposedVM) { c.config.StrictAffinity = true }, ""},
		"nodeSubnets":    {func(c *exposedVM) { c.PutPool("v4", func(s *pool.Spec) { s.NodeSubnets = true }) }, ""},
		"another plugin's IP": {func(c *exposedVM) {
			c.launcher.Status.PodIP, c.launcher.Status.PodIPs = "172.30.0.5", []corev1.PodIP{{IP: "172.30.0.5"}}
		}, ""},
		"another pod's IP":    {func(c *exposedVM) { c.launcher.UID = "other" }, ""},
		"not yet the VM's IP": {func(c *exposedVM) { c.editRecord(asPod...) }, patch},
		"only a reported IP": {func(c *exposedVM) {
			c.editRecord(append(asPod, "net.shop-db", string(block.RebuiltHandle("shop", c.launcher.Name)))...)
		}, ""},
		"no persistence": {disable, ""},
		"but a static IP": {func(c *exposedVM) {
			disable(c)
			c.launcher.Annotations = map[string]string{annotation.AddrsKey: "10.64.99.2"}
		}, patch},
		"but an IPAMClaim": {func(c *exposedVM) { disable(c); c.editRecord("cid=c", "cid=c keeper=IPAMClaim.k8s.cni.cncf.io/db") }, patch},
		"but a host": {func(c *exposedVM) {
			disable(c)
			c.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms}, spec: {hosts: [{mac: "02:00:00:00:00:0a", addresses: [10.64.99.2]}]}`)
		}, patch},
	} {
		t.Run(name, func(t *testing.T) {
			c := exposedVM{config: datastore.ConfigDefaults()}
			c.Server, c.nodes = clustertest.NewHealthyCluster(t, 2)
			c.launcher = c.PutVM()
			c.service.APIVersion, c.service.Kind, c.service.Namespace, c.service.Name = "v1", "Service", "shop", "db"
			c.service.Spec.Selector = map[string]string{"app": "db"}
			tt.change(&c)
			c.PutNodes(c.nodes)
			for _, o := range []any{c.launcher, &c.service, v1alpha1.FromConfig(c.config)} {
				c.Put(o)
			}
			c.Intercept = func(r *http.Request) bool {
				path := strings.Split(r.URL.Path, "/")
				return !strings.Contains(r.URL.Path, "mutatingadmission") || slices.Contains(c.versions, path[3])
			}

			// The audit is left out, because it would wait for a second look at the odd records.
			f := readWithoutAudit(t, c.Server)
			got := ""
			for _, found := range Judge(f, problem.Agent).AboutPart(Services) {
				_, names, _ := strings.Cut(found.Command.String(), "kubectl patch service -n shop ")
				names, _, _ = strings.Cut(names, " -")
				switch {
				case found.Code == "PermissionMissing" && found.IsProblem():
					got += unknown
				case found.IsProblem():
					t.Errorf("%+v is a problem", found)
				case found.Code == "EndpointsPolicyInBeta":
					got += gate
				case strings.Contains(found.Next, "vmEndpointsPolicy"):
					got += "install or patch " + names
				default:
					got += "patch " + names
				}
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func readWithoutAudit(t *testing.T, s *clustertest.Server) HealthFacts {
	t.Helper()
	r := newPartReader(s.Cluster, readRecords(t, s), allNodes)
	r.readAllNodes(t.Context())
	r.readPods(t.Context(), metav1.ListOptions{})
	f := r.finish(t.Context())
	services, err := owners.ListServices(t.Context(), s.Cluster, nil)
	if err != nil {
		t.Fatal(err)
	}
	f.readVMs(t.Context(), s.Cluster, services)
	return f
}

func TestClusterWithoutVMsIsNotAskedAboutThem(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.PutYAML("apiVersion: v1, kind: Service, metadata: {namespace: shop, name: db}, spec: {selector: {app: db}}")
	s.Intercept = func(r *http.Request) bool {
		if strings.Contains(r.URL.Path, "mutatingadmission") || strings.Contains(r.URL.Path, "kubevirt.io") {
			t.Errorf("status reads %s", r.URL)
		}
		return true
	}
	readReport(t, s)
}
