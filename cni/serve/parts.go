// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"net/netip"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// This file has the parts in which the modes differ.

// Locks keeps the requests of a node from disturbing each other. [Exclusive] and node.agentLocks implement it.
type Locks interface {
	// BeginAdd returns the locks of one ADD, and takes none of them.
	BeginAdd(context.Context, agentapi.AddRequest) (AddLocks, error)
	// TakeDelTurn waits until no other request for the attachment is being served.
	TakeDelTurn(context.Context, agentapi.Attachment) (leave func(), err error)
	// LockDel is LockHost for a DEL, which goes on with the returned context.
	LockDel(context.Context, agentapi.DelRequest) (_ context.Context, unlock func(), err error)
	LockCheck(context.Context, agentapi.CheckRequest) (unlock func(), err error)
	LockHost(context.Context) (unlock func(), err error)
	// ListInFlight returns the attachments of a network that have their turn, or wait for it.
	ListInFlight(network string) []agentapi.Attachment
	// IsComparing reports whether the lost records of an address space may be about to be written again.
	IsComparing(space string) bool
	// ServesOneRequest reports whether the process ends after its request. The DEL queue then has no worker.
	ServesOneRequest() bool
}

// AddLocks are the locks and the waits of one ADD. exclusiveAdd and node.agentAdd implement it.
type AddLocks interface {
	// TakeTurn waits until no other request for the attachment is being served.
	TakeTurn(context.Context) (leave func(), err error)
	// LockAttempt takes the remaining locks of an attempt, and the host lock last.
	LockAttempt(context.Context) (unlock func(), err error)
	// CheckWanted returns an error if the ADD must be given up. It then releases its new addresses.
	CheckWanted(context.Context) error
	// EndAttempt gets the result of an attempt while the locks are still held, and returns the result that counts.
	EndAttempt(context.Context, agentapi.AddReply, error) (agentapi.AddReply, error)

	// Each wait is for one cause of a failed attempt, and holds no lock. It reports whether another attempt is worthwhile.
	WaitForLedger(ctx context.Context, err error) bool
	WaitForNewPool(ctx context.Context, err error) bool
	// WaitForEndingHolder also returns the addresses that the holder had, if that is a pod.
	WaitForEndingHolder(ctx context.Context, refusal error) ([]netip.Addr, bool)

	// Finish gets the error of the whole ADD, or nil, and returns the error for the plugin.
	Finish(context.Context, error) error
}

// Pods is the source of pods of one address space. [Containers] and node.clusterPods implement it.
type Pods interface {
	Read(context.Context, agentapi.AddRequest) (Pod, error)
	AreInCluster() bool
}

// Pod is the owner of the interface of an ADD. container, node.clusterPod and podattach.Pod implement it.
type Pod interface {
	Input() AddInput
	// Attach calls the library in the way that this kind of pod needs. On a cluster it also writes the entry in the
	// node's ledger, which consists of the pod's facts. If it returns old links, it has allocated nothing.
	Attach(context.Context, ipam.Request) (ipam.Assigned, []agentapi.OldLink, error)
}

// Withholding is an error of Pod.Attach that may be due to addresses which the node holds back. Its methods need the
// host lock. node.withholding implements it.
type Withholding interface {
	error
	// DropEndedHolders drops the reports and entries whose pods have ended unnoticed, and reports whether there were any.
	DropEndedHolders(context.Context) bool
	// ExemptOwnReports returns an ipam.Request.EditReservation that frees the addresses which the collector
	// withholds because this very pod reports them. It returns nil if there are none.
	ExemptOwnReports(context.Context) func(pool.Reservation) pool.Reservation
}

// Ledger is what a node knows about its sandboxes apart from the store. Its methods need the host lock.
// node.agentLedger, node.directLedger and direct.recoveredLedger implement it.
type Ledger interface {
	// FindNetwork returns the name under which the interface of r has got addresses, or else the name in r.
	FindNetwork(r agentapi.DelRequest) string
	// BeginDel is called before a DEL asks the store, so its effect also holds for a DEL that is then queued.
	BeginDel(ctx context.Context, r agentapi.DelRequest) (isComplete bool, err error)
	// FinishDel is called after a DEL has asked the store, whatever the result.
	FinishDel(r agentapi.DelRequest, released []netip.Addr, err error)
}

// SpaceLedger is the Ledger's view of one address space. It keeps a DEL and a GC from releasing an address that another
// sandbox has. recovery.Recorder and direct.recoveredLedger implement it.
type SpaceLedger interface {
	ipam.DetachChecker
	// BeginGC is BeginDel for a GC. It returns the attachments whose records must stay although they are not valid.
	BeginGC(context.Context, agentapi.GCRequest) ([]block.Attachment, error)
}
