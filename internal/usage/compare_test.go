// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"cmp"
	"testing"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

func sandboxOwner(uid string) block.Owner {
	return block.Owner{Network: "net", ContainerID: uid, IfName: "eth0", Namespace: "shop", Pod: "pod-" + uid, PodUID: uid, Node: "node-a"}
}

func recordOf(uid string) block.Slot {
	return block.Slot{State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle("net", uid), Active: sandboxOwner(uid)}
}

// Changes of a record.
func rebuild(s *block.Slot) {
	s.Handle, s.Active.Network, s.Active.ContainerID = rebuilt.Handle(s.Active.Namespace, s.Active.Pod), "", ""
}

func retain(s *block.Slot) {
	s.Type, s.Active.Keeper, s.Active.Node, s.Active.ContainerID = block.Sticky, "StatefulSet.apps/db", "", ""
	s.Handle = s.Active.StickyHandle()
}

// The uses of pod u1, as each caller sees them.
var (
	proven      = Use{Owner: sandboxOwner("u1"), Evidence: Proven}
	byAgent     = with(proven, func(u *Use) { u.Evidence = Reported })
	annotated   = with(proven, func(u *Use) { u.Evidence, u.Owner.IfName = Annotated, "net1" })
	byCollector = with(byAgent, func(u *Use) { u.Owner.Network, u.Owner.ContainerID = "", "" })
	guess       = with(byAgent, func(u *Use) { u.IsGuess = true })
	onOneHost   = Use{Owner: block.Owner{Network: "net", ContainerID: "u1", IfName: "eth0"}, Evidence: Proven}
	ofTunnel    = Use{Owner: block.Owner{Node: "node-a"}, Evidence: Proven, Type: block.VXLANTunnel}
)

// A use that wrongly counts as recorded loses its address (INV-1), and one that is wrongly completed takes another's.
func TestCompare(t *testing.T) {
	own, other := recordOf("u1"), recordOf("u2")
	for name, tt := range map[string]struct {
		u      Use
		record block.Slot
		want   Relation
	}{
		"free":                               {byAgent, block.Slot{}, Unrecorded},
		"cooling":                            {byAgent, with(own, func(s *block.Slot) { s.State = block.Cooling }), Unrecorded},
		"a stranger's":                       {byCollector, block.Slot{State: block.Allocated, Type: block.Foreign, Handle: "foreign.10.0.0.1"}, Unrecorded},
		"its own":                            {byAgent, own, Recorded},
		"its own, seen by the collector":     {byCollector, own, Recorded},
		"its own, seen on one host":          {onOneHost, own, Recorded},
		"the target of a migration":          {byCollector, with(other, func(s *block.Slot) { s.Alternate = own.Active }), Recorded},
		"an earlier sandbox":                 {byAgent, with(own, func(s *block.Slot) { s.Active.ContainerID = "earlier" }), Incomplete},
		"another interface":                  {onOneHost, with(own, func(s *block.Slot) { s.Active.IfName = "net1" }), Incomplete},
		"the same, by an annotation":         {annotated, own, Recorded},
		"rebuilt":                            {byAgent, with(own, rebuild), Incomplete},
		"rebuilt, seen by the collector":     {byCollector, with(own, rebuild), Recorded},
		"another pod's":                      {byAgent, other, OfAnother},
		"its UID in another namespace":       {byCollector, with(own, func(s *block.Slot) { s.Active.Namespace = "lab" }), OfAnother},
		"retained after its own sandbox":     {byAgent, with(own, retain), OfAnother},
		"a tunnel, recorded for its node":    {ofTunnel, block.Slot{State: block.Allocated, Type: block.IPIPTunnel, Active: ofTunnel.Owner}, Recorded},
		"a tunnel, recorded for other nodes": {ofTunnel, with(other, func(s *block.Slot) { s.Active.Node = "node-b" }), OfAnother},
	} {
		if got := tt.u.Compare(tt.record); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

// A record passes to another pod only if its owner has ended, or the use is more certain than the record (INV-2).
func TestDisplace(t *testing.T) {
	const stays, replaced, resumed = "", block.Workload, block.Sticky
	other, ended := recordOf("u2"), Facts{HavePodsEnded: true}
	retained := with(other, retain)
	keptForIt := with(with(other, func(s *block.Slot) { s.Active.Pod = "pod-u1" }), retain)
	guessNetwork := func(u *Use) { u.Owner.Network = "the node's first network" }
	onNet := func(ifName string) Use {
		return with(annotated, func(u *Use) { u.Owner.IfName, u.Owner.Network = ifName, "a guess" })
	}
	onNet1 := func(s *block.Slot) { s.Active.IfName = "net1" }
	ofClaim := with(retained, func(s *block.Slot) { s.Active.Keeper = block.ClaimKind + "/db"; s.Handle = s.Active.StickyHandle() })
	for name, tt := range map[string]struct {
		u      Use
		record block.Slot
		facts  Facts
		want   block.Type
	}{
		"its pod may run":                      {proven, other, Facts{}, stays},
		"its pod has ended":                    {byCollector, other, ended, replaced},
		"the same, against a guess":            {guess, other, ended, stays},
		"the same, against an annotation":      {annotated, other, ended, stays},
		"the same, against a tunnel":           {ofTunnel, other, ended, stays},
		"it has leaked":                        {guess, other, Facts{HasLeaked: true}, replaced},
		"its sandbox has ended":                {onOneHost, other, Facts{HasSandboxEnded: true}, replaced},
		"the same, against a report":           {byAgent, other, Facts{HasSandboxEnded: true}, stays},
		"rebuilt":                              {proven, with(other, rebuild), Facts{}, replaced},
		"rebuilt, against an earlier sandbox":  {with(proven, func(u *Use) { u.MayHaveEnded = true }), with(other, rebuild), Facts{}, stays},
		"rebuilt, against a report":            {byAgent, with(other, rebuild), Facts{}, stays},
		"unreadable":                           {proven, with(other, func(s *block.Slot) { s.Raw = "?" }), ended, stays},
		"a Service's":                          {proven, with(other, func(s *block.Slot) { s.Type = block.LoadBalancer }), Facts{HavePodsEnded: true, HasLeaked: true}, stays},
		"retained":                             {byAgent, retained, Facts{}, replaced},
		"retained, seen by the collector":      {byCollector, retained, Facts{}, replaced},
		"retained, against a guess":            {guess, retained, Facts{HasLeaked: true}, stays},
		"retained for this pod":                {guess, keptForIt, Facts{}, resumed},
		"the same, seen by the collector":      {byCollector, keptForIt, Facts{}, stays},
		"the same, with a guessed network":     {with(byAgent, guessNetwork), keptForIt, Facts{}, resumed},
		"the same, after its own DEL":          {with(byAgent, guessNetwork), with(recordOf("u1"), retain), Facts{}, resumed},
		"the same, for another interface":      {with(byAgent, guessNetwork), with(keptForIt, func(s *block.Slot) { s.Active.IfName = "net1" }), Facts{}, replaced},
		"the same, from a collector's net1":    {with(byAgent, func(u *Use) { u.IsGuess, u.Owner.Network, u.Owner.IfName = true, "a guess", "net1" }), keptForIt, Facts{}, stays},
		"the same, with a proven network":      {with(proven, func(u *Use) { u.Owner.Network = "lan" }), keptForIt, Facts{}, replaced},
		"the same, with the journal's network": {with(byAgent, func(u *Use) { u.IsInJournal, u.Owner.Network = true, "lan" }), keptForIt, Facts{}, replaced},
		"the same, from an annotation":         {onNet("net1"), with(keptForIt, onNet1), Facts{}, resumed},
		"the same, of another interface":       {onNet("net2"), with(keptForIt, onNet1), Facts{}, stays},
		"its claim's, on another interface":    {with(onNet("net2"), func(u *Use) { u.Owner.Keeper = ofClaim.Active.Keeper }), with(ofClaim, onNet1), Facts{}, resumed},
		"the same, from a rebuilt net1":        {with(onNet("net1"), func(u *Use) { u.Evidence = Reported }), with(keptForIt, onNet1), Facts{}, replaced},
		"retained for a claim that it lacks":   {byAgent, ofClaim, Facts{}, replaced},
		"the collector does not know of those": {byCollector, ofClaim, Facts{}, stays},
	} {
		got := block.Type(stays)
		if change, ok := tt.u.Displace(tt.record, tt.facts); ok {
			got = *cmp.Or(change.Type, &tt.record.Type)
		}
		if got != tt.want {
			t.Errorf("%s: the record becomes %q, want %q", name, got, tt.want)
		}
	}
}

// A space that wrongly ignores a report gives the pod's address to a new pod (INV-1).
func TestOnlyAnAddProvesTheAddressSpace(t *testing.T) {
	own := recordOf("u1")
	for record, want := range map[block.Slot]bool{
		own:                true,
		recordOf("u2"):     false,
		with(own, rebuild): false,
		with(own, func(s *block.Slot) { s.Active.IfName = "net1" }):                      false,
		with(own, func(s *block.Slot) { s.Active, s.Alternate = s.Alternate, s.Active }): true,
	} {
		for _, u := range []Use{byCollector, onOneHost} {
			if got := u.IsProvenBy(record); got != want {
				t.Errorf("%+v is proven by %+v: %t", u, record, got)
			}
		}
	}
}

func TestDisputes(t *testing.T) {
	other := recordOf("u2")
	for name, tt := range map[string]struct {
		u      Use
		record block.Slot
		want   bool
	}{
		"another pod's":           {byCollector, other, true},
		"its own":                 {byCollector, recordOf("u1"), false},
		"retained":                {byCollector, with(other, retain), false},
		"a VM's":                  {byCollector, with(other, func(s *block.Slot) { s.Type = block.VM }), false},
		"an annotation, for eth0": {annotated, other, false},
		"an annotation, for net1": {annotated, with(other, func(s *block.Slot) { s.Active.IfName = "net1" }), true},
	} {
		if got := tt.u.Disputes(tt.record); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// A restored record must not take over the sticky addresses of a later pod with the same name (INV-1).
func TestRestoredRecordIsOrdinaryUnlessItIsAVMs(t *testing.T) {
	plain := sandboxOwner("u1")
	kept := plain
	kept.Keeper, kept.Retention, kept.Named, kept.Replaces = "StatefulSet.apps/db", block.RetainWhenScaled, "IPv4", "10.0.0.9"
	vm := kept
	vm.VM = "vm"
	for from, want := range map[block.Owner]block.Owner{kept: plain, vm: vm} {
		if got := (Use{Owner: from, Evidence: Proven}).Booking(); got.Type != block.Workload || got.Handle != "net.u1" || got.Owner != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
