// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/kube/apiserver"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// commandsIn returns the lines with these words in the shell blocks of a page of the manual.
func commandsIn(name, words string) (script string) {
	GinkgoHelper()
	page := must(os.ReadFile(filepath.Join(today.Root, "docs", name)))
	for _, block := range shellBlock.FindAllSubmatch(page, -1) {
		for line := range strings.Lines(string(block[1])) {
			if strings.Contains(line, words) {
				script += line
			}
		}
	}
	Expect(script).NotTo(BeEmpty(), "docs/%s has no command with %q", name, words)
	return script
}

// workstation is the directory in which the cluster's administrator types commands.
type workstation struct{ home apiserver.Workstation }

// run runs a script that must succeed, with further variables, and returns its standard output.
func (w workstation) run(ctx context.Context, script string, env ...string) string {
	GinkgoHelper()
	cmd := w.home.Command(ctx, script)
	cmd.Env = append(cmd.Env, env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	Expect(err).NotTo(HaveOccurred(), "%s\n%s%s", script, out, &stderr)
	return string(out)
}

// download puts the install.yaml of a version into the directory: all objects of its kustomization.
func (w workstation) download(ctx context.Context, v *version) {
	GinkgoHelper()
	w.run(ctx, `kubectl kustomize "$ROOT/manifests" >install.yaml`, "ROOT="+v.Root)
}

// follow runs the commands of docs/upgrade.md that have these words.
func (w workstation) follow(ctx context.Context, words string) string {
	GinkgoHelper()
	return w.run(ctx, commandsIn("upgrade.md", words))
}
