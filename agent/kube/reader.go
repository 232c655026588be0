// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/block"
)

// Reader reads single objects. It caches nothing. The methods are safe for concurrent use.
type Reader struct {
	Claims *ipamclaim.Client

	client metadata.Interface
	core   rest.Interface
	server string
	cfg    *rest.Config
}

// NewReader returns a Reader on the API server of cfg. It makes no call.
func NewReader(cfg *rest.Config) (*Reader, error) {
	client, err := apiclient.Metadata(cfg)
	if err != nil {
		return nil, err
	}
	core, err := apiclient.CoreREST(cfg, runtime.ContentTypeJSON)
	if err != nil {
		return nil, err
	}
	claims, err := ipamclaim.New(cfg)
	if err != nil {
		return nil, err
	}
	return &Reader{Claims: claims, client: client, core: core, server: apiclient.Redact(cfg.Host), cfg: cfg}, nil
}

// Pod reads the pod with this name, whatever its UID. The caller compares the UIDs. Pod asks for
// the whole object, because the node's name is in the spec, and decodes only metadata and node.
func (r *Reader) Pod(ctx context.Context, namespace, name, _ string) (Meta, error) {
	var pod struct {
		metav1.PartialObjectMetadata
		Spec struct {
			NodeName string `json:"nodeName"`
		} `json:"spec"`
	}
	res := r.core.Get().Namespace(namespace).Resource("pods").Name(name).Do(ctx)
	raw, _ := res.Raw()
	err := res.Error() // Error also reads the Status in the body of a failed call
	if err == nil {
		err = json.Unmarshal(raw, &pod)
	}
	m, err := r.metaOrError(&pod.PartialObjectMetadata, "pods", "pod "+namespace+"/"+name, err)
	m.Node = pod.Spec.NodeName
	return m, err
}

// PodsOfSmallCluster returns the pods of all nodes with one call, or none and false if there are more than limit.
func (r *Reader) PodsOfSmallCluster(ctx context.Context, limit int) ([]PodState, bool, error) {
	core, err := apiclient.CoreREST(r.cfg, runtime.ContentTypeProtobuf)
	if err != nil {
		return nil, false, err
	}
	var list corev1.PodList
	if err := core.Get().Resource("pods").Param("limit", strconv.Itoa(limit)).Do(ctx).Into(&list); err != nil {
		return nil, false, fmt.Errorf("list pods: %w", kubewatch.Advised(err, "the verb list on pods"))
	}
	if list.Continue != "" {
		return nil, false, nil
	}
	var pods []PodState
	for i := range list.Items {
		pods = append(pods, PodStateOf(&list.Items[i]))
	}
	return pods, true, nil
}

// ReadPod reads the pod with this name, whatever its UID. It returns the zero value if there is none.
func (r *Reader) ReadPod(ctx context.Context, namespace, name string) (PodState, error) {
	var pod corev1.Pod
	err := r.core.Get().Namespace(namespace).Resource("pods").Name(name).Do(ctx).Into(&pod)
	if apierrors.IsNotFound(err) {
		return PodState{}, nil
	}
	if err != nil {
		return PodState{}, fmt.Errorf("read pod %s/%s: %w", namespace, name, kubewatch.Advised(err, "the verb get on pods"))
	}
	return PodStateOf(&pod), nil
}

// ReadNode reads whether a node exists and works. It returns owner.Unknown if the read fails.
func (r *Reader) ReadNode(ctx context.Context, name string) owner.Presence {
	lookup, err := ownerlookup.Read(ctx, r.cfg, []owner.Holder{{Owner: block.Owner{Node: name}}})
	if err != nil {
		return owner.Unknown
	}
	return lookup.Node(name)
}

// Namespace reads one namespace.
func (r *Reader) Namespace(ctx context.Context, name string) (Meta, error) {
	m, err := r.client.Resource(corev1.SchemeGroupVersion.WithResource("namespaces")).Get(ctx, name, metav1.GetOptions{})
	return r.metaOrError(m, "namespaces", "namespace "+name, err)
}

// Node reads one node.
func (r *Reader) Node(ctx context.Context, name string) (Meta, error) {
	m, err := r.client.Resource(corev1.SchemeGroupVersion.WithResource("nodes")).Get(ctx, name, metav1.GetOptions{})
	return r.metaOrError(m, "nodes", "node "+name, err)
}

// SomeNodes reads at most limit nodes with their specs and statuses.
func (r *Reader) SomeNodes(ctx context.Context, limit int) ([]corev1.Node, error) {
	var list corev1.NodeList
	if err := r.core.Get().Resource("nodes").Param("limit", strconv.Itoa(limit)).Do(ctx).Into(&list); err != nil {
		return nil, fmt.Errorf("list nodes: %w", kubewatch.Advised(err, "the verb list on nodes"))
	}
	return list.Items, nil
}

// WholeNode reads one node with its spec and status.
func (r *Reader) WholeNode(ctx context.Context, name string) (*corev1.Node, error) {
	var node corev1.Node
	if err := r.core.Get().Resource("nodes").Name(name).Do(ctx).Into(&node); err != nil {
		return nil, fmt.Errorf("read node %s: %w", name, kubewatch.Advised(err, "the verb get on nodes"))
	}
	return &node, nil
}

// metaOrError converts the result of reading one object. what names the object in an error, and resource names the
// permission that may be missing.
func (r *Reader) metaOrError(m *metav1.PartialObjectMetadata, resource, what string, err error) (Meta, error) {
	switch {
	case apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err):
		return Meta{}, notFoundError{fmt.Errorf("the API server %s has no %s", r.server, what)}
	case err != nil:
		return Meta{}, fmt.Errorf("read %s: %w", what, kubewatch.Advised(err, "the verb get on "+resource))
	}
	return metaOf(m), nil
}

type notFoundError struct{ error }

// IsMissing reports whether err says that a pod, a namespace or a node does not exist.
func IsMissing(err error) bool {
	_, ok := errors.AsType[notFoundError](err)
	return ok
}
