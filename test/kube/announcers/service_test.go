// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedv1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// service is a Service of the site.
type service struct {
	api  typedv1.ServiceInterface
	name string
}

func (s *site) service(name string) service {
	return service{s.Core.CoreV1().Services(lab.Namespace), name}
}

// expose creates the Service "web" with the ports of the pod. Its type is not yet LoadBalancer.
func (s *site) expose(ctx context.Context) service {
	GinkgoHelper()
	suite.Must(s.web.Expose(ctx))
	return s.service(s.web.Name)
}

func (v service) get(ctx context.Context) *corev1.Service {
	GinkgoHelper()
	return suite.Must(v.api.Get(ctx, v.name, metav1.GetOptions{}))
}

func (v service) addresses(ctx context.Context) []netip.Addr { return ingress(v.get(ctx)) }

func (v service) annotate(ctx context.Context, key, value string) {
	GinkgoHelper()
	patch := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %q}}}`, key, value)
	suite.Must(v.api.Patch(ctx, v.name, types.MergePatchType, patch, metav1.PatchOptions{}))
}

func (v service) delete(ctx context.Context) {
	GinkgoHelper()
	Expect(v.api.Delete(ctx, v.name, metav1.DeleteOptions{})).To(Succeed())
}

// awaitReason waits until Allod's condition has the reason.
func (v service) awaitReason(ctx context.Context, reason string) {
	GinkgoHelper()
	Eventually(ctx, func() *metav1.Condition {
		return meta.FindStatusCondition(v.get(ctx).Status.Conditions, "ipam.allod.io/Assigned")
	}).Should(HaveValue(HaveField("Reason", reason)), "condition of %s", v.name)
}

// ingress returns the addresses in the status of a Service.
func ingress(o *corev1.Service) (addrs []netip.Addr) {
	for _, in := range o.Status.LoadBalancer.Ingress {
		addrs = append(addrs, netip.MustParseAddr(in.IP))
	}
	return addrs
}

// commas returns addresses as the value of an annotation.
func commas(addrs []netip.Addr) string {
	var texts []string
	for _, a := range addrs {
		texts = append(texts, a.String())
	}
	return strings.Join(texts, ",")
}
