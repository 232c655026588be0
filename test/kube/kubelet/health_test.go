// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"os/exec"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture/suite"
)

// The users of the specs below. Their roles are bound by bindOperatorRoles.
const (
	viewer         = "viewer"
	troubleshooter = "troubleshooter"
)

// releasedPluginAs returns a workstation that has the kubectl-allod of the release's archive, and acts as user.
func (c *cluster) releasedPluginAs(ctx context.Context, user string) workstation {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	archives := suite.Must(filepath.Glob(filepath.Join(release.dir, "kubectl-allod_*_linux_*.tar.gz")))
	Expect(archives).To(HaveLen(1))
	Expect(exec.CommandContext(ctx, "tar", "-xzf", archives[0], "-C", dir).Run()).To(Succeed())
	w := workstation{suite.Must(c.server.Workstation(GinkgoT().TempDir(), map[string]string{"kubectl-allod": filepath.Join(dir, "kubectl-allod")}))}
	w.run(ctx, `kubectl config set "users.$(kubectl config view -o jsonpath='{.users[0].name}').act-as" `+user)
	Expect(w.run(ctx, "kubectl auth whoami")).To(ContainSubstring(user))
	return w
}

// bindOperatorRoles gives the users their roles as the manual says, until the end of the spec.
func bindOperatorRoles(ctx context.Context, admin workstation) {
	GinkgoHelper()
	admin.run(ctx, "kubectl create clusterrolebinding viewers --clusterrole=allod-viewer --user="+viewer+" --user="+troubleshooter,
		"kubectl -n kube-system create rolebinding troubleshooters --role=allod-troubleshooter --user="+troubleshooter)
	DeferCleanup(func(ctx SpecContext) {
		admin.run(ctx, "kubectl delete clusterrolebinding viewers", "kubectl -n kube-system delete rolebinding troubleshooters")
	})
}

// runForProblem runs a command line that must end with the exit code for problems, and returns its output.
func (w workstation) runForProblem(ctx context.Context, line string) string {
	GinkgoHelper()
	out, err := w.try(ctx, line)
	Expect(err).To(MatchError("exit status 3"), "%s\n%s", line, out)
	return out
}

// runHelmTest runs the chart's test, and returns the log of its pod. It plays the scheduler for that pod.
func (m *member) runHelmTest(ctx context.Context, admin workstation) string {
	GinkgoHelper()
	var out string
	var g errgroup.Group
	g.Go(func() (err error) {
		out, err = admin.try(ctx, "helm test allod -n kube-system --logs")
		return err
	})
	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: "allod-test"}, Target: corev1.ObjectReference{Kind: "Node", Name: m.net.Name}}
	Eventually(func() error {
		return m.core.CoreV1().Pods(metav1.NamespaceSystem).Bind(ctx, binding, metav1.CreateOptions{})
	}, patience, 250*time.Millisecond).Should(Succeed())
	Expect(g.Wait()).To(Succeed())
	return out
}
