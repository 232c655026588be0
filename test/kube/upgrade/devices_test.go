// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// The functions of this file play DRANET.

// device is a network device that a pod has through a ResourceClaim of the same name.
type device struct {
	node    *lab.Node
	pod     *corev1.Pod
	profile string
	prefix  netip.Prefix
}

func webhookSocket(n *lab.Node) string { return filepath.Join(n.Dir(), "dranet.sock") }

// startDevice creates a Pod object, and gives it a device with an IPv4 address of a pool.
func (c *cluster) startDevice(ctx context.Context, n *lab.Node, name, pool string) device {
	GinkgoHelper()
	d := device{node: n, pod: c.create(ctx, podOn(n, name)), profile: "allod.io/" + pool}
	d.prefix = d.prepare(ctx)
	c.keep(block.DRA, d.prefix.Addr())
	return d
}

func (d device) claimUID() string { return "claim-of-" + d.pod.Name }

// prepare asks for any address, and returns the answer.
func (d device) prepare(ctx context.Context) netip.Prefix {
	GinkgoHelper()
	consumer := fixture.Object{"resource": "pods", "name": d.pod.Name, "uid": d.pod.UID}
	text := d.callWebhook(ctx, "/GetProfileConfig", fixture.Object{
		"device": fixture.Object{"pci_address": "0000:8a:00.0"},
		"config": fixture.Object{"profile": d.profile},
		"claim": fixture.Object{
			"metadata": fixture.Object{"namespace": d.pod.Namespace, "name": d.pod.Name, "uid": d.claimUID()},
			"status":   fixture.Object{"reservedFor": []fixture.Object{consumer}},
		},
	})
	var answer struct {
		Interface struct{ Addresses []netip.Prefix }
	}
	Expect(json.Unmarshal(text, &answer)).To(Succeed())
	Expect(answer.Interface.Addresses).To(HaveLen(1))
	return answer.Interface.Addresses[0]
}

func (d device) release(ctx context.Context) {
	GinkgoHelper()
	config := fixture.Object{"profile": d.profile, "interface": fixture.Object{"addresses": []netip.Prefix{d.prefix}}}
	d.callWebhook(ctx, "/ReleaseProfileConfig", fixture.Object{"claim_uid": d.claimUID(), "config": config})
}

// callWebhook sends a request that must succeed, and returns the answer.
func (d device) callWebhook(ctx context.Context, path string, body fixture.Object) []byte {
	GinkgoHelper()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", webhookSocket(d.node))
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	request := must(http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost"+path, bytes.NewReader(must(json.Marshal(body)))))
	response, err := client.Do(request)
	Expect(err).NotTo(HaveOccurred())
	defer func() { _ = response.Body.Close() }()
	text := must(io.ReadAll(response.Body))
	Expect(response.StatusCode).To(Equal(http.StatusOK), "%s: %s", path, text)
	return text
}
