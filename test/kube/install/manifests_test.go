// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/yaml"
)

// resources returns the manifests in kustomization.yaml, in its order.
func resources() ([]string, error) {
	k, err := kustomization()
	return k.Resources, err
}

// kustomized has the lists of kustomization.yaml, with the paths of the files.
type kustomized struct {
	APIVersion     string   `json:"apiVersion"`
	Kind           string   `json:"kind"`
	Resources      []string `json:"resources"`
	Configurations []string `json:"configurations"`
}

func kustomization() (k kustomized, err error) {
	text, err := os.ReadFile(manifest("kustomization.yaml"))
	if err != nil {
		return k, err
	}
	if err := yaml.UnmarshalStrict(text, &k); err != nil {
		return k, err
	}
	if k.APIVersion != "kustomize.config.k8s.io/v1beta1" || k.Kind != "Kustomization" {
		return k, fmt.Errorf("kustomization.yaml is %s %s", k.APIVersion, k.Kind)
	}
	for _, names := range [][]string{k.Resources, k.Configurations} {
		for i, name := range names {
			names[i] = manifest(name)
		}
	}
	return k, nil
}

// kustomization.yaml lists every manifest, and TestMain has applied them strictly. The
// manifests for monitoring and VMs are not in it, because many clusters lack their kinds. Nor is the
// default pool, because an upgrade must start no tunnel.
func TestKustomizationIsComplete(t *testing.T) {
	var want []string
	err := filepath.WalkDir(manifest(""), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && slices.Contains([]string{"samples", "monitoring", "network-policy"}, d.Name()) {
			return filepath.SkipDir
		}
		if err == nil && !d.IsDir() && !slices.Contains([]string{"kustomization.yaml", "default-pool.yaml", "vm-endpoints.yaml"}, d.Name()) {
			want = append(want, path)
		}
		return err
	})
	must(t, err)
	k, err := kustomization()
	must(t, err)
	got := slices.Sorted(slices.Values(append(k.Resources, k.Configurations...)))
	if diff := cmp.Diff(want, got); diff != "" || len(got) < 5 {
		t.Errorf("(-files +resources):\n%s", diff)
	}
}

// The containers execute existing commands of the program.
func TestCommandsOfContainers(t *testing.T) {
	entry := entrypoint(t, t.TempDir())
	for _, c := range containers(t) {
		if len(c.Command) != 0 || len(c.Args) == 0 {
			t.Errorf("%s: command %q, args %q", c.Name, c.Command, c.Args)
			continue
		}
		program := filepath.Join(binDir, filepath.Base(entry[0]))
		out, err := exec.CommandContext(t.Context(), program, append(slices.Clone(c.Args), "--help")...).CombinedOutput()
		if usage := "allod-agent " + c.Args[0] + " [flags]"; err != nil || !strings.Contains(string(out), usage) {
			t.Errorf("%s: %v; want %q in\n%s", c.Name, err, usage, out)
		}
	}
}

func containers(t *testing.T) (all []corev1.Container) {
	t.Helper()
	for _, spec := range podSpecs(t) {
		all = append(append(all, spec.InitContainers...), spec.Containers...)
	}
	return all
}

// The containers have only the privileges that they need.
func TestPrivileges(t *testing.T) {
	for _, spec := range podSpecs(t) {
		if spec.HostPID || spec.HostIPC {
			t.Error("it sees the processes of the host")
		}
	}
	needs := map[string][]corev1.Capability{"install": {"DAC_OVERRIDE"}, "agent": {"NET_ADMIN", "NET_RAW"}, "enforcer": {"NET_ADMIN"}}
	for _, c := range containers(t) {
		s := c.SecurityContext
		if !slices.Equal(s.Capabilities.Add, needs[c.Name]) {
			t.Errorf("%s has the capabilities %s, want %s", c.Name, s.Capabilities.Add, needs[c.Name])
		}
		if s.Privileged != nil || *s.AllowPrivilegeEscalation || !*s.ReadOnlyRootFilesystem || !slices.Equal(s.Capabilities.Drop, []corev1.Capability{"ALL"}) {
			t.Errorf("%s: %+v", c.Name, s)
		}
	}
}

// An operator's JSON patch names an entry of a list by its index. The entries of the first
// release keep their indexes.
func TestIndexesStay(t *testing.T) {
	spec := daemonSet(t).Spec.Template.Spec
	agent := spec.Containers[0]
	var env, mounts, volumes []string
	for _, e := range agent.Env {
		env = append(env, e.Name)
	}
	for _, m := range agent.VolumeMounts {
		mounts = append(mounts, m.MountPath)
	}
	for _, v := range spec.Volumes {
		volumes = append(volumes, v.Name)
	}
	for _, tt := range []struct{ got, want []string }{
		{env, []string{"ALLOD_NODE_NAME", "ALLOD_POD_UID", "ALLOD_DIRECT_KUBECONFIG"}},
		{mounts, []string{"/run/allod", "/var/lib/allod", "/etc/cni/net.d/allod.d", "/run/containerd", "/etc/allod"}},
		{volumes, []string{"run", "state", "cni-bin", "cni-conf", "containerd", "settings"}},
	} {
		if len(tt.got) < len(tt.want) || !slices.Equal(tt.got[:len(tt.want)], tt.want) {
			t.Errorf("%q, want these first: %q", tt.got, tt.want)
		}
	}
}

// The collector runs on the nodes of a new cluster, and on no node that is dead or drained.
func TestCollectorTolerations(t *testing.T) {
	gc := &appsv1.Deployment{}
	read(t, "collector.yaml", gc)
	for text, want := range map[string]bool{
		"node.cloudprovider.kubernetes.io/uninitialized:NoSchedule": true,
		"node.cluster.x-k8s.io/uninitialized:NoSchedule":            true,
		"CriticalAddonsOnly:NoExecute":                              true,
		"CriticalAddonsOnly:NoSchedule":                             true,
		"node.kubernetes.io/not-ready:NoSchedule":                   true,
		"node.kubernetes.io/unreachable:NoSchedule":                 false,
		"node.kubernetes.io/unreachable:NoExecute":                  false,
		"node.kubernetes.io/out-of-service:NoExecute":               false,
		"node.kubernetes.io/unschedulable:NoSchedule":               false,
	} {
		key, effect, _ := strings.Cut(text, ":")
		taint := &corev1.Taint{Key: key, Value: "true", Effect: corev1.TaintEffect(effect)}
		stays := slices.ContainsFunc(gc.Spec.Template.Spec.Tolerations, func(o corev1.Toleration) bool {
			return o.ToleratesTaint(klog.Background(), taint, false) && o.TolerationSeconds == nil
		})
		if stays != want {
			t.Errorf("the collector stays on a node with the taint %s: %t", text, stays)
		}
	}
}
