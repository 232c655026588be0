// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"maps"
	"slices"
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
	action   string

	embedded  string // the action for an embedded store, if it differs
	collected string // the action while a collector runs, if the collector corrects the fault by itself
	lasting   bool   // one object shows the fault: no change between two reads can look like it
	restarts  bool   // the action relies on a pod getting another address when it starts again
}

// placeholder stands for the name of the object in an action.
const placeholder = "NAME"

// A damaged embedded store is restored from a backup. On a cluster that would mean restoring all of etcd.
const (
	restore      = "copy the datastore, then restore it from a backup and check again"
	reportBug    = `report a bug with the output of "allod-agent bugreport"`
	reportObject = "do not delete the object; undo any manual edit of it, or " + reportBug
	keepPool     = `To keep the pool, run "kubectl get ippools.ipam.allod.io NAME -o yaml >pool.yaml" and "allod-agent apply -f pool.yaml"`
	relabel      = "the next allocation or release in the block corrects the labels; if the problem remains, "
)

var kinds = map[Code]advice{
	UnreadableObject: {
		severity: SeverityProblem,
		why:      "the IP addresses that this object records can be neither allocated nor released",
		action:   reportObject,
		embedded: restore,
		lasting:  true,
	},
	UnreadableLine: {
		severity: SeverityProblem,
		why:      "the IP address counts as allocated to an unknown owner, so it is never released",
		action:   `if a newer version of Allod wrote the record, upgrade this host. Otherwise copy the datastore and report a bug with the output of "allod-agent bugreport". Until then the IP is not allocated again`,
		lasting:  true,
	},
	BlockInvalid: {
		severity: SeverityProblem,
		why:      "an IP address that is recorded in two states, or in none, can be allocated twice or be lost",
		action:   reportObject,
		embedded: restore + `; this is a bug, so report it with the output of "allod-agent bugreport"`,
		lasting:  true,
	},
	NewerFormat: {
		severity: SeverityProblem,
		why:      "this version can read the block but not change it, so it can neither allocate nor release the block's IP addresses",
		action:   "upgrade allod on this host to the version that wrote the block",
		lasting:  true,
	},
	UnknownOwner: {
		severity: SeverityProblem,
		why:      "the owner of the IP address is unknown, so the IP is never released",
		action:   `copy the datastore and report a bug with the output of "allod-agent bugreport". Until then the IP is not allocated again`,
		lasting:  true,
	},
	OverlappingBlocks: {
		severity: SeverityProblem,
		why:      "the same IP address can be allocated from both blocks",
		action:   `set disabled: true on the pool of one of the two blocks, and restart the pods that have its IPs ("allod-agent show addresses -A" lists them)`,
		restarts: true,
	},
	DuplicateAddress: {
		severity: SeverityProblem,
		why:      "two owners may be using the same IP address, and traffic reaches either of them",
		action:   "delete one of the two pods now, so that it gets another IP; then fix the overlap of the blocks",
		restarts: true,
	},
	PoolMissing: {
		severity: SeverityProblem,
		why:      "the block belongs to no pool, so no new IP addresses are allocated from it, and no pool's usage includes it",
		action:   "apply the pool again with the cidr and blockSize it had",
	},
	BlockOutsidePool: {
		severity: SeverityProblem,
		why:      "the block does not fit the pool's cidr and blockSize, so the pool's usage is wrong and the block can overlap others",
		action:   "set the pool's blockSize to the size of the block, or disable the pool and restart the pods that have IPs of the block",
		restarts: true,
	},
	LabelsDisagree: {
		severity: SeverityProblem,
		why:      "Allod finds blocks by their labels, so an IP address may leak, or the pool may look full when it is not",
		action:   relabel + reportObject,
		embedded: relabel + restore,
	},
	AffinityMissing: {
		severity: SeverityProblem,
		why:      "the block is not recorded as its node's, so it has no route and another node may claim it",
		action:   "the node repairs this when it next claims a block; if the problem remains, " + reportBug,
	},
	AffinityReleasing: {
		severity: SeverityProblem,
		why:      "the block still names the node, but an affinity that is being deleted gives the node neither the block nor a route",
		action:   "the node repairs this when it next claims a block; if the problem remains, " + reportBug,
	},
	AffinityAhead: {
		severity: SeverityProblem,
		why:      "the block is older than its affinity, so a delayed release could free an IP address that a new pod uses",
		action:   `check whether the datastore was restored from a backup. Before you delete anything, compare "allod-agent show addresses -A" with the running pods`,
	},
	AffinityAmbiguous: {
		severity: SeverityProblem,
		why:      "traffic for the block is routed to a node that does not own it",
		action:   reportBug,
	},
	AffinityPool: {
		severity: SeverityProblem,
		why:      "the block is counted for a pool that it does not belong to",
		action:   reportBug + "; the pool that the block names is the right one",
	},
	BlockMissing: {
		severity: SeverityProblem,
		why:      "the record of the block's IP addresses is lost, and only its node knows which are in use, so other nodes get no new IP from it",
		action:   "make sure that the node's agent runs, and check again in a minute. If the machine is off, delete the Node or give it the taint node.kubernetes.io/out-of-service; the collector then opens the block within minutes. Do not delete the affinity",
		embedded: `apply the pool again with "allod-agent apply -f", which records the addresses of running containers`,
	},
	AffinityPending: {
		severity: SeverityNotice,
		why:      "the node has not finished claiming the block, so it does not own the block yet",
		action:   "nothing: the node finishes this when it next claims a block",
	},
	AffinityStale: {
		severity: SeverityNotice,
		why:      "the node has released the block, or another node has taken it over; the leftover affinity has no effect",
		action:   "nothing: the node deletes the affinity",
	},
	GatewayInUse: {
		severity: SeverityProblem,
		why:      "the gateway and a pod have the same IP address, so neither can be reached reliably",
		action:   "delete the pod, or give the pool another gateway",
		restarts: true,
	},
	OutsideRanges: {
		severity: SeverityNotice,
		why:      "the IP is older than the ranges, or an earlier version has granted it as a static IP; whoever manages the rest of the subnet may use it too",
		action:   "nothing: its owner may keep the IP, if nobody else uses it", // reportOutsideRanges adds how the owner moves
		lasting:  true,
	},
	HostAddressInPool: {
		severity: SeverityProblem,
		why:      "a container can get the address of another machine or of a Service, and then neither is reached reliably",
		action:   "the collector reserves the addresses of Nodes and ServiceCIDRs: check that it runs, and read its log. Reserve others with an IPReservation",
		embedded: "reserve these addresses: \"allod-agent apply -f\" with an IPReservation that lists them",
	},
	OccupiedAddress: {
		severity: SeverityProblem,
		why:      "two owners have the same IP address, so neither can be reached reliably; a Service with a node's IP takes over that node's ports",
		action:   "give one of the two another address: delete the pod, or re-create the Service. If it asks for this address, change the request first",
		restarts: true,
	},
	PoolInvalid: {
		severity: SeverityProblem,
		why:      "the pool cannot be used as it is stored",
		action:   "apply a corrected pool",
		lasting:  true,
	},
	PoolNotAllocatable: {
		severity: SeverityProblem,
		why:      "no IP addresses are allocated from the pool",
		action:   "remove that cause; existing allocations are not affected",
	},
	PoolRefused: {
		severity: SeverityProblem,
		why:      "the pool's pods cannot use the overlapping addresses, and routes to its blocks can hide other machines of that network",
		action:   "give that Node or ServiceCIDR addresses outside the pool, or move the pods to a pool with another range. If your own network routes the pool, set its vxlanMode and ipipMode to Never",
	},
	PoolStatusOutdated: {
		severity: SeverityProblem,
		why:      "the pool's status is missing or outdated, so the pool may allocate no IP addresses, or wrong ones",
		action:   `run "allod-agent apply -f" with the manifest of ippool/NAME, even if it is unchanged; if the problem remains, report a bug with the output of "allod-agent bugreport"`,
		embedded: `run "allod-agent apply -f" with a manifest of ippool/NAME that changes a field; if the problem remains, report a bug with the output of "allod-agent bugreport"`,
	},
	PoolTerminating: {
		severity:  SeverityProblem,
		why:       "kubectl apply does not stop its deletion",
		action:    `run "allod-agent delete ippool/NAME", which completes the deletion or says what blocks it. ` + keepPool,
		embedded:  `run "allod-agent delete ippool/NAME", which completes the deletion or says what blocks it`,
		collected: `nothing: the collector deletes the pool when none of its IPs is in use ("allod-agent show addresses -A" lists them). ` + keepPool,
	},
	BridgeMismatch: {
		severity: SeverityProblem,
		why:      "the bridge plugin refuses a pod whose IP address is in another subnet than the bridge's",
		action:   "delete the pods on that bridge, and remove the bridge's address; or set nodeSubnets in the pool",
		lasting:  true,
	},
	PoolUnprotected: {
		severity: SeverityProblem,
		why:      "kubectl can delete the pool while its blocks still exist; the next pool with this range would inherit them",
		action:   `enable the pool, which restores the finalizer, or run "allod-agent delete ippool/NAME", which waits for its blocks`,
	},
	PoolSplit: {
		severity: SeverityNotice,
		why:      "a split is in progress or was interrupted; IP addresses come from the pool until it is deleted, and then from its parts",
		action:   `if no split is running, complete it: run "allod-agent split ippool/NAME --into N" again with the same flags`,
	},
	ReservationInvalid: {
		severity: SeverityProblem,
		why:      "the IP addresses that it should reserve may be allocated",
		action:   "apply a corrected reservation",
		lasting:  true,
	},
	HostConflict: {
		severity: SeverityProblem,
		why:      "no VM or pod with one of these MAC addresses can start on that network",
		action:   "correct spec.hosts of the reservation",
		lasting:  true,
	},
	HostOutsidePools: {
		severity: SeverityNotice,
		why:      "an interface gets only those IPs of its MAC reservation that lie in the pools of its network, and otherwise another IP",
		action:   "correct the IP or the reservation's spec.addressSpace, or create a pool for the subnet",
		lasting:  true,
	},
	ConfigurationFaulty: {
		severity: SeverityProblem,
		why:      "no container gets an IP address until the configuration is corrected; releases still work, and the collector keeps every IP that a corrected configuration might keep",
		action:   "correct the named field with \"allod-agent configure\", or apply a corrected configuration",
		lasting:  true,
	},
	LeakedAddress: {
		severity:  SeverityProblem,
		why:       "the IP address is unused, but cannot be allocated again",
		action:    `start the collector (allod-gc), or run "allod-agent release NAME"; for many IPs, use "allod-agent release --from-report" with two reports made some minutes apart`,
		collected: "nothing: the collector releases it after the grace period, or soon if its node is gone or out of service",
	},
	UsedNotAllocated: {
		severity: SeverityProblem,
		why:      "the next pod can get the same IP address",
		action:   "make sure that the agent of the pod's node runs, and check again in a minute: only that agent records the IP again, and only if the pod has it from Allod. If the problem remains, delete the pod, so that it gets a recorded IP",
		embedded: "apply the pool again with \"allod-agent apply -f\", which records the address; if Allod did not allocate it, reserve it",
	},
	UsedByAnother: {
		severity: SeverityProblem,
		embedded: "if two interfaces have the address, restart one of the containers; then apply the pool again with \"allod-agent apply -f\", which corrects the record",
		why:      "two pods may be using the same IP address, and traffic reaches either of them",
		action:   "delete the pod that the address is not allocated to, so that it gets another one",
	},
	UsedTwice: {
		severity: SeverityProblem,
		why:      "several pods have the same IP address, and traffic reaches any of them",
		action:   "delete all but one of these pods, so that they get other addresses",
	},
	NodeMissing: {
		severity:  SeverityProblem,
		why:       "other nodes can use the free IP addresses of its blocks only when every other block is full",
		action:    "start the collector (allod-gc)",
		collected: "nothing: the collector releases the blocks within minutes",
	},
	DeadOwner: {
		severity:  SeverityProblem,
		why:       "the pod's CNI DEL was lost, so an IP address that outlives the pod still counts as in use on the pod's node",
		action:    "start the collector (allod-gc). Do not release the address: it belongs to the VM, or to the next pod",
		collected: "nothing: the node's agent removes the pod from the record once its sandbox is gone. If that agent does not run, the collector does it after the grace period. The IP remains allocated",
	},
	HandleIncomplete: {
		severity:  SeverityProblem,
		why:       "other nodes find the addresses of a VM through its IPAMHandle, so the VM may get a new address at its next start",
		action:    "start the collector (allod-gc) before you start or restart the VM",
		collected: "the collector repairs the IPAMHandle within minutes; do not start or restart the VM until then",
	},
	OwnersNotSwapped: {
		severity: SeverityProblem,
		why:      "packets for the VM are routed to a node that does not run the guest",
		action:   "check that allod-agent runs on the node of the guest, and read its log: this agent swaps the owners",
	},
	UnknownVirtualMachines: {
		severity: SeverityProblem,
		why:      "the addresses of VMs are not checked; if the collector cannot read VMs either, a deleted VM keeps its addresses",
		action:   "if a permission is missing, apply the manifests again. If KubeVirt was removed permanently, run \"allod-agent release --force\" for each IP of a VM (\"allod-agent show addresses -A\" lists them)",
		lasting:  true,
	},
	ForeignAddresses: {
		severity: SeverityNotice,
		why:      "Allod skips these IPs for an hour. After that, a pod can get one while its machine is off or asleep",
		action:   `if the machines keep their IPs, apply the IPReservation that "allod-agent check" prints`,
		lasting:  true,
	},
	RetainedAddresses: {
		severity: SeverityNotice,
		why:      "the IP addresses are sticky: only the next pod with the same name or claim gets them",
		action:   `nothing: they are released when their StatefulSet, other controller or claim and its pods have been deleted for leakGracePeriod. "allod-agent who-has ADDRESS" says how to release one sooner`,
		lasting:  true,
	},
	UnknownKeepers: {
		severity: SeverityProblem,
		why:      "sticky IP addresses are not checked; if the collector cannot read their controllers or claims either, the IPs are not released when those are deleted",
		action:   "if a permission is missing, apply the manifests again; for a controller other than a StatefulSet, give the roles allod-gc and allod-operator get, list and watch on its resource. If its CRD was removed permanently, run \"allod-agent release --force\" for each of its IPs (\"allod-agent show addresses -A\" lists them)",
		lasting:  true,
	},
	ServiceWaits: {
		severity: SeverityProblem,
		why:      "the Service lacks an address that it asks for",
		action:   "run \"allod-agent explain service NAME\", which shows the request. A wait for the cooldown of a requested address, for a restore, or for the collector, is a notice",
	},
	ServiceAddressConflict: {
		severity: SeverityProblem,
		why:      "the Service and another owner may be using the same IP address, and traffic reaches either of them",
		action:   "give the Service another address. If another program assigns its addresses, put that program's range into an IPReservation",
	},
	ServiceAddressUnrecorded: {
		severity: SeverityProblem,
		why:      "the datastore does not record the Service as the owner, so only the Service's status keeps other Services from getting the IP address",
		action:   "if Allod handles the Service's loadBalancerClass, the collector records the address within seconds: check that it runs, and read its log. If another program assigns its addresses, put that program's range into an IPReservation",
	},
	UnknownServices: {
		severity: SeverityProblem,
		why:      "Services and their addresses are not checked. While no Service has an address, this is a notice",
		action:   "apply the manifests again: the ClusterRole allod-operator needs permission to list Services",
		lasting:  true,
	},
	MoveUnderWay: {
		severity: SeverityNotice,
		why:      "pods that get their IP addresses from the old allocator are not checked",
		action:   `end the migration with --finish or --rollback; "allod-agent migrate status" shows its state`,
	},
	MoveInterrupted: {
		severity: SeverityProblem,
		why:      "neither the old allocator nor Allod allocates IP addresses there, so new pods cannot start",
		action:   "if a migrate command is running, wait for it; if one was interrupted, run it again with the same flags; otherwise see \"allod-agent migrate status\"",
	},
	MoveConflict: {
		severity: SeverityProblem,
		why:      "two pods may be using the same IP address, or the next pod can get it",
		action:   "after the repair, run \"allod-agent migrate status\"",
	},
}

// serviceCollected is the action for a leaked address of a Service while a collector runs.
const serviceCollected = "nothing: the collector releases it within seconds. If the IP is not released, read the collector's log, or run \"allod-agent release NAME\""

// collectionOff is the action for a leaked address while the collection is off.
const collectionOff = `run "allod-agent release NAME": leaked IPs are not released automatically, because leakGracePeriod is 0`

// unplugged is the action for a leaked address of a VM that exists.
const unplugged = "start the collector (allod-gc), or run \"allod-agent release --force NAME\""

// Kinds returns a Finding of each code, sorted by code, with an empty Object and What.
func Kinds() []Finding {
	var out []Finding
	for _, code := range slices.Sorted(maps.Keys(kinds)) {
		k := kinds[code]
		action := k.action
		if k.embedded != "" {
			action += "; with bolt: " + k.embedded
		}
		if k.collected != "" {
			action += "; while a collector runs, this is a notice and resolves itself"
		}
		out = append(out, Finding{Code: code, Severity: k.severity, Why: k.why, Action: action})
	}
	return out
}
