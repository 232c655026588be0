// SPDX-License-Identifier: Apache-2.0

package dranet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/block"
)

const (
	// maxStatic is the number of addresses that the status of a ResourceClaim can report for a device.
	maxStatic = 16
	// maxIdentifier is far above the length of a UID, a PCI address, a link's name or a MAC address.
	maxIdentifier = 128
)

// body has the fields of DRANET's requests that Allod reads. Unknown fields are ignored.
type body struct {
	Device struct {
		Name       string `json:"name"`
		MAC        string `json:"mac_address"`
		PCIAddress string `json:"pci_address"`
	} `json:"device"`
	Claim    *claim `json:"claim"`     // of an allocation
	ClaimUID string `json:"claim_uid"` // of a release
	Config   config `json:"config"`
}

type claim struct {
	Metadata struct {
		Namespace string `json:"namespace"`
		Name      string `json:"name"`
		UID       string `json:"uid"`
	} `json:"metadata"`
	Status struct {
		ReservedFor []struct {
			APIGroup string `json:"apiGroup"`
			Resource string `json:"resource"`
			Name     string `json:"name"`
			UID      string `json:"uid"`
		} `json:"reservedFor"`
	} `json:"status"`
}

// config is the configuration of a device, in a request and in the answer to an allocation.
type config struct {
	Profile   string `json:"profile,omitempty"`
	Interface struct {
		Addresses  []string `json:"addresses,omitempty"`
		Addressing string   `json:"addressing,omitempty"`
		DHCP       bool     `json:"dhcp,omitempty"`
	} `json:"interface"`
}

// Allocation asks for the addresses of one device of a pod.
type Allocation struct {
	ClaimUID string
	Profile  dra.Profile
	Owner    block.Owner // without the node
	// Static are the addresses that the claim's author has written. If there are any, the device gets exactly these.
	Static []netip.Prefix

	staticText []string
}

// Release gives up the addresses of one device. It names no device, because DRANET often does not know it any more.
type Release struct {
	ClaimUID string
	Profile  dra.Profile
	Addrs    []netip.Addr
}

func decodeBody(data []byte) (b body, err error) {
	if err := json.Unmarshal(data, &b); err != nil {
		return b, fmt.Errorf("the request is not the JSON that DRANET sends: %w", err)
	}
	return b, nil
}

func isIdentifier(text string) bool {
	return text != "" && len(text) <= maxIdentifier && plaintext.Line(text) == text
}

// parseAllocation reads the body of GetProfileConfig.
func parseAllocation(data []byte) (Allocation, error) {
	b, err := decodeBody(data)
	if err != nil {
		return Allocation{}, err
	}
	if b.Claim == nil {
		return Allocation{}, errors.New("the request has no claim, so the pod is unknown: Allod needs DRANET 1.5 or later")
	}
	meta, consumers := b.Claim.Metadata, b.Claim.Status.ReservedFor
	if !dra.IsName(meta.Namespace) || !dra.IsName(meta.Name) || !isIdentifier(meta.UID) {
		return Allocation{}, errors.New("the claim lacks a valid namespace, name or UID; send the whole ResourceClaim")
	}
	if len(consumers) != 1 {
		return Allocation{}, fmt.Errorf("the claim is reserved for %d consumers; give each pod its own ResourceClaim", len(consumers))
	}
	pod := consumers[0]
	isPod := pod.APIGroup == "" && pod.Resource == "pods"
	if !isPod || !dra.IsName(pod.Name) || !isIdentifier(pod.UID) {
		return Allocation{}, errors.New("the claim is not reserved for a pod with a valid name and UID; give each pod its own ResourceClaim")
	}
	// The PCI address comes first, because the kernel's name can change at a reboot.
	device := cmp.Or(b.Device.PCIAddress, b.Device.Name, b.Device.MAC)
	if !isIdentifier(device) {
		return Allocation{}, errors.New("the device has no valid PCI address, name or MAC address, so a repeated request could not be recognized")
	}
	profile, err := dra.ParseProfile(b.Config.Profile)
	if err != nil {
		return Allocation{}, err
	}
	link := b.Config.Interface
	isStatic := link.Addressing == "" || link.Addressing == "Static"
	if link.DHCP || !isStatic {
		return Allocation{}, errors.New("the interface is set to DHCP or to no address, so it cannot have one from a pool; remove interface.addressing and interface.dhcp, or the profile")
	}
	if len(link.Addresses) > maxStatic {
		return Allocation{}, fmt.Errorf("interface.addresses has %d entries; name at most %d", len(link.Addresses), maxStatic)
	}
	a := Allocation{ClaimUID: meta.UID, Profile: profile, staticText: link.Addresses, Owner: block.Owner{
		Network: string(profile), IfName: device, Namespace: meta.Namespace, Claim: meta.Name, Pod: pod.Name, PodUID: pod.UID,
	}}
	for _, text := range link.Addresses {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			return Allocation{}, fmt.Errorf("%.60q in interface.addresses is invalid; write an IP address with its prefix length, such as 192.0.2.5/24", text)
		}
		a.Static = append(a.Static, prefix)
	}
	return a, nil
}

// parseRelease reads the body of ReleaseProfileConfig. It leaves out the addresses that Allod cannot have allocated.
func parseRelease(data []byte) (Release, error) {
	b, err := decodeBody(data)
	if err != nil {
		return Release{}, err
	}
	if !isIdentifier(b.ClaimUID) {
		return Release{}, errors.New("the request has no valid claim_uid, so nothing is released")
	}
	texts := b.Config.Interface.Addresses
	if len(texts) > maxStatic {
		return Release{}, fmt.Errorf("interface.addresses has %d entries, and Allod gives a device at most %d", len(texts), maxStatic)
	}
	r := Release{ClaimUID: b.ClaimUID}
	r.Profile, _ = dra.ParseProfile(b.Config.Profile) // an invalid profile has no addresses
	for _, text := range texts {
		prefix, err := netip.ParsePrefix(text)
		if err == nil && r.Profile != "" && !slices.Contains(r.Addrs, prefix.Addr()) {
			r.Addrs = append(r.Addrs, prefix.Addr())
		}
	}
	return r, nil
}
