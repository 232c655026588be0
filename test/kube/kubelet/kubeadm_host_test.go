// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

// kubeadmHost is a machine that has kubeadm and the tools of an administrator, and no CNI plugin.
type kubeadmHost struct {
	*host
	machine *kubeadm.Host
	daemon  containerd.Daemon
}

func newKubeadmHost(ctx context.Context, u *fixture.Underlay, name string) kubeadmHost {
	GinkgoHelper()
	return newKubeadmHostWith(ctx, u, name, containerd.Containerd{})
}

func newKubeadmHostWith(ctx context.Context, u *fixture.Underlay, name string, daemon containerd.Daemon) kubeadmHost {
	GinkgoHelper()
	t := newSpecTB()
	station := suite.Must(u.Join(ctx, newNetns(t, name), fixture.IPv4))
	machine := suite.Must(kubeadm.StartHost(ctx, workspace, station, programs.Root, daemon, GinkgoWriter))
	t.Cleanup(func() { must(t, machine.Runtime.Stop()) })
	h := kubeadmHost{&host{t: t, net: station, runtime: machine.Runtime}, machine, daemon}
	Expect(kubeadm.LoadWorkloadImages(ctx, h.runtime)).To(Succeed())
	Expect(machine.LoadKubernetesImages(ctx, name == nodeName)).To(Succeed())
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := h.shell("tail -n 25 /var/log/kubelet.log /var/log/pods/kube-system_[ac]*/*/*.log /var/log/pods/*_kube-proxy-*/*/*.log | cut -c -400")
			t.Logf("%s:\n%s\n%s", name, out, h.runtime.Log())
		}
	})
	return h
}

// write makes an executable file on the host.
func (h kubeadmHost) write(path, text string) {
	GinkgoHelper()
	Expect(h.machine.Write(path, text)).To(Succeed())
}

// try runs a command line in the directory of the release. On the control plane it has the administrator's credential.
func (h kubeadmHost) try(ctx context.Context, line string) (string, error) {
	return h.machine.Try(ctx, line)
}

// run runs command lines that must succeed, and returns the output of the last.
func (h kubeadmHost) run(ctx context.Context, lines ...string) string {
	GinkgoHelper()
	return suite.Must(h.machine.Run(ctx, lines...))
}

// await repeats a command line until it succeeds.
func (h kubeadmHost) await(ctx context.Context, line string) (out string) {
	GinkgoHelper()
	Eventually(ctx, func() (err error) {
		out, err = h.try(ctx, line)
		return err
	}, patience, time.Second).Should(Succeed(), line)
	return out
}

// initCluster runs kubeadm init with the range that the manual gives it, and lets another host join.
func (h kubeadmHost) initCluster(ctx context.Context, worker kubeadmHost, flags ...string) {
	GinkgoHelper()
	cidr := regexp.MustCompile(`kubeadm init --pod-network-cidr (\S+)`).FindStringSubmatch(manualSection("distributions.md", "kubeadm"))
	Expect(cidr).To(HaveLen(2))
	Expect(h.machine.InitCluster(ctx, worker.machine, kubeadm.Settings{PodCIDR: cidr[1], NodeGracePeriod: 5 * time.Minute, Flags: flags})).To(Succeed())
}

// importRelease gives the hosts Allod's image, as the quick start does without a registry.
func importRelease(ctx context.Context, hosts ...kubeadmHost) {
	GinkgoHelper()
	ownNames := strings.NewReplacer("allod_0.1.0_image.tar", filepath.Base(release.archive), "registry.example.com/allod:v0.1.0", release.image)
	for _, h := range hosts {
		tool := map[containerd.Daemon]string{containerd.Containerd{}: "ctr", containerd.CRIO{}: "skopeo"}[h.daemon]
		importing := regexp.MustCompile("`(sudo " + tool + " .*?)`").FindStringSubmatch(manualSection("install.md", "Build a release"))
		Expect(importing).To(HaveLen(2))
		h.run(ctx, ownNames.Replace(importing[1]))
	}
}

// reboot cuts the power, and starts the kubelet.
func (h kubeadmHost) reboot(ctx context.Context) {
	GinkgoHelper()
	Expect(h.machine.PowerOff(ctx)).To(Succeed())
	Expect(h.machine.PowerOn(ctx)).To(Succeed())
}

// dropProxyRules lets the next kube-proxy start afresh. With Debian's nft 1.0.6 it would leave the map of Services empty.
const dropProxyRules = "nft delete table ip kube-proxy"
