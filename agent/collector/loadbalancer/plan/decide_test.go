// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const (
	aGets0 = "a: intent[0] new[0] a[0]"
	aGets1 = "a: intent[1] new[1] a[1]"
	aGets2 = "a: intent[2] new[2] a[2]"
)

// A new Service gets no IP that anybody else has or is about to get (INV-1).
func TestChoiceOfAFreeAddress(t *testing.T) {
	a := service("a")
	cases{
		"all are free":                  {[]given{a}, aGets0},
		"a pod has it":                  {[]given{a, pod(0)}, aGets1},
		"another class shows it":        {[]given{a, service("b", ofOtherClass, shows(0))}, aGets1},
		"it is an external IP":          {[]given{a, service("b", ofOtherClass, external(0))}, aGets1},
		"an intent lists it":            {[]given{a, intent("b", 0)}, aGets1 + "; b: intent[]"},
		"it is reserved":                {[]given{a, reserved("r", 0)}, aGets1},
		"an older Service has just won": {[]given{service("b"), a}, aGets1 + "; b: intent[0] new[0] b[0]"},
		"a younger Service asks for it": {[]given{a, service("b", asks(0))}, aGets1 + "; b: intent[0] new[0] b[0]"},
		"the last one cools down":       {[]given{a, released("b", 0, time.Second), pod(1), pod(2), pod(3)}, "a: a[]PoolExhausted"},
		"a longer cooldown is set":      {[]given{a, released("b", 0, 5*time.Minute), pod(1), pod(2), pod(3), longCooldown}, "a: a[]PoolExhausted"},
		"the last one has cooled down":  {[]given{a, released("b", 0, time.Hour), pod(1), pod(2), pod(3)}, aGets0},
		"the block is being deleted":    {[]given{a, closedBlock}, "a: a[]PoolExhausted"},
		"the other family has no pool":  {[]given{service("a", ofFamilies(pool.V4, pool.V6))}, "a: a[]NoPool"},
		"the Service is being deleted":  {[]given{service("a", deleting)}, "a: a[]Terminating"},
		"it is no LoadBalancer":         {[]given{service("a", func(s *Service) { s.LoadBalancer = false })}, ""},
	}.run(t)
}

// Only IPv4 has a pool.
func TestPreferDualStack(t *testing.T) {
	both, reversed := ofFamilies(pool.V4, pool.V6), ofFamilies(pool.V6, pool.V4)
	namesPool := func(s *Service) { s.Annotations[annotation.IPv6PoolsKey] = "missing" }
	cases{
		"it gets the family that has a pool": {[]given{service("a", both, prefersBoth)}, aGets0},
		"also if that is its second":         {[]given{service("a", reversed, prefersBoth)}, aGets0},
		"it names a pool of the other":       {[]given{service("a", both, prefersBoth, namesPool)}, "a: a[]NoPool"},
		"no family has a pool":               {[]given{service("a", ofFamilies(pool.V6), prefersBoth)}, "a: a[]NoPool"},
		"the pool is full":                   {[]given{service("a", both, prefersBoth), pod(0), pod(1), pod(2), pod(3)}, "a: a[]PoolExhausted"},
	}.run(t)
}

// The advice for a pool that must be named is a request that works.
func TestPendingServiceIsToldWhatToName(t *testing.T) {
	s := stateOf(service("a"))
	spec := &s.Pools[0].Spec
	spec.AssignmentMode, spec.AllowedUses = pool.Manual, []pool.Use{pool.UseWorkload}
	spec.Ranges = []pool.AddressRange{{Name: "services", Addresses: []pool.Interval{pool.Interval(spec.CIDR.String())}, AllowedUses: []pool.Use{pool.UseLoadBalancer}}}
	*spec = spec.WithDefaults()
	conditionsWritten(&s)
	_, name, _ := strings.Cut(s.Services[0].Condition.Message, annotation.IPv4PoolsKey+": ")
	advised := stateOf(service("a", fromPool(name)))
	advised.Pools = s.Pools
	if conditionsWritten(&advised); name == "" || advised.Services[0].Condition.Reason != Assigned {
		t.Errorf("%q leads to %+v", s.Services[0].Condition.Message, advised.Services[0].Condition)
	}
}

// To open the pods' pool to Services would stop all new pods.
func TestAdviceNamesOnlyPoolsForServices(t *testing.T) {
	for _, use := range []pool.Use{pool.UseWorkload, pool.UseLoadBalancer} {
		s := stateOf(service("a"))
		s.Pools[0].Name, s.Pools[0].Spec.AllowedUses, s.Pools[0].Spec.Disabled = "office", []pool.Use{use}, true
		conditionsWritten(&s)
		if _, todo := problem.CutAdvice(s.Services[0].Condition.Message); todo == "" || strings.Contains(todo, "office") != (use == pool.UseLoadBalancer) {
			t.Errorf("with a pool for %s: %q", use, s.Services[0].Condition.Message)
		}
	}
}

func TestRemarksAreOnlyTheNotes(t *testing.T) {
	const ignored = "metallb.io/address-pool"
	s := stateOf(service("a", shares), service("b", shares, func(s *Service) { s.Annotations[ignored] = "k" }))
	conditionsWritten(&s)
	if got := s.Services[0].Remarks(); got != "" {
		t.Errorf("a Service without notes has the remarks %q", got)
	}
	if got := s.Services[1].Remarks(); !strings.Contains(got, ignored) || strings.Contains(got, "checksum") {
		t.Errorf("got %q", got)
	}
}

func TestConditionAdvisesThePlugin(t *testing.T) {
	s := stateOf(service("a"))
	s.Pools[0].Generation++ // The advice for a pool that is not active yet names a command.
	conditionsWritten(&s)
	if got := s.Services[0].Condition.Message; !strings.Contains(got, "kubectl allod status") {
		t.Errorf("got %q", got)
	}
}

// The condition tells reserved IPs from used ones, because the remedies differ.
func TestFullPoolCountsItsReservedAddresses(t *testing.T) {
	s := stateOf(service("a"), reserved("r", 0), pod(1), pod(2), pod(3))
	conditionsWritten(&s)
	if got := s.Services[0].Condition.Message; !strings.Contains(got, "1 excluded") {
		t.Errorf("got %q", got)
	}
}

// inRanges gives the pool a range for each address.
func inRanges(addrs ...byte) given {
	return func(s *State) {
		for _, n := range addrs {
			s.Pools[0].Spec.Ranges = append(s.Pools[0].Spec.Ranges, pool.AddressRange{Addresses: []pool.Interval{pool.Interval(ip(n).String())}, AssignmentMode: pool.Automatic})
		}
	}
}

// A request for an IP displaces nobody (INV-1).
func TestRequestedAddress(t *testing.T) {
	const inUse = "a: a[]AddressInUse"
	a := service("a", asks(2))
	cases{
		"it is free":                    {[]given{a}, aGets2},
		"a pod has it":                  {[]given{a, pod(2)}, inUse},
		"its record cannot be read":     {[]given{a, unreadable(2)}, inUse},
		"a younger Service has it":      {[]given{a, service("b", shows(2)), recorded("b", 2)}, inUse},
		"a deleted Service has it":      {[]given{a, recorded("b", 2)}, inUse + "; b: intent[2]! release[2]"},
		"another class shows it":        {[]given{a, service("b", ofOtherClass, shows(2))}, inUse},
		"an older Service has just won": {[]given{service("b", asks(2)), a}, inUse + "; b: intent[2] new[2] b[2]"},
		"another intent lists it":       {[]given{a, intent("b", 2)}, inUse + "; b: intent[]"},
		"its own intent lists it":       {[]given{a, intent("a", 2)}, "a: new[2] a[2]"},
		"it cools down":                 {[]given{a, released("b", 2, time.Second)}, "a: a[]AddressCooling"},
		"a longer cooldown is set":      {[]given{a, released("b", 2, 5*time.Minute), longCooldown}, "a: a[]AddressCooling"},
		"it has just released it":       {[]given{a, released("a", 2, time.Second)}, aGets2},
		"a node has it":                 {[]given{a, reserved(pool.ClusterReservation, 2)}, inUse},
		"it is the gateway":             {[]given{a, func(s *State) { s.Pools[0].Spec.Gateway = pool.Gateway{Addr: ip(2)} }}, "a: a[]InvalidRequest"},
		"the block is being deleted":    {[]given{a, closedBlock}, "a: a[]NoPool"},
		"it is outside all ranges":      {[]given{a, inRanges(0, 1)}, "a: a[]NoPool"},
		"it is in the second range":     {[]given{a, inRanges(0, 2)}, aGets2},
		"outside, but recorded":         {[]given{service("a", asks(2), shows(2)), recorded("a", 2), inRanges(0, 1)}, ""},
		"outside, but shown":            {[]given{service("a", asks(2), shows(2)), inRanges(0, 1)}, "a: intent[2] adopt[2]"},
	}.run(t)
}

// After a crash or a restore a Service gets its former IP, unless somebody else has it by now (INV-1).
func TestFormerAddress(t *testing.T) {
	a := service("a")
	cases{
		"its intent lists it":          {[]given{a, intent("a", 2)}, "a: new[2] a[2]"},
		"a pod has it":                 {[]given{a, intent("a", 2), pod(2)}, aGets0},
		"it is reserved":               {[]given{a, intent("a", 2), reserved("r", 2)}, aGets0},
		"it is another's external IP":  {[]given{a, intent("a", 2), service("b", ofOtherClass, external(2))}, aGets0},
		"it is its own external IP":    {[]given{service("a", external(2)), intent("a", 2)}, "a: new[2] a[2]"},
		"its predecessor has it":       {[]given{a, recorded("old-a", 2)}, "a: intent[2] take[2] a[2]"},
		"its predecessor released it":  {[]given{a, released("old-a", 2, time.Second)}, "a: intent[2] adopt[2] a[2]"},
		"that cooldown has ended":      {[]given{a, released("old-a", 2, time.Hour)}, aGets2},
		"another class shows that IP":  {[]given{a, recorded("old-a", 2), service("b", ofOtherClass, shows(2))}, aGets0},
		"an older Service has won it":  {[]given{service("b", asks(2)), a, released("old-a", 2, time.Hour)}, aGets0 + "; b: intent[2] new[2] b[2]"},
		"it is allocated, but unshown": {[]given{a, recorded("a", 2)}, "a: take[2] a[2]"}, // the new sequence number stops a late release
		"only another class shows it":  {[]given{a, recorded("a", 2), service("b", ofOtherClass, shows(2))}, "a: intent[0 2] new[0] a[0]"},
	}.run(t)
}

// A Service keeps the IP in its status (INV-2), unless it belongs to somebody else (INV-1).
func TestShownAddress(t *testing.T) {
	a := service("a", shows(2))
	forPods := func(s *State) { s.Pools[0].Spec.AllowedUses = []pool.Use{pool.UseWorkload} }
	cases{
		"it is recorded":              {[]given{a, recorded("a", 2)}, ""},
		"its record is lost":          {[]given{a}, "a: intent[2] adopt[2]"},
		"its record cannot be read":   {[]given{a, unreadable(2)}, "a: intent[2]"},
		"a deleted Service had it":    {[]given{a, recorded("b", 2)}, "a: intent[2] take[2]"},
		"a pod has it":                {[]given{a, pod(2)}, aGets0},
		"a younger Service has it":    {[]given{a, service("b", shows(2)), recorded("b", 2)}, aGets0},
		"an older Service shows it":   {[]given{service("b", shows(2)), a}, aGets0 + "; b: intent[2] adopt[2]"},
		"it shows a free one as well": {[]given{service("a", shows(1, 2)), recorded("a", 2)}, "a: a[2]"},
		"its pool is for pods by now": {[]given{a, recorded("a", 2), forPods}, ""},
		"it is free in such a pool":   {[]given{a, forPods}, "a: a[2]NoPool"},
		"a pool for pods overlaps": {[]given{a, forPods, func(s *State) {
			s.Pools = append(s.Pools, pool.Pool{Name: "late", Spec: stateOf().Pools[0].Spec})
		}}, "a: a[2]NoPool"},
		"its request is invalid":        {[]given{service("a", shows(2), misspells), recorded("a", 2)}, "a: a[2]InvalidRequest"},
		"the same, and a pod has it":    {[]given{service("a", shows(2), misspells), pod(2)}, "a: a[]InvalidRequest"},
		"the same, and another has won": {[]given{service("b", shows(2)), service("a", shows(2), misspells)}, "a: a[]InvalidRequest; b: intent[2] adopt[2]"},
		"it asks for one that is taken": {[]given{service("a", shows(2), asks(1)), recorded("a", 2), pod(1)}, "a: a[2]AddressInUse"},
		"it names its pool":             {[]given{service("a", shows(2), fromPool("v4")), recorded("a", 2)}, ""},
		"it names a missing pool":       {[]given{service("a", shows(2), fromPool("v5")), recorded("a", 2)}, "a: a[2]NoPool"},
		"it asks for a second family":   {[]given{service("a", shows(2), ofFamilies(pool.V4, pool.V6)), recorded("a", 2)}, "a: a[2]NoPool"},
		"it drops the family":           {[]given{service("a", shows(2), ofFamilies(pool.V6)), recorded("a", 2)}, "a: a[]NoPool"},
		"it asks for a free one":        {[]given{service("a", shows(2), asks(1)), recorded("a", 2)}, "a: intent[1 2] new[1] a[1]"},
		"it drops the family, and a younger Service shows the IP too": {
			[]given{service("a", shows(2), ofFamilies(pool.V6)), service("b", shows(2))}, "a: a[]NoPool; b: intent[2] adopt[2]",
		},
		"another program wrote it": {
			[]given{service("a", shows(9), func(s *Service) { s.OtherWriter = "other" })}, "a: intent[0] new[0] a[9]StatusConflict",
		},
	}.run(t)
}

// An IP is released when no Service shows or needs it (INV-3), and only then (INV-2).
func TestReleases(t *testing.T) {
	withdraw := func(s *State) { s.Withdraw = true }
	cases{
		"the Service is deleted":    {[]given{recorded("a", 1, 2)}, "a: intent[1 2]! release[1] release[2]"},
		"its intent is lost":        {[]given{allocated(2, block.LoadBalancer, handleOf("a"), owners["a"])}, "a: intent[2]! release[2]"},
		"only its intent is left":   {[]given{intent("a", 2)}, "a: intent[]"},
		"its intent is empty":       {[]given{intent("a")}, "a: intent[]"},
		"it has dropped the family": {[]given{service("a", ofFamilies(pool.V6)), recorded("a", 2)}, "a: intent[2]! a[]NoPool release[2]"},
		"its class is not served":   {[]given{service("a", ofOtherClass, shows(2)), recorded("a", 2)}, ""},
		"it is needed again": {
			[]given{service("a", shows(2)), recorded("a", 2), func(s *State) { s.Intents[0].Value.Releasing = true }}, "a: intent[2]",
		},
		"a user of the library has it": {[]given{allocated(2, block.LoadBalancer, "mine", owners["a"])}, ""},
		"the record names no Service":  {[]given{allocated(2, block.LoadBalancer, handleOf("a"), block.Owner{})}, ""},
		"the intent is a VM's": {
			[]given{func(s *State) {
				s.Intents = []Intent{{Key: "net.vm", Rev: "1", Value: datastore.Handle{Addrs: ips(2)}}}
			}}, "",
		},
		"a withdrawal empties the status first": {[]given{service("a", shows(2, 9)), recorded("a", 2), withdraw}, "a: a[9]"},
		"and then releases":                     {[]given{service("a", shows(9)), recorded("a", 2), withdraw}, "a: intent[2]! release[2]"},

		// Another leader's write of a status with the released IP may still be on its way.
		"the status is written anyway": {[]given{service("a", shows(1)), recorded("a", 1, 2)}, "a: release[2]"},
		"the status is fenced":         {[]given{service("a", shows(1)), recorded("a", 1, 2), conditionsWritten}, "a: fence-a[1] release[2]"},
		"each member is fenced": {
			[]given{service("a", shares, shows(1)), service("b", shares, shows(1)), recorded("k", 1, 2), conditionsWritten}, "k: fence-a[1] fence-b[1] release[2]",
		},
		"a Service that has joined a group is fenced": {
			[]given{service("a", shares, shows(1)), recorded("k", 1), conditionsWritten, recorded("a", 2)}, "a: intent[2]! fence-a[1] release[2]",
		},
		"a status without a condition cannot be fenced": {[]given{service("a", shares, shows(1)), recorded("k", 1), recorded("a", 2)}, ""},
	}.run(t)
}

// Two Services have one IP only as members of one group whose traffic can be told apart (INV-1).
func TestSharedAddress(t *testing.T) {
	const refused = "b: b[]SharingConflict"
	group, a := recorded("k", 2), service("a", shares, shows(2))
	localA := func(selector string) given { return service("a", shares, shows(2), local(selector)) }
	cases{
		"a new group":            {[]given{service("a", shares), service("b", shares)}, "k: intent[0] new[0] a[0] b[0]"},
		"a new member":           {[]given{group, a, service("b", shares)}, "k: b[2]"},
		"a new key":              {[]given{recorded("a", 2), a}, "k: intent[2] take[2]"},
		"the same port":          {[]given{group, service("b", shares, onPort80), service("a", shares, shows(2), onPort80)}, refused},
		"another traffic policy": {[]given{group, a, service("b", shares, local("app"))}, refused},
		"the other way round":    {[]given{group, localA("app"), service("b", shares)}, refused},
		"another selector":       {[]given{group, localA("app"), service("b", shares, local("db"))}, refused},
		"no selector":            {[]given{group, localA(""), service("b", shares, local(""))}, refused},
		"the same selector":      {[]given{group, localA("app"), service("b", shares, local("app"))}, "k: b[2]"},
		"another request":        {[]given{group, a, service("b", shares, asks(1))}, refused},
		"another namespace": {
			[]given{group, a, service("b", shares, func(s *Service) { s.Namespace = "bank" })}, "other: intent[0] new[0] b[0]",
		},
		"an older newcomer has an IP": {
			[]given{group, recorded("b", 1), service("b", shares, shows(1)), a}, "k: b[2]",
		},
		"a member takes the port of a younger one": {[]given{
			group, service("b", shares, shows(2)), service("a", shares, shows(2), onPort80), conditionsWritten, func(s *State) { onPort80(s.Services[0]) },
		}, refused},
		"a member asks for another IP": {[]given{group, a, service("b", shares, shows(2), asks(1))}, "k: intent[1 2] new[1] a[1] b[1]"},
		"a member with a mistake objects": {
			[]given{group, service("b", shares, shows(2), asks(1)), service("a", misspells, shows(2))}, "k: b[2]SharingConflict a[2]InvalidRequest",
		},
		"a member that is being deleted objects": {
			[]given{group, service("a", shares, shows(2), deleting), service("b", shares, shows(2), asks(1))}, "k: a[2]Terminating b[2]SharingConflict",
		},
		"a member misspells the key": {[]given{group, a, service("b", misspells, shows(2))}, "k: b[2]InvalidRequest"},
		"a member leaves":            {[]given{group, service("b", shows(2)), a}, "b: intent[0] new[0] b[0]"},
		"a member leaves, and another comes": {
			[]given{group, a, service("b", shows(2)), service("c", shares)}, "b: intent[0] new[0] b[0]; k: c[]AddressInUse",
		},
		"the waiting newcomer shows an IP of another Service": {
			[]given{group, a, service("b", shows(2, 1)), recorded("b", 1), service("c", shares, shows(1, 9))}, "b: b[1]; k: c[9]AddressInUse",
		},
		"a waiting member loses another owner's IP": {
			[]given{group, a, pod(1), service("b", shares, shows(1, 2), func(s *Service) { s.Annotations[annotation.AddrsKey] = "mistake" })}, "k: b[2]InvalidRequest",
		},
	}.run(t)
}

// A misspelt key keeps a Service only in a group of its own namespace that this controller has recorded (INV-1).
func TestOwnerAt(t *testing.T) {
	ofGroup := block.Slot{State: block.Allocated, Type: block.LoadBalancer, Handle: handleOf("k"), Active: owners["k"]}
	elsewhere, ofLibrary, ofService := ofGroup, ofGroup, ofGroup
	elsewhere.Active.Namespace, ofLibrary.Handle, ofService.Active = "bank", "mine", owners["b"]
	s := stateOf(service("a", misspells), service("a", misspells, func(s *Service) { s.Annotations[annotation.SharingKey] = "next" })).Services
	for slot, want := range map[block.Slot]string{ofGroup: "k", elsewhere: "a", ofLibrary: "a", ofService: "a"} {
		if got := s[0].OwnerAt(slot); got != owners[want] {
			t.Errorf("%+v: the owner is %+v, want %s", slot, got, want)
		}
	}
	if got := s[1].OwnerAt(ofGroup); got.SharingKey != "next" {
		t.Errorf("with a valid key the owner is %+v", got)
	}
}

// Keeps decides whether a Service that a plan has not seen stops a release (INV-2).
func TestKeeps(t *testing.T) {
	for name, tt := range map[string]struct {
		edit func(*Service)
		want bool
	}{
		"it shows the IP":       {shows(2), true},
		"it is a member":        {shares, true},
		"it shows another IP":   {shows(1), false},
		"it is no LoadBalancer": {func(s *Service) { shares(s); s.LoadBalancer = false }, false},
	} {
		if got := stateOf(service("a", tt.edit)).Services[0].Keeps(ip(2), owners["k"]); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// No write has a precondition on the slots of these IPs, so the controller has to read them.
func TestMovedWithoutBooking(t *testing.T) {
	step := Step{
		Bookings: []ipam.Booking{{Addr: ip(0)}},
		Statuses: []Status{{Service: &Service{Shown: ips(2)}, Addrs: ips(0, 1)}, {Service: &Service{Shown: ips(3)}, Addrs: ips(3)}},
	}
	if got := step.MovedWithoutBooking(); !slices.Equal(got, ips(1, 2)) {
		t.Errorf("got %v", got)
	}
}
