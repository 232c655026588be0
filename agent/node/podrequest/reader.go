// SPDX-License-Identifier: Apache-2.0

// Package podrequest reads what a pod asks for: its pools, addresses and keeper, from its annotations and those of its
// namespace. The node agent and direct mode serve ADDs with it, and "explain" rehearses them.
package podrequest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// ObjectReader reads pods, namespaces and nodes; kube.Cache and kube.Reader implement it.
type ObjectReader interface {
	// Pod returns the pod with this name. uid is the UID that the runtime knows. A cached pod is
	// returned only if it has this UID.
	Pod(ctx context.Context, namespace, name, uid string) (kube.Meta, error)
	Namespace(ctx context.Context, name string) (kube.Meta, error)
	Node(ctx context.Context, name string) (kube.Meta, error)
}

// LiveReader reads objects that no cache may answer for; kube.Reader implements it.
type LiveReader interface {
	vmipam.LiveReader
	ReadPod(ctx context.Context, namespace, name string) (kube.PodState, error)
	ReadVMOf(ctx context.Context, addr netip.Addr, record block.Slot) (owner.Presence, error)
	Outside(ctx context.Context, namespace, pod, nodeSelector string) (node string, err error)
	InstanceWithTaps(ctx context.Context, namespace, name string) (vmipam.Instance, error)
	NetworkConfig(context.Context, multus.Network) (string, error)
}

// Sandboxes knows the interfaces to which Allod has given addresses; ipam.Client and serve.Sandboxes implement it.
type Sandboxes interface {
	SandboxHas(ctx context.Context, node, containerID, ifName string) (bool, error)
}

// Reader reads the requests of the pods of one node, in one address space. It changes nothing.
type Reader struct {
	Node    string
	Objects ObjectReader
	// Sandboxes covers all address spaces. Only a secondary interface needs it.
	Sandboxes Sandboxes
	ListPools PoolLister
	// Reservations are those of the address space. Without them no interface has a MAC reservation.
	Reservations datastore.Table[string, pool.Reservation]
	// Live reads VMs and NetworkAttachmentDefinitions.
	Live LiveReader
	// ListLaunchers is kube.Reader.ListLaunchers. It is nil in direct mode, which may not list pods.
	ListLaunchers func(ctx context.Context, namespace, vmiUID string) ([]kube.PodState, error)
	Log           *slog.Logger
}

// Request is all that an ADD knows about one interface of a pod before it reads the owner's addresses.
type Request struct {
	serve.AddInput
	Meta    kube.Meta // of the pod
	Keeping Keeping
	// VMI is the instance of a launcher, if the Reader has needed it.
	VMI           vmipam.Instance
	HasReplicaIPs bool // for this network
	// LeftToLANs are the LAN pools that annotations name, and that do not apply to this interface.
	LeftToLANs []pool.Pool

	asSent    podInterface
	annotated annotatedRequest
}

// OutlivesPod reports whether the interface's addresses may pass to another pod.
func (r Request) OutlivesPod() bool { return r.Meta.Launcher != nil || r.Keeping.Keeper != "" }

// isInPools reports whether addr lies in a pool from which the interface takes addresses, if it has no fixed ones.
func (r Request) isInPools(addr netip.Addr, pools []pool.Pool) bool {
	r.Fixed = nil
	return IsInPoolsOf(r.Request, addr, pools)
}

// NodeLabels returns the labels of the node.
func (rd Reader) NodeLabels(ctx context.Context) (map[string]string, error) {
	m, err := rd.Objects.Node(ctx, rd.Node)
	return m.Labels, err
}

// Read returns what the interface of an ADD asks for. If the pod cannot be
// read, the ADD fails: the pod might ask for another pool, and the address would have no known owner.
func (rd Reader) Read(ctx context.Context, sent agentapi.AddRequest) (Request, error) {
	none := Request{AddInput: serve.NewAddInput(sent)}
	i, err := rd.readPod(ctx, sent)
	if err != nil {
		return none, err
	}
	wanted, err := rd.readAnnotations(ctx, i)
	if err != nil {
		return none, err
	}
	annotated, by, err := wanted.values.applyTo(sent)
	if err != nil {
		return none, badAnnotationError(sent.Pod, err)
	}
	r := Request{
		AddInput: serve.AddInput{Sent: sent, Request: serve.RequestOf(annotated), By: by},
		Meta:     i.pod, HasReplicaIPs: wanted.values.replicaIPs.list != nil, LeftToLANs: wanted.leftToLANs, asSent: i, annotated: wanted,
	}
	r.Routing = serve.RoutingOf(sent) // no annotation changes it
	r.Namespace.Labels, r.OwnerLabels = i.ns.Labels, i.pod.Labels
	if r.Keeping, err = wanted.asks.decideKeeping(sent.IfName, sent.Pod.Name, i.pod); err != nil {
		return none, badAnnotationError(sent.Pod, err)
	}
	r.IsSticky = r.Keeping.Keeper != "" && i.pod.Launcher == nil
	if r.OutlivesPod() {
		r.Sent.Pod.UID = cmp.Or(sent.Pod.UID, i.pod.UID) // an old runtime passes no UID
	}

	reservations, err := rd.listMACReservations(ctx, r)
	if err != nil {
		return none, err
	}
	// The instance has the MAC addresses of a guest, and the order of its networks.
	mayBeNotFirst := sent.ImpliesRoutes && sent.IfName != vmipam.FirstInterface
	if r.VMI, err = rd.readInstance(ctx, r, len(reservations) > 0 || mayBeNotFirst); err != nil {
		return none, err
	}
	r.IsNotFirst = mayBeNotFirst && !slices.Contains(r.VMI.FirstLinks, sent.IfName)
	if n := slices.IndexFunc(i.pod.Networks, func(n multus.Network) bool { return n.Interface == sent.IfName }); n >= 0 {
		r.DefaultRouters = i.pod.Networks[n].DefaultRouters
	}
	r.AwaitsGuest = r.Segment && i.pod.Launcher != nil && i.pod.Launcher.AwaitsGuestOn(sent.IfName, r.VMI, rd.Node)
	r.MAC = FindMAC(sent.IfName, i.pod, r.VMI)
	if r.ForOtherInterfaces, err = rd.listReservedForSiblings(ctx, r, reservations); err != nil {
		return none, err
	}
	for _, p := range r.LeftToLANs {
		r.ForOtherInterfaces = append(r.ForOtherInterfaces, p.Spec.CIDR)
	}
	reserved, err := rd.selectOnNetwork(ctx, r, pool.ListEntriesOfMAC(reservations, r.MAC))
	if err != nil {
		return none, err
	}

	guestHasInterface := i.pod.Launcher != nil && i.pod.Launcher.GuestHasLink(sent.IfName, r.VMI, rd.Node)
	r.SkipsProbe = guestHasInterface // A probe would find the running guest, and take it for another machine.
	if r.Request, err = r.WithReserved(describeReserved(reservations, reserved), guestHasInterface); err != nil {
		return none, problem.Wrap(&agentapi.Error{Code: agentapi.CodeBadConfig, Msg: err.Error()}, problem.Other)
	}
	if r.Has(choice.Reserved) {
		r.By = reserved[slices.IndexFunc(reserved, func(e pool.MACEntry) bool { return e.Addr == r.Fixed[0].Addr })].String()
	}
	rd.warnOfUnusedReservation(ctx, r, reservations, reserved)
	return r, nil
}

// PoolLister lists the pools of all address spaces. The caller must not change the result, because a command gives the same
// one to the Reader of each VM.
type PoolLister func(context.Context, datastore.Query) ([]pool.Pool, error)

// NewPoolLister returns the PoolLister for the List of a table.
func NewPoolLister(list func(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Pool], error)) PoolLister {
	return func(ctx context.Context, q datastore.Query) ([]pool.Pool, error) {
		entries, err := list(ctx, q)
		if err != nil {
			return nil, fmt.Errorf("list IP pools: %w", err)
		}
		return valuesOf(entries), nil
	}
}

func valuesOf[V any](entries []datastore.Entry[string, V]) []V {
	values := make([]V, len(entries))
	for i := range entries {
		values[i] = entries[i].Value
	}
	return values
}

// readPod reads the pod of r and its namespace. The pod must belong to a sandbox on this node.
func (rd Reader) readPod(ctx context.Context, r agentapi.AddRequest) (i podInterface, err error) {
	if r.Pod.Namespace == "" || r.Pod.Name == "" {
		return i, &agentapi.Error{
			Code:    agentapi.CodeBadEnvironment,
			Msg:     "CNI_ARGS: K8S_POD_NAMESPACE or K8S_POD_NAME is missing",
			Details: "with the Kubernetes datastore every address belongs to a pod of the cluster, which the runtime names",
		}
	}
	pod, err := rd.Objects.Pod(ctx, r.Pod.Namespace, r.Pod.Name, r.Pod.UID)
	if err != nil {
		return i, err
	}
	if err := checkSamePod(r.Pod, pod); err != nil {
		return i, err
	}
	if err := checkSameNode(r.Pod, pod, rd.Node); err != nil {
		return i, err
	}
	ns, err := rd.Objects.Namespace(ctx, r.Pod.Namespace)
	if err != nil {
		return i, err
	}
	rd.warnOfNearMisses(ctx, r.Pod, "pod", pod)
	rd.warnOfNearMisses(ctx, r.Pod, "namespace", ns)
	return podInterface{r, ns, pod}, nil
}

// annotatedRequest is what the annotations of a pod and its namespace ask for on one interface.
type annotatedRequest struct {
	asks       sources
	values     annotationValues
	leftToLANs []pool.Pool // see Request.LeftToLANs
}

// readAnnotations decides which requests are for the interface. An entry for its network is for it alone. A plain
// request is for the first interface if Allod serves that, except for the part that names a LAN pool. The secondary
// interfaces divide the other plain addresses among them.
func (rd Reader) readAnnotations(ctx context.Context, i podInterface) (own annotatedRequest, err error) {
	var all annotatedRequest
	if all.asks, err = sourcesOf(i.Attachment, i.ns, i.pod); err != nil {
		return own, badAnnotationError(i.Pod, err)
	}
	if all.values, err = all.asks.parseFor(i.Pod.Name, i.pod); err != nil {
		return own, badAnnotationError(i.Pod, err)
	}
	own = all
	if i.IfName != vmipam.FirstInterface && all.asks.hasPlainRequest() {
		if own, err = rd.selectForSecondary(ctx, i, all); err != nil {
			return own, err
		}
	}
	if serve.RoutingOf(i.AddRequest).ByNode {
		return rd.keepOffLANs(ctx, i, own)
	}
	return own, nil
}

// selectForSecondary returns the part of the plain requests that is for the secondary interface i.
func (rd Reader) selectForSecondary(ctx context.Context, i podInterface, all annotatedRequest) (own annotatedRequest, err error) {
	servesFirst, err := rd.Sandboxes.SandboxHas(ctx, rd.Node, i.ContainerID, vmipam.FirstInterface)
	if err != nil {
		return own, err
	}
	own = all
	if servesFirst {
		own.asks = all.asks.forSecondaryInterface(i.AddRequest)
		if own.values, err = own.asks.parseFor(i.Pod.Name, i.pod); err != nil {
			return own, badAnnotationError(i.Pod, err)
		}
	}
	if servesFirst && !serve.RoutingOf(i.AddRequest).ByNode {
		if own, err = rd.takeLANPart(ctx, i, all, own); err != nil {
			return own, err
		}
	}
	own.values.addrs, err = rd.selectStatic(ctx, i, own.values.addrs)
	return own, err
}

func badAnnotationError(p agentapi.Pod, err error) error {
	return problem.Wrap(&agentapi.Error{Code: agentapi.CodeBadConfig, Msg: fmt.Sprintf("pod %s/%s: %v", p.Namespace, p.Name, err)}, problem.BadAnnotation)
}

// ListStatic returns the addresses that a pod asks for by name on the interface of r, as [Reader.Read] would.
// It makes no call, and so does not divide them among several networks. servesFirst says that the sandbox has its first interface from Allod.
func ListStatic(r agentapi.AddRequest, pod kube.Meta, servesFirst bool) ([]netip.Addr, error) {
	asks, err := sourcesOf(r.Attachment, kube.Meta{}, pod) // A namespace cannot name an address.
	if err != nil {
		return nil, err
	}
	if r.IfName != vmipam.FirstInterface && asks.hasPlainRequest() && servesFirst {
		asks = asks.forSecondaryInterface(r)
	}
	values, err := asks.parseFor(r.Pod.Name, pod)
	if err != nil {
		return nil, err
	}
	request, _, err := values.applyTo(r)
	return request.Addrs, err
}

// warnOfNearMisses logs the annotations of a pod or its namespace that look like requests and have no effect. They
// do not fail the ADD, because they may belong to another product.
func (rd Reader) warnOfNearMisses(ctx context.Context, p agentapi.Pod, whose string, m kube.Meta) {
	if len(m.NearMisses) == 0 {
		return
	}
	rd.Log.WarnContext(ctx, "an annotation is ignored, because Allod reads only those that begin with "+annotation.Prefix,
		"namespace", p.Namespace, "pod", p.Name, "on", whose, "annotations", strings.Join(m.NearMisses, ", "))
}

// checkSameNode returns an error for a pod of another node. It means that this node has the name or the
// credential of that other node (case D4). The address would count as leaked when that node is deleted.
func checkSameNode(p agentapi.Pod, m kube.Meta, node string) error {
	if m.Node == "" || m.Node == node {
		return nil
	}
	return &agentapi.Error{
		Code:    agentapi.CodeBadConfig,
		Msg:     fmt.Sprintf("pod %s/%s is on node %s, but this is node %s according to its credential, ipam.nodeName or the agent's node-name", p.Namespace, p.Name, m.Node, node),
		Details: "give this node a token that is bound to its own Node object, and remove ipam.nodeName",
	}
}

// checkSamePod returns an error if the sandbox's pod was deleted and another pod has its name now. The
// new pod may ask for another address (case D2). If the runtime passes no UID, checkSamePod cannot
// compare and returns nil.
func checkSamePod(p agentapi.Pod, m kube.Meta) error {
	if p.UID == "" || p.UID == m.UID || p.UID == m.Annotations[kubeobjects.HashKey] { // a pod that forges this harms only itself
		return nil
	}
	return fmt.Errorf("pod %s/%s has UID %s by now, and the sandbox is for UID %s: the pod was replaced; the runtime tries again if it still wants one",
		p.Namespace, p.Name, m.UID, p.UID)
}
