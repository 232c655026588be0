// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

const metalLBNamespace = "metallb-system"

// metalLBFile returns the path of a program or manifest that `make metallb` has made.
func metalLBFile(name string) string {
	GinkgoHelper()
	return filepath.Join(suite.Must(apiserver.Program("METALLB_BIN", "metallb")), name)
}

// installMetalLB applies MetalLB's own manifest and the ranges of the page, and starts no program.
func (s *site) installMetalLB(ctx context.Context) {
	Expect(s.Server.ApplyFile(ctx, metalLBFile("metallb-native.yaml"))).To(Succeed())
	// The API server runs outside the site's network, and must not dial the webhooks' ClusterIP.
	s.shell(ctx, "kubectl -n metallb-system delete service metallb-webhook-service")
	s.shell(ctx, example("delete validatingwebhookconfiguration"))
	Eventually(ctx, s.Server.Apply).WithArguments([]byte(example("kind: L2Advertisement"))).Should(Succeed())
}

func (s *site) speakerTemplate(ctx context.Context) corev1.PodTemplateSpec {
	return suite.Must(s.Core.AppsV1().DaemonSets(metalLBNamespace).Get(ctx, "speaker", metav1.GetOptions{})).Spec.Template
}

func (s *site) memberlistSecret(ctx context.Context) (*corev1.Secret, error) {
	return s.Core.CoreV1().Secrets(metalLBNamespace).Get(ctx, "memberlist", metav1.GetOptions{})
}

// startSpeaker runs a speaker on the edge node.
func (s *site) startSpeaker(ctx context.Context, template corev1.PodTemplateSpec) *fixture.Process {
	volume := GinkgoT().TempDir()
	for key, value := range suite.Must(s.memberlistSecret(ctx)).Data {
		Expect(os.WriteFile(filepath.Join(volume, key), value, 0o600)).To(Succeed())
	}
	return s.startPod(ctx, s.edge, template, "--ml-secret-key-path="+volume)
}

// startController runs the controller of the present Deployment. It runs on the other node, because
// it listens on the same ports as the speaker.
func (s *site) startController(ctx context.Context) *fixture.Process {
	d := suite.Must(s.Core.AppsV1().Deployments(metalLBNamespace).Get(ctx, "controller", metav1.GetOptions{}))
	return s.startPod(ctx, s.web.Node, d.Spec.Template, "--cert-dir="+GinkgoT().TempDir())
}

// startPod plays the kubelet for a pod of MetalLB, until the spec ends. The program has the
// template's account, arguments and variables. volumeFlag tells the program the path of its volume.
func (s *site) startPod(ctx context.Context, n *lab.Node, template corev1.PodTemplateSpec, volumeFlag string) *fixture.Process {
	container, dir := template.Spec.Containers[0], GinkgoT().TempDir()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.GenerateName, pod.Spec.NodeName = container.Name+"-", n.Name
	pod = suite.Must(s.Core.CoreV1().Pods(metalLBNamespace).Create(ctx, pod, metav1.CreateOptions{}))
	kubeconfig := filepath.Join(dir, "kubeconfig")
	token := suite.Must(s.Server.NodeToken(ctx, metalLBNamespace, pod.Spec.ServiceAccountName, n.Name))
	Expect(n.Line.Kubeconfig(kubeconfig, token)).To(Succeed())

	// The speaker chooses its interfaces by /sys, which must show the node and not the machine.
	cmd := exec.Command("sh", "-ec", `mount -t sysfs -o ro sysfs /sys; exec "$@"`, "sh", metalLBFile(container.Name), volumeFlag)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	cmd.Args = append(cmd.Args, container.Args...)
	cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "METALLB_NAMESPACE=" + metalLBNamespace, "PATH=" + os.Getenv("PATH")}
	ip := n.IP(fixture.IPv4).String()
	fields := map[string]string{"metadata.name": pod.Name, "spec.nodeName": n.Name, "status.hostIP": ip, "status.podIP": ip}
	for _, v := range container.Env {
		if v.ValueFrom != nil {
			Expect(fields).To(HaveKey(v.ValueFrom.FieldRef.FieldPath))
			v.Value = fields[v.ValueFrom.FieldRef.FieldPath]
		}
		cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
	}
	p := suite.Must(fixture.LaunchIn(n.Netns, cmd, filepath.Join(dir, "log")))
	DeferCleanup(func() {
		p.Kill()
		if CurrentSpecReport().Failed() {
			GinkgoWriter.Printf("== %s\n%s\n", pod.Name, p.LastLines(40))
		}
	})
	return p
}

func logOf(p *fixture.Process) string { return string(suite.Must(os.ReadFile(p.Log))) }

// awaitLog waits for a text in the log of a running program.
func awaitLog(ctx context.Context, p *fixture.Process, text string) {
	GinkgoHelper()
	Eventually(ctx, func() string {
		Expect(p.Ended()).To(Succeed())
		return logOf(p)
	}).Should(ContainSubstring(text))
}
