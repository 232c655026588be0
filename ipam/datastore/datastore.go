// SPDX-License-Identifier: Apache-2.0

// Package datastore is the contract between the library and its stores: typed tables with
// compare-and-swap, opaque revisions and a few sentinel errors. It holds no logic of assignment
// and does no I/O itself.
//
// Every store passes the conformance suite in storetest.
package datastore

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// These errors are the whole contract. Any other error is a fault: after a write the outcome is
// unknown (INV-7), and after a read nothing is known (INV-2).
var (
	ErrNotFound = errors.New("not found")
	ErrExists   = errors.New("already exists")
	ErrConflict = errors.New("changed by another writer")
	// ErrRefused means that the write was certainly not applied, and the same write would be refused
	// again. The value is invalid or of a newer format, or the writer has no permission.
	// ErrRefused marks an error that has the reason; see [Refused].
	ErrRefused = errors.New("refused")
	// ErrBusy means that the write was certainly not applied, because the server has turned it away for as long as
	// the caller could wait. The same write may succeed later.
	ErrBusy = errors.New("the API server is overloaded")
)

// IsRejected reports whether err is [ErrRefused] or [ErrBusy]. The write has changed nothing, and reading the object does not help.
func IsRejected(err error) bool { return errors.Is(err, ErrRefused) || errors.Is(err, ErrBusy) }

// ErrInterrupted ends a Watch when the server, or the connection to the server, is lost. The
// next server may have another store, such as a restored backup (case D11), so the consumer
// starts again at once.
var ErrInterrupted = errors.New("the watch was interrupted")

// Refused returns err, with its text, marked as [ErrRefused].
func Refused(err error) error {
	if err == nil {
		return nil
	}
	return refusal{err}
}

type refusal struct{ error }

func (r refusal) Is(target error) bool { return target == ErrRefused }

func (r refusal) Unwrap() error { return r.error }

// UnreadableError is the error for a stored object that cannot be decoded: it was written by
// hand, before a rule existed, or by another version.
type UnreadableError struct{ Err error }

func (e *UnreadableError) Error() string { return e.Err.Error() }

// Unwrap lets errors.Is see the reason.
func (e *UnreadableError) Unwrap() error { return e.Err }

// Rev is an opaque revision of one object. Compare for equality only.
type Rev string

// Entry is one stored object. The store gives it a UID at creation and never uses a UID twice,
// so a re-created object has another UID.
type Entry[K comparable, V any] struct {
	Key   K
	Value V
	Rev   Rev
	UID   string
	// Origin has labels, annotations and fields of other writers. The store needs Origin to
	// write the object back. It is opaque; pass it on unchanged.
	Origin any
}

// Query selects entries that match all fields that are set; the zero Query selects everything.
// Blocks support every field, and affinities support Owner and Pool. Other tables ignore all
// but MayBeStale and Strict.
type Query struct {
	Node  string         // blocks: this node has the affinity or an allocation
	Owner block.Affinity // affinities: of this node or virtual home
	Pool  string
	Pools []string      // blocks: of any of these pools
	Space []block.Space // blocks: any of these labels
	Empty bool          // blocks: only with the label for empty blocks
	// Sticky selects the blocks that have an address with this block.Slot.StickyHandle or block.Owner.VMKey.
	// It may select more: a stored block may still have the label of a released address.
	Sticky block.HandleID
	// MayBeStale allows an answer from a cache that lags. Never conclude from such an answer
	// that an object does not exist (INV-10). Its entries are safe for a compare-and-swap.
	MayBeStale bool
	// Strict makes List fail if a selected object cannot be decoded; the error names the
	// object. Without Strict a store may log such an object and leave it out, so that one
	// object does not stop all requests (case D15). Set Strict to conclude that something does
	// not exist, such as blocks of a pool or addresses of a handle.
	Strict bool
}

// Table is one kind of object. Values passed in and returned are not shared
// with the store. Methods are safe for concurrent use.
//
// kubestore.table implements it on a cluster, and kv.table for the other stores. The node agent wraps its table of blocks in
// storecache.blocks.
type Table[K comparable, V any] interface {
	// Get reads one object, always consistently. It returns ErrNotFound if the object does not
	// exist. An object that cannot be decoded is a fault, which kubestore returns as an
	// *UnreadableError. For a pool, a reservation and the configuration kubestore also returns the
	// entry without its Value, so that an operator can replace or delete the object.
	Get(ctx context.Context, key K) (Entry[K, V], error)
	// List reads the entries that match q, ordered by key. The list is consistent unless
	// q.MayBeStale is set, and complete if q.Strict is set.
	List(ctx context.Context, q Query) ([]Entry[K, V], error)
	// Create stores a new object. It returns ErrExists if the key is taken.
	Create(ctx context.Context, key K, v V) (Entry[K, V], error)
	// Update replaces the value of an entry that the table returned. It returns ErrConflict if e.Rev
	// or e.UID is no longer current, and ErrNotFound if the object was deleted. An update with an
	// unchanged value also gives the object a new Rev. It is then a fence: no delayed write at e.Rev
	// can be applied any more (INV-7).
	Update(ctx context.Context, e Entry[K, V]) (Entry[K, V], error)
	// Delete removes the object, with the same preconditions and errors as Update. If it returns nil,
	// the object is deleted, except that a pool can remain until activation removes its finalizer. If
	// another writer's finalizer holds the object, the object remains and the error names the
	// finalizer.
	Delete(ctx context.Context, e Entry[K, V]) error
	// Watch yields every existing entry as a Put, then one Synced, then each change. It ends
	// with ctx or with an error; after an error the consumer starts again. Changes of one key
	// arrive in order; intermediate states may be skipped.
	Watch(ctx context.Context) iter.Seq2[Change[K, V], error]
}

// ChangeKind says what a Change is.
type ChangeKind uint8

// The kinds of change.
const (
	Put ChangeKind = iota + 1
	Deleted
	Synced // no entry: every entry that existed at the start has been yielded
)

// Change is one event of a watch. For Deleted, Entry is the last entry seen.
type Change[K comparable, V any] struct {
	Kind  ChangeKind
	Entry Entry[K, V]
}

// AffinityState is the phase of an affinity (INV-6). Only a Confirmed affinity makes a node
// the home of the block, and only then is the block routed to that node.
type AffinityState string

// The phases of an affinity.
const (
	Pending         AffinityState = "pending"
	Confirmed       AffinityState = "confirmed"
	PendingDeletion AffinityState = "pendingDeletion"
)

// AffinityKey names an affinity. Owner is the block's home, such as a node, and not the owner of
// an address.
type AffinityKey struct {
	Owner block.Affinity
	CIDR  netip.Prefix
}

// Affinity says that a block belongs to a node or a virtual home. It is small, because every node
// watches all affinities.
type Affinity struct {
	State AffinityState
	Pool  string
	// BlockSeq is the sequence of the block when it was acquired. If two confirmed affinities
	// name one CIDR, only the affinity with the higher BlockSeq routes.
	BlockSeq uint64
	// PendingSince is the start of the request that made the affinity pending. A clean-up
	// leaves the affinity to that request for a while. Zero if the affinity is not pending, or
	// the time is unknown.
	PendingSince time.Time
}

// Handle is an intent record for an owner that several nodes may serve, such as a VM or a
// LoadBalancer service. It has the exact addresses of the handle.
type Handle struct {
	Addrs     []netip.Addr
	Releasing bool // marked before the addresses are freed
}

// DefaultConfig is the key of the one Config object.
const DefaultConfig = "default"

// Config is the one IPAMConfiguration. If none is stored, its value is [ConfigDefaults];
// reading never writes one (INV-12).
type Config struct {
	StrictAffinity               bool
	AutoAllocateBlocks           bool
	MaxBlocksPerHost             int // in the pools that serve a request; 0 means DefaultMaxBlocksPerHost
	KubeVirtVMAddressPersistence bool
	IPCooldown                   time.Duration // 0 to 1200 s, whole seconds
	LeakGracePeriod              time.Duration
	NodeNetwork                  NodeNetwork
	VXLANVNI                     int // 0 means DefaultVXLANVNI
	VXLANPort                    int // 0 means DefaultVXLANPort
	WireGuard                    WireGuardMode
	WireGuardPort                int      // 0 means DefaultWireGuardPort
	NATExcept                    CIDRList // destinations that see the addresses of pods, although their pool has natOutgoing
	NetworkPolicyEnforcer        string   // the name of another program that enforces NetworkPolicies
	// Faults is empty if the configuration may be written. A stored configuration that
	// breaks a rule is returned with its faults, see [Config.Safe].
	Faults ConfigFaults
}

// ConfigFaults has a text for each field of a stored configuration: the reason why the field
// cannot be used, or "".
type ConfigFaults struct {
	StrictAffinity, AutoAllocateBlocks, MaxBlocksPerHost      string
	KubeVirtVMAddressPersistence, IPCooldown, LeakGracePeriod string
	NodeNetwork, VXLANVNI, VXLANPort                          string
	WireGuard, WireGuardPort, NATExcept                       string
	NetworkPolicyEnforcer                                     string
}

// NodeNetwork says whether the node agents build the tunnels and the NAT that pools ask for. With
// the zero value the agents create no new tunnels, and remove no existing ones.
type NodeNetwork string

// The values of NodeNetwork, besides the zero value.
const (
	NetworkEnabled  NodeNetwork = "Enabled"
	NetworkDisabled NodeNetwork = "Disabled"
)

// The VXLAN settings if none are configured. Calico uses VNI 4096, and Flannel VNI 1.
const (
	DefaultVXLANVNI  = 4097
	DefaultVXLANPort = 4789
)

// WireGuardMode says whether nodes encrypt the packets of pools with a tunnel mode. The zero
// value neither turns encryption on nor turns it off.
type WireGuardMode string

// The values of WireGuardMode, besides the zero value.
const (
	WireGuardDisabled  WireGuardMode = "Disabled"
	WireGuardPreferred WireGuardMode = "Preferred" // a peer without WireGuard gets clear text
	WireGuardRequired  WireGuardMode = "Required"  // a peer without WireGuard is cut off
)

// On reports whether m is Preferred or Required.
func (m WireGuardMode) On() bool { return m == WireGuardPreferred || m == WireGuardRequired }

// DefaultWireGuardPort is the UDP port of WireGuard if none is configured.
const DefaultWireGuardPort = 51820

// DefaultMaxBlocksPerHost is the limit if none is configured.
const DefaultMaxBlocksPerHost = 20

// ConfigDefaults returns the configuration for a store that has none.
func ConfigDefaults() Config {
	return Config{AutoAllocateBlocks: true, KubeVirtVMAddressPersistence: true, LeakGracePeriod: 15 * time.Minute}
}

// Store has all tables. Writes to Pools do not change the status of a pool. If PoolStatus is
// nil, the store decides activation (pool.DecideStatus) in the transaction of each write. Otherwise a
// client has to call PoolStatus (ipam.Client.ReconcilePools).
type Store struct {
	Blocks       Table[netip.Prefix, block.Block]
	Affinities   Table[AffinityKey, Affinity]
	Handles      Table[block.HandleID, Handle]
	Pools        Table[string, pool.Pool]
	Reservations Table[string, pool.Reservation]
	Config       Table[string, Config]
	// Spaces is nil in a store that has only the default address space.
	Spaces *Spaces

	// PoolStatus stores what activation has decided for e.Value ([pool.Decide]), including Succeeds and FormerNames, but not its
	// spec, with the preconditions and errors of Update. If it removes the finalizer of a pool that is marked as deleted, the
	// pool is deleted, unless another writer's finalizer holds it. The returned entry is then
	// the last one.
	PoolStatus func(ctx context.Context, e Entry[string, pool.Pool]) (Entry[string, pool.Pool], error)
}
