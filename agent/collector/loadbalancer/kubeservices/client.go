// SPDX-License-Identifier: Apache-2.0

// Package kubeservices reads Services from an API server and writes their status, for package
// loadbalancer. It knows the rules of server-side apply, and none about addresses.
package kubeservices

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	core "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/pool"
)

// Client implements loadbalancer.ServiceClient.
type Client struct {
	// ServicesChanged and NamespacesChanged are notified after a change that may concern addresses.
	ServicesChanged, NamespacesChanged loop.Signal

	// OnAddresses, unless nil, is called after a change of the result of [Client.Addresses]. It gets the
	// addresses that the changed Service had and has, or nil after a new list of all Services. Set it before Run.
	OnAddresses func(addrs []netip.Addr)

	client core.CoreV1Interface
	// services has nil for a Service that is of another type, and has neither our condition nor external IPs.
	services   *kubewatch.Objects[string, *plan.Service]
	namespaces *kubewatch.Objects[string, pool.Namespace]
	changes    changeLog
}

// New returns a Cluster. It makes no call.
func New(cfg *rest.Config, log *slog.Logger) (*Client, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.AcceptContentTypes, cfg.ContentType = runtime.ContentTypeProtobuf, runtime.ContentTypeProtobuf
	client, err := apiclient.Core(cfg)
	if err != nil {
		return nil, err
	}
	const otherwise = "until they are, LoadBalancer Services may lack addresses"
	c := &Client{client: client, ServicesChanged: loop.NewSignal(), NamespacesChanged: loop.NewSignal()}
	c.services = kubewatch.New(kubewatch.Source[string, *plan.Service]{
		Resource: "services", Server: c.listWatch("services"), Trim: trimService,
		Observe: c.noteService, Otherwise: otherwise, Log: log,
	})
	c.namespaces = kubewatch.New(kubewatch.Source[string, pool.Namespace]{
		Resource: "namespaces", Server: c.listWatch("namespaces"), Trim: trimNamespace,
		Changed: c.noteNamespace, Same: func(x, y pool.Namespace) bool { return maps.Equal(x.Labels, y.Labels) }, Otherwise: otherwise, Log: log,
	})
	return c, nil
}

func (c *Client) noteService(e kubewatch.Event[string, *plan.Service]) {
	if !e.IsList && e.Before == nil && e.After == nil {
		return
	}
	c.changes.addService(e)
	c.ServicesChanged.Notify()
	before, after := addressesOf(e.Before), addressesOf(e.After)
	if c.OnAddresses != nil && (e.IsList || !slices.Equal(before, after)) {
		c.OnAddresses(append(before, after...))
	}
}

func (c *Client) noteNamespace() {
	c.changes.addNamespace()
	c.NamespacesChanged.Notify()
}

// TakeChanges implements loadbalancer.ServiceClient.
func (c *Client) TakeChanges() plan.ServiceChanges {
	changes := c.changes.take()
	_, _, isCurrent := c.services.Get("") // any key tells whether the watch is current
	changes.IsIncomplete = changes.IsIncomplete || !isCurrent
	return changes
}

func (c *Client) listWatch(resource string) *cache.ListWatch {
	return cache.NewListWatchFromClient(c.client.RESTClient(), resource, metav1.NamespaceAll, fields.Everything())
}

// trimService returns a Service's entry in the watch. The entry is nil if the Service cannot matter to a plan.
func trimService(o metav1.Object) (uid string, trimmed *plan.Service, ok bool) {
	s, ok := o.(*corev1.Service)
	if !ok {
		return "", nil, false
	}
	hasCondition := meta.FindStatusCondition(s.Status.Conditions, plan.ConditionType) != nil
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer || hasCondition || len(s.Spec.ExternalIPs) > 0 {
		trimmed = new(Trim(s))
	}
	return string(o.GetUID()), trimmed, true
}

func trimNamespace(o metav1.Object) (string, pool.Namespace, bool) {
	return o.GetName(), pool.Namespace{Name: o.GetName(), Labels: o.GetLabels()}, true // each namespace has its name as a label
}

// Run watches Services and namespaces until ctx ends, and returns the cause.
func (c *Client) Run(ctx context.Context) error {
	var g errgroup.Group
	for _, watch := range []func(context.Context){c.services.Run, c.namespaces.Run} {
		g.Go(func() error {
			watch(ctx)
			return context.Cause(ctx)
		})
	}
	return g.Wait()
}

// Fault returns why Services or namespaces are not watched. The fault has been logged.
func (c *Client) Fault() error { return errors.Join(c.services.Fault(), c.namespaces.Fault()) }

// WaitSynced returns when both watches have their first list, or with an error when ctx ends.
func (c *Client) WaitSynced(ctx context.Context) error {
	return errors.Join(c.services.Wait(ctx), c.namespaces.Wait(ctx))
}

// Services implements loadbalancer.ServiceClient. It lists the Services of type LoadBalancer from the API server.
// Services of other types come from the watch, because they can be many and get no address.
func (c *Client) Services(ctx context.Context) ([]*plan.Service, error) {
	c.changes.take() // the list includes them
	all, version, err := c.listLoadBalancers(ctx, metav1.NamespaceAll, "")
	if err != nil {
		return nil, err
	}
	listed := make(map[string]bool, len(all))
	for i, s := range all {
		listed[s.UID] = true
		if watched, _, _ := c.services.Get(s.UID); watched != nil && watched.Version == s.Version {
			all[i] = watched // the caller keeps the list, and one copy is enough
		}
	}
	c.changes.startAfter(version, listed)
	for _, s := range c.services.All() {
		if s != nil && !s.LoadBalancer && !listed[s.UID] {
			all = append(all, s)
		}
	}
	return all, nil
}

// ServicesIn implements loadbalancer.ServiceClient. It uses a list even for one name, so that it needs no further
// permission.
func (c *Client) ServicesIn(ctx context.Context, namespace, name string) ([]*plan.Service, error) {
	found, _, err := c.listLoadBalancers(ctx, namespace, name)
	return found, err
}

// listLoadBalancers lists Services of type LoadBalancer consistently, and returns the resource version of the list.
// An empty namespace or name selects all.
func (c *Client) listLoadBalancers(ctx context.Context, namespace, name string) (found []*plan.Service, version string, err error) {
	which := fields.Set{"spec.type": string(corev1.ServiceTypeLoadBalancer)}
	if name != "" {
		which[metav1.ObjectNameField] = name
	}
	live := kubewatch.New(kubewatch.Source[string, *plan.Service]{
		Resource: "services", Trim: trimService,
		Server: &cache.ListWatch{ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			o.FieldSelector = which.String()
			page, err := c.client.Services(namespace).List(ctx, o)
			if err != nil {
				return nil, err
			}
			version = page.ResourceVersion
			return page, nil
		}},
	})
	if err := live.Fill(ctx, func(int) {}); err != nil {
		return nil, "", err
	}
	return live.All(), version, nil
}

// Addresses returns the external IPs and the load balancer addresses of all Services. If isCurrent is false, some
// may be missing.
func (c *Client) Addresses() (addrs []netip.Addr, isCurrent bool) {
	_, _, isCurrent = c.services.Get("") // any key tells whether the watch is current
	for _, s := range c.services.All() {
		addrs = append(addrs, addressesOf(s)...)
	}
	return addrs, isCurrent
}

func addressesOf(s *plan.Service) []netip.Addr {
	if s == nil {
		return nil
	}
	return slices.Concat(s.ExternalIPs, s.Shown)
}

// NamespaceLabels implements loadbalancer.ServiceClient.
func (c *Client) NamespaceLabels(name string) map[string]string {
	n, _, _ := c.namespaces.Get(name)
	return n.Labels
}
