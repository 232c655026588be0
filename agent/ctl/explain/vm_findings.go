// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// survival says whether a VM keeps its addresses. Scripts may rely on the values.
type survival string

const (
	survives        survival = "yes"
	survivesOnSome  survival = "on some nodes"
	survivalUnknown survival = "unknown" // the account may not read all that decides
	survivesNot     survival = "no"
)

// lowerTo replaces s by limit if limit promises less. The order is survives, survivesOnSome, survivalUnknown, survivesNot.
func (s *survival) lowerTo(limit survival) {
	if *s == survives || limit == survivesNot || (*s == survivesOnSome && limit == survivalUnknown) {
		*s = limit
	}
}

// explainPresentState adds findings about an existing VM: pods that block its next launcher, packets that go to
// the wrong node, and missing addresses. own[i] is the place of e.Addresses[i].
func (v vmCase) explainPresentState(e *VMExplanation, own []snapshot.Place) {
	hasLauncher := false
	for i, at := range own {
		for _, o := range []block.Owner{at.Slot.Active, at.Slot.Alternate} {
			if !o.HasPod() {
				continue
			}
			if o.VMIUID == "" || o.VMIUID == v.vmi.UID {
				hasLauncher = true
			}
			if at.Slot.OfVM() && !slices.Contains(v.ofRestart.lost, at.Addr) {
				v.explainBlockingPod(e, o)
			}
		}
		a := e.Addresses[i]
		isRoutedElsewhere := a.RoutedTo != "" && a.RoutedTo != a.Node
		if a.Node != "" && isRoutedElsewhere {
			e.Findings.addAll(Finding{
				What:   fmt.Sprintf("packets for %s go to node %s, but its active pod is on node %s", a.Address, a.RoutedTo, a.Node),
				Action: "If this lasts, check the tunnels of both nodes:", Command: problem.OwnCommand("show tunnels"),
			})
		}
	}
	if v.vmi.UID != "" && !hasLauncher {
		e.Findings.addAll(cmp.Or(v.ofLauncher, Finding{
			What:   "the VM's launcher pod has no IP address from Allod",
			Action: `Find the pod, and run "explain pod" on it:`, Command: problem.KubectlCommand("get pods -n %s -l %s", v.Namespace, selectLaunchers(v.vmi)),
		}))
		if v.ofLauncher != (Finding{}) {
			e.whyItWaits = e.Findings[len(e.Findings)-1]
		}
	}
}

// explainBlockingPod adds a finding if the next launcher of the VM has to wait for the pod o (INV-1).
func (v vmCase) explainBlockingPod(e *VMExplanation, o block.Owner) {
	switch {
	case v.Lookup.Node(o.Node) == owner.Silent:
		e.Findings.add(fmt.Sprintf("node %s is not Ready, and pod %s may still use the IPs there, so a restart or a migration has to wait", o.Node, o.Pod),
			"If the machine is off, add the taint "+corev1.TaintNodeOutOfService+" to the node, or delete the node.")
	case o.VMIUID != v.vmi.UID && v.PresenceOfPod(o) == owner.Unknown:
		e.Findings.add(fmt.Sprintf("node %s has sent no CNI DEL for pod %s of an earlier run, so the restarted VM has to wait for its IPs. Whether that pod still runs is unknown", o.Node, o.Pod), "")
	case o.VMIUID != v.vmi.UID && !v.IsPodGone(o):
		e.Findings.add(fmt.Sprintf("pod %s of an earlier run is still running on node %s, so the restarted VM has to wait for its IPs", o.Pod, o.Node),
			`Wait, or delete that pod without --force. If it is deleted already, stop its sandbox with "crictl stopp" on that node.`)
	case o.VMIUID != v.vmi.UID:
		e.Findings.add(fmt.Sprintf("pod %s of an earlier run is deleted, but node %s has sent no CNI DEL, so the restarted VM has to wait for its IPs", o.Pod, o.Node),
			"That node's agent ends the wait within seconds once the old sandbox is gone. Without that agent it takes leakGracePeriod.")
	}
}

// explainSurvival sets whether the addresses of an existing VM survive a restart and a migration, and adds a
// finding for each obstacle. own[i] is the place of e.Addresses[i].
func (v vmCase) explainSurvival(e *VMExplanation, own []snapshot.Place) {
	config := v.s.Settings()
	// An IPAMClaim keeps an address also without a VirtualMachine.
	byClaims := v.explainIPAMClaims(e, own)
	e.SurvivesRestart, e.SurvivesMigration = v.ofRestart.survival(), v.ofMigration.survival()
	const disabled = "the setting kubeVirtVMAddressPersistence is Disabled, "
	for _, k := range []continuity{v.ofRestart, v.ofMigration} {
		switch k.limit {
		case survivesNot:
			e.Findings.addAll(Finding{
				What:    disabled + "so each new launcher pod gets new IPs, unless it asks for static ones",
				Command: problem.OwnCommand("configure --kubevirt-vm-address-persistence Enabled"),
			})
		case survivalUnknown:
			e.Findings.add(disabled+"and whether the VM asks for static IPs on all its networks is unknown: "+k.whyUnknown, "")
		}
	}
	if e.SurvivesRestart == survivesNot && e.SurvivesMigration == survivesNot {
		return
	}
	if v.vmUID == "" {
		e.SurvivesRestart.lowerTo(byClaims)
	}
	if v.vmUID == "" && byClaims == survivesNot {
		e.Findings.add("the instance has no VirtualMachine, so its IPs are released when it stops", "Create a VirtualMachine with the same name.")
	}
	if v.vmi.Decentralized {
		e.SurvivesMigration = survivesNot
		e.Findings.add("the migration is decentralized: source and target are different VMs, so the target gets no IP address",
			"Migrate without sendTo and receive. Or set kubeVirtVMAddressPersistence to Disabled for this migration, which gives the guest new IPs.")
	}
	if slices.ContainsFunc(v.faults, owners.HasCode(audit.HandleIncomplete)) { // its blocks may lack the VM's label, too
		e.SurvivesRestart = survivesNot
	}
	isTiedToNode := slices.ContainsFunc(own, func(at snapshot.Place) bool { return !at.Block.Affinity.IsZero() || at.Slot.Active.HasPod() })
	if config.StrictAffinity && !isTiedToNode {
		e.SurvivesRestart.lowerTo(survivesOnSome)
		e.SurvivesMigration = survivesNot
		e.Findings.addAll(Finding{
			What:    "the setting strictAffinity will tie the VM's IPs to the node on which it starts next",
			Command: problem.OwnCommand("configure --strict-affinity=false"),
		})
	}
	network := v.network.View()
	for i, at := range own {
		if e.Addresses[i].Verdict != gc.Kept.String() {
			continue // the guest does not use the address
		}
		if at.Slot.Type != block.VM && config.KubeVirtVMAddressPersistence { // otherwise no agent transfers it
			e.SurvivesRestart = survivesNot
			e.Findings.addAll(Finding{
				What:   fmt.Sprintf("IP %s still belongs to pod %s, because the agent on node %s has not transferred it to the VM yet", at.Addr, at.Slot.Active.Pod, at.Slot.Active.Node),
				Action: "If Allod serves that network, do not restart the VM yet. If this lasts, check the agent and its version:", Command: problem.OwnCommand("explain node %s", at.Slot.Active.Node),
			})
		}
		v.explainPinning(e, at)
		v.explainMissingRoute(network, e, at)
	}
}

// explainMissingMACs adds a finding if the guest asks KubeVirt's DHCP server for an address on an interface without a fixed
// MAC address. After a migration that server answers only the MAC address of the new pod, which the guest does not have.
func (v vmCase) explainMissingMACs(e *VMExplanation, own []snapshot.Place) {
	for _, at := range own {
		if hasLease(v.vmi, at) && v.vmi.MACs[nextstart.LinkOf(at)] == "" {
			e.Findings.add(fmt.Sprintf("the interface with %s has no macAddress, so before KubeVirt 1.9 the guest gets no DHCP answer when it reboots after a migration", at.Addr),
				"Set a unique macAddress on that interface in the VM's template, and restart the VM.")
		}
	}
}

// explainIPAMClaims adds a finding for each address that names an IPAMClaim. It returns whether there are
// addresses, and IPAMClaims let each of them outlast the VM.
func (v vmCase) explainIPAMClaims(e *VMExplanation, places []snapshot.Place) survival {
	keepers, knowsKeepers := v.Lookup.(gc.KeeperLookup)
	kept, unknown := 0, 0
	for _, at := range places {
		holder := gc.HoldersOf(at.Addr, at.Slot)[0]
		if !knowsKeepers || !holder.Keeper.IsClaim() {
			continue
		}
		switch keepers.Keeping(holder).Keeper {
		case owner.Present:
			kept++
			e.Findings.add(fmt.Sprintf("%s keeps %s, also after the VM is deleted", holder.KeeperName(), at.Addr), "")
		case owner.Absent:
			e.Findings.add(fmt.Sprintf("%s %s, so it no longer keeps %s", holder.KeeperName(), owner.KeeperState(holder.Owner), at.Addr),
				"If the VM still names this IPAMClaim, create it again before the next start or migration.")
		default:
			unknown++
			e.Findings.add(fmt.Sprintf("whether %s keeps %s is unknown, because it cannot be read", holder.KeeperName(), at.Addr), "")
		}
	}
	switch {
	case len(places) == 0 || kept+unknown < len(places):
		return survivesNot
	case unknown > 0:
		return survivalUnknown
	}
	return survives
}

// explainPinning adds a finding with the nodes to which an address cannot move, by the rule of the ADD (INV-13),
// and lowers SurvivesRestart and SurvivesMigration accordingly.
func (v vmCase) explainPinning(e *VMExplanation, at snapshot.Place) {
	located := ipam.Located{Pool: at.Pool, Home: at.Block.Affinity}
	located.Slot = at.Slot
	if v.vmi.MayLeaveBehind(located) {
		e.Findings.add(fmt.Sprintf("IP %s of the launcher changes on another node, because pool %s has nodeSubnets. The guest does not have that IP", at.Addr, at.Pool.Name), "")
		return
	}
	var allowed, refused []string
	reason := ""
	for _, n := range v.nodes {
		if why := vmipam.Pinned(located, n, v.s.Settings().StrictAffinity); why != "" {
			refused = append(refused, n.Name)
			reason = cmp.Or(reason, why)
		} else {
			allowed = append(allowed, n.Name)
		}
	}
	if len(refused) == 0 {
		return
	}
	if v.areNodesRefused {
		e.SurvivesRestart.lowerTo(survivalUnknown)
		e.SurvivesMigration.lowerTo(survivalUnknown)
		e.Findings.add(fmt.Sprintf("the nodes to which IP %s can move are unknown: pool %s or the setting strictAffinity limits them, and this account may not list nodes", at.Addr, at.Pool.Name), "")
		return
	}
	e.SurvivesRestart.lowerTo(survivesOnSome)
	e.SurvivesMigration.lowerTo(survivesOnSome)
	switch {
	case len(allowed) == 0:
		e.SurvivesRestart, e.SurvivesMigration = survivesNot, survivesNot
	case len(allowed) == 1 && (at.Slot.Active.Node == "" || at.Slot.Active.Node == allowed[0]):
		// The VM runs or will start on the only allowed node, and a migration needs a second one.
		e.SurvivesMigration = survivesNot
	}
	why, remedy, _ := strings.Cut(reason, "; ")
	e.Findings.add(fmt.Sprintf("IP %s cannot move to %s, because %s. A migration there fails, and a start there needs a new IP from a pool that selects the node", at.Addr, plaintext.FirstFew(refused), why), remedy)
}

// explainMissingRoute adds a finding if no route of Allod follows the address to another node.
func (v vmCase) explainMissingRoute(network tunnels.View, e *VMExplanation, at snapshot.Place) {
	if !isOfEth0(at) {
		return // A secondary network carries its packets itself.
	}
	lans := pool.FindLANs(v.s.AllPools())
	if v.launcher != nil {
		if cause, remedy := diagnose.ExplainLANIP(v.launcher, at.Addr, at.Pool, lans, v.eth0.request, v.Program); cause != "" {
			e.Findings.add(cause, remedy)
		}
	}
	if lans.Has(at.Pool) {
		return // The routes of a tunnel would cut the nodes off from the LAN.
	}
	var change []string
	if !network.IsRunning {
		change = append(change, fmt.Sprintf(`run "%s configure --node-network Enabled"`, v.Program))
	}
	if !at.Pool.Spec.HasTunnel() {
		change = append(change, "set the pool's vxlanMode")
	}
	if len(change) > 0 {
		e.Findings.add("Allod does not route pool "+at.Pool.Name+" between nodes, so after a move the VM is reachable only if your network follows its IP",
			"A bridge that all nodes share needs no change. Otherwise "+strings.Join(change, ", and ")+" (docs/kubevirt.md).")
	}
}
