// SPDX-License-Identifier: Apache-2.0

package dra

import (
	"context"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// ClaimResource is the resource of ResourceClaims. Kubernetes serves this version since 1.34.
var ClaimResource = resourcev1.SchemeGroupVersion.WithResource("resourceclaims")

const (
	driver   = "dra.net"
	pageSize = 200
)

// ReadAddresses returns the records of the addresses that one ResourceClaim reports, without their node. It returns
// none if the claim does not exist.
func ReadAddresses(ctx context.Context, cfg *rest.Config, namespace, name string) ([]ipam.Booking, error) {
	var claim resourcev1.ResourceClaim
	if err := fetchClaims(ctx, cfg, &claim, func(r *rest.Request) { r.Namespace(namespace).Name(name) }); err != nil {
		return nil, fmt.Errorf("read ResourceClaim %s/%s: %w", namespace, name, err)
	}
	return addressesOf(&claim), nil
}

// ListAddresses is ReadAddresses for all ResourceClaims of the cluster.
func ListAddresses(ctx context.Context, cfg *rest.Config) (all []ipam.Booking, err error) {
	list := func(ctx context.Context, o metav1.ListOptions) (*resourcev1.ResourceClaimList, error) {
		page := new(resourcev1.ResourceClaimList)
		return page, fetchClaims(ctx, cfg, page, func(r *rest.Request) { r.VersionedParams(&o, scheme.ParameterCodec) })
	}
	err = kubewatch.ForEach(ctx, list, metav1.ListOptions{Limit: pageSize}, func(claim *resourcev1.ResourceClaim) {
		all = append(all, addressesOf(claim)...)
	})
	if err != nil {
		return nil, fmt.Errorf("list ResourceClaims: %w", err)
	}
	return all, nil
}

// fetchClaims makes one GET and decodes the answer. It leaves into alone if the claim or the whole API is missing.
func fetchClaims(ctx context.Context, cfg *rest.Config, into any, narrow func(*rest.Request)) error {
	client, err := apiclient.CoreREST(cfg, runtime.ContentTypeJSON)
	if err != nil {
		return err
	}
	request := client.Get().AbsPath("/apis", ClaimResource.Group, ClaimResource.Version).Resource(ClaimResource.Resource)
	narrow(request)
	result := request.Do(ctx)
	switch err := result.Error(); { // Only this has the server's status, which tells an expired token.
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return err
	}
	data, _ := result.Raw() // the error is checked above
	return json.Unmarshal(data, into)
}

// addressesOf returns the addresses of the claim's devices that have a profile of Allod. DRANET reports them once it
// has configured the device in the pod's sandbox.
func addressesOf(claim *resourcev1.ResourceClaim) (bookings []ipam.Booking) {
	status := claim.Status
	if status.Allocation == nil || len(status.ReservedFor) != 1 {
		return nil
	}
	pod := status.ReservedFor[0]
	for _, device := range status.Devices {
		profile := findProfile(status.Allocation.Devices, device)
		if profile == "" || device.NetworkData == nil {
			continue
		}
		owner := block.Owner{
			Network: string(profile), IfName: identifyDevice(device.Device),
			Namespace: claim.Namespace, Claim: claim.Name, Pod: pod.Name, PodUID: string(pod.UID),
		}
		for _, text := range device.NetworkData.IPs {
			if prefix, err := netip.ParsePrefix(text); err == nil {
				bookings = append(bookings, ipam.Booking{Addr: prefix.Addr(), Type: block.DRA, Handle: Handle(string(claim.UID), owner.PodUID), Owner: owner})
			}
		}
	}
	return bookings
}

// findProfile returns the profile of a device, or "" if it has none of Allod. Like DRANET, it uses only the first
// configuration that applies to the device's request.
func findProfile(allocation resourcev1.DeviceAllocationResult, device resourcev1.AllocatedDeviceStatus) Profile {
	i := slices.IndexFunc(allocation.Results, func(r resourcev1.DeviceRequestAllocationResult) bool {
		return r.Driver == driver && device.Driver == driver && r.Pool == device.Pool && r.Device == device.Device
	})
	if i < 0 {
		return ""
	}
	for _, c := range allocation.Config {
		appliesToRequest := len(c.Requests) == 0 || slices.Contains(c.Requests, allocation.Results[i].Request)
		if c.Opaque == nil || c.Opaque.Driver != driver || !appliesToRequest {
			continue
		}
		var parameters struct {
			Profile string `json:"profile"`
		}
		_ = json.Unmarshal(c.Opaque.Parameters.Raw, &parameters) // unreadable parameters have no profile
		profile, _ := ParseProfile(parameters.Profile)
		return profile
	}
	return ""
}

// identifyDevice returns the PCI address or the link name from which DRANET has made the name of a device. Its
// requests identify the device by these, so a repeated request finds a restored record.
func identifyDevice(name string) string {
	if parts := strings.Split(name, "-"); len(parts) == 5 && parts[0] == "pci" {
		return strings.Join(parts[1:4], ":") + "." + parts[4]
	}
	// DRANET encodes only a link name that is not a DNS label.
	if encoded, ok := strings.CutPrefix(name, "net-"); ok {
		link, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(strings.ToUpper(encoded))
		isPrintable := !slices.ContainsFunc(link, func(c byte) bool { return c <= ' ' || c > '~' })
		if err == nil && len(link) > 0 && isPrintable {
			return string(link)
		}
	}
	return name
}
