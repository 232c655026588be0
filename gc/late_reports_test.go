// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"errors"
	"maps"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

type podTimes struct{ created, reported time.Time }

// schedule makes a pod known that reports nothing yet.
func (c *reportingCluster) schedule(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.times[name] = podTimes{created: time.Now()}
}

func (c *reportingCluster) NewlyReported(wanted func(created, reported time.Time) bool) (holders []Holder, current bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fault != nil {
		return nil, false
	}
	for name, h := range c.pods {
		if times := c.times[name]; wanted(times.created, times.reported) {
			holders = append(holders, h)
		}
	}
	return holders, true
}

// No agent runs, and the kubelet reports the address five minutes after the collector has compared (INV-1, INV-2).
func TestLateReportIsRecorded(t *testing.T) {
	const usual = 2*lateReportInterval + time.Second
	for name, tt := range map[string]struct {
		isInBackup, isWatchBroken bool
		takes                     time.Duration
	}{
		"the address is free":           {takes: usual},
		"the watch is broken meanwhile": {isWatchBroken: true, takes: usual},
		"the backup names an ended pod": {isInBackup: true, takes: usual + silentAfter},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReportingCluster(t)
				c.run("node-a", "stays")
				backup := c.mem.Snapshot()
				addr := c.run("node-a", "old")
				if tt.isInBackup {
					backup = c.mem.Snapshot()
				}
				c.end("old")
				c.run("node-a", "late", addr)
				c.del("late") // this release says nothing about its next sandbox
				c.run("node-a", "late", addr)
				c.forget("late") // its report is lost
				c.schedule("late")
				c.mem.Restore(backup)
				after(5 * time.Minute)
				c.report("node-a", "late", addr)
				if tt.isWatchBroken {
					c.setFault(errors.New("not now"))
					after(time.Minute)
					c.setFault(nil)
				}
				after(tt.takes)
				c.wantRecorded()
			})
		})
	}
}

// The backup was made between two sandboxes of a pod that has the same address again, and no agent runs (INV-1).
func TestRestoredReleaseDoesNotHideAReport(t *testing.T) {
	for name, tt := range map[string]struct{ ageOfBackup, takes time.Duration }{
		"the release is old":    {ageOfBackup: time.Hour, takes: time.Second},
		"the release is recent": {ageOfBackup: time.Second, takes: silentAfter + time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReportingCluster(t)
				c.run("node-a", "stays")
				addr := c.run("node-a", "web")
				c.del("web")
				backup := c.mem.Snapshot()
				c.run("node-a", "web", addr)
				after(tt.ageOfBackup)
				c.mem.Restore(backup)
				after(tt.takes)
				c.wantRecorded()
			})
		})
	}
}

// A rebuilt record is looked at once more. That must not undo its release, although the pod goes on reporting the address.
func TestReleaseOfARebuiltRecordStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.run("node-a", "stays")
		c.run("node-a", "web")
		deleteAll(c, c.store.Blocks)
		after(time.Second)
		c.wantRecorded()
		c.del("web")
		after(3 * silentAfter)
		c.forget("web")
		c.wantRecorded()
	})
}

// The comparison of a late report is no sign of a loss. Otherwise each pod of another CNI plugin would cause the next one.
func TestLateReportMakesNoOtherLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.schedule("old") // just after the comparison, as far as the clocks can tell
		after(time.Minute)
		c.schedule("young")
		before := c.comparisons.Load()
		for i, name := range []string{"old", "young"} {
			c.report("node-a", name, addrAt(i+1))
			after(time.Minute)
			if n := c.comparisons.Load() - before; n != 1 {
				t.Errorf("%d comparisons after the report of %s, want 1", n, name)
			}
		}
	})
}

func TestReleaseIsForgottenWhenOldOrAfterALossInItsRange(t *testing.T) {
	s, now := NewState(), time.Now()
	kept := podAddress{addrAt(1), "recent"}
	s.losses.released = map[podAddress]time.Time{kept: now, {addrAt(1), "old"}: now.Add(-releaseKeptFor - time.Second), {addrAt(8), "recent"}: now}
	s.losses.noteLoss(netip.PrefixFrom(addrAt(8), 29))
	s.noteLateReports(nil, now)
	want := map[podAddress]time.Time{kept: now}
	if !maps.Equal(s.losses.released, want) {
		t.Errorf("the releases are %v, want %v", s.losses.released, want)
	}
}

// The store may have been restored while a watch was broken.
func TestNewWatchForgetsTheReleasesOfBothFamilies(t *testing.T) {
	s := NewState()
	for _, addr := range []string{"10.0.0.1", "fd00::1"} {
		s.losses.released[podAddress{netip.MustParseAddr(addr), "web"}] = time.Now()
	}
	s.watchBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Synced})
	if len(s.losses.released) != 0 {
		t.Errorf("the releases are %v, want none", s.losses.released)
	}
}

// Other reports make the collector neither compare nor record, because a comparison can undo a release.
func TestOtherReportsAreNotCompared(t *testing.T) {
	for name, report := range map[string]func(*reportingCluster){
		"the pod is younger than the comparison": func(c *reportingCluster) {
			after(creationError)
			c.schedule("young")
			c.report("node-a", "young", netip.MustParseAddr("10.0.0.1"))
		},
		"the address is recorded, and is released later": func(c *reportingCluster) {
			c.run("node-a", "known")
			after(3 * lateReportInterval)
			c.del("known")
		},
		"the address is released at once": func(c *reportingCluster) {
			c.run("node-a", "known")
			c.del("known")
		},
		"the address is released before its report": func(c *reportingCluster) {
			addr := c.run("node-a", "known")
			c.end("known")
			after(time.Minute)
			c.report("node-a", "known", addr)
		},
		"the pod ends at once": func(c *reportingCluster) {
			c.report("node-a", "known", netip.MustParseAddr("10.0.0.1"))
			after(lateReportInterval - time.Second)
			c.forget("known")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReportingCluster(t)
				c.schedule("known")
				c.stop()
				c.startCollector()
				after(lateReportInterval / 2)
				before := c.comparisons.Load()
				report(c)
				after(time.Minute)
				if n := c.comparisons.Load() - before; n != 0 {
					t.Errorf("%d comparisons, want none", n)
				}
			})
		})
	}
}

// The first comparison of a collector has seen the earlier reports.
func TestReportBeforeTheStartIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.stop()
		c.schedule("other")
		c.report("node-a", "other", c.run("node-a", "owner"))
		after(time.Second)
		c.startCollector()
		after(lateReportInterval / 2)
		before := c.comparisons.Load()
		after(2 * lateReportInterval)
		if n := c.comparisons.Load() - before; n != 0 {
			t.Errorf("%d comparisons, want none", n)
		}
	})
}

// To note the other pods of the block too would take memory for every pod of the cluster. No report matches an owner without a UID.
func TestOnlyTheReleasedAddressIsNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.run("node-a", "stays")
		addr := c.run("node-a", "ends")
		_, err := ipam.New(c.store, ipam.Options{}).AutoAssign(t.Context(), ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: "node-a"}, Use: pool.UseWorkload, Type: block.Workload, Handle: "no-uid",
			Owner: block.Owner{Namespace: "shop", Pod: "no-uid"},
		})
		c.must(err)
		before := newBlockRecord(listAll(c, c.store.Blocks)[0])
		c.end("ends")
		l := NewState().losses
		l.noteReleases(before, listAll(c, c.store.Blocks)[0].Value, time.Now())
		want := map[podAddress]time.Time{{addr, "ends"}: time.Now()}
		if !maps.Equal(l.released, want) {
			t.Errorf("the releases are %v, want %v", l.released, want)
		}
	})
}
