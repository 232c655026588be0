// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the Services of the world, and connects the LoadBalancer controller to them.

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const serviceClass = "allod"

var (
	serviceNames = []string{"api", "shop", "dns-tcp", "dns-udp"} // the last two share an address
	serviceCIDR  = netip.MustParsePrefix("10.3.0.0/29")
)

// putService stores a new version of a Service. The caller holds the mutex, as for the next methods.
func (w *world) putService(s plan.Service) {
	w.serial++
	s.Version = strconv.Itoa(w.serial)
	w.editObjects(func(o *objects) { o.services[s.Name] = &s })
}

func (w *world) createService(name string) {
	if w.objects.services[name] != nil {
		return
	}
	s := plan.Service{
		Namespace: namespace, Name: name, UID: fmt.Sprint("v", w.serial), Created: time.Now().Truncate(time.Second),
		LoadBalancer: true, Class: serviceClass, Families: []pool.Family{pool.V4}, Ports: []string{"TCP/53"},
	}
	if name == "dns-udp" {
		s.Ports = []string{"UDP/53"}
	}
	if slices.Index(serviceNames, name) >= 2 {
		s.Annotations = map[string]string{annotation.SharingKey: "dns"}
	}
	w.putService(s)
}

// writeServiceStatus applies and judges a write of the controller.
func (w *world) writeServiceStatus(status plan.Status) error {
	current := w.objects.services[status.Service.Name]
	if current == nil || current.Version != status.Service.Version {
		return datastore.ErrConflict
	}
	w.note("Service %s shows %v", current.Name, status.Addrs)
	w.judge.writes++
	for _, addr := range status.Addrs {
		for _, other := range w.listServicesWith(addr) {
			if other.Owner() != current.Owner() {
				w.fail(duplicate, addr.String(), "Service %s has got %s, which %s has", current.Name, addr, other.Name)
			}
		}
		if !serviceCIDR.Contains(addr) {
			w.fail(wrongIP, addr.String(), "Service %s has got %s", current.Name, addr)
		}
	}
	if len(current.Shown) > 0 && status.Moves() && w.judge.lastLoss.IsZero() {
		w.fail(releasedIP, current.Shown[0].String(), "Service %s has lost %v", current.Name, current.Shown)
	}
	next := *current
	next.Shown, next.Condition = status.Addrs, status.Condition
	w.putService(next)
	return nil
}

func (w *world) listServicesWith(addr netip.Addr) (list []*plan.Service) {
	for _, s := range w.objects.services {
		if slices.Contains(s.Shown, addr) {
			list = append(list, s)
		}
	}
	return list
}

// isShownByItsService reports whether the owner in a record shows its address.
func (w *world) isShownByItsService(addr netip.Addr, record block.Slot) bool {
	return slices.ContainsFunc(w.listServicesWith(addr), func(s *plan.Service) bool { return s.Owner() == record.Active })
}

// serviceFacts are the Services as one controller reads them.
type serviceFacts struct {
	p     *process
	known objects // what the controller has been told
}

func (f *serviceFacts) Services(ctx context.Context) ([]*plan.Service, error) {
	o, err := f.p.readLive(ctx)
	if err == nil {
		f.known = o
	}
	return slices.Collect(maps.Values(o.services)), err
}

func (f *serviceFacts) TakeChanges() plan.ServiceChanges {
	o, isCurrent := f.p.readView()
	changes := plan.ServiceChanges{Services: map[string]*plan.Service{}, IsIncomplete: !isCurrent}
	if o.revision <= f.known.revision {
		return changes
	}
	for name, s := range f.known.services {
		if o.services[name] != s {
			changes.Services[s.UID] = nil
		}
	}
	for name, s := range o.services {
		if f.known.services[name] != s {
			changes.Services[s.UID] = s
		}
	}
	f.known = o
	return changes
}

func (f *serviceFacts) ServicesIn(ctx context.Context, _, name string) (list []*plan.Service, _ error) {
	o, err := f.p.readLive(ctx)
	for _, s := range o.services {
		if name == "" || s.Name == name {
			list = append(list, s)
		}
	}
	return list, err
}

func (f *serviceFacts) WriteStatus(ctx context.Context, s plan.Status) error {
	return f.p.call(ctx, func() (err error) {
		f.p.w.locked(func() { err = f.p.w.writeServiceStatus(s) })
		return err
	})
}

func (*serviceFacts) NamespaceLabels(string) map[string]string             { return map[string]string{} }
func (*serviceFacts) Planned(plan.Plan)                                    {}
func (*serviceFacts) Failed()                                              {}
func (*serviceFacts) Event(context.Context, *plan.Service, plan.Condition) {}
