// SPDX-License-Identifier: Apache-2.0

//go:build integration

package release

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// setUpPublisher gives a host without an uplink its own registry, the credentials that `docker login` leaves, and a
// certificate for all names. $1 is its directory.
const setUpPublisher = `cd "$1"
ip link set lo up
printf '127.0.0.1 localhost registry.example.com\n127.0.0.2 github.com api.github.com uploads.github.com\n' >hosts
mount --bind hosts /etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem -out cert.pem -subj /CN=test \
	-addext 'subjectAltName = DNS:registry.example.com, DNS:api.github.com, DNS:uploads.github.com'
htpasswd -Bbc users publisher secret
mkdir .docker bin
printf '{"auths": {"registry.example.com": {"auth": "%s"}}}' "$(printf publisher:secret | base64)" >.docker/config.json
ln -s "$HELM" bin/helm
cat >registry.yaml <<EOT
version: 0.1
storage: { filesystem: { rootdirectory: "$1/registry" } }
auth: { htpasswd: { realm: test, path: "$1/users" } }
http: { addr: "127.0.0.1:443", tls: { certificate: "$1/cert.pem", key: "$1/key.pem" } }
EOT`

// publisher is a host with the real skopeo, Helm, gh and registry, and a stand-in for GitHub.
type publisher struct {
	*fixture.Host
	dir    string
	github *gitHub
}

func newPublisher(ctx context.Context) publisher {
	GinkgoHelper()
	p := publisher{dir: GinkgoT().TempDir()}
	p.Host = suite.Must(fixture.Boot(ctx, "publisher", p.dir))
	DeferCleanup(p.Cut)
	Expect(p.Run(ctx, setUpPublisher, p.dir)).Error().NotTo(HaveOccurred())
	Expect(p.Run(ctx, `docker-registry serve "$1/registry.yaml" >"$1/registry.log" 2>&1 &`, p.dir)).Error().NotTo(HaveOccurred())
	p.github = startGitHub(p.Host, p.dir)
	Eventually(ctx, p.try, fixture.Patience).WithArguments("helm registry login registry.example.com -u publisher -p secret --registry-config /run/unused").
		Should(ContainSubstring("Succeeded"))
	return p
}

// try runs a script in the repository, as a user who has logged in.
func (p publisher) try(ctx context.Context, script string) (string, error) {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = suite.Must(filepath.Abs("../.."))
	cmd.Env = []string{
		"HOME=" + p.dir, "PATH=" + p.dir + "/bin:/usr/bin:/bin", "SSL_CERT_FILE=" + p.dir + "/cert.pem", "GH_TOKEN=" + gitHubToken, "FILES=" + first,
	}
	var out []byte
	err := p.Do(func() (err error) {
		out, err = cmd.CombinedOutput()
		return err
	})
	return string(out), err
}

func (p publisher) sh(ctx context.Context, script string) string {
	GinkgoHelper()
	out, err := p.try(ctx, script)
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", script, out)
	return out
}

const publish = `make publish RELEASE_OUT="$FILES"`

// changeCopy returns a script that runs commands in a copy of the release, and updates its checksums.
func changeCopy(commands string) string {
	return `cp -r "$FILES" ~/copy; FILES=~/copy; (cd ~/copy; ` + commands + `; rm SHA256SUMS; sums=$(sha256sum *); echo "$sums" >SHA256SUMS); `
}

// rewrite is changeCopy with an expression of sed for one file.
func rewrite(expression, file string) string {
	return changeCopy("sed -i '" + expression + "' " + file)
}

var _ = Describe("make publish", func() {
	var p publisher
	BeforeEach(func(ctx context.Context) { p = newPublisher(ctx) })

	expectPublished := func(ctx context.Context, charts string) {
		GinkgoHelper()
		objects := p.sh(ctx, `helm pull oci://`+charts+`/allod --version 0.1.0 -d ~; cmp ~/allod-0.1.0.tgz "$FILES/allod-0.1.0.tgz"; helm template ~/allod-0.1.0.tgz`)
		Expect(objects).To(ContainSubstring("image: " + image + ":" + version))
		// This fetches every layer of every architecture.
		p.sh(ctx, `skopeo copy --all --preserve-digests docker://`+image+":"+version+` dir:$HOME/image
			skopeo inspect --raw oci-archive:"$FILES/allod_0.1.0_image.tar" | cmp - ~/image/manifest.json`)

		sums := strings.Split(strings.TrimSpace(sh(ctx, first, "sha256sum *")), "\n")
		Expect(p.github.read()).To(And(
			HaveField("Tag", version), HaveField("IsDraft", false), HaveField("IsPrerelease", false), HaveField("Sums", ConsistOf(sums))))
		Expect(os.ReadFile(filepath.Join(first, "allod.yaml"))).To(ContainSubstring("uri: https://github.com/" + repository + "/releases/download/" + version + "/"))
	}

	It("publishes the image, the chart and all files, but only once", func(ctx context.Context) {
		p.sh(ctx, publish)
		expectPublished(ctx, "registry.example.com/charts")

		p.sh(ctx, "rm -r ~/registry")
		out, err := p.try(ctx, publish)
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring("already published"))
		Expect(filepath.Join(p.dir, "registry")).NotTo(BeADirectory())
	})

	It("announces no release while the chart is missing, and can be repeated", func(ctx context.Context) {
		_, err := p.try(ctx, publish+" CHARTS=localhost:1/charts")
		Expect(err).To(HaveOccurred())
		Expect(p.github.read()).To(BeZero())

		p.sh(ctx, publish+" CHARTS=oci://registry.example.com/other")
		expectPublished(ctx, "registry.example.com/other")
	})

	It("marks a release candidate as a prerelease", func(ctx context.Context) {
		p.sh(ctx, changeCopy(`for file in *0.1.0*; do mv "$file" "${file/0.1.0/0.1.0-rc.2}"; done; sed -i 's/0\.1\.0/&-rc.2/g' allod.yaml`)+publish)
		Expect(p.github.read()).To(And(HaveField("Tag", version+"-rc.2"), HaveField("IsPrerelease", true)))
	})

	DescribeTable("publishes nothing", func(ctx context.Context, setup, cause string) {
		out, err := p.try(ctx, setup+publish)
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring(cause))
		Expect(filepath.Join(p.dir, "registry")).NotTo(BeADirectory())
		Expect(p.github.read()).To(BeZero())
	},
		Entry("without a release", "FILES=~/nothing; ", "has no release"),
		Entry("without Helm", "rm ~/bin/helm; ", "a program is missing"),
		Entry("with a changed file", `cp -r "$FILES" ~/copy; FILES=~/copy; echo >>~/copy/install.yaml; `, "differ from SHA256SUMS"),
		Entry("with an image for no registry", rewrite(`s,name": "registry.example.com/,name": "localhost/1234567890/,`, "*_image.tar"), "names no registry"),
		Entry("with downloads elsewhere", rewrite("s,uri: https://github.com,uri: https://example.com,", "allod.yaml"), "is no GitHub release"),
		Entry("without the tag", rewrite("s,/allod/releases,/untagged/releases,", "allod.yaml"), "has no tag"),
		Entry("with a wrong token", "GH_TOKEN=wrong; ", "cannot list the releases"),
		Entry("without a login at the registry", "rm -r ~/.docker; ", "docker login registry.example.com"),
	)
})
