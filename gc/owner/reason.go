// SPDX-License-Identifier: Apache-2.0

package owner

// Reason explains a verdict of gc.Classify. The texts never change, because reports and scripts rely on them.
type Reason string

// The reasons. The last five come with a Candidate or a Leaked, SiblingIsInUse comes with a Candidate, and
// the others come with a Kept.
const (
	Reserved         Reason = "Reserved"    // the host reserves the address (Windows) and releases it with the block
	Unreadable       Reason = "Unreadable"  // the record cannot be read
	UnknownType      Reason = "UnknownType" // a newer version may know the type
	NodeExists       Reason = "NodeExists"  // a tunnel address is kept as long as its node exists
	NodeHasPods      Reason = "NodeHasPods" // a tunnel address of a node that is gone; pods of the node still have addresses
	OwnerExists      Reason = "OwnerExists"
	OwnerEnding      Reason = "OwnerEnding"    // the owner is being deleted, and its containers may still run
	SandboxRuns      Reason = "SandboxRuns"    // the pod is gone, but its node's agent reports that its sandbox runs
	OwnerNotKnown    Reason = "OwnerNotKnown"  // nobody can tell whether the owner exists
	StaticPod        Reason = "StaticPod"      // a static pod ends with its node, and the API server may not list it
	NodeSilent       Reason = "NodeSilent"     // the owner is deleted or has finished, but may still run, because its node is not Ready
	CollectionOff    Reason = "CollectionOff"  // the owner is gone, and leakGracePeriod is 0
	Retained         Reason = "Retained"       // no pod has the address, and its keeper keeps it for the next one
	Expires          Reason = "Expires"        // the owner cannot be looked up, and the record has a fixed lifetime; also comes with a Leaked
	SiblingIsInUse   Reason = "SiblingIsInUse" // another address of the same handle is kept (INV-9); comes with a Candidate
	OwnerGone        Reason = "OwnerGone"
	OwnerHasAnother  Reason = "OwnerHasAnother"  // the owner has a newer address for the same interface
	NodeGone         Reason = "NodeGone"         // the owner and its node are gone
	NodeOutOfService Reason = "NodeOutOfService" // the owner is gone, and its node is out of service
	InterfaceGone    Reason = "InterfaceGone"    // the VM, or the next pod of a sticky address, runs without the address
)
