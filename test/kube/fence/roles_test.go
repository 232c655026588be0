// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// canIRow is a row of `kubectl auth can-i --list`: resource, URLs, names and verbs.
var canIRow = regexp.MustCompile(`(?m)^(\S+) +\[\] +\[(.*?)\] +\[(.*)\]$`)

// permissions returns the verbs of an account by resource. A rule for one object has its name after the resource.
func rights(ctx context.Context, account string) map[string][]string {
	GinkgoHelper()
	out := must(c.Server.Kubectl(ctx, "auth", "can-i", "--list", "-n", "kube-system", "--as", "system:serviceaccount:kube-system:"+account))
	verbs := map[string][]string{}
	for _, row := range canIRow.FindAllStringSubmatch(out, -1) {
		what := "`" + row[1] + "`"
		if row[2] != "" {
			what += " `" + row[2] + "`"
		}
		verbs[what] = append(verbs[what], strings.Fields(row[3])...)
	}
	return verbs
}

var verbOrder = []string{"get", "list", "watch", "create", "update", "patch", "delete"}

var _ = It("The manual's table of permissions is what kubectl auth can-i says", func(ctx SpecContext) {
	everybody := rights(ctx, "nobody")
	accounts := []string{"allod-agent", "allod-node", "allod-gc", "operator"}
	rows := map[string][]string{}
	for i, account := range accounts {
		for what, verbs := range rights(ctx, account) {
			if slices.Equal(verbs, everybody[what]) {
				continue
			}
			if rows[what] == nil {
				rows[what] = slices.Repeat([]string{"-"}, len(accounts))
			}
			slices.SortFunc(verbs, func(a, b string) int { return cmp.Compare(slices.Index(verbOrder, a), slices.Index(verbOrder, b)) })
			rows[what][i] = strings.Join(slices.Compact(verbs), " ")
		}
	}
	var table strings.Builder
	table.WriteString("| Resource | Agent | Direct mode | Collector | Operator |\n|---|---|---|---|---|\n")
	for _, what := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(&table, "| %s | %s |\n", what, strings.Join(rows[what], " | "))
	}
	page := string(must(os.ReadFile(filepath.Join(c.Root, "docs", "permissions.md"))))
	Expect(strings.Contains(page, "\n\n"+table.String()+"\n")).To(BeTrue(), "docs/permissions.md lacks this table:\n%s", &table)
})
