// SPDX-License-Identifier: Apache-2.0

//go:build integration

package dranet

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// client is a process of test/tools/dranet. It makes one call at a time.
type client struct {
	node     *lab.Node
	requests *json.Encoder
	answers  *json.Decoder
}

type request struct {
	Device  string
	Claim   *resourcev1.ResourceClaim
	Release json.RawMessage `json:",omitempty"`
}

type answer struct {
	Config    json.RawMessage
	Addresses []string
	Error     string // of the call to the webhook
}

// startClient returns when the node's webhook has passed DRANET's health check.
func startClient(node *lab.Node) *client {
	GinkgoHelper()
	program := os.Getenv("DRANET_CLIENT")
	Expect(program).To(BeARegularFile(), "DRANET_CLIENT is no built program: run `make test-dranet-client`")
	cmd := exec.Command(program, socketOf(node))
	cmd.Stderr = GinkgoWriter
	in, out := suite.Must(cmd.StdinPipe()), suite.Must(cmd.StdoutPipe())
	Expect(cmd.Start()).To(Succeed())
	DeferCleanup(func() error { return errors.Join(in.Close(), cmd.Wait()) })
	c := &client{node: node, requests: json.NewEncoder(in), answers: json.NewDecoder(out)}
	Expect(c.answers.Decode(&answer{})).To(Succeed(), "the health check")
	return c
}

// sendRequest returns an error only if the process has failed.
func (c *client) sendRequest(r request) (a answer, err error) {
	if err := c.requests.Encode(r); err != nil {
		return a, err
	}
	err = c.answers.Decode(&a)
	return a, err
}

// newClaim returns a claim of one device, as the scheduler leaves it. Only the webhook gets the claim.
func newClaim(pod *corev1.Pod, device, profile string) *resourcev1.ResourceClaim {
	parameters := runtime.RawExtension{Raw: fmt.Appendf(nil, `{"profile": %q}`, profile)}
	return &resourcev1.ResourceClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name + "-nic", UID: uuid.NewUUID()},
		Status: resourcev1.ResourceClaimStatus{
			ReservedFor: []resourcev1.ResourceClaimConsumerReference{{Resource: "pods", Name: pod.Name, UID: pod.UID}},
			Allocation: &resourcev1.AllocationResult{Devices: resourcev1.DeviceAllocationResult{
				Results: []resourcev1.DeviceRequestAllocationResult{{Request: "nic", Driver: "dra.net", Pool: pod.Spec.NodeName, Device: device}},
				Config: []resourcev1.DeviceAllocationConfiguration{{
					Source:              resourcev1.AllocationConfigSourceClaim,
					DeviceConfiguration: resourcev1.DeviceConfiguration{Opaque: &resourcev1.OpaqueDeviceConfiguration{Driver: "dra.net", Parameters: parameters}},
				}},
			}},
		},
	}
}
