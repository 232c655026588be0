// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

func genCIDR(t *rapid.T, label string) netip.Prefix {
	if rapid.Bool().Draw(t, label+" is v4") {
		b := rapid.SliceOfN(rapid.Byte(), 4, 4).Draw(t, label)
		return netip.PrefixFrom(netip.AddrFrom4([4]byte(b)), rapid.IntRange(24, 32).Draw(t, label+" bits")).Masked()
	}
	b := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 0, 0, 1, 0x10, 0xfd}), 16, 16).Draw(t, label)
	b[0] = 0xfd
	return netip.PrefixFrom(netip.AddrFrom16([16]byte(b)), rapid.IntRange(120, 128).Draw(t, label+" bits")).Masked()
}

func genNodeName() *rapid.Generator[string] {
	return rapid.OneOf(rapid.StringMatching(`[a-cA-C.\-]{1,4}`), rapid.StringN(1, 300, -1))
}

// jsonFields returns the JSON names of the fields of a struct, in their order.
func jsonFields(typ reflect.Type) []string {
	var names []string
	for i := range typ.NumField() {
		if name, _, _ := strings.Cut(typ.Field(i).Tag.Get("json"), ","); name != "-" {
			names = append(names, name)
		}
	}
	return names
}

// A field that only one of the two forms has would be lost by an embedded store.
func TestRecordsHaveEveryField(t *testing.T) {
	for _, pair := range [][2]any{
		{metav1.ObjectMeta{}, record.Meta{}},
		{metav1.Condition{}, record.Condition{}},
		{IPPool{}, record.Pool{}},
		{IPPoolSpec{}, record.PoolSpec{}},
		{IPPoolStatus{}, record.PoolStatus{}},
		{IPReservationSpec{}, record.ReservationSpec{}},
		{IPAMConfigurationSpec{}, record.ConfigSpec{}},
		{BlockAffinitySpec{}, record.AffinitySpec{}},
		{IPAMHandleSpec{}, record.HandleSpec{}},
	} {
		if d := diff(jsonFields(reflect.TypeOf(pair[0])), jsonFields(reflect.TypeOf(pair[1]))); d != "" {
			t.Errorf("%T and %T:\n%s", pair[0], pair[1], d)
		}
	}
}

// An embedded store holds exactly the text of these types.
func TestRecordsAreTheSameText(t *testing.T) {
	created := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	p := pool.Pool{
		Name: "lan", UID: "u", Generation: 3, Created: created, Succeeds: "older", FormerNames: []string{"old"},
		Spec:   pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{First: true}, NodeSelector: "zone=a", NATOutgoing: true}.WithDefaults(),
		Status: pool.Status{Finalizer: true, Allocatable: true, Reason: "Ready", Message: "<&>", ObservedGeneration: 3},
	}
	key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.MustParsePrefix("10.0.0.0/26")}
	claim := datastore.Affinity{State: datastore.Confirmed, Pool: "lan", BlockSeq: 7, PendingSince: created}
	handle := datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.5")}, Releasing: true}
	reservation := pool.Reservation{Name: "r", CIDRs: []netip.Prefix{key.CIDR}}
	b, err := block.New(key.CIDR, key.Owner, 7, created)
	if err != nil {
		t.Fatal(err)
	}
	b = b.Relabel("lan", nil)
	for _, pair := range [][2]any{
		{FromPool(p), record.FromPool(p)},
		{FromPool(pool.Pool{}), record.FromPool(pool.Pool{})},
		{FromBlock(b), record.FromBlock(b)},
		{FromAffinity(key, claim), record.FromAffinity(key, claim)},
		{FromHandle("h", handle), record.FromHandle("h", handle)},
		{FromReservation(reservation), record.FromReservation(reservation)},
		{FromConfig(datastore.ConfigDefaults()), record.FromConfig(datastore.ConfigDefaults())},
	} {
		want, err := json.Marshal(pair[0])
		if err != nil {
			t.Fatal(err)
		}
		got, err := json.Marshal(pair[1])
		if err != nil || string(got) != string(want) {
			t.Errorf("%T: %v\n%s\nwant\n%s", pair[1], err, got, want)
		}
	}
}

// An embedded store keeps the metadata that only other programs use.
func TestForeignMetadata(t *testing.T) {
	grace := int64(30)
	deleted := metav1.NewTime(time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC))
	want, err := json.Marshal(metav1.ObjectMeta{
		Name: "n", GenerateName: "g", Namespace: "ns", UID: "u", ResourceVersion: "5", Generation: 2,
		CreationTimestamp: deleted, DeletionTimestamp: &deleted, DeletionGracePeriodSeconds: &grace,
		Labels: map[string]string{"a": "b"}, Annotations: map[string]string{"c": "d"}, Finalizers: []string{"f"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: "n", UID: "x"}},
		ManagedFields:   []metav1.ManagedFieldsEntry{{Manager: "kubectl", Time: &deleted, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{}}`)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	var m record.Meta
	if err := json.Unmarshal(want, &m); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(m); err != nil || string(got) != string(want) {
		t.Errorf("%v\n%s\nwant\n%s", err, got, want)
	}
}
