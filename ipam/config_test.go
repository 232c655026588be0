// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func strict(c datastore.Config) datastore.Config { c.StrictAffinity = true; return c }

// What a rival stores in between stays, and is what is told as the state before.
func TestChangeConfigAgainstARival(t *testing.T) {
	for name, first := range map[string]bool{"none stored": false, "stored": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if first {
				w.config(func(c *datastore.Config) { c.MaxBlocksPerHost = 3 })
			}
			c, f := w.process("operator")
			f.Hook(once(func(op memstore.Op) bool {
				return op.Write > 0 || op.Verb == memstore.Create || op.Verb == memstore.Update
			},
				func(context.Context, memstore.Op) { w.config(func(c *datastore.Config) { c.IPCooldown = time.Minute }) }))
			before, after, err := c.ChangeConfig(t.Context(), strict)
			if err != nil || before.StrictAffinity || before.IPCooldown != time.Minute || after != strict(before) {
				t.Errorf("from %+v to %+v, %v", before, after, err)
			}
			if now, err := w.c.Config(t.Context()); err != nil || now != after {
				t.Errorf("%+v is stored, %v", now, err)
			}
		})
	}
}

// A lost reply does not make the change look as if it had been there.
func TestFaultChangeConfigTellsWhatItChanged(t *testing.T) {
	for _, fault := range memstore.WriteFaults() {
		for name, first := range map[string]bool{"none stored": false, "stored": true} {
			w := newWorld(t)
			if first {
				w.config(func(c *datastore.Config) { c.MaxBlocksPerHost = 3 })
			}
			c, f := w.process("operator")
			f.Plan(1, fault)
			before, after, err := c.ChangeConfig(t.Context(), strict)
			if fault != memstore.Crash && fault != memstore.CrashBefore && (err != nil || before.StrictAffinity || !after.StrictAffinity) {
				t.Errorf("%v, %s: from %+v to %+v, %v", fault, name, before, after, err)
			}
		}
	}
}

func TestChangeConfigRefuses(t *testing.T) {
	w := newWorld(t)
	c, f := w.process("operator")
	_, _, err := c.ChangeConfig(t.Context(), func(c datastore.Config) datastore.Config { c.AutoAllocateBlocks = false; return c })
	if !errors.Is(err, ErrInvalid) || f.Writes() != 0 {
		t.Errorf("%v, %d writes", err, f.Writes())
	}
	if before, after, err := c.ChangeConfig(t.Context(), func(c datastore.Config) datastore.Config { return c }); err != nil || before != after || f.Writes() != 0 {
		t.Errorf("nothing to change: %v, %d writes", err, f.Writes())
	}
}

// storesConfig puts a configuration into the store past every rule, as an older CRD, a restored
// backup or a CRD without rules lets it in.
func (w *world) storesConfig(spec string) {
	w.t.Helper()
	err := w.mem.Update(w.t.Context(), func(tx kv.Tx) error {
		return tx.Put(kv.Config, datastore.DefaultConfig,
			[]byte(`{"metadata":{"name":"default","uid":"u-`+fmt.Sprint(tx.Rev())+`","resourceVersion":"`+fmt.Sprint(tx.Rev()+1)+`"},"spec":`+spec+`}`))
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

// A stored configuration that breaks a rule keeps addresses from being given out, and names
// the field. What gives back, looks, or records what is in use goes on, and gives nothing up
// that a correct configuration may keep.
func TestWrongConfiguration(t *testing.T) {
	for spec, fault := range map[string]string{
		`{"autoAllocateBlocks":false}`:              "spec.autoAllocateBlocks: false needs spec.strictAffinity true",
		`{"leakGracePeriod":"soon"}`:                `spec.leakGracePeriod: "soon" is no duration such as 15m`,
		`{"leakGracePeriod":"-5m"}`:                 "spec.leakGracePeriod: -5m0s is negative",
		`{"nodeNetwork":true}`:                      "spec.nodeNetwork: true is not a string",
		`{"vxlanVNI":-1}`:                           "spec.vxlanVNI: -1 is outside 1 to 16777215",
		`{"vxlanPort":"4789"}`:                      `spec.vxlanPort: "4789" is not a number`,
		`{"wireguard":true}`:                        "spec.wireguard: true is not a string",
		`{"wireguardPort":"1"}`:                     `spec.wireguardPort: "1" is not a number`,
		`{"natExcept":"10.0.0.0/8"}`:                `spec.natExcept: "10.0.0.0/8" is not a list of CIDRs`,
		`{"leakGracePeriod":5}`:                     "spec.leakGracePeriod: 5 is not a string",
		`{"ipCooldownSeconds":-5}`:                  "spec.ipCooldownSeconds: -5s is outside 0 to 1200 seconds",
		`{"ipCooldownSeconds":99999999999999}`:      "spec.ipCooldownSeconds: 99999999999999 is outside 0 to 1200",
		`{"maxBlocksPerHost":-1}`:                   "spec.maxBlocksPerHost: -1 is negative",
		`{"maxBlocksPerHost":99999999999999999999}`: "spec.maxBlocksPerHost: 99999999999999999999 is not a number of blocks",
		`{"strictAffinity":"yes"}`:                  `spec.strictAffinity: "yes" is neither true nor false`,
		`{"kubeVirtVMAddressPersistence":"maybe","ipCooldownSeconds":30}`: `spec.kubeVirtVMAddressPersistence: "maybe" is neither Enabled nor Disabled`,
	} {
		t.Run(spec, func(t *testing.T) {
			w := newWorld(t)
			w.pool("v4", "10.0.0.0/24", size(28))
			web := pod("node-a", "u0", "c0")
			had := w.mustAttach(web, 1, 0)[0]
			w.storesConfig(spec)
			memory := w.watching("node-a").Client
			for name, c := range map[string]*Client{"direct": w.c, "memory": memory} {
				for what, err := range map[string]error{
					"Attach":      errorOf(c.Attach(t.Context(), request(pod("node-a", "u1", "c1"), 1, 0))),
					"AutoAssign":  errorOf(c.AutoAssign(t.Context(), auto("node-a", "lb", 1, 0))),
					"AssignIP":    errorOf(c.AssignIP(t.Context(), AssignIPRequest{AutoAssignRequest: auto("node-a", "lb", 0, 0), Addr: had.Next()})),
					"EnsureBlock": errorOf(c.EnsureBlock(t.Context(), EnsureBlockRequest{Host: pool.Node{Name: "node-a"}, V4: true, Use: pool.UseWorkload})),
				} {
					if !errors.Is(err, ErrConfiguration) || !strings.Contains(err.Error(), fault) {
						t.Errorf("%s, %s: %v; want %s", name, what, err, fault)
					}
				}
				if err := c.Ready(t.Context(), auto("node-a", "", 1, 0)); err != nil {
					t.Errorf("%s: STATUS: %v", name, err)
				}
				if got, err := c.AttachmentIPs(t.Context(), web.Attachment(), "node-a"); err != nil || len(got) != 1 {
					t.Errorf("%s: CHECK: %v, %v", name, got, err)
				}
			}
			if _, err := w.c.AssignIP(t.Context(), AssignIPRequest{AutoAssignRequest: auto("node-a", "used", 0, 0), Addr: had.Next(), InUse: true}); err != nil {
				t.Errorf("an address in use is not recorded: %v", err)
			}
			if err := w.detach(memory, web); err != nil {
				t.Errorf("DEL: %v", err)
			}
			cfg, err := w.c.Config(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			w.pass(29 * time.Second)
			if got, err := w.c.CollectBlocks(t.Context(), nil, 0); err != nil || got.Freed != 0 && cfg.IPCooldown > 0 {
				t.Errorf("collected %+v, %v", got, err)
			}
			if err := w.c.SetConfig(t.Context(), datastore.ConfigDefaults()); err != nil {
				t.Fatal(err)
			}
			if _, err := w.attach(memory, request(web, 1, 0)); err != nil { // memory may not have heard yet
				t.Errorf("once it is corrected: %v", err)
			}
		})
	}
}

func errorOf[T any](_ T, err error) error { return err }

// A change corrects the field that it sets, and no other.
func TestChangeConfigCorrects(t *testing.T) {
	w := newWorld(t)
	w.storesConfig(`{"leakGracePeriod":"soon","ipCooldownSeconds":1201,"maxBlocksPerHost":3}`)
	grace := func(c datastore.Config) datastore.Config {
		c.LeakGracePeriod, c.Faults.LeakGracePeriod = time.Hour, ""
		return c
	}
	_, _, err := w.c.ChangeConfig(t.Context(), grace)
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "spec.ipCooldownSeconds: 20m1s is outside 0 to 1200 seconds") {
		t.Errorf("half corrected: %v", err)
	}
	_, after, err := w.c.ChangeConfig(t.Context(), func(c datastore.Config) datastore.Config {
		c = grace(c)
		c.IPCooldown, c.Faults.IPCooldown = 0, ""
		return c
	})
	want := datastore.ConfigDefaults()
	want.LeakGracePeriod, want.MaxBlocksPerHost = time.Hour, 3
	if err != nil || after != want {
		t.Errorf("corrected to %+v, %v", after, err)
	}
}
