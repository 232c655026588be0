// SPDX-License-Identifier: Apache-2.0

// Package apiclient makes the agent's clients of the API server, and has the transports that limit, pace and log their
// calls. A constructor neither makes a call nor changes the configuration that it gets.
package apiclient

import (
	"fmt"
	"regexp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"
	apps "k8s.io/client-go/kubernetes/typed/apps/v1"
	authorization "k8s.io/client-go/kubernetes/typed/authorization/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	core "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var userinfo = regexp.MustCompile(`://[^/\s"'@]*@`)

// Redact returns text without the user and password of URLs in it.
func Redact(text string) string { return userinfo.ReplaceAllString(text, "://***@") }

func newClient[C any](cfg *rest.Config, newForConfig func(*rest.Config) (C, error)) (C, error) {
	client, err := newForConfig(cfg)
	if err != nil {
		return client, fmt.Errorf("client of the API server %s: %w", Redact(cfg.Host), err)
	}
	return client, nil
}

// Core returns a client of pods, nodes, Services and the other objects of the core group.
func Core(cfg *rest.Config) (*core.CoreV1Client, error) { return newClient(cfg, core.NewForConfig) }

// Dynamic returns a client of any resource, such as the custom resources of other projects.
func Dynamic(cfg *rest.Config) (*dynamic.DynamicClient, error) {
	return newClient(cfg, dynamic.NewForConfig)
}

// Metadata returns a client that reads only the metadata of objects.
func Metadata(cfg *rest.Config) (metadata.Interface, error) {
	return newClient(cfg, metadata.NewForConfig)
}

// Coordination returns a client of Leases.
func Coordination(cfg *rest.Config) (*coordination.CoordinationV1Client, error) {
	return newClient(cfg, coordination.NewForConfig)
}

// Authorization returns a client that asks for the permissions of an account.
func Authorization(cfg *rest.Config) (*authorization.AuthorizationV1Client, error) {
	return newClient(cfg, authorization.NewForConfig)
}

// Set has the clients that the commands use.
type Set struct {
	Core     *core.CoreV1Client
	Apps     *apps.AppsV1Client
	Dynamic  *dynamic.DynamicClient
	Access   *authorization.AuthorizationV1Client
	Metadata metadata.Interface
	Leases   *coordination.CoordinationV1Client
}

// NewSet returns a Set.
func NewSet(cfg *rest.Config) (s Set, err error) {
	if s.Core, err = Core(cfg); err != nil {
		return Set{}, err
	}
	if s.Apps, err = newClient(cfg, apps.NewForConfig); err != nil {
		return Set{}, err
	}
	if s.Dynamic, err = Dynamic(cfg); err != nil {
		return Set{}, err
	}
	if s.Access, err = Authorization(cfg); err != nil {
		return Set{}, err
	}
	if s.Metadata, err = Metadata(cfg); err != nil {
		return Set{}, err
	}
	if s.Leases, err = Coordination(cfg); err != nil {
		return Set{}, err
	}
	return s, nil
}

// REST returns an untyped client of one API group. It sends and accepts only contentType. If that is "",
// client-go chooses.
func REST(cfg *rest.Config, group schema.GroupVersion, codecs serializer.CodecFactory, contentType string) (*rest.RESTClient, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.APIPath = "/apis"
	if group.Group == corev1.GroupName {
		cfg.APIPath = "/api"
	}
	cfg.GroupVersion = &group
	cfg.AcceptContentTypes, cfg.ContentType = contentType, contentType
	cfg.NegotiatedSerializer = codecs.WithoutConversion()
	return newClient(cfg, rest.RESTClientFor)
}

// AllodREST is [REST] for Allod's own group.
func AllodREST(cfg *rest.Config) (*rest.RESTClient, error) {
	own := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(own); err != nil {
		return nil, err
	}
	return REST(cfg, v1alpha1.GroupVersion, serializer.NewCodecFactory(own), runtime.ContentTypeJSON)
}

// CoreREST is [REST] for the core group.
func CoreREST(cfg *rest.Config, contentType string) (*rest.RESTClient, error) {
	return REST(cfg, corev1.SchemeGroupVersion, scheme.Codecs, contentType)
}
