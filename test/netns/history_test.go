// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"encoding/json"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// pastOwner is an element of history.owners in the JSON output of who-has.
type pastOwner struct {
	ContainerID, ReleasedBy string
	From, Until             time.Time
}

// lastOwner returns the last owner of a free address.
func (r *running) lastOwner(addr string) pastOwner {
	GinkgoHelper()
	var list struct {
		Addresses []struct{ History struct{ Owners []pastOwner } }
	}
	text := r.command(0, "", "who-has", addr, "-o", "json")
	Expect(json.Unmarshal([]byte(text), &list)).To(Succeed())
	Expect(list.Addresses[0].History.Owners).To(HaveLen(1), text)
	return list.Addresses[0].History.Owners[0]
}

var _ = Describe("the history on one host", func() {
	const unused = "fd00:64::f0"

	It("names past owners after a DEL and after a release by the operator", func() {
		r := newRunning(object{"type": "ptp"})
		r.start("web", "db", "cache")
		web, db, cache := r.addrs["web"][0].String(), r.addrs["db"][0].String(), r.addrs["cache"][0].String()
		r.stop("web")
		r.command(0, "", "release", db, "--force")
		r.vanish("db")
		r.vanish("cache")
		r.command(0, "", "release", "--stopped", "--whole-host", "--dry-run")
		Expect(r.command(0, "", "who-has", cache, "--at", "0s ago")).To(ContainSubstring("until now"))
		r.command(0, "", "release", "--stopped", "--whole-host")
		r.start("next") // The blocks now forget the last owners.

		Expect(r.lastOwner(db)).To(And(HaveField("ContainerID", "db"), HaveField("ReleasedBy", "operator command")))
		Expect(r.lastOwner(cache)).To(And(HaveField("ContainerID", "cache"), HaveField("ReleasedBy", "operator command")))
		last := r.lastOwner(web)
		Expect(last).To(And(HaveField("ContainerID", "web"), HaveField("ReleasedBy", "DEL")))
		Expect(r.command(0, "", "who-has", web, "--at", last.From.Format(time.RFC3339))).To(ContainSubstring("was allocated to container web"))
		Expect(r.command(0, "", "who-has", web, "--at", "1h ago")).To(And(ContainSubstring("not known"), ContainSubstring("does not reach back")))
		Expect(r.command(0, "", "who-has", unused, "--at", "0s ago")).To(ContainSubstring("was not allocated"))
	})

	It("fails no ADD or DEL on a full or read-only disk, and admits the gap", func() {
		r := newRunning(object{"type": "ptp"})
		dir := r.agent.Store + ".history"
		r.sh(`mkdir "$1"; mount -t tmpfs -o size=8k small "$1"; head -c 4096 /dev/zero >"$1/other"`, dir)
		r.start("first")
		began := time.Now().Format(time.RFC3339)
		for i := range 5 { // These entries do not fit into the remaining 4 KiB.
			r.start(fmt.Sprint("c", i))
			r.stop(fmt.Sprint("c", i))
		}
		Expect(r.command(0, "", "who-has", unused, "--at", began)).To(And(ContainSubstring("not known"), ContainSubstring("has a gap")))

		r.sh(`rm "$1/other"`, dir)
		first := r.addrs["first"][0].String()
		r.stop("first")
		Expect(r.lastOwner(first).ReleasedBy).To(Equal("DEL"))
		Expect(r.command(0, "", "who-has", unused, "--at", began)).To(ContainSubstring("has a gap"))

		r.sh(`mount -o remount,ro "$1"`, dir)
		r.start("last")
		r.stop("last")
	})
})
