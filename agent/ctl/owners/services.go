// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/collector/loadbalancer/kubeservices"
	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Service is a Service as the commands need it.
type Service struct {
	plan.Service
	Type corev1.ServiceType
	// IsProxied says that kube-proxy forwards the Service's connections.
	IsProxied         bool
	PublishesNotReady bool
}

func trimService(s *corev1.Service) *Service {
	_, hasOtherProxy := s.Labels["service.kubernetes.io/service-proxy-name"]
	hasClusterIP := s.Spec.Type != corev1.ServiceTypeExternalName && s.Spec.ClusterIP != corev1.ClusterIPNone
	return &Service{Service: kubeservices.Trim(s), Type: s.Spec.Type, IsProxied: hasClusterIP && !hasOtherProxy, PublishesNotReady: s.Spec.PublishNotReadyAddresses}
}

// ForAudit returns the Service as package audit needs it, with the reason why it waits for an address.
func (s *Service) ForAudit() audit.Service {
	out := audit.Service{Name: s.String(), UID: s.UID, OwnerAt: s.OwnerAt, Shown: s.Shown, Served: s.Condition.Reason != ""}
	switch c := s.Condition; {
	case s.Deleting: // it waits for nothing
	case c.Waits():
		out.Waits = string(c.Reason) + ": " + c.Message
		out.Brief = c.Reason == plan.AddressCooling || c.Reason == plan.Restoring
	case c.Reason == "" && len(s.Shown) == 0 && s.Class == config.DefaultLoadBalancerClass:
		out.Waits = "it has no address and no condition: it is new, or no collector serves it"
		out.Brief = true
	}
	return out
}

// ListServices returns the Services whose fields have these values, sorted by namespace and name.
func ListServices(ctx context.Context, c *store.Cluster, which fields.Set) ([]*Service, error) {
	api, err := apiclient.CoreREST(c.Config, runtime.ContentTypeProtobuf)
	if err != nil {
		return nil, err
	}
	namespace := which["metadata.namespace"] // A Role allows only a request for its namespace.
	list := kubewatch.New(kubewatch.Source[string, *Service]{
		Resource: "services", Server: cache.NewListWatchFromClient(api, "services", namespace, which.AsSelector()),
		Trim: func(o metav1.Object) (string, *Service, bool) {
			s, ok := o.(*corev1.Service)
			if !ok {
				return "", nil, false
			}
			return string(s.UID), trimService(s), true
		},
	})
	if err := list.Fill(ctx, func(int) {}); err != nil {
		return nil, err
	}
	return slices.SortedFunc(slices.Values(list.All()), func(x, y *Service) int { return strings.Compare(x.String(), y.String()) }), nil
}

// LoadBalancers are all Services of type LoadBalancer. The zero value knows no Service.
type LoadBalancers struct {
	isRead  bool
	fault   error // why they could not be read
	all     []*Service
	ByOwner map[block.Owner][]*Service
	ShownBy map[netip.Addr][]*Service
}

func readLoadBalancers(ctx context.Context, c *store.Cluster) LoadBalancers {
	return indexLoadBalancers(ListServices(ctx, c, fields.Set{"spec.type": string(corev1.ServiceTypeLoadBalancer)}))
}

// indexLoadBalancers takes the result of ListServices.
func indexLoadBalancers(services []*Service, err error) LoadBalancers {
	b := LoadBalancers{isRead: err == nil, fault: err, ByOwner: map[block.Owner][]*Service{}, ShownBy: map[netip.Addr][]*Service{}}
	for _, s := range services {
		if !s.LoadBalancer {
			continue
		}
		b.all = append(b.all, s)
		b.ByOwner[s.Owner()] = append(b.ByOwner[s.Owner()], s)
		for _, a := range s.Shown {
			b.ShownBy[a] = append(b.ShownBy[a], s)
		}
	}
	return b
}

// All returns the Services, or the reason why they could not be read.
func (b LoadBalancers) All() ([]*Service, error) { return b.all, b.fault }

// NamesKeeping returns the names of the Services that keep the address of h.
func (b LoadBalancers) NamesKeeping(h owner.Holder) (names []string) {
	for _, s := range slices.Concat(b.ByOwner[h.Owner], b.ShownBy[h.Addr]) {
		if s.Keeps(h.Addr, h.Owner) {
			names = append(names, s.String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// presenceOf says whether a Service still has the address of h. It serves as ownerlookup.Kind.Owner.
func (b LoadBalancers) presenceOf(h owner.Holder) owner.Presence {
	switch {
	case !b.isRead || !isService(h):
		return owner.Unknown
	case len(b.NamesKeeping(h)) > 0:
		return owner.Present
	}
	return owner.Absent
}

// isService reports whether h is a Kubernetes Service. A LoadBalancer address that another program has allocated
// through the library names no Service.
func isService(h owner.Holder) bool { return h.Type == block.LoadBalancer && h.ServiceName() != "" }

// WithServices adds the Services to o, if they are needed and o lacks them. A missing permission is no
// error: the Services are unknown then (INV-2).
func WithServices(ctx context.Context, st store.Store, o Lookup, needed bool) (Lookup, error) {
	c, ok := st.Cluster()
	wasTried := o.LoadBalancers.isRead || o.LoadBalancers.fault != nil
	if !ok || !needed || wasTried {
		return o, nil
	}
	return o.withLoadBalancers(c, readLoadBalancers(ctx, c))
}

// WithAllServices is like WithServices, and also returns the Services of all types.
func WithAllServices(ctx context.Context, c *store.Cluster, o Lookup) (Lookup, []*Service, error) {
	all, err := ListServices(ctx, c, nil)
	o, err = o.withLoadBalancers(c, indexLoadBalancers(all, err))
	return o, all, err
}

func (l Lookup) withLoadBalancers(c *store.Cluster, b LoadBalancers) (Lookup, error) {
	l.LoadBalancers = b
	if err := l.LoadBalancers.fault; err != nil && !store.IsForbidden(err) {
		return l, c.Diagnose(err)
	}
	// From now on the facts answer questions about the owner of a Service's address from this list.
	kinds := map[ipam.OwnerKind]ownerlookup.Kind{ipam.OwnerService: {Owner: l.LoadBalancers.presenceOf, Live: newLiveServiceLookup(c)}}
	switch k := l.existenceLookup.(type) {
	case *ownerlookup.Cache:
		k.Kinds = kinds
	case *ownerlookup.Partial:
		k.SetKinds(kinds)
	}
	return l, nil
}

// newLiveServiceLookup returns a function that asks the API server whether a Service still has an address. Any
// Service may show the address, so it lists all of type LoadBalancer, and reuses that list for a second.
func newLiveServiceLookup(c *store.Cluster) func(context.Context, owner.Holder) (owner.Presence, error) {
	var (
		mu     sync.Mutex
		last   LoadBalancers
		readAt time.Time
	)
	return func(ctx context.Context, h owner.Holder) (owner.Presence, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(readAt) > time.Second {
			last = readLoadBalancers(ctx, c)
			readAt = time.Now()
		}
		return last.presenceOf(h), last.fault
	}
}

// Services implements audit.ServiceLookup.
func (l Lookup) Services() (all []audit.Service, err error) {
	for _, s := range l.LoadBalancers.all {
		all = append(all, s.ForAudit())
	}
	return all, l.LoadBalancers.fault
}
