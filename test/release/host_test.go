// SPDX-License-Identifier: Apache-2.0

//go:build integration

package release

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// debianPackages are installed on the host, not on the machine.
const debianPackages = "podman buildah netavark runc containernetworking-plugins golang-github-containernetworking-plugin-dnsname iptables busybox-static rpm skopeo"

// setUpHost turns a booted host into a Debian with podman and without systemctl. All changes go to
// the directory $1, which has the downloaded packages in debs.
const setUpHost = `
for dir in /etc /opt /root /usr /var; do
	mkdir -p "$1/upper$dir" "$1/work$dir"
	mount -t overlay overlay -o "lowerdir=$dir,upperdir=$1/upper$dir,workdir=$1/work$dir" $dir
done
mount -t tmpfs tmpfs /dev/shm
mkdir -p /run/lock
ip link set lo up
DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends --no-download -o Dir::Cache::archives="$1/debs" ` + debianPackages + `
rm -rf /usr/bin/systemctl /var/lib/allod /var/lib/containers /opt/cni /etc/cni/net.d/*

# The host is itself a kind of container: it has no systemd, no journal, and an overlay as its disk.
printf '[storage]\ndriver = "vfs"\nrunroot = "/run/containers"\ngraphroot = "/var/lib/containers/storage"\n' >/etc/containers/storage.conf
printf '[containers]\ndefault_ulimits = []\nlog_driver = "k8s-file"\n' >/etc/containers/containers.conf
printf '[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "none"\nruntime = "runc"\n' >>/etc/containers/containers.conf
tar -c -C /bin busybox | podman import --quiet - localhost/busybox
`

type host struct {
	*fixture.Host
	disk   string
	cgroup string // the parent of the containers' cgroups, which are the machine's
}

func newHost(ctx context.Context) host {
	GinkgoHelper()
	h := host{disk: GinkgoT().TempDir(), cgroup: fmt.Sprintf("allod-release-test-%d", os.Getpid())}
	DeferCleanup(h.removeCgroups)
	sh(ctx, h.disk, `mkdir -p debs/partial
		apt-get -o Acquire::Retries=3 install -q -y --no-install-recommends --download-only -o Debug::NoLocking=1 -o Dir::Cache::archives="$PWD/debs" `+debianPackages)
	h.Host = suite.Must(fixture.Boot(ctx, "edge", h.disk))
	DeferCleanup(h.Cut)
	h.sh(ctx, setUpHost, h.disk)
	return h
}

// removeCgroups tries repeatedly, because the kernel takes a killed process out of its cgroup a moment later.
func (h host) removeCgroups(ctx context.Context) {
	Eventually(ctx, func() (string, error) {
		return try(ctx, "/sys/fs/cgroup", `for dir in "$1" */"$1"; do [ ! -d "$dir" ] || find "$dir" -depth -type d -delete; done`, h.cgroup)
	}, fixture.Patience).Should(BeEmpty())
}

// podmanRun returns the beginning of a command that runs a container.
func (h host) podmanRun() string { return "podman run --pull never --cgroup-parent /" + h.cgroup }

func (h host) sh(ctx context.Context, script string, args ...string) string {
	GinkgoHelper()
	out, err := h.Run(ctx, script, args...)
	Expect(err).NotTo(HaveOccurred())
	return out
}

// files lists the host's files and directories outside /var, and Allod's in /var.
func (h host) files(ctx context.Context) []string {
	GinkgoHelper()
	return strings.Split(h.sh(ctx, `cd "$1/upper"; find etc opt usr ! -type c; find var -iname '*allod*' ! -type c`, h.disk), "\n")
}

// added returns the new files, and the new directories of Allod. Shared directories, such as /opt/cni/bin, do not count.
func (h host) added(ctx context.Context, before []string) []string {
	GinkgoHelper()
	had := map[string]bool{}
	for _, name := range before {
		had[name] = true
	}
	var added []string
	for _, name := range h.files(ctx) {
		if !had[name] && (strings.Contains(name, "allod") || h.sh(ctx, `[ -d "/$1" ] || echo file`, name) != "") {
			added = append(added, name)
		}
	}
	return added
}

var _ = Describe("a host with podman and without systemctl", Ordered, func() {
	var (
		h      host
		before []string
	)
	BeforeAll(func(ctx context.Context) {
		h = newHost(ctx)
		before = h.files(ctx)
	})

	It("installs the Debian package", func(ctx context.Context) {
		h.sh(ctx, `if command -v systemctl; then exit 1; fi; apt-get install -y "$1"`, first+"/allod_0.1.0_"+runtime.GOARCH+".deb")
		Expect(h.sh(ctx, "kubectl-allod version")).To(HavePrefix("allod-agent " + version + " "))
		Expect(h.added(ctx, before)).To(ContainElement("usr/lib/cni/allod"))
	})

	It("runs containers that reach each other, after the commands of docs/one-host.md", func(ctx context.Context) {
		h.sh(ctx, `cp -r /usr/share/allod/podman/etc /
			printf cni >"$(podman info -f '{{.Store.GraphRoot}}')/defaultNetworkBackend"
			allod-agent apply --datastore bolt -f /usr/share/allod/podman/pools.yaml`)
		h.sh(ctx, h.podmanRun()+` -d --name web --network front,back localhost/busybox /busybox httpd -f -h /etc`)
		address := strings.TrimSpace(h.sh(ctx, `podman inspect web --format '{{.NetworkSettings.Networks.front.IPAddress}}'`))
		Expect(address).To(HavePrefix("10.70."))
		Expect(h.sh(ctx, "allod-agent show --addresses")).To(MatchRegexp(`%s .*web`, address))
		Eventually(ctx, func() (string, error) {
			return h.Run(ctx, h.podmanRun()+` --rm --network front localhost/busybox /busybox wget -q -O - "http://$1/hosts"`, address)
		}, fixture.Patience).Should(ContainSubstring("web"))
	})

	It("keeps the addresses of running containers through a reinstallation and the unit's command", func(ctx context.Context) {
		h.sh(ctx, `dpkg -i "$1"`, first+"/allod_0.1.0_"+runtime.GOARCH+".deb")
		out := h.sh(ctx, `$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/basic.target.wants/allod-release.service)`)
		Expect(out).To(ContainSubstring("0 released, 2 in use"))
	})

	It("loads the image archive, and runs the image", func(ctx context.Context) {
		h.sh(ctx, `podman load -i "$1"`, first+"/allod_0.1.0_image.tar")
		Expect(h.sh(ctx, h.podmanRun()+` --rm --network none "$1" version`, image+":"+version)).
			To(MatchRegexp(`allod-agent %s .* linux/%s`, version, runtime.GOARCH))
		h.sh(ctx, `podman rmi "$1"`, image+":"+version)
	})

	It("copies the image for both architectures with skopeo", func(ctx context.Context) {
		for _, arch := range []string{"amd64", "arm64"} {
			h.sh(ctx, `cd "$(mktemp -d -p "$3")"
				skopeo --override-arch $2 copy --preserve-digests "oci-archive:$1/allod_0.1.0_image.tar" dir:.
				tar -xzOf "$(ls -S | head -1)" allod-agent | cmp - "$1/allod-agent_0.1.0_linux_$2"`, first, arch, h.disk)
		}
	})

	It("installs for other runtimes from the package's binaries", func(ctx context.Context) {
		h.sh(ctx, "allod-agent install; cmp /opt/cni/bin/allod /usr/lib/cni/allod; test -s /etc/cni/net.d/10-allod.conflist")
	})

	It("has nothing of Allod after the removal that docs/one-host.md describes", func(ctx context.Context) {
		h.sh(ctx, "podman rm -f -t 0 web")
		Expect(h.sh(ctx, "allod-agent show --addresses")).NotTo(ContainSubstring("web"))
		h.sh(ctx, `allod-agent uninstall
			apt-get purge -y allod
			rm /etc/cni/net.d/front.conflist /etc/cni/net.d/back.conflist
			rm -r /var/lib/allod`)
		Expect(h.added(ctx, before)).To(BeEmpty())
	})

	It("installs and removes the RPM package", func(ctx context.Context) {
		arch := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
		h.sh(ctx, `rpm --install "$1"; rpm --verify allod; test -x /usr/libexec/cni/allod`, first+"/allod-0.1.0."+arch+".rpm")
		Expect(h.sh(ctx, "allod-agent version")).To(HavePrefix("allod-agent " + version + " "))
		h.sh(ctx, "rpm --erase allod")
		Expect(h.added(ctx, before)).To(BeEmpty())
	})
})
