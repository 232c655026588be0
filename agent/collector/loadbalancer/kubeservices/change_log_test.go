// SPDX-License-Identifier: Apache-2.0

package kubeservices

import (
	"maps"
	"testing"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/internal/kubewatch"
)

type event = kubewatch.Event[string, *plan.Service]

// A watch that is behind the list must not bring back an older Service, or remove a newer one.
func TestChangesFollowTheList(t *testing.T) {
	balancer, other := &plan.Service{LoadBalancer: true}, &plan.Service{}
	var l changeLog
	l.startAfter("100", map[string]bool{"listed": true, "a LoadBalancer again": true, "changed later": true, "deleted later": true})
	for _, e := range []event{
		{Key: "listed", After: balancer, ResourceVersion: "100"},
		{Key: "a LoadBalancer again", ResourceVersion: "99"},
		{Key: "deleted before", After: balancer, ResourceVersion: "99"},
		{Key: "of another type", After: other, ResourceVersion: "99"},
		{Key: "changed later", After: balancer, ResourceVersion: "1000"},
		{Key: "deleted later", After: balancer, ResourceVersion: "101"},
		{Key: "deleted later", ResourceVersion: "102"},
	} {
		l.addService(e)
	}
	want := map[string]*plan.Service{"deleted before": nil, "of another type": other, "changed later": balancer, "deleted later": nil}
	if got := l.take(); !maps.Equal(got.Services, want) || got.IsIncomplete {
		t.Errorf("got %+v, want %v", got, want)
	}
	for _, e := range []event{{IsList: true}, {Key: "without an order", ResourceVersion: "x"}} {
		l.addService(e)
		if !l.take().IsIncomplete {
			t.Errorf("the changes count as complete after %+v", e)
		}
	}
	if got := l.take(); len(got.Services) > 0 || got.IsIncomplete {
		t.Errorf("%+v is left", got)
	}
}
