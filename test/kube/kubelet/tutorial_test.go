// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"regexp"
	"runtime"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

var (
	// forTests adapts an example to the release and the images of the tests, which have no registry.
	forTests = strings.NewReplacer("amd64", runtime.GOARCH,
		"--image ", "--image-pull-policy Never --image ", "image: nginx", "image: nginx, imagePullPolicy: Never")
	savedFile = regexp.MustCompile("Save this as `(.+?)`")
	// onlyLooks matches the commands that a reader repeats if the cluster is not there yet.
	onlyLooks = regexp.MustCompile(`^kubectl (allod status|exec) `)
)

func readCommands(page, heading string) []suite.Command {
	GinkgoHelper()
	commands := suite.ManualCommands(forTests.Replace(manualSection(page, heading)))
	Expect(commands).NotTo(BeEmpty())
	return commands
}

// listCommands returns the command lines in a section of the manual.
func listCommands(page, heading string) (lines []string) {
	GinkgoHelper()
	for _, command := range readCommands(page, heading) {
		lines = append(lines, command.Line)
	}
	return lines
}

// saveFile writes the file that a section tells its reader to save, if there is one.
func (h kubeadmHost) saveFile(page, heading string) {
	GinkgoHelper()
	if name := savedFile.FindStringSubmatch(manualSection(page, heading)); name != nil {
		h.write("/var/lib/release/"+name[1], forTests.Replace(manualExample(page, heading)))
	}
}

// follow does what a section of the manual says, and compares each output with the printed one. It returns the last output.
func (h kubeadmHost) follow(ctx context.Context, page, heading string) (out string) {
	GinkgoHelper()
	h.saveFile(page, heading)
	for _, command := range readCommands(page, heading) {
		try := func() (_ string, err error) {
			out, err = h.try(ctx, command.Line)
			return out, err
		}
		if onlyLooks.MatchString(command.Line) {
			Eventually(ctx, try, patience, time.Second).Should(suite.ResembleSample(command.Sample), command.Line)
		} else {
			Expect(try()).To(suite.ResembleSample(command.Sample), command.Line)
		}
	}
	return out
}

// takeRelease gives the hosts the image, and the first host the kubectl plugin, with the last command of the steps that build a release.
func takeRelease(ctx context.Context, hosts ...kubeadmHost) {
	GinkgoHelper()
	importRelease(ctx, hosts...)
	build := listCommands("install.md", "Build a release")
	hosts[0].run(ctx, build[len(build)-1])
}
