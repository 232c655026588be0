// SPDX-License-Identifier: Apache-2.0

package ipamclaim

import (
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam"
)

// The condition of a claim, and its reasons. All but the last two are those of OVN-Kubernetes.
const (
	conditionType = "IPsAllocated"

	reasonAllocated = "SuccessfulAllocation"
	reasonExhausted = "SubnetExhausted"
	reasonConflict  = "IPAddressConflict"
	reasonInternal  = "InternalError"
	reasonRefused   = "InvalidRequest"
	reasonReleased  = "Released"
)

// messagePrefix begins each message of Allod. Other IPAMs write the same condition on their claims.
const messagePrefix = "Allod: "

// maxMessage is far below the limit of the CRD.
const maxMessage = 2000

// Claim is an IPAMClaim as it was read. Its methods do not change the object.
type Claim struct{ *unstructured.Unstructured }

// Network returns spec.network: the name in the network's CNI configuration.
func (c Claim) Network() string {
	name, _, _ := unstructured.NestedString(c.Object, "spec", "network")
	return name
}

type status struct {
	IPs        []string           `json:"ips"`
	OwnerPod   *ownerPod          `json:"ownerPod,omitempty"`
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

type ownerPod struct {
	Name string `json:"name"`
}

// status returns as much of the status as can be read.
func (c Claim) status() (s status) {
	fields, _, _ := unstructured.NestedMap(c.Object, "status")
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &s) // the next write replaces the rest
	s.IPs = append([]string{}, s.IPs...)                                  // the CRD requires the field
	return s
}

// Allocated reports whether the status says that Allod has given the claim addresses.
func (c Claim) Allocated() bool {
	s := c.status()
	found := meta.FindStatusCondition(s.Conditions, conditionType)
	return len(s.IPs) > 0 && found != nil && strings.HasPrefix(found.Message, messagePrefix)
}

// Failure returns the message of the last ADD if it has failed, or "".
func (c Claim) Failure() string {
	found := meta.FindStatusCondition(c.status().Conditions, conditionType)
	if found == nil || found.Status != metav1.ConditionFalse || found.Reason == reasonReleased {
		return ""
	}
	return strings.TrimPrefix(found.Message, messagePrefix)
}

// Report is what a status is to say.
type Report struct {
	Addrs []netip.Prefix // each with the prefix length of its pool; none means that they were released
	Pod   string         // the pod that has the addresses; "" while they wait for one
	// Err is the reason why an ADD has failed. Then the addresses and the pod in the status stay.
	Err error
}

// With returns the claim with the status that r calls for, and whether that differs from the present one.
// Conditions of other writers stay.
func (c Claim) With(r Report) (next Claim, changed bool) {
	before, after := c.status(), c.status()
	if r.Err == nil {
		after.IPs = sortedStrings(r.Addrs)
		after.OwnerPod = nil
		if r.Pod != "" {
			after.OwnerPod = &ownerPod{r.Pod}
		}
	}
	// A report without a pod and with the same addresses must not erase the reason why the last ADD failed.
	isNoNews := r.Err == nil && r.Pod == "" && slices.Equal(before.IPs, after.IPs)
	keepsFailure := isNoNews && meta.IsStatusConditionFalse(before.Conditions, conditionType)
	if !keepsFailure {
		meta.SetStatusCondition(&after.Conditions, r.condition(c.GetGeneration()))
	}
	// A CRD before version 0.5 has only the addresses, and the API server drops the rest.
	fields, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&after) // a struct of strings converts
	next = Claim{c.DeepCopy()}
	next.Object["status"] = fields
	return next, !reflect.DeepEqual(before, after)
}

// condition returns the condition that r calls for.
func (r Report) condition(generation int64) metav1.Condition {
	c := metav1.Condition{Type: conditionType, ObservedGeneration: generation}
	switch {
	case r.Err != nil: // a claim that fails says why (case K45)
		c.Status, c.Reason, c.Message = metav1.ConditionFalse, reasonOf(r.Err), r.Err.Error()
	case len(r.Addrs) == 0:
		c.Status, c.Reason, c.Message = metav1.ConditionFalse, reasonReleased, "the addresses were released; the next pod gets new ones"
	default:
		c.Status, c.Reason, c.Message = metav1.ConditionTrue, reasonAllocated, "the addresses stay until this claim is deleted"
	}
	c.Message = messagePrefix + plaintext.Shorten(plaintext.Message(c.Message), maxMessage)
	return c
}

// sortedStrings returns addrs as text, in address order. The result is never nil, because the CRD requires
// the list.
func sortedStrings(addrs []netip.Prefix) []string {
	out := []string{}
	for _, a := range slices.SortedFunc(slices.Values(addrs), func(x, y netip.Prefix) int { return x.Addr().Compare(y.Addr()) }) {
		out = append(out, a.String())
	}
	return out
}

// reasonOf returns the reason of the condition after an ADD that has failed with err.
func reasonOf(err error) string {
	isAny := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(t error) bool { return errors.Is(err, t) })
	}
	switch {
	case isAny(ipam.ErrExhausted, ipam.ErrBlockLimit):
		return reasonExhausted
	case isAny(ipam.ErrAddressInUse, ipam.ErrAddressCooling):
		return reasonConflict
	case isAny(ipam.ErrNoPool, ipam.ErrNotInPool, ipam.ErrReserved, ipam.ErrInvalid, ipam.ErrStrictAffinity, ipam.ErrCannotStay, ipam.ErrCannotMove):
		return reasonRefused
	}
	return reasonInternal
}
