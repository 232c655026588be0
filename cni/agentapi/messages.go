// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// Backend serves the CNI verbs. The plugin calls a Client. The agent's socket calls node.backend, and direct mode a
// serve.Server. Methods may be called concurrently, and end when ctx ends. AsError returns the CNI error code of an error.
type Backend interface {
	// Add gives the attachment its addresses. It is idempotent per attachment.
	Add(ctx context.Context, r AddRequest) (AddReply, error)
	// Check compares the attachment's addresses in the store with r.Addrs, and returns
	// CodeMismatch if they differ. Any other error means that they could not be compared. It
	// writes nothing.
	Check(ctx context.Context, r CheckRequest) error
	// Del releases the attachment's addresses. If the attachment has none, Del succeeds
	// (INV-10).
	Del(ctx context.Context, r DelRequest) error
	// GC releases this node's attachments of r.Network, except those in r.Valid.
	GC(ctx context.Context, r GCRequest) error
	// Status returns CodeNotAvailable if a lasting fault of this node keeps it from serving an
	// Add.
	Status(ctx context.Context) error
}

// Attachment identifies one interface of one sandbox on one network. Every request has
// an Attachment, except GC and STATUS. No field is empty.
type Attachment struct {
	Network     string `json:"network"`
	ContainerID string `json:"containerID"`
	IfName      string `json:"ifName"`
}

// String returns a description for messages.
func (a Attachment) String() string {
	return fmt.Sprintf("%s of container %s on network %s", a.IfName, a.ContainerID, a.Network)
}

// Pod identifies the pod, as far as the runtime does. Runtimes other than Kubernetes
// send no field, and an old kubelet sends no UID.
type Pod struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	UID       string `json:"uid,omitempty"`
}

// AddRequest asks for Num4 IPv4 and Num6 IPv6 addresses, all or none (INV-11).
type AddRequest struct {
	Attachment
	Pod  Pod `json:"pod,omitzero"`
	Num4 int `json:"num4,omitempty"`
	Num6 int `json:"num6,omitempty"`
	// Addrs are static addresses. If Addrs is not empty, it has exactly Num4 IPv4 and Num6
	// IPv6 addresses, and the attachment gets exactly these.
	Addrs []netip.Addr `json:"addrs,omitempty"`
	// Pools4 and Pools6 are names or canonical CIDRs of pools, or "pool/range", in order of
	// preference. If empty, the address may come from any automatic pool.
	Pools4 []string `json:"pools4,omitempty"`
	Pools6 []string `json:"pools6,omitempty"`
	// NeedGateway means that the main plugin requires a gateway, so pools without one are not eligible.
	NeedGateway bool `json:"needGateway,omitempty"`
	// BlockMask means that the address will be configured with its block's prefix length, so the
	// gateway must be in the same block.
	BlockMask bool `json:"blockMask,omitempty"`
	// HostMask means that the address will be configured as a prefix of one address, which has no
	// broadcast address.
	HostMask bool `json:"hostMask,omitempty"`
	// Segment means that the interface will be on a layer-2 segment that several hosts or containers
	// share (bridge, macvlan, ipvlan). There the first and the last address of a prefix have
	// a special meaning. Segment is never set with a prefix of one address.
	Segment bool `json:"segment,omitempty"`
	// Gateways are the required gateways of the addresses.
	Gateways []netip.Addr `json:"gateways,omitempty"`
	// Routers are the gateways of the network's routes, which the attachment gets only as static addresses.
	Routers []netip.Addr `json:"routers,omitempty"`
	// AddressSpace is the address space of the network, "" for the default space.
	AddressSpace string `json:"addressSpace,omitempty"`
	// Probe, unless nil, says that the plugin probes the addresses.
	Probe *ProbeReport `json:"probe,omitempty"`
	// MainPlugin is the type of the plugin that calls Allod, and HostLink the link of the host that its configuration names.
	// Neither decides which addresses the attachment gets.
	MainPlugin string `json:"mainPlugin,omitempty"`
	HostLink   string `json:"hostLink,omitempty"`
	// ImpliesRoutes says that the network leaves its routes to Allod, so that the plugin needs AddReply.IsNotFirst.
	ImpliesRoutes bool `json:"impliesRoutes,omitempty"`
	// UsesDefaultLink says that HostLink is empty because the main plugin takes the link of the host's default route.
	UsesDefaultLink bool `json:"usesDefaultLink,omitempty"`
	// Netns is the sandbox's network namespace. If it is known, the plugin understands AddReply.OldLinks.
	Netns Netns `json:"netns,omitzero"`
	// Removed and Skipped answer the OldLinks of the earlier replies of this ADD.
	Removed []OldLink `json:"removed,omitempty"`
	Skipped []OldLink `json:"skipped,omitempty"`
}

// ListPools returns the pools and ranges that r names, for both families.
func (r AddRequest) ListPools() []string { return slices.Concat(r.Pools4, r.Pools6) }

// CheckGateways returns an error if a requested gateway is not the gateway of any address in
// got. The gateway of an address is set in its pool.
func (r AddRequest) CheckGateways(got []Address) error {
	for _, g := range r.Gateways {
		if !slices.ContainsFunc(got, func(a Address) bool { return a.Gateway == g }) {
			return &Error{
				Code:    CodeBadConfig,
				Msg:     fmt.Sprintf("the runtime asks for gateway %s, by GATEWAY in CNI_ARGS or by runtimeConfig.ipRanges, but the address's pool has another gateway", g),
				Details: "set the pool's gateway to this address, or name the address as gw in ipam.routes",
			}
		}
	}
	return nil
}

// Address is one assigned address, with the prefixes that the mask is chosen from.
type Address struct {
	Addr    netip.Addr   `json:"addr"`
	Block   netip.Prefix `json:"block"`
	Pool    netip.Prefix `json:"pool"`
	Gateway netip.Addr   `json:"gateway,omitzero"` // zero: none
}

// AddReply has the attachment's addresses.
type AddReply struct {
	Addresses []Address `json:"addresses"`
	// Asked replaces Num4, Num6 and Addrs of the request, if annotations of the pod or its
	// namespace changed them. Otherwise Asked is nil.
	Asked *Asked `json:"asked,omitempty"`
	// AddressSpace is the address space in which the addresses are allocated. The plugin of 04ad5e65 refuses a
	// reply that does not repeat the space of its request.
	AddressSpace string `json:"addressSpace,omitempty"`
	// FormerCIDRs has, by Address.Pool, the CIDRs that a pool had before it was widened or narrowed.
	FormerCIDRs map[netip.Prefix][]netip.Prefix `json:"formerCIDRs,omitempty"`
	// Probe answers AddRequest.Probe.
	Probe *ProbeOrder `json:"probe,omitempty"`
	// AwaitsGuest says that the pod is the target of a live migration, and that the guest will take the interface
	// over. Until then the guest has the addresses on another node.
	AwaitsGuest bool `json:"awaitsGuest,omitempty"`
	// IsNotFirst answers AddRequest.ImpliesRoutes. It says that the interface is the first neither of the pod nor of its
	// guest. An older agent never sets it, and a guest then gets a default route on each network, instead of on none.
	IsNotFirst bool `json:"notFirst,omitempty"`
	// DefaultRouters are the gateways that the pod names in the "default-route" of Multus for this interface.
	DefaultRouters []netip.Addr `json:"defaultRouters,omitempty"`
	// OldLinks, unless empty, replace all other fields: nothing was allocated. The plugin must delete these interfaces, and
	// repeat the request.
	OldLinks []OldLink `json:"oldLinks,omitempty"`
}

// SetFormerCIDRs records the former CIDRs of a pool, if it has any.
func (r *AddReply) SetFormerCIDRs(pool netip.Prefix, former []netip.Prefix) {
	if len(former) == 0 {
		return
	}
	if r.FormerCIDRs == nil {
		r.FormerCIDRs = map[netip.Prefix][]netip.Prefix{}
	}
	r.FormerCIDRs[pool] = former
}

// Asked is a request for Num4 IPv4 and Num6 IPv6 addresses, or for exactly Addrs.
type Asked struct {
	Num4  int          `json:"num4,omitempty"`
	Num6  int          `json:"num6,omitempty"`
	Addrs []netip.Addr `json:"addrs,omitempty"`
}

// CheckRequest has the addresses of the attachment's interface, from prevResult. The store
// must have exactly these addresses for the attachment.
type CheckRequest struct {
	Attachment
	Pod   Pod          `json:"pod,omitzero"`
	Addrs []netip.Addr `json:"addrs"`
	// AddressSpace is as in AddRequest.
	AddressSpace string `json:"addressSpace,omitempty"`
}

// DelRequest asks for the release of an attachment. Pod is optional, and only of use for
// handles in the workload form.
type DelRequest struct {
	Attachment
	Pod Pod `json:"pod,omitzero"`
	// AddressSpace is that of the network. Only there does the request release addresses by Pod.
	AddressSpace string `json:"addressSpace,omitempty"`
	// Netns is the path of the sandbox's network namespace, or "" if it has none any more.
	Netns string `json:"netns,omitempty"`
	// AnsweredBy is the MAC address of the machine whose answer to a probe has failed the attachment's ADD, or "".
	AnsweredBy string `json:"answeredBy,omitempty"`
	// IsFromRuntime says that the request comes straight from the runtime. It then matches the sandbox and interface under
	// any name of the network, which may have been edited since the ADD. The field is neither sent nor queued: by the time of
	// a replay the sandbox may have an interface of this name on another network.
	IsFromRuntime bool `json:"-"`
}

// GCRequest lists all attachments of a network that are still in use on this node. An empty
// Valid means that no attachment is in use. nil means that the list is unknown, and is
// refused (INV-2). Every entry belongs to Network.
type GCRequest struct {
	Network string       `json:"network"`
	Valid   []Attachment `json:"valid"`
}

// The CNI error codes in use.
const (
	CodeBadEnvironment uint = 4   // CNI_ARGS and the like
	CodeUndecodable    uint = 6   // not JSON, or not of the right shape
	CodeBadConfig      uint = 7   // the network configuration must be changed
	CodeTryAgain       uint = 11  // the same request may succeed later
	CodeNotAvailable   uint = 50  // STATUS: a lasting fault keeps this node from serving an ADD
	CodeMismatch       uint = 100 // CHECK: the store has other addresses for the interface
	CodeInternal       uint = 999 // any other error
)

// Error is an error with its CNI code. Msg tells the failed action and its object. Details
// tells the reason and the remedy.
type Error struct {
	Code    uint   `json:"code"`
	Msg     string `json:"msg"`
	Details string `json:"details,omitempty"`
	// Handover, unless nil, asks the plugin to serve the request in direct mode.
	Handover *Handover `json:"handover,omitempty"`
	// AddressSpace is the address space in which a CHECK has found a mismatch. The plugin of 04ad5e65 ignores a
	// mismatch that does not repeat the space of its request.
	AddressSpace string `json:"addressSpace,omitempty"`
}

// Handover is the agent's answer while the API server refuses its credential. Direct mode has a
// credential of its own. The agent has stopped working on the request, so no request is served twice.
//
// A DEL with a Handover has succeeded: the agent has queued it, and direct mode can complete it sooner.
type Handover struct{}

// HandoverOf returns the Handover in err, or nil.
func HandoverOf(err error) *Handover {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Handover
	}
	return nil
}

// Error joins message and details.
func (e *Error) Error() string {
	if e.Details == "" {
		return e.Msg
	}
	return e.Msg + ": " + e.Details
}

// AsError returns err with a CNI code. If err is or wraps an *Error, the code stays the same,
// and the message is the whole text of err. If the agent sent no reply, or the context
// ended, the code is CodeTryAgain. Any other error gets CodeInternal. AsError(nil) is nil.
func AsError(err error) *Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*Error](err); ok {
		if err.Error() == e.Error() {
			return e // nothing was wrapped around it
		}
		return &Error{Code: e.Code, Msg: err.Error(), Handover: e.Handover, AddressSpace: e.AddressSpace}
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled),
		errors.Is(err, ErrNotConnected), errors.Is(err, ErrNoAnswer):
		return &Error{Code: CodeTryAgain, Msg: err.Error()}
	default:
		return &Error{Code: CodeInternal, Msg: err.Error()}
	}
}

// Errors that a Client wraps if the agent sent no valid reply.
var (
	// ErrNotConnected means that connecting failed, so the agent received no byte of the request.
	ErrNotConnected = errors.New("not connected")
	// ErrNoAnswer means that the client connected, but received no valid reply. The agent may have
	// served the request.
	ErrNoAnswer = errors.New("no answer")
)
