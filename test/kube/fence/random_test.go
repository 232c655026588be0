// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"fmt"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"pgregory.net/rapid"

	"github.com/allod/allod/ipam/block"
)

// edit changes the lines of a block in one of the ways that a careless or hostile writer has.
func edit(t *rapid.T, lines []string) []string {
	if len(lines) == 0 {
		return lines
	}
	i := rapid.IntRange(0, len(lines)-1).Draw(t, "line")
	words := strings.Split(lines[i], " ")
	at := rapid.IntRange(0, len(words)-1).Draw(t, "word")
	word := rapid.SampledFrom([]string{
		"node=" + me, "node=" + other, "alt-node=" + me, "alt-node=" + third, "node=%6Eode-ab", "type=vm", "svcuid=s1", "alt-svcuid=s1",
		"allocated", "cooling", "-", "", "0", "1", "2", "01", "9",
	}).Draw(t, "new word")
	switch rapid.IntRange(0, 5).Draw(t, "edit") {
	case 0:
		return slices.Delete(lines, i, i+1)
	case 1:
		return append(lines, lines[i])
	case 2:
		words[at] = word
	case 3:
		words = slices.Insert(words, at, word)
	case 4:
		words = slices.Delete(words, at, at+1)
	case 5:
		words[at], words[len(words)-1] = words[len(words)-1], words[at]
	}
	lines[i] = strings.Join(words, " ")
	return lines
}

// harm is the oracle. It reads both blocks as Allod does, and names a slot whose change the fence has to prevent.
func harm(was, now []string) string {
	before := must(block.Decode(block.Wire{CIDR: largest.String(), Slots: was}))
	after := must(block.Decode(block.Wire{CIDR: largest.String(), Slots: now}))
	for a, next := range after.All() {
		s, _ := before.Slot(a)
		known := []string{"", me}
		if s.State == block.Allocated {
			known = append(known, s.Active.Node, s.Alternate.Node)
		}
		switch {
		case s == next:
		case s.State == block.Allocated && !s.Unknown() && !s.Outlives() && s.Active.Node != me:
			return fmt.Sprintf("%s has changed", a)
		case next.State != block.Allocated:
		case s.IsSticky() && next.Active.ServiceUID == "": // may go back to any node
		case !slices.Contains(known, next.Active.Node), !slices.Contains(known, next.Alternate.Node), next.Active.ServiceUID != "":
			return fmt.Sprintf("%s is forged", a)
		}
	}
	return ""
}

var _ = It("No write that passes the fence harms another node, as Allod reads the block", func(ctx SpecContext) {
	var was []string
	for i, line := range []string{pod(me), pod(other), cooling(other), service, vm(other, me), sticky("node=" + third)} {
		was = append(was, fmt.Sprint(i)+line[1:])
	}
	stored := store(ctx, blockOf(me, was...))
	var passed, harmful int
	rapid.Check(GinkgoT(), func(t *rapid.T) {
		now := slices.Clone(was)
		for range 4 {
			next := edit(t, slices.Clone(now))
			err := tryUpdate(ctx, asMyNode, stored, blockOf(me, next...))
			switch found := harm(was, next); {
			case err != nil && !apierrors.IsForbidden(err):
				t.Fatalf("no rule has judged the write: %v", err)
			case err == nil && found != "":
				t.Fatalf("%s, and the write passes:\n%s", found, strings.Join(next, "\n"))
			case err == nil:
				now = next
				passed++
			case found != "":
				harmful++
			}
		}
	})
	Expect(min(passed, harmful)).To(BeNumerically(">", 10), "%d writes passed, %d were harmful", passed, harmful)
})
