// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// This file plays DRANET and the scheduler. The package test/kube/dranet has DRANET's real client.

func (n *node) webhookSocket() string { return filepath.Join(n.dir, "dranet.sock") }

func (n *node) startWebhookAgent() *agent { return n.startAgent("--dranet-socket", n.webhookSocket()) }

// device is one network device of a pod.
type device struct {
	n         *node
	pod       fixture.Sandbox
	claim     *resourcev1.ResourceClaim
	pci       string
	profile   string
	addresses []string // the author's, or those of the last answer
}

// podWithDevice makes a pod on the node, and a ResourceClaim of the same name that is reserved for it.
func (n *node) podWithDevice(name, profile string) *device {
	n.t.Helper()
	ctx, claims := n.t.Context(), n.c.core.ResourceV1().ResourceClaims(namespace)
	pod := apiserver.Pod(n.name, metav1.ObjectMeta{Namespace: namespace, Name: name})
	pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "nic", ResourceClaimName: &name}}
	pod, err := n.c.server.CreatePod(ctx, pod)
	must(n.t, err)
	_ = claims.Delete(ctx, name, deleteNow) // an earlier test may have left it
	claim, err := claims.Create(ctx, &resourcev1.ResourceClaim{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: resourcev1.ResourceClaimSpec{Devices: resourcev1.DeviceClaim{
			Requests: []resourcev1.DeviceRequest{{Name: "nic", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: "nic"}}},
		}},
	}, metav1.CreateOptions{})
	must(n.t, err)
	claim.Status.ReservedFor = []resourcev1.ResourceClaimConsumerReference{{Resource: "pods", Name: name, UID: pod.UID}}
	return &device{n: n, pod: sandboxOf(pod), claim: claim, pci: "0000:8a:00.0", profile: profile}
}

// reportInClaim writes the allocation and the device's addresses into the status of its claim.
func (d *device) reportInClaim() {
	d.n.t.Helper()
	name := "pci-" + strings.NewReplacer(":", "-", ".", "-").Replace(d.pci)
	d.claim.Status.Allocation = &resourcev1.AllocationResult{Devices: resourcev1.DeviceAllocationResult{
		Results: []resourcev1.DeviceRequestAllocationResult{{Request: "nic", Driver: "dra.net", Pool: d.n.name, Device: name}},
		Config: []resourcev1.DeviceAllocationConfiguration{{
			Source: resourcev1.AllocationConfigSourceClaim,
			DeviceConfiguration: resourcev1.DeviceConfiguration{Opaque: &resourcev1.OpaqueDeviceConfiguration{
				Driver: "dra.net", Parameters: runtime.RawExtension{Raw: mustJSON(d.n.t, object{"profile": d.profile})},
			}},
		}},
	}}
	d.claim.Status.Devices = []resourcev1.AllocatedDeviceStatus{
		{Driver: "dra.net", Pool: d.n.name, Device: name, NetworkData: &resourcev1.NetworkDeviceData{IPs: d.addresses}},
	}
	_, err := d.n.c.core.ResourceV1().ResourceClaims(namespace).UpdateStatus(d.n.t.Context(), d.claim, metav1.UpdateOptions{})
	must(d.n.t, err)
}

func (d *device) config() object {
	return object{"profile": d.profile, "interface": object{"addresses": d.addresses}}
}

// dialWebhook connects at once, and returns the function that sends a request on that connection.
func (n *node) dialWebhook() func(path string, body object) (status int, text string) {
	n.t.Helper()
	conn, err := new(net.Dialer).DialContext(n.t.Context(), "unix", n.webhookSocket())
	must(n.t, err)
	return func(path string, body object) (int, string) {
		n.t.Helper()
		defer conn.Close()
		request, err := http.NewRequestWithContext(n.t.Context(), http.MethodPost, "http://localhost"+path, bytes.NewReader(mustJSON(n.t, body)))
		must(n.t, err)
		must(n.t, request.Write(conn))
		response, err := http.ReadResponse(bufio.NewReader(conn), request)
		must(n.t, err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		must(n.t, err)
		return response.StatusCode, string(text)
	}
}

func (d *device) ask() (status int, text string) {
	return d.n.dialWebhook()("/GetProfileConfig", object{"device": object{"pci_address": d.pci}, "claim": d.claim, "config": d.config()})
}

// prepare asks for the addresses that the device has now, or else for any. It repeats the call as the kubelet does.
func (d *device) prepare() *device {
	d.n.t.Helper()
	var status int
	var text string
	fixture.Await(d.n.t, "the webhook answers", func() bool {
		status, text = d.ask()
		return status != http.StatusInternalServerError
	}, func() string { return text })
	if status != http.StatusOK {
		d.n.t.Fatalf("GetProfileConfig: %d %s", status, text)
	}
	var answer struct{ Interface struct{ Addresses []string } }
	must(d.n.t, json.Unmarshal([]byte(text), &answer))
	d.addresses = answer.Interface.Addresses
	return d
}

// prepareAgain prepares the device as DRANET does after it has lost its state, and returns the new answer.
func (d *device) prepareAgain() *device {
	d.n.t.Helper()
	again := *d
	again.addresses = nil
	return again.prepare()
}

func (d *device) releaseOn(send func(string, object) (int, string)) {
	d.n.t.Helper()
	if status, text := send("/ReleaseProfileConfig", object{"claim_uid": d.claim.UID, "config": d.config()}); status != http.StatusOK {
		d.n.t.Fatalf("ReleaseProfileConfig: %d %s", status, text)
	}
}

func (d *device) release() { d.releaseOn(d.n.dialWebhook()) }

// awaitDevices waits until the store has exactly the addresses of these devices, apart from those of other types.
func (c *cluster) awaitDevices(when string, devices ...*device) {
	c.t.Helper()
	var want, got []string
	for _, d := range devices {
		for _, text := range d.addresses {
			want = append(want, fmt.Sprint(netip.MustParsePrefix(text).Addr(), []string{
				"dra." + string(d.claim.UID) + "." + d.pod.UID, d.pod.Pod, d.claim.Name, d.profile, d.pci, d.n.name,
			}))
		}
	}
	slices.Sort(want)
	fixture.Await(c.t, fmt.Sprintf("%s the store has %q", when, want), func() bool {
		got = nil
		for _, space := range []string{"", "blue", "red"} {
			blocks, err := c.store.Store().Spaces.Open(space).Blocks.List(c.t.Context(), datastore.Query{})
			must(c.t, err)
			for _, e := range blocks {
				for addr, s := range e.Value.All() {
					if o := s.Active; s.State == block.Allocated && s.Type == block.DRA {
						got = append(got, fmt.Sprint(addr, []string{string(s.Handle), o.Pod, o.Claim, o.Network, o.IfName, o.Node}))
					}
				}
			}
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	}, func() string { return fmt.Sprintf("it has %q", got) })
}
