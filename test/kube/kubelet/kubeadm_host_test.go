// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/suite"
)

//go:embed kubeadm.yaml
var kubeadmConfig string

// systemctl does the little that kubeadm asks of systemd. The first argument of the format is the kubelet's cgroup.
const systemctl = `#!/bin/sh
pid=/run/kubelet.pid
case $1 in
is-active) [ "$2" = kubelet ] && [ -e $pid ] && echo active || { echo inactive; exit 3; } ;;
stop | restart | start)
	[ ! -e $pid ] || kill -9 "$(cat $pid)"
	rm -f $pid
	[ "$1" != stop ] || exit 0
	. /var/lib/kubelet/kubeadm-flags.env
	setsid kubelet --cgroup-root=%s --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS --housekeeping-interval=60s \
		--node-ip="$(ip -4 -o address show eth0 | sed 's/.*inet //; s,/.*,,')" \
		--kubeconfig=/etc/kubernetes/kubelet.conf --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf </dev/null >>/var/log/kubelet.log 2>&1 &
	echo $! >$pid ;;
esac
`

// withoutProbes is a patch that keeps the kubelet from restarting the control plane on a busy machine.
const withoutProbes = `[{"op": "remove", "path": "/spec/containers/0/livenessProbe"}, {"op": "remove", "path": "/spec/containers/0/startupProbe"}]`

// corefile has no plugin that asks another server, because the CoreDNS of the tests has none.
const corefile = `.:53 {
	errors
	health
	ready
	kubernetes cluster.local in-addr.arpa ip6.arpa
}`

var controlPlanePrograms = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

// kubeadmHost is a machine that has kubeadm and the tools of an administrator, and no CNI plugin.
type kubeadmHost struct{ *host }

func newKubeadmHost(ctx context.Context, u *fixture.Underlay, name string) kubeadmHost {
	GinkgoHelper()
	t := newSpecTB()
	Expect(fixture.NeedFiles(os.Getenv("KUBE_BIN"), "make test-kubeadm", "kubeadm")).To(Succeed())
	station := suite.Must(u.Join(ctx, newNetns(t, name), fixture.IPv4))
	h := kubeadmHost{bootHost(t, station, containerd.Config{Bin: containerdBin, Own: []string{"/etc/kubernetes", "/lib/modules", "/usr/local/bin"}})}
	h.write("/usr/local/bin/systemctl", fmt.Sprintf(systemctl, h.runtime.Cgroup))
	h.write("/usr/local/bin/sudo", "#!/bin/sh\nexec \"$@\"\n")
	h.write("/run/resolv.conf", "nameserver 127.0.0.1\n") // Nothing listens there, so a lookup fails at once.
	h.run(ctx, "hostname "+name, "mount --bind /run/resolv.conf /etc/resolv.conf", "echo 1 >/proc/sys/net/ipv4/ip_forward", "ln -s "+release.helm+" /usr/local/bin/helm",
		"mkdir /var/lib/release && cp "+release.folder+"/*.t*[rz] /var/lib/release")
	h.loadImages(ctx, name == nodeName)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := h.shell("tail -n 25 /var/log/kubelet.log /var/log/pods/kube-system_[ac]*/*/*.log /var/log/pods/*_kube-proxy-*/*/*.log | cut -c -400")
			t.Logf("%s:\n%s", name, out)
		}
	})
	return h
}

// write makes an executable file on the host.
func (h kubeadmHost) write(path, text string) {
	GinkgoHelper()
	Expect(os.MkdirAll(h.path(filepath.Dir(path)), 0o755)).To(Succeed())
	Expect(os.WriteFile(h.path(path), []byte(text), 0o755)).To(Succeed())
}

// try runs a command line in the folder of the release. On the control plane it has the administrator's credential.
func (h kubeadmHost) try(ctx context.Context, line string) (string, error) {
	cmd := h.runtime.Command(ctx, "sh", "-c", "cd /var/lib/release 2>/dev/null; "+line)
	path := strings.Join([]string{"/usr/local/bin", os.Getenv("KUBE_BIN"), containerdBin, "/usr/sbin:/usr/bin:/sbin:/bin"}, ":")
	cmd.Env = []string{"PATH=" + path, "HOME=/var/lib", "KUBECONFIG=/etc/kubernetes/admin.conf"}
	out, err := cmd.CombinedOutput()
	GinkgoWriter.Printf("%s$ %s\n%s", h.net.Name, line, out)
	return string(out), err
}

// run runs command lines that must succeed, and returns the output of the last.
func (h kubeadmHost) run(ctx context.Context, lines ...string) (out string) {
	GinkgoHelper()
	for _, line := range lines {
		var err error
		out, err = h.try(ctx, line)
		Expect(err).NotTo(HaveOccurred(), "%s\n%s", line, out)
	}
	return out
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

func (h kubeadmHost) kubernetesVersion(ctx context.Context) string {
	return strings.TrimSpace(h.run(ctx, "kubeadm version -o short"))
}

// loadImages makes the images of kubeadm from the programs of the tests. busybox stands in for nginx.
func (h kubeadmHost) loadImages(ctx context.Context, isControlPlane bool) {
	GinkgoHelper()
	load := func(name string, sources map[string]string, entrypoint ...string) {
		Expect(h.runtime.LoadImage(ctx, name, suite.Must(containerd.ReadPrograms(ctx, sources)), entrypoint...)).To(Succeed())
	}
	load("docker.io/library/nginx:latest", map[string]string{"busybox": "busybox"}, "/busybox", "sh", "-c", "echo hello >/index.html; trap exit TERM; /busybox httpd -f -v & wait")
	load("docker.io/library/busybox:latest", map[string]string{"bin/sleep": "busybox", "bin/wget": "busybox"})
	for _, name := range strings.Fields(h.run(ctx, "kubeadm config images list --image-repository allod.test --kubernetes-version "+h.kubernetesVersion(ctx)+" 2>/dev/null")) {
		program, _, _ := strings.Cut(filepath.Base(name), ":")
		sources := map[string]string{"usr/local/bin/" + program: cmp.Or(map[string]string{"etcd": os.Getenv("ETCD")}[program], filepath.Join(os.Getenv("KUBE_BIN"), program))}
		switch {
		case program == "coredns":
			load(name, map[string]string{"coredns": os.Getenv("COREDNS")}, "/coredns")
		case program == "kube-proxy":
			sources["bin/nft"] = "/usr/sbin/nft"
			load(name, sources)
		case isControlPlane && slices.Contains(controlPlanePrograms, program):
			load(name, sources)
		}
	}
}

// initCluster runs kubeadm init with the range that the manual gives it, and lets another host join.
func (h kubeadmHost) initCluster(ctx context.Context, worker kubeadmHost, flags ...string) {
	GinkgoHelper()
	cidr := regexp.MustCompile(`kubeadm init --pod-network-cidr (\S+)`).FindStringSubmatch(manualSection("distributions.md", "kubeadm"))
	Expect(cidr).To(HaveLen(2))
	h.write("/etc/kubernetes/kubeadm.yaml", strings.NewReplacer("VERSION", h.kubernetesVersion(ctx), "POD_CIDR", cidr[1]).Replace(kubeadmConfig))
	for _, program := range controlPlanePrograms {
		h.write("/etc/kubernetes/patches/"+program+"+json.json", withoutProbes)
	}
	h.write("/var/lib/Corefile", corefile)
	h.run(ctx, "kubeadm init --config /etc/kubernetes/kubeadm.yaml "+strings.Join(flags, " "),
		"kubectl -n kube-system create configmap coredns --from-file /var/lib/Corefile --dry-run=client -o yaml | kubectl replace -f -")
	worker.run(ctx, strings.TrimSpace(h.run(ctx, "kubeadm token create --print-join-command 2>/dev/null"))+" --ignore-preflight-errors SystemVerification")
}

// importRelease gives the hosts Allod's image, as the quick start does without a registry.
func importRelease(ctx context.Context, hosts ...kubeadmHost) {
	GinkgoHelper()
	importing := regexp.MustCompile("`(sudo ctr .*?)allod_[^`]*`").FindStringSubmatch(manualSection("install.md", "Build a release"))
	Expect(importing).To(HaveLen(2))
	for _, h := range hosts {
		h.run(ctx, importing[1]+filepath.Base(release.archive))
	}
}

// reboot cuts the power, and starts the kubelet. The kernel forgets the links and rules of the pod network.
func (h kubeadmHost) reboot(ctx context.Context) {
	GinkgoHelper()
	Expect(h.runtime.PowerCut(ctx)).To(Succeed())
	Expect(h.runtime.MakeCgroup()).To(Succeed())
	h.run(ctx, afterBoot, "rm /run/kubelet.pid; nft flush ruleset; ip link delete allod-vxlan; ip route flush proto 108", "systemctl start kubelet")
}

// dropProxyRules lets the next kube-proxy start afresh. With Debian's nft 1.0.6 it would leave the map of Services empty.
const dropProxyRules = "nft delete table ip kube-proxy"
