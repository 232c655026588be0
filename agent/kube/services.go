// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/ipam/pool"
)

// Services reads the address ranges of a cluster's Services.
type Services struct {
	client rest.Interface
	server string // URL of the API server; in a pod its host is usually the address of a Service
}

// ServiceCIDRs is the resource that Services lists. Its version depends on the cluster.
var ServiceCIDRs = schema.GroupVersionResource{Group: "networking.k8s.io", Resource: "servicecidrs"}

// NewServices makes no call.
func NewServices(cfg *rest.Config) (*Services, error) {
	client, err := apiclient.CoreREST(cfg, runtime.ContentTypeJSON)
	return &Services{client, cfg.Host}, err
}

// Occupied returns the ranges of the cluster's Services, and the API server's address if no range
// contains it. Kubernetes lists the ranges since version 1.33. If the ranges cannot be read,
// Occupied returns the API server's address alone, and the error.
func (s *Services) Occupied(ctx context.Context) ([]pool.Occupied, error) {
	out, err := s.listRanges(ctx)
	api := s.serverAddress()
	if api.IsValid() && !slices.ContainsFunc(out, func(o pool.Occupied) bool { return o.CIDR.Contains(api) }) {
		out = append(out, pool.Occupied{CIDR: netip.PrefixFrom(api, api.BitLen()), By: "the API server"})
	}
	return out, err
}

// Watch calls changed for each ServiceCIDR, and then after each change. It needs the verb watch, and returns
// why the watch has ended.
func (s *Services) Watch(ctx context.Context, changed func()) (err error) {
	var events io.ReadCloser
	for _, version := range serviceCIDRVersions {
		events, err = s.newRequest(version).Param("watch", "true").Stream(ctx)
		if !apierrors.IsNotFound(err) {
			break
		}
	}
	if err != nil {
		return err
	}
	defer events.Close()
	decoder := json.NewDecoder(events)
	for {
		if err := decoder.Decode(new(struct{})); err != nil { // the content of an event does not matter
			return err
		}
		changed()
	}
}

// Kubernetes 1.31 and 1.32 serve v1beta1, if it was enabled.
var serviceCIDRVersions = []string{"v1", "v1beta1"}

func (s *Services) newRequest(version string) *rest.Request {
	return s.client.Get().AbsPath("/apis", ServiceCIDRs.Group, version, ServiceCIDRs.Resource)
}

// serverAddress returns the API server's address. It is invalid if the URL has a host name.
func (s *Services) serverAddress() netip.Addr {
	u, err := url.Parse(s.server)
	if err != nil {
		return netip.Addr{}
	}
	a, _ := netip.ParseAddr(u.Hostname())
	return a.Unmap()
}

// listRanges returns the CIDRs of all ServiceCIDRs, from the first API version that is served. It returns none if
// no version is.
func (s *Services) listRanges(ctx context.Context) ([]pool.Occupied, error) {
	for _, version := range serviceCIDRVersions {
		raw, err := s.newRequest(version).Do(ctx).Raw()
		if apierrors.IsNotFound(err) {
			continue
		}
		var list struct {
			Items []struct {
				Metadata struct{ Name, UID string }
				Spec     struct{ CIDRs []netip.Prefix }
			}
		}
		if err == nil {
			err = json.Unmarshal(raw, &list)
		}
		if err != nil {
			return nil, fmt.Errorf("read the ranges of the Services: %w", err)
		}
		var out []pool.Occupied
		for _, item := range list.Items {
			for _, cidr := range item.Spec.CIDRs {
				out = append(out, pool.Occupied{CIDR: cidr, By: "ServiceCIDR " + item.Metadata.Name, Kind: "ServiceCIDR", Name: item.Metadata.Name, UID: item.Metadata.UID})
			}
		}
		return out, nil
	}
	return nil, nil
}
