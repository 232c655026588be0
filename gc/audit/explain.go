// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// reasonTexts say what the collector does with an address, and why. Each begins with a label and a colon.
// OWNER stands for the kind of owner,
// GRACE for the grace period, KEEPER and ADDRESS for those of the allocation. A kind of owner can replace a text.
var reasonTexts = map[owner.Reason]string{
	owner.Reserved:         "Reserved: the host keeps this IP as long as it owns the block",
	owner.Unreadable:       "Not released: the record cannot be read (see check)",
	owner.UnknownType:      "Not released: a newer version of Allod allocated it, for a use that this version does not know",
	owner.NodeExists:       "In use: the node exists",
	owner.NodeHasPods:      "Not released: the node no longer exists, but its pods may still have IPs",
	owner.NodeSilent:       "Not released: the OWNER was deleted or has finished, but may still run because its node is not Ready. If the machine is off, give the node the taint node.kubernetes.io/out-of-service",
	owner.OwnerExists:      "In use: the OWNER exists",
	owner.OwnerEnding:      "In use: the OWNER is being deleted, and may still run",
	owner.SandboxRuns:      `In use: the pod was deleted or has finished, but its sandbox still runs on its node, and keeps the IP until it ends. To end it, run "crictl stopp" there; if the runtime has forgotten it, see the log of the node's agent`,
	owner.OwnerNotKnown:    "Not released: it is unknown whether the OWNER exists",
	owner.StaticPod:        "In use: a static pod keeps its IP as long as its node exists",
	owner.Retained:         "Retained: KEEPER keeps the IP for the next pod; delete the claim to release it",
	owner.Expires:          "In use: that machine has answered a probe. The record expires after GRACE",
	owner.SiblingIsInUse:   "Not released: the OWNER no longer exists, but another IP of the same handle is in use",
	owner.CollectionOff:    "Leaked: the OWNER was deleted or has finished. The IP is not released, because leakGracePeriod is 0",
	owner.OwnerGone:        "Leaked: the OWNER was deleted or has finished. The IP is released after GRACE (leakGracePeriod)",
	owner.OwnerHasAnother:  "Leaked: the OWNER has a newer IP on this interface. The old IP is released after GRACE (leakGracePeriod)",
	owner.NodeGone:         "Leaked: the OWNER and its node no longer exist. The IP is released soon",
	owner.NodeOutOfService: "Leaked: the OWNER was deleted or has finished, and its node is out of service. The IP is released soon",
	owner.InterfaceGone:    "Leaked: the OWNER runs without this IP. The IP is released after GRACE",
}

// textsWithoutCollector replace the reasons that announce a release while no collector runs.
var textsWithoutCollector = map[owner.Reason]string{
	owner.OwnerGone:        "Leaked: the OWNER was deleted or has finished. The IP is not released, because no collector runs",
	owner.OwnerHasAnother:  "Leaked: the OWNER has a newer IP on this interface. The old IP is not released, because no collector runs",
	owner.NodeGone:         "Leaked: the OWNER and its node no longer exist. The IP is not released, because no collector runs",
	owner.NodeOutOfService: "Leaked: the OWNER was deleted or has finished, and its node is out of service. The IP is not released, because no collector runs",
	owner.InterfaceGone:    "Leaked: the OWNER runs without this IP. The IP is not released, because no collector runs",
}

// NeedsCollector reports whether an address with this reason is released only if a collector runs.
func NeedsCollector(r owner.Reason) bool { return textsWithoutCollector[r] != "" }

// Explain says in words what the collector does with the address a, and why. grace is the text of the
// allocation's grace period. collector is Absent if no collector runs.
func Explain(r owner.Reason, a netip.Addr, s block.Slot, grace string, collector owner.Presence, program problem.Program) string {
	kind := owner.KindOf(s.Type)
	text := reasonTexts[r]
	if r == owner.Expires {
		text += fmt.Sprintf(`; unless the IP is excluded, "%s check" prints an IPReservation`, program)
	}
	if kind.Explain != nil {
		text = cmp.Or(kind.Explain(r, s, program), text)
	}
	if collector == owner.Absent {
		text = cmp.Or(textsWithoutCollector[r], text)
	}
	text = strings.NewReplacer("OWNER", kind.Noun.String(), "GRACE", grace, "KEEPER", s.KeeperName(), "ADDRESS", a.String()).Replace(text)
	// The owner of a tunnel address is its node, which the text would name twice.
	return strings.Replace(text, "the node and its node no longer exist", "the node no longer exists", 1)
}

// AdviceFor returns the advice for an address that deleting a pod does not free. stays is a sentence that says
// so, and newAddress says how the owner gets another address. Both are empty for any other address.
func AdviceFor(s block.Slot) (stays string, newAddress problem.Text) {
	if !owner.CanLackNode(&s) {
		return "", problem.Text{}
	}
	advice := owner.KindOf(s.Type).Advice
	return advice.Stays, advice.NewAddress
}
