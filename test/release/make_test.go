// SPDX-License-Identifier: Apache-2.0

//go:build integration

package release

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

func TestRelease(t *testing.T) { suite.Run(t, "release") }

const (
	version = "v0.1.0"
	image   = "registry.example.com/allod"
)

// first is the directory of a release that `make release` made.
var first string

var _ = BeforeSuite(func(ctx context.Context) { first = release(ctx, "umask 022; export TZ=UTC") })

// try runs a script on the machine, without the variables of the make that started the test.
func try(ctx context.Context, dir, script string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-euo", "pipefail", "-c", script, "script"}, args...)...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(e string) bool {
		// GOFLAGS has the tests' build tag, which Go would record in the released programs.
		return strings.HasPrefix(e, "MAKE") || strings.HasPrefix(e, "MFLAGS") || strings.HasPrefix(e, "GOFLAGS=")
	})
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func sh(ctx context.Context, dir, script string, args ...string) string {
	GinkgoHelper()
	out, err := try(ctx, dir, script, args...)
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", script, out)
	return out
}

// checkOut copies the working tree to a new directory, after the shell has run setup. The files get new
// times and modes. The copy shares the repository's history.
func checkOut(ctx context.Context, setup string) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	sh(ctx, "../..", setup+`
		git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x --touch --no-same-permissions -C "$1"
		echo "gitdir: $(git rev-parse --absolute-git-dir)" >"$1/.git"`, dir)
	return dir
}

// release makes a release in a new copy of the working tree, and returns its directory.
func release(ctx context.Context, setup string) string {
	GinkgoHelper()
	dir := checkOut(ctx, setup)
	sh(ctx, dir, setup+`; make release VERSION="$1" IMAGE="$2" REPOSITORY="$3"`, version, image, repository)
	return filepath.Join(dir, "bin", "release")
}

var _ = Describe("make release", func() {
	It("gives the same bytes in another folder, with another umask, time zone and number of cores", func(ctx context.Context) {
		second := release(ctx, "umask 077; export TZ=XYZ-13 GOMAXPROCS=1 LC_ALL=C")
		sums := sh(ctx, first, "sha256sum *")
		Expect(sh(ctx, second, "sha256sum --quiet --check SHA256SUMS; sha256sum *")).To(Equal(sums))
	})

	It("makes the files that docs/design/release.md lists", func(ctx context.Context) {
		rows := sh(ctx, "../..", "sed -n '/^## The files/,/^## [^T]/s/^| `\\([^`]*\\)`.*/\\1/p' docs/design/release.md")
		var listed []string
		for _, name := range strings.Fields(rows) {
			listed = append(listed, name)
			if !strings.Contains(name, "windows") {
				listed = append(listed, strings.NewReplacer("amd64", "arm64", "x86_64", "aarch64").Replace(name))
			}
		}
		slices.Sort(listed)
		Expect(strings.Fields(sh(ctx, first, "ls"))).To(ConsistOf(slices.Compact(listed)))
	})

	DescribeTable("refuses before it builds", func(ctx context.Context, argument, cause string) {
		dir := checkOut(ctx, "")
		out, err := try(ctx, dir, `make release VERSION=v0.1.0 "$1"`, argument)
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring(cause))
		Expect(filepath.Join(dir, "bin")).NotTo(BeADirectory())
	},
		Entry("a version without v", "VERSION=0.1.0", `VERSION "0.1.0": it is not a semantic version`),
		Entry("a version with a quote and a blank", "VERSION=v0.1.0 it's", `VERSION "v0.1.0 it's"`),
		Entry("an image without a registry", "IMAGE=allod", "it names no registry"),
		Entry("a repository without an owner", "REPOSITORY=allod", "REPOSITORY=allod is no repository"),
		Entry("a date in place of seconds", "SOURCE_DATE_EPOCH=2026-01-01", "seconds since 1970"),
	)
})
