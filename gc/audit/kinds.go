// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"maps"
	"slices"

	"github.com/allod/allod/internal/problem"
)

// Severity says whether somebody has to act.
type Severity string

// A problem makes check exit with code 3. A notice needs nobody: some work is under way, or a
// crash has cut it short and the next ADD on the node finishes it.
const (
	SeverityProblem Severity = "problem"
	SeverityNotice  Severity = "notice"
)

// Code names a kind of finding. Codes are stable: scripts may rely on them.
type Code string

// The codes. The file that decides a code has the name of the code. The comment on its line goes into docs/findings.md.
const (
	UnreadableObject       Code = "UnreadableObject"       // A stored object cannot be read.
	UnreadableLine         Code = "UnreadableLine"         // The record of one IP in a block cannot be read.
	BlockInvalid           Code = "BlockInvalid"           // A block's records contradict each other.
	NewerFormat            Code = "NewerFormat"            // A newer version of Allod has written a block.
	UnknownOwner           Code = "UnknownOwner"           // An IP is allocated, but its record names no owner.
	OverlappingBlocks      Code = "OverlappingBlocks"      // One block lies inside another.
	DuplicateAddress       Code = "DuplicateAddress"       // An IP is allocated in two blocks.
	PoolMissing            Code = "PoolMissing"            // The pool of a block does not exist.
	BlockOutsidePool       Code = "BlockOutsidePool"       // A block is outside its pool, or has the wrong size.
	LabelsDisagree         Code = "LabelsDisagree"         // A block's labels do not match its records.
	AffinityMissing        Code = "AffinityMissing"        // A block names a node that has no affinity for it.
	AffinityReleasing      Code = "AffinityReleasing"      // A block names a node whose affinity is being deleted.
	AffinityAhead          Code = "AffinityAhead"          // An affinity refers to a later state of its block than the stored one.
	AffinityAmbiguous      Code = "AffinityAmbiguous"      // Two nodes have a confirmed affinity for one block.
	AffinityPool           Code = "AffinityPool"           // An affinity and its block name different pools.
	BlockMissing           Code = "BlockMissing"           // The block of a confirmed affinity is missing, or is being restored.
	AffinityPending        Code = "AffinityPending"        // An affinity is not confirmed yet.
	AffinityStale          Code = "AffinityStale"          // The block of an affinity is gone, or belongs to another node.
	GatewayInUse           Code = "GatewayInUse"           // A pool's gateway IP is allocated, or a pod uses it.
	BridgeMismatch         Code = "BridgeMismatch"         // The gateway on a node's bridge does not fit the node's blocks.
	OutsideRanges          Code = "OutsideRanges"          // An allocated IP is outside the ranges of its pool.
	HostAddressInPool      Code = "HostAddressInPool"      // A pool can assign IPs that belong to a machine or to the Service CIDR.
	OccupiedAddress        Code = "OccupiedAddress"        // An IP of a node or of the Service CIDR has a second owner.
	PoolInvalid            Code = "PoolInvalid"            // A pool has an invalid field.
	PoolNotAllocatable     Code = "PoolNotAllocatable"     // A pool is not active, for example because it overlaps another.
	PoolRefused            Code = "PoolRefused"            // A pool with a tunnel overlaps a node's IP or the Service CIDR.
	PoolStatusOutdated     Code = "PoolStatusOutdated"     // A pool's status does not match its spec.
	PoolTerminating        Code = "PoolTerminating"        // A pool is being deleted.
	PoolUnprotected        Code = "PoolUnprotected"        // A pool has blocks, but lacks its finalizer.
	PoolSplit              Code = "PoolSplit"              // A pool is being split into smaller pools.
	ReservationInvalid     Code = "ReservationInvalid"     // An IPReservation has an invalid entry.
	HostConflict           Code = "HostConflict"           // A MAC reservation contradicts another, or has an address that no machine on the LAN may have.
	HostOutsidePools       Code = "HostOutsidePools"       // The IP of a MAC reservation is in no pool.
	ConfigurationFaulty    Code = "ConfigurationFaulty"    // The IPAMConfiguration is invalid.
	LeakedAddress          Code = "LeakedAddress"          // An IP is still allocated, although its owner is gone or no longer uses it.
	UsedNotAllocated       Code = "UsedNotAllocated"       // A pod uses an IP that is not allocated.
	UsedByAnother          Code = "UsedByAnother"          // A pod uses an IP that is allocated to another owner.
	UsedTwice              Code = "UsedTwice"              // Several pods report one IP in their status.
	NodeMissing            Code = "NodeMissing"            // A deleted Node still owns blocks.
	DeadOwner              Code = "DeadOwner"              // The record of a sticky IP or a VM's IP names a pod that has ended.
	HandleIncomplete       Code = "HandleIncomplete"       // The IPAMHandle of a VM is missing, or lacks one of its IPs.
	OwnersNotSwapped       Code = "OwnersNotSwapped"       // After a live migration, the record of a VM's IP still names the old pod as the active one.
	UnknownVirtualMachines Code = "UnknownVirtualMachines" // VMs have IPs, but KubeVirt's objects cannot be read.
	RetainedAddresses      Code = "RetainedAddresses"      // Sticky IPs are kept for pods that do not exist now.
	UnknownKeepers         Code = "UnknownKeepers"         // The controllers or claims that own sticky IPs cannot be read.
	ForeignAddresses       Code = "ForeignAddresses"       // The probe has found other machines that use IPs of a pool. Allod skips these IPs for an hour.

	ServiceWaits             Code = "ServiceWaits"             // A LoadBalancer Service is pending.
	ServiceAddressConflict   Code = "ServiceAddressConflict"   // A Service shows an IP that has another owner.
	ServiceAddressUnrecorded Code = "ServiceAddressUnrecorded" // A Service shows an IP that is not allocated to it.
	UnknownServices          Code = "UnknownServices"          // The Services cannot be read.

	MoveUnderWay    Code = "MoveUnderWay"    // A migration from another allocator is not finished, and the records of that allocator were not compared.
	MoveInterrupted Code = "MoveInterrupted" // A migration has stopped the old allocator, and has not yet started Allod.
	MoveConflict    Code = "MoveConflict"    // During a migration, Allod and the old allocator disagree about an IP.
)

// advice has the texts that all findings of a code share.
type advice struct {
	severity Severity
	why      string
	action   problem.Text

	embedded  problem.Text // the action for an embedded store, if it differs
	collected problem.Text // the action while a collector runs, if the collector corrects the fault by itself
	lasting   bool         // one object shows the fault: no change between two reads can look like it
	restarts  bool         // the action relies on a pod getting another address when it starts again
}

// placeholder stands for the name of the object in an action.
const placeholder = "NAME"

// A damaged embedded store is restored from a backup. On a cluster that would mean restoring all of etcd.
const restore = "copy the datastore, then restore it from a backup and check again"

// Parts that several actions have.
var (
	bugreport    = problem.OwnCommand("bugreport")
	reportBug    = problem.Textf(`report a bug with the output of "%s"`, bugreport)
	reportObject = problem.Textf("do not delete the object; undo any manual edit of it, or %s", reportBug)
	keepPool     = problem.Textf(`To keep the pool, run "kubectl get ippools.ipam.allod.io NAME -o yaml >pool.yaml" and "%s"`, problem.OwnCommand("apply -f pool.yaml"))
)

const relabel = "the next allocation or release in the block corrects the labels; if the problem remains, "

var kinds = map[Code]advice{
	UnreadableObject: {
		severity: SeverityProblem,
		why:      "the IP addresses that this object records can be neither allocated nor released",
		action:   reportObject,
		embedded: problem.Plain(restore),
		lasting:  true,
	},
	UnreadableLine: {
		severity: SeverityProblem,
		why:      "the IP address counts as allocated to an unknown owner, so it is never released",
		action:   problem.Textf(`if a newer version of Allod wrote the record, upgrade this host. Otherwise copy the datastore and report a bug with the output of "%s". Until then the IP is not allocated again`, bugreport),
		lasting:  true,
	},
	BlockInvalid: {
		severity: SeverityProblem,
		why:      "an IP address that is recorded in two states, or in none, can be allocated twice or be lost",
		action:   reportObject,
		embedded: problem.Textf(`%s; this is a bug, so report it with the output of "%s"`, restore, bugreport),
		lasting:  true,
	},
	NewerFormat: {
		severity: SeverityProblem,
		why:      "this version can read the block but not change it, so it can neither allocate nor release the block's IP addresses",
		action:   problem.Plain("upgrade allod on this host to the version that wrote the block"),
		lasting:  true,
	},
	UnknownOwner: {
		severity: SeverityProblem,
		why:      "the owner of the IP address is unknown, so the IP is never released",
		action:   problem.Textf(`copy the datastore and report a bug with the output of "%s". Until then the IP is not allocated again`, bugreport),
		lasting:  true,
	},
	OverlappingBlocks: {
		severity: SeverityProblem,
		why:      "the same IP address can be allocated from both blocks",
		action:   problem.Textf(`set disabled: true on the pool of one of the two blocks, and restart the pods that have its IPs ("%s" lists them)`, problem.OwnCommand("show addresses -A")),
		restarts: true,
	},
	DuplicateAddress: {
		severity: SeverityProblem,
		why:      "two owners may be using the same IP address, and traffic reaches either of them",
		action:   problem.Plain("delete one of the two pods now, so that it gets another IP; then fix the overlap of the blocks"),
		restarts: true,
	},
	PoolMissing: {
		severity: SeverityProblem,
		why:      "the block belongs to no pool, so no new IP addresses are allocated from it, and no pool's usage includes it",
		action:   problem.Plain("apply the pool again with the cidr and blockSize it had"),
	},
	BlockOutsidePool: {
		severity: SeverityProblem,
		why:      "the block does not fit the pool's cidr and blockSize, so the pool's usage is wrong and the block can overlap others",
		action:   problem.Plain("set the pool's blockSize to the size of the block, or disable the pool and restart the pods that have IPs of the block"),
		restarts: true,
	},
	LabelsDisagree: {
		severity: SeverityProblem,
		why:      "Allod finds blocks by their labels, so an IP address may leak, or the pool may look full when it is not",
		action:   problem.Textf(relabel+"%s", reportObject),
		embedded: problem.Plain(relabel + restore),
	},
	AffinityMissing: {
		severity: SeverityProblem,
		why:      "the block is not recorded as its node's, so it has no route and another node may claim it",
		action:   problem.Textf("the node repairs this when it next claims a block; if the problem remains, %s", reportBug),
	},
	AffinityReleasing: {
		severity: SeverityProblem,
		why:      "the block still names the node, but an affinity that is being deleted gives the node neither the block nor a route",
		action:   problem.Textf("the node repairs this when it next claims a block; if the problem remains, %s", reportBug),
	},
	AffinityAhead: {
		severity: SeverityProblem,
		why:      "the block is older than its affinity, so a delayed release could free an IP address that a new pod uses",
		action:   problem.Textf(`check whether the datastore was restored from a backup. Before you delete anything, compare "%s" with the running pods`, problem.OwnCommand("show addresses -A")),
	},
	AffinityAmbiguous: {
		severity: SeverityProblem,
		why:      "traffic for the block is routed to a node that does not own it",
		action:   reportBug,
	},
	AffinityPool: {
		severity: SeverityProblem,
		why:      "the block is counted for a pool that it does not belong to",
		action:   problem.Textf("%s; the pool that the block names is the right one", reportBug),
	},
	BlockMissing: {
		severity: SeverityProblem,
		why:      "the record of the block's IP addresses is lost, and only its node knows which are in use, so other nodes get no new IP from it",
		action:   problem.Plain("make sure that the node's agent runs, and check again in a minute. If the machine is off, delete the Node or give it the taint node.kubernetes.io/out-of-service; the collector then opens the block within minutes. Do not delete the affinity"),
		embedded: problem.Textf(`apply the pool again with "%s", which records the addresses of running containers`, problem.OwnCommand("apply -f")),
	},
	AffinityPending: {
		severity: SeverityNotice,
		why:      "the node has not finished claiming the block, so it does not own the block yet",
		action:   problem.Plain("nothing: the node finishes this when it next claims a block"),
	},
	AffinityStale: {
		severity: SeverityNotice,
		why:      "the node has released the block, or another node has taken it over; the leftover affinity has no effect",
		action:   problem.Plain("nothing: the node deletes the affinity"),
	},
	GatewayInUse: {
		severity: SeverityProblem,
		why:      "the gateway and a pod have the same IP address, so neither can be reached reliably",
		action:   problem.Plain("delete the pod, or give the pool another gateway"),
		restarts: true,
	},
	OutsideRanges: {
		severity: SeverityNotice,
		why:      "the IP is older than the ranges, or an earlier version has granted it as a static IP; whoever manages the rest of the subnet may use it too",
		action:   problem.Plain("nothing: its owner may keep the IP, if nobody else uses it"), // reportOutsideRanges adds how the owner moves
		lasting:  true,
	},
	HostAddressInPool: {
		severity: SeverityProblem,
		why:      "a container can get the address of another machine or of a Service, and then neither is reached reliably",
		action:   problem.Plain("the collector excludes the addresses of Nodes and ServiceCIDRs: check that it runs, and read its log. Exclude others with an IPReservation"),
		embedded: problem.Textf(`exclude these addresses: "%s" with an IPReservation that lists them`, problem.OwnCommand("apply -f")),
	},
	OccupiedAddress: {
		severity: SeverityProblem,
		why:      "two owners have the same IP address, so neither can be reached reliably; a Service with a node's IP takes over that node's ports",
		action:   problem.Plain("give one of the two another address: delete the pod, or re-create the Service. If it asks for this address, change the request first"),
		restarts: true,
	},
	PoolInvalid: {
		severity: SeverityProblem,
		why:      "the pool cannot be used as it is stored",
		action:   problem.Plain("apply a corrected pool"),
		lasting:  true,
	},
	PoolNotAllocatable: {
		severity: SeverityProblem,
		why:      "no IP addresses are allocated from the pool",
		action:   problem.Plain("remove that cause; existing allocations are not affected"),
	},
	PoolRefused: {
		severity: SeverityProblem,
		why:      "the pool's pods cannot use the overlapping addresses, and routes to its blocks can hide other machines of that network",
		action:   problem.Plain("give that Node or ServiceCIDR addresses outside the pool, or move the pods to a pool with another range. If your own network routes the pool, set its vxlanMode and ipipMode to Never"),
	},
	PoolStatusOutdated: {
		severity: SeverityProblem,
		why:      "the pool's status is missing or outdated, so the pool may allocate no IP addresses, or wrong ones",
		action:   problem.Textf(`run "%s" with the manifest of ippool/NAME, even if it is unchanged; if the problem remains, report a bug with the output of "%s"`, problem.OwnCommand("apply -f"), bugreport),
		embedded: problem.Textf(`run "%s" with a manifest of ippool/NAME that changes a field; if the problem remains, report a bug with the output of "%s"`, problem.OwnCommand("apply -f"), bugreport),
	},
	PoolTerminating: {
		severity:  SeverityProblem,
		why:       "kubectl apply does not stop its deletion",
		action:    problem.Textf(`run "%s", which completes the deletion or says what blocks it. %s`, problem.OwnCommand("delete ippool/NAME"), keepPool),
		embedded:  problem.Textf(`run "%s", which completes the deletion or says what blocks it`, problem.OwnCommand("delete ippool/NAME")),
		collected: problem.Textf(`nothing: the collector deletes the pool when none of its IPs is in use ("%s" lists them). %s`, problem.OwnCommand("show addresses -A"), keepPool),
	},
	BridgeMismatch: {
		severity: SeverityProblem,
		why:      "the bridge plugin refuses a pod whose IP address is in another subnet than the bridge's",
		action:   problem.Plain("delete the pods on that bridge, and remove the bridge's address; or set nodeSubnets in the pool"),
		lasting:  true,
	},
	PoolUnprotected: {
		severity: SeverityProblem,
		why:      "kubectl can delete the pool while its blocks still exist; the next pool with this range would inherit them",
		action:   problem.Textf(`enable the pool, which restores the finalizer, or run "%s", which waits for its blocks`, problem.OwnCommand("delete ippool/NAME")),
	},
	PoolSplit: {
		severity: SeverityNotice,
		why:      "a split is in progress or was interrupted; IP addresses come from the pool until it is deleted, and then from its parts",
		action:   problem.Textf(`if no split is running, complete it: run "%s" again with the same flags`, problem.OwnCommand("split ippool/NAME --into N")),
	},
	ReservationInvalid: {
		severity: SeverityProblem,
		why:      "the IP addresses that it lists may be allocated",
		action:   problem.Plain("apply a corrected reservation"),
		lasting:  true,
	},
	HostConflict: {
		severity: SeverityProblem,
		why:      "no VM or pod with one of these MAC addresses can start on that network",
		action:   problem.Plain("correct spec.hosts of the reservation"),
		lasting:  true,
	},
	HostOutsidePools: {
		severity: SeverityNotice,
		why:      "an interface gets only those IPs of its MAC reservation that lie in the pools of its network, and otherwise another IP",
		action:   problem.Plain("correct the IP or the reservation's spec.addressSpace, or create a pool for the subnet"),
		lasting:  true,
	},
	ConfigurationFaulty: {
		severity: SeverityProblem,
		why:      "no container gets an IP address until the configuration is corrected; releases still work, and the collector keeps every IP that a corrected configuration might keep",
		action:   problem.Textf(`correct the named field with "%s", or apply a corrected configuration`, problem.OwnCommand("configure")),
		lasting:  true,
	},
	LeakedAddress: {
		severity:  SeverityProblem,
		why:       "the IP address is unused, but cannot be allocated again",
		action:    problem.Textf(`start the collector (allod-gc), or run "%s"; for many IPs, use "%s" with two reports made some minutes apart`, problem.OwnCommand("release NAME"), problem.OwnCommand("release --from-report")),
		collected: problem.Plain("nothing: the collector releases it after the grace period, or soon if its node is gone or out of service"),
	},
	UsedNotAllocated: {
		severity: SeverityProblem,
		why:      "the next pod can get the same IP address",
		action:   problem.Plain("make sure that the agent of the pod's node runs, and check again in a minute: only that agent records the IP again, and only if the pod has it from Allod. If the problem remains, delete the pod, so that it gets a recorded IP"),
		embedded: problem.Textf(`apply the pool again with "%s", which records the address; if Allod did not allocate it, exclude it with an IPReservation`, problem.OwnCommand("apply -f")),
	},
	UsedByAnother: {
		severity: SeverityProblem,
		embedded: problem.Textf(`if two interfaces have the address, restart one of the containers; then apply the pool again with "%s", which corrects the record`, problem.OwnCommand("apply -f")),
		why:      "two pods may be using the same IP address, and traffic reaches either of them",
		action:   problem.Plain("delete the pod that the address is not allocated to, so that it gets another one"),
	},
	UsedTwice: {
		severity: SeverityProblem,
		why:      "several pods have the same IP address, and traffic reaches any of them",
		action:   problem.Plain("delete all but one of these pods, so that they get other addresses"),
	},
	NodeMissing: {
		severity:  SeverityProblem,
		why:       "other nodes can use the free IP addresses of its blocks only when every other block is full",
		action:    problem.Plain("start the collector (allod-gc)"),
		collected: problem.Plain("nothing: the collector releases the blocks within minutes"),
	},
	DeadOwner: {
		severity:  SeverityProblem,
		why:       "the pod's CNI DEL was lost, so an IP address that outlives the pod still counts as in use on the pod's node",
		action:    problem.Plain("start the collector (allod-gc). Do not release the address: it belongs to the VM, or to the next pod"),
		collected: problem.Plain("nothing: the node's agent removes the pod from the record once its sandbox is gone. If that agent does not run, the collector does it after the grace period. The IP remains allocated"),
	},
	HandleIncomplete: {
		severity:  SeverityProblem,
		why:       "other nodes find the addresses of a VM through its IPAMHandle, so the VM may get a new address at its next start",
		action:    problem.Plain("start the collector (allod-gc) before you start or restart the VM"),
		collected: problem.Plain("the collector repairs the IPAMHandle within minutes; do not start or restart the VM until then"),
	},
	OwnersNotSwapped: {
		severity: SeverityProblem,
		why:      "packets for the VM are routed to a node that does not run the guest",
		action:   problem.Plain("check that allod-agent runs on the node of the guest, and read its log: this agent swaps the owners"),
	},
	UnknownVirtualMachines: {
		severity: SeverityProblem,
		why:      "the addresses of VMs are not checked; if the collector cannot read VMs either, a deleted VM keeps its addresses",
		action:   problem.Textf(`if a permission is missing, apply the manifests again. If KubeVirt was removed permanently, run "%s" for each IP of a VM ("%s" lists them)`, problem.OwnCommand("release --force"), problem.OwnCommand("show addresses -A")),
		lasting:  true,
	},
	ForeignAddresses: {
		severity: SeverityNotice,
		why:      "Allod skips these IPs for an hour. After that, a pod can get one while its machine is off or asleep",
		action:   problem.Textf(`if the machines keep their IPs, apply the IPReservation that "%s" prints`, problem.OwnCommand("check")),
		lasting:  true,
	},
	RetainedAddresses: {
		severity: SeverityNotice,
		why:      "the IP addresses are sticky: only the next pod with the same name or claim gets them",
		action:   problem.Textf(`nothing: they are released when their StatefulSet, other controller or claim and its pods have been deleted for leakGracePeriod. "%s" says how to release one sooner`, problem.OwnCommand("who-has ADDRESS")),
		lasting:  true,
	},
	UnknownKeepers: {
		severity: SeverityProblem,
		why:      "sticky IP addresses are not checked; if the collector cannot read their controllers or claims either, the IPs are not released when those are deleted",
		action:   problem.Textf(`if a permission is missing, apply the manifests again; for a controller other than a StatefulSet, give the roles allod-gc and allod-operator get, list and watch on its resource. If its CRD was removed permanently, run "%s" for each of its IPs ("%s" lists them)`, problem.OwnCommand("release --force"), problem.OwnCommand("show addresses -A")),
		lasting:  true,
	},
	ServiceWaits: {
		severity: SeverityProblem,
		why:      "the Service lacks an address that it asks for",
		action:   problem.Textf(`run "%s", which shows the request. A wait for the cooldown of a requested address, for a restore, or for the collector, is a notice`, problem.OwnCommand("explain service NAME")),
	},
	ServiceAddressConflict: {
		severity: SeverityProblem,
		why:      "the Service and another owner may be using the same IP address, and traffic reaches either of them",
		action:   problem.Plain("give the Service another address. If another program assigns its addresses, put that program's range into an IPReservation"),
	},
	ServiceAddressUnrecorded: {
		severity: SeverityProblem,
		why:      "the datastore does not record the Service as the owner, so only the Service's status keeps other Services from getting the IP address",
		action:   problem.Plain("if Allod handles the Service's loadBalancerClass, the collector records the address within seconds: check that it runs, and read its log. If another program assigns its addresses, put that program's range into an IPReservation"),
	},
	UnknownServices: {
		severity: SeverityProblem,
		why:      "Services and their addresses are not checked. While no Service has an address, this is a notice",
		action:   problem.Plain("apply the manifests again: the ClusterRole allod-operator needs permission to list Services"),
		lasting:  true,
	},
	MoveUnderWay: {
		severity: SeverityNotice,
		why:      "pods that get their IP addresses from the old allocator are not checked",
		action:   problem.Textf(`end the migration with --finish or --rollback; "%s" shows its state`, problem.OwnCommand("migrate status")),
	},
	MoveInterrupted: {
		severity: SeverityProblem,
		why:      "neither the old allocator nor Allod allocates IP addresses there, so new pods cannot start",
		action:   problem.Textf(`if a migrate command is running, wait for it; if one was interrupted, run it again with the same flags; otherwise see "%s"`, problem.OwnCommand("migrate status")),
	},
	MoveConflict: {
		severity: SeverityProblem,
		why:      "two pods may be using the same IP address, or the next pod can get it",
		action:   problem.Textf(`after the repair, run "%s"`, problem.OwnCommand("migrate status")),
	},
}

// serviceCollected is the action for a leaked address of a Service while a collector runs.
var serviceCollected = problem.Textf(`nothing: the collector releases it within seconds. If the IP is not released, read the collector's log, or run "%s"`, problem.OwnCommand("release NAME"))

// collectionOff is the action for a leaked address while the collection is off.
var collectionOff = problem.Textf(`run "%s": leaked IPs are not released automatically, because leakGracePeriod is 0`, problem.OwnCommand("release NAME"))

// unplugged is the action for a leaked address of a VM that exists.
var unplugged = problem.Textf(`start the collector (allod-gc), or run "%s"`, problem.OwnCommand("release --force NAME"))

// Kinds returns a Finding of each code, sorted by code, with an empty Object and What.
func Kinds() []Finding {
	var out []Finding
	for _, code := range slices.Sorted(maps.Keys(kinds)) {
		k := kinds[code]
		action := k.action
		if !k.embedded.IsZero() {
			action = problem.Textf("%s; with bolt: %s", action, k.embedded)
		}
		if !k.collected.IsZero() {
			action = problem.Textf("%s; while a collector runs, this is a notice and resolves itself", action)
		}
		out = append(out, Finding{Code: code, Severity: k.severity, Why: k.why, Action: action})
	}
	return out
}
