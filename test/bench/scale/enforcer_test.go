// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

//go:embed pod.yaml
var typicalPod []byte

// enforcerMemory has the figures of one run of kube-network-policies, in MiB.
type enforcerMemory struct{ liveHeap, peak float64 }

// TestEnforcer measures the memory of kube-network-policies, which keeps every pod of the cluster.
func TestEnforcer(t *testing.T) {
	c := newCluster(t)
	c.must(c.server.ApplyFile(t.Context(), filepath.Join(programs.Root, "manifests", "enforcer", "rbac.yaml")))
	model := c.createTypicalPod()
	host, err := c.work.NewNetns("enforcer")
	c.must(err)
	c.connect(host, c.serverAddress())

	empty, filled := c.measureEnforcer(host), 0
	record("enforcer, one pod", fmt.Sprintf("%.0f MiB live, %.0f MiB at the peak", empty.liveHeap, empty.peak))
	for _, size := range []int{10_000, 50_000} {
		pods := shrunk(size, 1000)
		c.fill(count(pods)+" pods", generate(filled, pods, func(i int) []apiserver.Object { return []apiserver.Object{copyPod(model, i)} }))
		filled = pods

		at, found := count(pods)+" pods", c.measureEnforcer(host)
		record("enforcer, "+at, fmt.Sprintf("%.0f MiB live, %.0f MiB at the peak", found.liveHeap, found.peak))
		recordLimit("enforcer, "+at+": live heap for each pod", (found.liveHeap-empty.liveHeap)*(1<<20)/1000/float64(pods), 3, "kB")
		if size == 10_000 {
			found = c.measureEnforcer(host, "KUBE_FEATURE_WatchListClient=false")
			record("enforcer, "+at+", if the API server cannot stream a list", fmt.Sprintf("%.0f MiB live, %.0f MiB at the peak", found.liveHeap, found.peak))
		}
	}
}

// TestEnforcerIdle measures the memory of the enforcer of a cluster without NetworkPolicies.
func TestEnforcerIdle(t *testing.T) {
	c := newCluster(t)
	c.must(c.server.ApplyFile(t.Context(), filepath.Join(programs.Root, "manifests", "enforcer", "rbac.yaml")))
	model, pods := c.createTypicalPod(), shrunk(10_000, 1000)
	c.fill(count(pods)+" pods", generate(0, pods, func(i int) []apiserver.Object { return []apiserver.Object{copyPod(model, i)} }))
	host, err := c.work.NewNetns("enforcer")
	c.must(err)
	c.connect(host, c.serverAddress())

	cmd := exec.Command(filepath.Join(programs.Bin, "allod-agent"), "network-policy", "--node-name="+realNode.name(),
		"--kubeconfig="+c.writeKubeconfig("allod-network-policy"))
	cmd.Env = []string{}
	p, err := fixture.LaunchIn(host, cmd, filepath.Join(c.work.Dir, "enforcer.log"))
	c.must(err)
	defer p.Kill()
	fixture.Await(t, "the enforcer is idle", func() bool {
		c.must(p.Ended())
		return strings.Contains(p.LastLines(20), "reason=Idle")
	}, func() string { return p.LastLines(20) })

	// The answers to these probes leave as much garbage as hours of the kubelet's probes.
	client := http.Client{Transport: fixture.NewTransport(host)}
	for range 2000 {
		response, err := client.Get("http://127.0.0.1:12466/readyz")
		c.must(err)
		c.must(response.Body.Close())
	}
	resident, err := fixture.ResidentMemory.Read(p.PID)
	c.must(err)
	anonymous, err := fixture.AnonymousMemory.Read(p.PID)
	c.must(err)
	record("idle enforcer, "+count(pods)+" pods", fmt.Sprintf("%.0f MiB, of which %.0f MiB are anonymous", resident, anonymous))
}

// createTypicalPod returns a running pod as the API server stores it.
func (c *cluster) createTypicalPod() *corev1.Pod {
	var written corev1.Pod
	c.must(yaml.UnmarshalStrict(typicalPod, &written))
	written.Spec.NodeName = nodeNumber(1).name()
	pods := c.core.CoreV1().Pods(namespace)
	pod, err := pods.Create(c.Context(), &written, metav1.CreateOptions{FieldManager: "kube-controller-manager"})
	c.must(err)
	pod.Status = written.Status
	pod, err = pods.UpdateStatus(c.Context(), pod, metav1.UpdateOptions{FieldManager: "kubelet"})
	c.must(err)
	pod.TypeMeta = written.TypeMeta
	record("the enforcer's typical pod as JSON", count(len(c.encode(pod)))+" bytes")
	return pod
}

func copyPod(model *corev1.Pod, i int) *corev1.Pod {
	const replicas = 5 // that many pods have the same labels
	pod, ip := model.DeepCopy(), addTo("10.129.0.0", i).String()
	pod.Name, pod.ResourceVersion = fmt.Sprintf("%s%05d", model.GenerateName, i), ""
	pod.UID, pod.Spec.NodeName = makeUID(pod.Name), nodeNumber(1+i/podsPerNode).name()
	for key := range pod.Labels {
		pod.Labels[key] += fmt.Sprint("-", i/replicas)
	}
	pod.Status.PodIP, pod.Status.PodIPs = ip, []corev1.PodIP{{IP: ip}}
	return pod
}

// measureEnforcer runs the program until it has all pods, and has collected its garbage twice since. Its peak is
// then as high as in a cluster whose pods keep changing.
func (c *cluster) measureEnforcer(host *fixture.Netns, env ...string) enforcerMemory {
	const metricsAddress = "127.0.0.1:12467"
	cmd := exec.Command(filepath.Join(programs.Bin, "kube-network-policies"), "--hostname-override="+realNode.name(), "--disable-nri",
		"--kubeconfig="+c.writeKubeconfig("allod-network-policy"), "--metrics-bind-address="+metricsAddress)
	cmd.Env = append([]string{}, env...)
	p, err := fixture.LaunchIn(host, cmd, filepath.Join(c.work.Dir, "enforcer.log"))
	c.must(err)
	defer p.Kill()
	fixture.Await(c.T, "the enforcer has all pods", func() bool {
		c.must(p.Ended())
		return strings.Contains(p.LastLines(100), "Policy engine is ready")
	}, func() string { return p.LastLines(20) })

	client := http.Client{Transport: fixture.NewTransport(host)}
	readMetric := func(name string) float64 {
		response, err := client.Get("http://" + metricsAddress + "/metrics")
		c.must(err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		c.must(err)
		return c.sumSeries(string(text), name)
	}
	// Each answer leaves garbage.
	const collections = "go_gc_duration_seconds_count"
	for before, now := readMetric(collections), 0.0; now < before+2; {
		now = readMetric(collections)
	}
	peak, err := fixture.PeakMemory.Read(p.PID)
	c.must(err)
	return enforcerMemory{liveHeap: readMetric("go_memstats_next_gc_bytes") / 2 / (1 << 20), peak: peak} // Go lets the heap double.
}
