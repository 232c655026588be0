// SPDX-License-Identifier: Apache-2.0

//go:build integration

package release

import (
	"context"
	"os"
	"runtime"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// importBase gives the system in the archive $1 the name and the settings of the official image for the Go of $2/go.mod. A
// Dockerfile that asks for another Go therefore fails.
const importBase = `podman import --quiet --change 'ENV PATH=/usr/local/go/bin:/usr/bin:/bin' --change 'ENV GOPATH=/go' \
	--change 'ENV GOTOOLCHAIN=local' "$1" "localhost/golang:$(sed -n 's/^go //p' "$2/go.mod")"`

// buildImage builds the source in $1 for the architecture $2. The host has no uplink, so Go and the modules that `make release` has
// downloaded are mounted. Go's build cache only saves time, because its keys are the hashes of the sources.
// Unlike BuildKit, buildah 1.28 does not set BUILDPLATFORM for a FROM line.
const buildImage = `cd "$1"
buildah build --isolation chroot --pull=never --platform "linux/$2" --tag "localhost/allod:$2" \
	--build-arg VERSION="$3" --build-arg REPOSITORY="$4" --build-arg BUILDPLATFORM="linux/$(go env GOHOSTARCH)" \
	--volume "$(go env GOROOT):/usr/local/go:ro" \
	--volume "$(go env GOMODCACHE):/go/pkg/mod:ro" \
	--volume "$(go env GOCACHE):/root/.cache/go-build" .`

// compareImage compares the files of that image for the architecture $2 with those of the release's image archive $3.
const compareImage = `cd "$(mktemp -d -p "$1")"
skopeo --override-arch "$2" copy "oci-archive:$3" dir:blobs
layer=$(skopeo inspect --format '{{index .Layers 0}}' dir:blobs)
mkdir released
tar -xzf "blobs/${layer#sha256:}" -C released
diff -r released "$(podman image mount "localhost/allod:$2")"`

var _ = Describe("the Dockerfile, built by buildah,", Ordered, func() {
	var (
		h      host
		source string
	)
	BeforeAll(func(ctx context.Context) {
		base := os.Getenv("BUILD_BASE")
		Expect(base).To(BeARegularFile(), "BUILD_BASE is not set: run `make test-release`")
		h, source = newHost(ctx), checkOut(ctx, "")
		h.sh(ctx, importBase, base, source)
	})

	DescribeTable("gives the files of the release's image", func(ctx context.Context, arch string) {
		h.sh(ctx, buildImage, source, arch, version, repository)
		Expect(h.sh(ctx, `podman image inspect --format '{{.Architecture}}' "localhost/allod:$1"`, arch)).To(Equal(arch + "\n"))
		h.sh(ctx, compareImage, h.disk, arch, first+"/allod_0.1.0_image.tar")
	},
		Entry("for amd64", "amd64"),
		Entry("for arm64", "arm64"),
	)

	It("gives an image that installs plugins, which allocate and release an IP", func(ctx context.Context) {
		// The container is as restricted as the DaemonSet's init container. Without a cluster, it selects the embedded store.
		agent := h.podmanRun() + ` --rm --network none --read-only --security-opt no-new-privileges --cap-drop ALL --cap-add DAC_OVERRIDE \
			-i -v /opt/cni/bin:/opt/cni/bin -v /etc/cni/net.d:/etc/cni/net.d -v /var/lib/allod:/var/lib/allod localhost/allod:` + runtime.GOARCH
		h.sh(ctx, "mkdir -p /opt/cni/bin /etc/cni/net.d /var/lib/allod; ip netns add web")
		h.sh(ctx, agent+" install")
		h.sh(ctx, agent+` apply --datastore bolt -f - <"$1/manifests/samples/pools.yaml"`, source)

		network := suite.Must(fixture.Network([]byte(h.sh(ctx, "cat /etc/cni/net.d/10-allod.conflist"))))
		cni := fixture.NewRuntime(h.Host, []string{"/opt/cni/bin"}, GinkgoT().TempDir(), GinkgoWriter)
		web := fixture.Sandbox{ContainerID: "web", Netns: "/run/netns/web"}
		result := suite.Must(cni.Add(ctx, network, web))
		Expect(result.IPs).To(HaveLen(1))
		address := result.IPs[0].Address.IP.String()
		Expect(address).To(HavePrefix("10.64."))
		Expect(h.sh(ctx, "ip -n web address show eth0")).To(ContainSubstring(address + "/"))
		Expect(h.sh(ctx, agent+" show addresses --datastore bolt")).To(ContainSubstring(address + " "))

		Expect(cni.Del(ctx, network, web)).To(Succeed())
		Expect(h.sh(ctx, agent+" show addresses --datastore bolt")).NotTo(ContainSubstring(address + " "))
	})
})
