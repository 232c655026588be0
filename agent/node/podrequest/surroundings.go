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
	"strings"

	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/internal/kubeobjects/staticpod"
	"github.com/allod/allod/internal/text/refusal"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Facts reads pods, namespaces and nodes; kube.Facts and kube.Reader implement it.
type Facts interface {
	// Pod returns the pod with this name. uid is the UID that the runtime knows. A cached pod is
	// returned only if it has this UID.
	Pod(ctx context.Context, namespace, name, uid string) (kube.Meta, error)
	Namespace(ctx context.Context, name string) (kube.Meta, error)
	Node(ctx context.Context, name string) (kube.Meta, error)
}

// LiveReader reads objects that no cache may answer for; kube.Reader implements it.
type LiveReader interface {
	vmipam.Cluster
	ReadPod(ctx context.Context, namespace, name string) (kube.PodState, error)
	Outside(ctx context.Context, namespace, pod, nodeSelector string) (node string, err error)
	InstanceWithTaps(ctx context.Context, namespace, name string) (vmipam.Instance, error)
	NetworkConfig(context.Context, selection.Network) (string, error)
}

// sandboxIPAM serves the node's sandboxes; ipam.Client implements it.
type sandboxIPAM interface {
	Attach(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error)
	SandboxHas(ctx context.Context, node, containerID, ifName string) (bool, error)
	AssignmentAttributes(context.Context, netip.Addr) (ipam.Attributes, error)
	StickyAddrs(ctx context.Context, h block.HandleID) ([]ipam.Holding, error)
}

// Surroundings tells cni/direct what the cluster knows about the pods of one node. It implements
// direct.Cluster.
type Surroundings struct {
	Facts Facts
	IPAM  sandboxIPAM
	Node  string
	// AllSpaces, unless nil, finds the first interface of a sandbox in another address space than IPAM's.
	AllSpaces *direct.Router
	// Pools has those of all address spaces. Only a pod with several networks needs it.
	Pools datastore.Table[string, pool.Pool]
	// Store is that of IPAM, for its hosts. Without it no interface has a host.
	Store datastore.Store
	// FindServices, unless nil, is kube.ExternalIPs.Find.
	FindServices func(context.Context, netip.Addr) ([]string, error)
	// VMs serves the pods of VMs, and reads KubeVirt's objects from Live. If VMs is nil, they are
	// ordinary pods.
	VMs  *vmipam.Client
	Live LiveReader
	// Claims, Clock and Log serve sticky addresses. Clock has the time of the API server. With DryRun no
	// status of a claim is written.
	Claims Claims
	Clock  clock.PassiveClock
	Log    *slog.Logger
	DryRun bool
	// PodLink is kernel.PodLink, or nil outside the default address space and in a process that does not run on the node.
	PodLink func(netip.Addr) (string, error)
	// Supervise, unless nil, wraps the function that serves each ADD. keeper keeps the addresses between pods, or is "".
	Supervise func(pod kube.Meta, keeper block.Keeper, serve attach) attach
}

// NodeLabels implements direct.Cluster.
func (s Surroundings) NodeLabels(ctx context.Context) (map[string]string, error) {
	m, err := s.Facts.Node(ctx, s.Node)
	return m.Labels, err
}

// Inform reads the pod of r and its namespace, and adds their requests to r. The pod must belong to
// a sandbox on this node. If the pod cannot be read, the ADD fails: the pod might ask for another
// pool, and the address would have no known owner.
func (s Surroundings) Inform(ctx context.Context, r agentapi.AddRequest) (direct.Informed, error) {
	none := direct.Informed{AddRequest: r}
	if r.Pod.Namespace == "" || r.Pod.Name == "" {
		return none, &agentapi.Error{
			Code:    agentapi.CodeBadEnvironment,
			Msg:     "CNI_ARGS: K8S_POD_NAMESPACE or K8S_POD_NAME is missing",
			Details: "with the Kubernetes datastore every address belongs to a pod of the cluster, which the runtime names",
		}
	}
	pod, err := s.Facts.Pod(ctx, r.Pod.Namespace, r.Pod.Name, r.Pod.UID)
	if err != nil {
		return none, err
	}
	if err := checkSamePod(r.Pod, pod); err != nil {
		return none, err
	}
	if err := checkSameNode(r.Pod, pod, s.Node); err != nil {
		return none, err
	}
	ns, err := s.Facts.Namespace(ctx, r.Pod.Namespace)
	if err != nil {
		return none, err
	}
	s.warnOfNearMisses(ctx, r.Pod, "pod", pod)
	s.warnOfNearMisses(ctx, r.Pod, "namespace", ns)
	asks, values, err := s.readAnnotations(ctx, r, ns, pod)
	if err != nil {
		return none, err
	}
	request, by, err := values.applyTo(r)
	if err != nil {
		return none, badAnnotationError(r.Pod, err)
	}
	informed := direct.Informed{
		AddRequest: request, By: by, Namespace: pool.Namespace{Name: r.Pod.Namespace, Labels: ns.Labels}, PodLabels: pod.Labels,
	}
	keeping, err := asks.decideKeeping(r.IfName, r.Pod.Name, pod)
	if err != nil {
		return none, badAnnotationError(r.Pod, err)
	}
	vmi, err := s.askForHost(ctx, &informed, pod)
	if err != nil {
		return none, err
	}
	s.Live = &readAhead{s.Live, vmi}
	informed.AwaitsGuest = s.awaitsGuest(ctx, r, pod.Launcher)
	informed.Attach = s.chooseAttach(keeping, podInterface{r, ns, pod})
	if informed.Attach != nil {
		informed.Pod.UID = cmp.Or(informed.Pod.UID, pod.UID) // an old runtime passes no UID
	}
	if s.IPAM == nil { // the caller only asks what the pod wants
		return informed, nil
	}
	if informed.Attach == nil {
		informed.Attach = s.IPAM.Attach
	}
	if s.Supervise != nil {
		informed.Attach = s.Supervise(pod, keeping.Keeper, informed.Attach)
	}
	if s.FindServices != nil {
		informed.Attach = s.explainReserved(informed.Attach)
	}
	if len(informed.Addrs) > 0 {
		informed.Attach = s.explainInUse(pod, keeping.Keeper, values.replicaIPs.list != nil, informed.Attach)
	}
	return informed, nil
}

// readAnnotations returns the sources that apply to the interface of r, and what they ask for there.
func (s Surroundings) readAnnotations(ctx context.Context, r agentapi.AddRequest, ns, pod kube.Meta) (asks sources, values annotationValues, err error) {
	if asks, err = sourcesOf(r.Attachment, ns, pod); err != nil {
		return nil, values, badAnnotationError(r.Pod, err)
	}
	isPlainOnSecondary := r.IfName != vmipam.FirstInterface && asks.hasPlainRequest()
	if isPlainOnSecondary {
		sandboxHas := s.IPAM.SandboxHas
		if s.AllSpaces != nil {
			sandboxHas = s.AllSpaces.SandboxHas
		}
		servesFirst, err := sandboxHas(ctx, s.Node, r.ContainerID, vmipam.FirstInterface)
		if err != nil {
			return nil, values, err
		}
		if servesFirst {
			asks = asks.forSecondaryInterface(r)
		}
	}
	if values, err = asks.parseFor(r.Pod.Name, pod); err != nil {
		return nil, values, badAnnotationError(r.Pod, err)
	}
	if isPlainOnSecondary {
		values.addrs, err = s.selectStatic(ctx, podInterface{r, ns, pod}, values.addrs)
	}
	return asks, values, err
}

func badAnnotationError(p agentapi.Pod, err error) error {
	return &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: fmt.Sprintf("pod %s/%s: %v", p.Namespace, p.Name, err) + refusal.Cause{Code: refusal.BadAnnotation}.Tag()}
}

// ListStatic returns the addresses that a pod asks for by name on the interface of r, as [Surroundings.Inform] would.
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
func (s Surroundings) warnOfNearMisses(ctx context.Context, p agentapi.Pod, whose string, m kube.Meta) {
	if len(m.NearMisses) == 0 {
		return
	}
	s.Log.WarnContext(ctx, "an annotation is ignored, because Allod reads only those that begin with "+annotation.Prefix,
		"namespace", p.Namespace, "pod", p.Name, "on", whose, "annotations", strings.Join(m.NearMisses, ", "))
}

// chooseAttach returns the function that serves an interface whose addresses outlive the pod, or nil.
func (s Surroundings) chooseAttach(k Keeping, i podInterface) (serve attach) {
	pod := i.pod
	switch {
	case pod.Launcher != nil && s.VMs != nil:
		serve = s.attachVM(*pod.Launcher)
	case k.Keeper != "":
		serve = s.attachSticky(k, i)
	}
	if k.Keeper.IsClaim() {
		return s.attachClaim(k.Keeper, pod, serve)
	}
	return serve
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
	if p.UID == "" || p.UID == m.UID || p.UID == m.Annotations[staticpod.HashKey] { // a pod that forges this harms only itself
		return nil
	}
	return fmt.Errorf("pod %s/%s has UID %s by now, and the sandbox is for UID %s: the pod was replaced; the runtime tries again if it still wants one",
		p.Namespace, p.Name, m.UID, p.UID)
}
