// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

const nodeBPath = "/api/v1/nodes/node-b"

var movingAddr = netip.MustParseAddr("10.0.0.5")

// move is a wiredNode on which the pod next is to get the address of the pod old on node-b, which is being deleted.
type move struct {
	*wiredNode
	old, next  *corev1.Pod
	holder     block.Owner
	mainPlugin string
	hangUp     context.CancelFunc   // ends the call of the ADD
	order      *agentapi.ProbeOrder // of the ADD that has ended last
}

func onMove(t *testing.T, test func(m *move)) {
	onWiredNode(t, func(n *wiredNode) {
		m := &move{wiredNode: n, old: newPod("old"), next: newPod("next"), holder: sandboxOwner("old")}
		m.old.Spec.NodeName, m.holder.Node, m.old.DeletionTimestamp = "node-b", "node-b", new(metav1.Now())
		m.next.Annotations[annotation.AddrsKey] = movingAddr.String()
		m.setNodeB(corev1.ConditionTrue)
		test(m)
	})
}

func (m *move) setNodeB(ready corev1.ConditionStatus) {
	m.api.set(nodeBPath, corev1.Node{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "node-b", UID: "node-b"},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}},
	})
}

// bookStatic records the address for the old pod, and starts the agent.
func (m *move) bookStatic() {
	m.book(movingAddr.String(), block.Workload, "net.old", m.holder)
	m.start()
}

// beginAdd sends the ADD of the next pod, and returns once that has ended or waits. The result says how long it has taken.
func (m *move) beginAdd() (result func() (time.Duration, error)) {
	if m.old != nil {
		m.putPod(m.old)
	}
	m.putPod(m.next)
	_, err := m.cache.Namespace(m.t.Context(), "shop") // the first call waits for a watch that this API server lacks
	m.must(err)
	r := addOf(string(m.next.UID), string(m.next.UID))
	r.Pod.Name, r.HostMask, r.Probe = m.next.Name, true, &agentapi.ProbeReport{}
	r.MainPlugin = m.mainPlugin
	var ctx context.Context
	ctx, m.hangUp = context.WithCancel(m.t.Context())
	var took time.Duration
	var reply agentapi.AddReply
	done, agent := make(chan error, 1), m.agent
	go func() {
		began := time.Now()
		var err error
		reply, err = agent.Add(ctx, r)
		took = time.Since(began)
		done <- err
	}()
	synctest.Wait()
	return func() (time.Duration, error) {
		err := <-done
		m.order = reply.Probe
		return took, err
	}
}

func (m *move) writeConfFile(name string) {
	path := filepath.Join(m.agent.confDir, name)
	m.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o600)))
}

// sendHoldersDel does what the agent of node-b does for the DEL of the old pod.
func (m *move) sendHoldersDel() {
	_, err := ipam.New(m.store, ipam.Options{}).Detach(m.t.Context(), ipam.DetachRequest{Attachment: m.holder.Attachment()})
	m.must(err)
}

// wantMoved fails unless the ADD has got the address soon after the time at.
func (m *move) wantMoved(result func() (time.Duration, error), at time.Duration) {
	m.t.Helper()
	took, err := result()
	if err != nil || m.record(movingAddr).Active.PodUID != "next" || took < at+linkRemovalTime || took > at+time.Second/2 {
		m.t.Errorf("got %v after %s, and the record is %+v", err, took, m.record(movingAddr))
	}
}

func TestAddWaitsForAnEndingHolder(t *testing.T) {
	for name, prepare := range map[string]func(*move){
		"it is being deleted": (*move).bookStatic,
		"it is gone":          func(m *move) { m.old = nil; m.bookStatic() },
		"it has finished": func(m *move) {
			m.old.DeletionTimestamp, m.old.Status.Phase = nil, corev1.PodSucceeded
			m.bookStatic()
		},
		"it is the last pod of a StatefulSet": func(m *move) {
			m.old, m.next, m.holder = nil, stickyPod("next"), with(stickyOwner("old"), func(o *block.Owner) { o.Node = "node-b" })
			m.book(movingAddr.String(), block.Sticky, m.holder.StickyHandle(), m.holder)
			m.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			onMove(t, func(m *move) {
				prepare(m)
				result := m.beginAdd()
				<-time.After(4 * time.Second)
				if got := m.record(movingAddr).Active; got != m.holder {
					t.Errorf("before the DEL the address has gone to %+v, which breaks INV-1", got)
				}
				m.sendHoldersDel()
				m.wantMoved(result, 4*time.Second)
				// These holders report no IP, so only a sticky record shows that a pod has just had it.
				if m.order.IsBrief != m.record(movingAddr).IsSticky() {
					t.Errorf("got the probe %+v", m.order)
				}
			})
		})
	}
}

func TestOnlyTheBridgePluginHasRemovedItsLinkAtTheRelease(t *testing.T) {
	for plugin, want := range map[string]time.Duration{"bridge": holderPollPause, "macvlan": holderPollPause + linkRemovalTime} {
		onMove(t, func(m *move) {
			m.mainPlugin = plugin
			m.bookStatic()
			result := m.beginAdd()
			m.sendHoldersDel()
			if took, err := result(); err != nil || took.Truncate(linkRemovalTime) != want {
				t.Errorf("%s: got %v after %s", plugin, err, took)
			}
		})
	}
}

// The limit is for all holders of an ADD together.
func TestSecondHolderGetsTheRestOfTheLimit(t *testing.T) {
	onMove(t, func(m *move) {
		second := with(sandboxOwner("second"), func(o *block.Owner) { o.Node = "node-b" })
		m.next.Annotations[annotation.AddrsKey] += ",10.0.0.6"
		m.book("10.0.0.6", block.Workload, "net.second", second)
		m.bookStatic()
		result := m.beginAdd()
		<-time.After(30 * time.Second)
		m.sendHoldersDel()
		if took, err := result(); !errors.Is(err, ipam.ErrAddressInUse) || took != 45*time.Second {
			t.Errorf("got %v after %s", err, took)
		}
	})
}

func TestWaitOutlastsTheRenewalOfAToken(t *testing.T) {
	onMove(t, func(m *move) {
		m.bookStatic()
		m.writeConfFile("10-allod.conflist")
		m.writeConfFile("allod.d/kubeconfig")
		result := m.beginAdd()
		m.writeConfFile("allod.d/token")
		<-time.After(time.Second)
		m.sendHoldersDel()
		m.wantMoved(result, time.Second)
	})
}

func TestSilentRuntimeEndsTheWait(t *testing.T) {
	onMove(t, func(m *move) {
		m.bookStatic()
		silentFrom := time.Now().Add(10 * time.Second)
		m.agent.isRuntimeSilent = func() bool { return time.Now().After(silentFrom) }
		if took, err := m.beginAdd()(); !errors.Is(err, ipam.ErrAddressInUse) || took < time.Second || took > 11*time.Second {
			t.Errorf("got %v after %s", err, took)
		}
	})
}

func TestWaitDoesNotHoldUpTheHoldersDel(t *testing.T) {
	onMove(t, func(m *move) {
		m.start()
		m.old.Spec.NodeName, m.old.Annotations = "node-a", m.next.Annotations
		m.runPod(m.old)
		result := m.beginAdd()
		<-time.After(time.Second)
		m.del("old", attachment("old"))
		m.wantMoved(result, time.Second)
	})
}

func TestAddDoesNotWaitInVain(t *testing.T) {
	for name, prepare := range map[string]func(*move){
		"the holder runs":           func(m *move) { m.old.DeletionTimestamp = nil },
		"its node is silent":        func(m *move) { m.setNodeB(corev1.ConditionUnknown) },
		"its node is gone":          func(m *move) { m.api.set(nodeBPath, nil) },
		"its pod cannot be read":    func(m *move) { m.api.set(podPath(m.old.Name), http.StatusForbidden); m.old = nil },
		"the record names no UID":   func(m *move) { m.holder.PodUID = "" },
		"the next pod is going too": func(m *move) { m.next.DeletionTimestamp = new(metav1.Now()) },
		"the address cools down": func(m *move) {
			_, err := m.store.Config.Create(m.t.Context(), datastore.DefaultConfig, datastore.Config{AutoAllocateBlocks: true, IPCooldown: time.Minute})
			m.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onMove(t, func(m *move) {
				prepare(m)
				m.bookStatic()
				if took, err := m.beginAdd()(); !errors.Is(err, ipam.ErrAddressInUse) || took >= holderPollPause {
					t.Errorf("got %v after %s", err, took)
				}
			})
		})
	}
}

func TestAddDoesNotWaitForAnAddressThatStaysWithItsOwner(t *testing.T) {
	onMove(t, func(m *move) {
		m.old, m.holder = nil, with(stickyOwner("old"), func(o *block.Owner) { o.Node = "node-b" })
		m.book(movingAddr.String(), block.Sticky, m.holder.StickyHandle(), m.holder)
		m.start()
		if took, err := m.beginAdd()(); !errors.Is(err, ipam.ErrAddressInUse) || took >= holderPollPause {
			t.Errorf("got %v after %s", err, took)
		}
	})
}

// The wait is cheap, holds up no other request, and does not count as a slow ADD.
func TestWaitForAHolderThatNeverEnds(t *testing.T) {
	onMove(t, func(m *move) {
		m.bookStatic()
		result := m.beginAdd()
		<-time.After(holderPollPause / 2)
		var calls atomic.Int32
		m.onCall(func(memstore.Op) error { calls.Add(1); return nil })
		<-time.After(4 * time.Second)
		if calls.Load() > 4*5 || m.agent.turns.mayBeInFlight(agentapi.Attachment{}) || isLocked(m.agent.lock) {
			t.Errorf("it has made %d calls in 4 seconds, or holds its turn or the host lock", calls.Load())
		}
		m.runPod(newPod("other"))
		if took, err := result(); !errors.Is(err, ipam.ErrAddressInUse) || took != 45*time.Second || m.record(movingAddr).Active != m.holder {
			t.Errorf("got %v after %s, and the record is %+v", err, took, m.record(movingAddr))
		}
		if seconds := m.sumAssignSeconds(); seconds > 1 {
			t.Errorf("the metric has %.0f seconds", seconds)
		}
	})
}

func TestWaitingAddsShareTheirReads(t *testing.T) {
	onMove(t, func(m *move) {
		holderOf := func(i int) block.Owner {
			return with(sandboxOwner(fmt.Sprint("old-", i)), func(o *block.Owner) { o.Node = "node-b" })
		}
		const waiters = 6
		for i := range waiters {
			m.book(fmt.Sprint("10.0.0.", 1+i), block.Workload, block.HandleID(fmt.Sprint("net.old-", i)), holderOf(i))
		}
		m.start()
		var results []func() (time.Duration, error)
		var hangUps []context.CancelFunc
		for i := range waiters {
			m.next = newPod(fmt.Sprint("next-", i))
			m.next.Annotations[annotation.AddrsKey] = fmt.Sprint("10.0.0.", 1+i)
			results, hangUps = append(results, m.beginAdd()), append(hangUps, m.hangUp)
			<-time.After(7 * time.Millisecond)
		}
		hangUps[0]() // The others do not depend on the ADD that has started the poll.
		var calls atomic.Int32
		m.onCall(func(memstore.Op) error { calls.Add(1); return nil })
		<-time.After(4 * time.Second)
		if calls.Load() > 4*5 {
			t.Errorf("%d calls in 4 seconds", calls.Load())
		}
		for i := range waiters {
			m.holder = holderOf(i)
			m.sendHoldersDel()
		}
		for i, result := range results {
			if took, err := result(); (err != nil) != (i == 0) || took > 4500*time.Millisecond {
				t.Errorf("ADD %d: %v after %s", i, err, took)
			}
		}
	})
}

// The ADD waits for one of its two addresses. They are probed briefly only if the holder reports both.
func TestProbeAfterAWait(t *testing.T) {
	for reported, isBrief := range map[string]bool{"10.0.0.5 10.0.0.6": true, "10.0.0.5 10.0.0.7": false, "10.0.0.6": false} {
		onMove(t, func(m *move) {
			m.next.Annotations[annotation.AddrsKey] += ",10.0.0.6"
			for ip := range strings.FieldsSeq(reported) {
				m.old.Status.PodIPs = append(m.old.Status.PodIPs, corev1.PodIP{IP: ip})
			}
			m.bookStatic()
			result := m.beginAdd()
			m.api.set(podPath(m.old.Name), nil)
			m.sendHoldersDel()
			if _, err := result(); err != nil || m.order.IsBrief != isBrief {
				t.Errorf("the holder reports %s: %+v, %v", reported, m.order, err)
			}
		})
	}
}

func (n *wiredNode) sumAssignSeconds() (sum float64) {
	families, err := n.registry.Gather()
	n.must(err)
	count := 0
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "ipam_assign_duration_seconds" {
				sum, count = sum+m.GetHistogram().GetSampleSum(), count+1
			}
		}
	}
	if count == 0 {
		n.t.Error("no ADD was measured")
	}
	return sum
}

// An ADD that nobody wants any more ends, and takes no address (INV-3).
func TestWhatEndsTheWait(t *testing.T) {
	for name, event := range map[string]func(*move){
		"its caller goes":          func(m *move) { m.hangUp() },
		"its pod is being deleted": func(m *move) { m.next.DeletionTimestamp = new(metav1.Now()); m.putPod(m.next) },
		"its pod is gone":          func(m *move) { writeEvent(m.api.podWatch, "DELETED", m.next) },
		"its sandbox gets a DEL":   func(m *move) { m.del("next", attachment("next")) },
		"the agent stops":          func(m *move) { m.stop() },
		"the store fails":          func(m *move) { m.onCall(failAll) },
		"a CNI file is written":    func(m *move) { m.writeConfFile("calico-kubeconfig") },
	} {
		t.Run(name, func(t *testing.T) {
			onMove(t, func(m *move) {
				m.runsAllParts = true
				m.bookStatic()
				result := m.beginAdd()
				<-time.After(time.Second + holderPollPause/2)
				event(m)
				if took, err := result(); err == nil || took > time.Second+holderPollPause {
					t.Errorf("got %v after %s", err, took)
				}
			})
		})
	}
}

// The DEL comes after the last look of the wait. Nothing would release an address that the ADD took afterwards (INV-3).
func TestDelAtTheEndOfTheWait(t *testing.T) {
	onMove(t, func(m *move) {
		m.bookStatic()
		result := m.beginAdd()
		m.sendHoldersDel()
		<-time.After(holderPollPause + linkRemovalTime/2)
		m.del("next", attachment("next"))
		if _, err := result(); err == nil || len(m.slots()) > 0 {
			t.Errorf("got %v, and the records are %v", err, m.slots())
		}
	})
}

// A runtime may send a DEL before the ADD of the same sandbox.
func TestEarlierDelDoesNotEndTheWait(t *testing.T) {
	onMove(t, func(m *move) {
		m.bookStatic()
		m.del("next", attachment("next"))
		result := m.beginAdd()
		<-time.After(time.Second)
		m.sendHoldersDel()
		m.wantMoved(result, time.Second)
	})
}

// ptp removes the holder's route only after the release, and would add no second one.
func TestWaitLastsUntilTheOldRouteHasGone(t *testing.T) {
	onMove(t, func(m *move) {
		m.routedTo = "veth0"
		m.bookStatic()
		result := m.beginAdd()
		m.sendHoldersDel()
		<-time.After(2 * time.Second)
		m.locked(func() { m.routedTo = "" })
		m.wantMoved(result, 2*time.Second)
	})
}

func TestWaitEndsIfARivalGetsTheAddress(t *testing.T) {
	onMove(t, func(m *move) {
		m.bookStatic()
		result := m.beginAdd()
		m.sendHoldersDel()
		rival := newPod("rival")
		rival.Annotations = m.next.Annotations
		m.runPod(rival)
		m.locked(func() { m.routedTo = "the rival's link" })
		if took, err := result(); !errors.Is(err, ipam.ErrAddressInUse) || took > time.Second {
			t.Errorf("got %v after %s", err, took)
		}
	})
}

// The holder has had its DEL, and its kubelet has yet to say so.
func TestAddWaitsForTheReportOfAnEndingHolder(t *testing.T) {
	for name, end := range map[string]func(*move){
		"the pod goes":     func(m *move) { m.api.set(podPath(m.old.Name), nil) },
		"the pod finishes": func(m *move) { m.old.Status.Phase = corev1.PodSucceeded; m.putPod(m.old) },
	} {
		t.Run(name, func(t *testing.T) {
			onMove(t, func(m *move) {
				m.old.Status.PodIPs = []corev1.PodIP{{IP: movingAddr.String()}}
				m.start()
				result := m.beginAdd()
				<-time.After(time.Second)
				end(m)
				m.wantMoved(result, time.Second)
			})
		})
	}
}
