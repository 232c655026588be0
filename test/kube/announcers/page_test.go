// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"os"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

const page = "../../../docs/load-balancer.md"

var codeBlock = regexp.MustCompile("(?ms)^```\\w+\n(.*?)^```$")

// example returns the only code block of the page that contains the text.
func example(text string) string {
	GinkgoHelper()
	var found []string
	for _, m := range codeBlock.FindAllStringSubmatch(string(suite.Must(os.ReadFile(page))), -1) {
		if strings.Contains(m[1], text) {
			found = append(found, m[1])
		}
	}
	Expect(found).To(HaveLen(1), "code blocks of %s with %q", page, text)
	return found[0]
}

// shell runs a script whose kubectl is the administrator of the site.
func (s *site) shell(ctx context.Context, script string) {
	GinkgoHelper()
	out, err := s.admin.Command(ctx, script).CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", script, out)
}
