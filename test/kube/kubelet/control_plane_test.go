// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"os"
	"os/exec"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// startRealControllers runs the controller manager and the scheduler of Kubernetes, until the cleanup of
// the calling Ginkgo node. Neither listens on a port. managerFlags replace those of the controller manager.
func (c *cluster) startRealControllers(admin workstation, managerFlags ...string) {
	GinkgoHelper()
	dir := os.Getenv("KUBE_BIN")
	Expect(fixture.NeedFiles(dir, "make test-kubelet", "kube-controller-manager", "kube-scheduler")).To(Succeed())
	for name, flags := range map[string][]string{
		// The long grace period keeps a busy machine from turning the nodes NotReady.
		"kube-controller-manager": append([]string{"--node-monitor-grace-period=5m", "--flex-volume-plugin-dir=" + GinkgoT().TempDir()}, managerFlags...),
		"kube-scheduler":          nil,
	} {
		flags = append(flags, "--kubeconfig="+admin.home.Kubeconfig(), "--leader-elect=false", "--secure-port=0")
		cmd := exec.CommandContext(c.t.Context(), filepath.Join(dir, name), flags...)
		process := suite.Must(fixture.Launch(cmd, filepath.Join(c.t.ArtifactDir(), name+".log")))
		DeferCleanup(func() {
			defer process.Kill()
			Expect(process.Ended()).To(Succeed())
		})
	}
}
