// SPDX-License-Identifier: Apache-2.0

package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/config"
)

// The DaemonSet mounts the directory of each socket that the agent looks for. Mounts that the host
// adds or removes there later change in the agent's container, too.
func TestSocketsAreMounted(t *testing.T) {
	text, err := os.ReadFile("../../manifests/daemonset.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var ds appsv1.DaemonSet
	if err := yaml.UnmarshalStrict(text, &ds); err != nil {
		t.Fatal(err)
	}
	pod := ds.Spec.Template.Spec
	for _, socket := range new(config.NodeAgent).CRISockets() {
		dir := filepath.Dir(socket)
		i := slices.IndexFunc(pod.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == dir })
		if i < 0 {
			t.Errorf("%s is not mounted", dir)
			continue
		}
		m := pod.Containers[0].VolumeMounts[i]
		follows := m.MountPropagation != nil && *m.MountPropagation == corev1.MountPropagationHostToContainer
		same := slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name && v.HostPath != nil && v.HostPath.Path == dir })
		if !follows || !same {
			t.Errorf("%s does not show the host's folder as it changes", dir)
		}
	}
}
