// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/gentype"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/ownobject"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/tunnel"
)

// Endpoints are the TunnelEndpoints of a cluster, by node. Run watches them, and Fill reads them
// once. The methods are safe for concurrent use.
type Endpoints struct {
	// Objects has pointers, so that a tunnel.Tracker needs no copy of its own. Nobody may write through them.
	*kubewatch.Objects[string, *tunnel.Endpoint]
	client *gentype.Client[*v1alpha1.TunnelEndpoint]
	writer ownobject.Writer[v1alpha1.TunnelEndpoint, *v1alpha1.TunnelEndpoint]
}

const endpointsResource = "tunnelendpoints"

// NewEndpoints makes no call. changed, unless nil, is called with the node of each endpoint that may have changed;
// see [kubewatch.Source.KeyChanged].
func NewEndpoints(cfg *rest.Config, changed func(node string), log *slog.Logger) (*Endpoints, error) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	api, err := apiclient.REST(cfg, v1alpha1.GroupVersion, serializer.NewCodecFactory(scheme), runtime.ContentTypeJSON)
	if err != nil {
		return nil, err
	}
	client := gentype.NewClient(endpointsResource, api, runtime.NewParameterCodec(scheme), "", func() *v1alpha1.TunnelEndpoint { return new(v1alpha1.TunnelEndpoint) })
	return &Endpoints{
		client: client, writer: ownobject.Writer[v1alpha1.TunnelEndpoint, *v1alpha1.TunnelEndpoint]{Client: client},
		Objects: kubewatch.New(kubewatch.Source[string, *tunnel.Endpoint]{
			Resource: endpointsResource, Server: cache.NewFilteredListWatchFromClient(api, endpointsResource, "", func(*metav1.ListOptions) {}),
			Trim:      TrimByName(func(o *v1alpha1.TunnelEndpoint) *tunnel.Endpoint { return new(tunnel.EndpointOf(o)) }),
			Latest:    true, // a stale list would take routes away (case T21)
			Otherwise: "until they are, the routes to other nodes stay as they are", Log: log, KeyChanged: changed,
		}),
	}, nil
}

// Get is [kubewatch.Objects.Get], but returns a copy.
func (e *Endpoints) Get(node string) (endpoint tunnel.Endpoint, exists, isCurrent bool) {
	shared, exists, isCurrent := e.Objects.Get(node)
	if exists {
		endpoint = *shared
	}
	return endpoint, exists, isCurrent
}

// All returns copies of all endpoints, in no order.
func (e *Endpoints) All() []tunnel.Endpoint {
	shared := e.Objects.All()
	all := slices.Grow([]tunnel.Endpoint(nil), len(shared))
	for _, endpoint := range shared {
		all = append(all, *endpoint)
	}
	return all
}

// Publish stores want, unless it is stored already. It reports whether it wrote.
func (e *Endpoints) Publish(ctx context.Context, want tunnel.Endpoint) (wrote bool, err error) {
	if seen, _, _ := e.Get(want.Node); seen.Equal(want) {
		return false, nil
	}
	stored, err := e.writer.Write(ctx, want.Node, metav1.GetOptions{}, func(o *v1alpha1.TunnelEndpoint) bool {
		differs := !tunnel.EndpointOf(o).Equal(want)
		want.WriteTo(o, time.Now())
		if o.UID != "" { // An update can clear managedFields, which every node would read and none uses.
			o.ManagedFields = []metav1.ManagedFieldsEntry{{}} // One empty entry clears the list. No entry would keep it.
		}
		return differs
	})
	if err != nil {
		return false, fmt.Errorf("publish TunnelEndpoint %s: %w", want.Node, kubewatch.Advised(err, "the verbs get, create and update on "+endpointsResource))
	}
	return stored != nil, nil // nil: the API server has want already, and the watch lags
}

// Withdraw deletes the endpoint of a node, if it exists.
func (e *Endpoints) Withdraw(ctx context.Context, node string) error {
	return e.deleteIf(ctx, node, func(*v1alpha1.TunnelEndpoint) bool { return true })
}

// DeleteOrphan deletes the endpoint of a deleted Node, unless a new Node of that name has published it since.
func (e *Endpoints) DeleteOrphan(ctx context.Context, seen tunnel.Endpoint) error {
	return e.deleteIf(ctx, seen.Node, func(o *v1alpha1.TunnelEndpoint) bool { return o.Spec.NodeUID == seen.NodeUID })
}

func (e *Endpoints) deleteIf(ctx context.Context, node string, matches func(*v1alpha1.TunnelEndpoint) bool) error {
	o, err := e.client.Get(ctx, node, metav1.GetOptions{})
	if err == nil && matches(o) {
		err = e.client.Delete(ctx, node, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &o.UID, ResourceVersion: &o.ResourceVersion}})
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete TunnelEndpoint %s: %w", node, kubewatch.Advised(err, "the verbs get and delete on "+endpointsResource))
	}
	return nil
}

// SetNotReady stores [tunnel.Endpoint.NotReady] for a node, if its endpoint exists.
func (e *Endpoints) SetNotReady(ctx context.Context, node string, notReady bool) error {
	value := "null" // in a merge patch, null removes the annotation
	if notReady {
		value = `"true"`
	}
	patch := fmt.Appendf(nil, `{"metadata":{"managedFields":[{}],"annotations":{%q:%s}}}`, tunnel.NotReadyAnnotation, value)
	if _, err := e.client.Patch(ctx, node, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("annotate TunnelEndpoint %s: %w", node, kubewatch.Advised(err, "the verb patch on "+endpointsResource))
	}
	return nil
}
