// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// stamps matches the sequence numbers and times in a write.
var stamps = regexp.MustCompile(`\d{15,}|\d{4}-\d\d-\d\dT[\d:.]+Z`)

// atEveryWrite kills one leader before each write, and the next one after it. The short form has only
// the second kill. A write passes if it repeats an earlier one with new stamps: a new leader renews
// a slot before it writes the status, and would never get further.
func atEveryWrite() func(call) moment {
	moments, seen := byForm([]moment{after, never}, []moment{before, after, never}), map[string]int{}
	return func(c call) moment {
		var object struct{ Spec, Status json.RawMessage }
		_ = json.Unmarshal(c.body, &object) // an Event may be protobuf; verb and path are enough then
		write := c.Verb + c.path + stamps.ReplaceAllString(string(object.Spec)+string(object.Status), "")
		seen[write]++
		return moments[min(seen[write], len(moments))-1]
	}
}

// scriptSpecs takes two Services through each kind of change.
func scriptSpecs(c *crowd) {
	const (
		first, second = "10.201.8.10", "10.201.8.11" // of a block that does not exist yet

		newIntent, intent, noIntent = "after create ipamhandles", "after update ipamhandles", "after delete ipamhandles"
		newBlock, slot              = "after create ipamblocks", "after update ipamblocks"
		status                      = "after patch services/status"
	)
	// step requires at least these kills.
	step := func(text string, do func(), kills ...string) {
		It(text, func() {
			earlier := len(c.traffic.killed())
			c.traffic.killAt(atEveryWrite())
			defer c.traffic.killAt(nil)
			do()
			c.settle()
			got := c.traffic.killed()[earlier:]
			Expect(got).To(ContainElements(kills))
			AddReportEntry("figures", fmt.Sprintf("%s: %d kills: %s", text, len(got), strings.Join(got, ", ")))
		})
	}
	var web, mate service

	step("an assignment with a new block", func() {
		web = c.teams[0].create("scripted", asksFor(first))
		web.awaitAddrs(first)
	}, newIntent, newBlock, status)

	step("a change of address (case L23)", func() {
		c.ledger.allowMove(web.uid)
		web.change(asksFor(second))
		web.awaitAddrs(second)
	}, intent, slot, status, slot, intent)

	step("a new sharing key", func() { web.change(shares("scripted", 80)) }, newIntent, slot, noIntent)

	step("a dual-stack Service that joins the group (case L20)", func() {
		mate = c.teams[0].create("scripted-mate", shares("scripted", 443), dualStack)
		mate.awaitAddrs(second, anyV6)
	}, intent, slot, status)

	step("the release of one family", func() {
		c.ledger.allowMove(mate.uid)
		mate.change(singleStack)
		mate.awaitAddrs(second)
	}, status, slot, intent)

	step("a release after a deletion and a change of type", func() {
		mate.remove()
		web.change(clusterIP)
		web.awaitReason("")
	}, status, slot, noIntent)
}
