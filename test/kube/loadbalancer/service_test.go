// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/util/retry"

	"github.com/allod/allod/test/fixture/suite"
)

const (
	ourClass      = "ipam.allod.io/loadbalancer"
	otherClass    = "example.com/other"
	conditionType = "ipam.allod.io/Assigned"
	sharingKey    = "ipam.allod.io/sharingKey"
	assigned      = "Assigned"
)

// edit is a user's change of a Service.
type edit func(*corev1.Service)

func annotated(key, value string) edit {
	return func(s *corev1.Service) { metav1.SetMetaDataAnnotation(&s.ObjectMeta, key, value) }
}

func asksFor(addr string) edit  { return annotated("ipam.allod.io/ipAddrs", addr) }
func fromPool(name string) edit { return annotated("ipam.allod.io/ipv4pools", name) }

func shares(key string, port int) edit {
	return func(s *corev1.Service) {
		annotated(sharingKey, key)(s)
		s.Spec.Ports[0].Port = int32(port)
	}
}

// ofClass sets the type LoadBalancer. "" means no class.
func ofClass(class string) edit {
	return func(s *corev1.Service) {
		s.Spec.Type, s.Spec.AllocateLoadBalancerNodePorts, s.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(false), nil
		if class != "" {
			s.Spec.LoadBalancerClass = &class
		}
	}
}

func clusterIP(s *corev1.Service) {
	s.Spec.Type, s.Spec.AllocateLoadBalancerNodePorts, s.Spec.LoadBalancerClass = corev1.ServiceTypeClusterIP, nil, nil
}

func dualStack(s *corev1.Service) { s.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicyRequireDualStack) }

func singleStack(s *corev1.Service) { s.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicySingleStack) }

// service names a Service of a cluster.
type service struct {
	c               *cluster
	namespace, name string
	uid             types.UID
}

// create makes an IPv4 Service of our class, unless the edits change that.
func (n namespace) create(name string, edits ...edit) service {
	GinkgoHelper()
	o := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	ofClass(ourClass)(o)
	for _, e := range edits {
		e(o)
	}
	s := service{c: n.c, namespace: n.name, name: name}
	s.uid = suite.Must(s.api().Create(n.c.ctx, o, metav1.CreateOptions{})).UID
	return s
}

func (s service) api() client.ServiceInterface { return s.c.core.CoreV1().Services(s.namespace) }

func (s service) get() *corev1.Service {
	GinkgoHelper()
	return suite.Must(s.api().Get(s.c.ctx, s.name, metav1.GetOptions{}))
}

// change makes one write for each edit.
func (s service) change(edits ...edit) {
	GinkgoHelper()
	for _, e := range edits {
		Expect(retry.RetryOnConflict(retry.DefaultRetry, func() error {
			o := s.get()
			e(o)
			_, err := s.api().Update(s.c.ctx, o, metav1.UpdateOptions{})
			return err
		})).To(Succeed())
	}
}

func (s service) remove() {
	GinkgoHelper()
	Expect(s.api().Delete(s.c.ctx, s.name, metav1.DeleteOptions{})).To(Succeed())
}

// otherWrites patches the status as the controller of another product does.
func (s service) otherWrites(status string) {
	GinkgoHelper()
	suite.Must(s.api().Patch(s.c.ctx, s.name, types.StrategicMergePatchType, []byte(`{"status":`+status+`}`),
		metav1.PatchOptions{FieldManager: "other-product"}, "status"))
}

// ingress returns a status with these addresses, for otherWrites.
func ingress(addrs ...string) string {
	return `{"loadBalancer":{"ingress":[{"ip":"` + strings.Join(addrs, `"},{"ip":"`) + `"}]}}`
}

// awaitReason waits until our condition has this reason, and returns its message. "" waits until
// the condition is removed.
func (s service) awaitReason(reason string) (message string) {
	GinkgoHelper()
	s.c.catchUp()
	s.c.await(func() error {
		got := condition(s.c.ledger.latest(s.uid))
		if message = got.Message; got.Reason != reason || (got.Status == metav1.ConditionTrue) != (reason == assigned) {
			return fmt.Errorf("%s has the condition %+v, want the reason %q", s.name, got, reason)
		}
		return nil
	})
	return message
}

// awaitAddrs waits until the addresses in the status match the elements, and returns them.
func (s service) awaitAddrs(elements ...any) (addrs []string) {
	GinkgoHelper()
	s.c.catchUp()
	s.c.await(func() error {
		o, want := s.c.ledger.latest(s.uid), HaveExactElements(elements...)
		if addrs = shown(o); !suite.Must(want.Match(addrs)) {
			return fmt.Errorf("%s with the condition %+v: %s", s.name, condition(o), want.FailureMessage(addrs))
		}
		return nil
	})
	return addrs
}

// These match an address of the automatic pools.
var (
	anyV4 = HavePrefix("10.200.")
	anyV6 = HavePrefix("fd00:200:")
)

// events returns the Events that kubectl describe shows, as "Type Reason: message".
func (s service) events() (out []string) {
	about := fmt.Sprintf("involvedObject.kind=Service,involvedObject.name=%s,involvedObject.uid=%s", s.name, s.uid)
	for _, e := range suite.Must(s.c.core.CoreV1().Events(s.namespace).List(s.c.ctx, metav1.ListOptions{FieldSelector: about})).Items {
		if e.Reason == "ClusterIPNotAllocated" { // The API server's periodic repair can meet a Service that is being created.
			continue
		}
		for range max(e.Count, 1) {
			out = append(out, fmt.Sprintf("%s %s: %s", e.Type, e.Reason, e.Message))
		}
	}
	return out
}

// condition returns our condition, or the zero value.
func condition(s *corev1.Service) metav1.Condition {
	if c := meta.FindStatusCondition(s.Status.Conditions, conditionType); c != nil {
		return *c
	}
	return metav1.Condition{}
}

// shown returns the addresses in the status.
func shown(s *corev1.Service) (addrs []string) {
	for _, in := range s.Status.LoadBalancer.Ingress {
		addrs = append(addrs, in.IP)
	}
	return addrs
}
