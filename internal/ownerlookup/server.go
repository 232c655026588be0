// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/internal/kubewatch"
)

const (
	pods  = "pods"
	nodes = "nodes"
)

// Permissions are the verbs that an account needs for Cache and Live, by resource of the core
// group.
var Permissions = map[string][]string{
	pods:  {"get", "list", "watch"},
	nodes: {"get", "list", "watch"},
}

// server is an API server.
type server struct {
	core   rest.Interface
	meta   metadata.Interface
	custom dynamic.Interface
}

func newServer(cfg *rest.Config) (*server, error) {
	meta, err := metadata.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("client of the API server: %w", err)
	}
	c := rest.CopyConfig(cfg)
	c.APIPath, c.GroupVersion = "/api", &corev1.SchemeGroupVersion
	c.AcceptContentTypes, c.ContentType = runtime.ContentTypeProtobuf, runtime.ContentTypeProtobuf
	c.NegotiatedSerializer = scheme.Codecs.WithoutConversion()
	whole, err := rest.RESTClientFor(c)
	if err != nil {
		return nil, fmt.Errorf("client of the API server: %w", err)
	}
	custom, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("client of the API server: %w", err)
	}
	return &server{core: whole, meta: meta, custom: custom}, nil
}

func (s *server) podListWatch(which fields.Selector) *cache.ListWatch {
	return cache.NewListWatchFromClient(s.core, pods, metav1.NamespaceAll, which)
}

func (s *server) nodeListWatch() *cache.ListWatch {
	return cache.NewListWatchFromClient(s.core, nodes, metav1.NamespaceAll, fields.Everything())
}

// readPodMetadata reads the metadata of a pod; nil if there is none.
func (s *server) readPodMetadata(ctx context.Context, namespace, name string) (metav1.Object, error) {
	m, err := s.meta.Resource(corev1.SchemeGroupVersion.WithResource(pods)).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, ignoreNotFound(err, corev1.Resource(pods), name)
	}
	return m, nil
}

// readPod reads a whole pod; nil if there is none.
func (s *server) readPod(ctx context.Context, namespace, name string) (*corev1.Pod, error) {
	p := &corev1.Pod{}
	if err := s.core.Get().Namespace(namespace).Resource(pods).Name(name).Do(ctx).Into(p); err != nil {
		return nil, ignoreNotFound(err, corev1.Resource(pods), name)
	}
	return p, nil
}

// readNode reads a whole node; nil if there is none.
func (s *server) readNode(ctx context.Context, name string) (*corev1.Node, error) {
	n := &corev1.Node{}
	if err := s.core.Get().Resource(nodes).Name(name).Do(ctx).Into(n); err != nil {
		return nil, ignoreNotFound(err, corev1.Resource(nodes), name)
	}
	return n, nil
}

// ignoreNotFound returns nil if the API server has answered that the object does not exist. Not every 404
// proves this (INV-10). client-go also returns a NotFound error if some other server listens at the
// address. An API server without this resource sends a 404 for the path.
func ignoreNotFound(err error, of schema.GroupResource, name string) error {
	s, ok := errors.AsType[*apierrors.StatusError](err)
	if ok && apierrors.IsNotFound(s) && !apierrors.IsUnexpectedServerError(s) {
		if d := s.ErrStatus.Details; d != nil && d.Kind == of.Resource && d.Name == name {
			return nil
		}
	}
	return fmt.Errorf("read %s %s: %w", of.Resource, name, kubewatch.AdvisedIn(of.Group, err, "the verb get on "+of.Resource))
}
