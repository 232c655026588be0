// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/cni/agentapi"
)

// addIn returns the ADD of a sandbox of pod u1 whose namespace is mounted now.
func addIn(container string) agentapi.AddRequest {
	r := addOf(container, "u1")
	r.Netns = agentapi.Netns{Path: container, Inode: uint64(container[0]), MountedAt: time.Now().UnixNano()}
	return r
}

// Otherwise neither ADD would see the entry of the other, and both sandboxes would get an interface.
func TestNextSandboxWaitsForTheAddOfAForgottenOne(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.putPod(newPod("u1"))
		n.start()
		n.runPod(newPod("u0")) // claims the block
		old, replies := addIn("old"), make(chan agentapi.AddReply, 1)
		n.onceBeforeWrite(func() {
			go func() {
				reply, _ := n.agent.Add(n.t.Context(), addIn("next"))
				replies <- reply
			}()
			synctest.Wait()
		})
		_, err := n.agent.Add(n.t.Context(), old)
		n.must(err)
		if reply := <-replies; len(reply.OldLinks) != 1 || reply.OldLinks[0].Netns != old.Netns {
			t.Errorf("the next sandbox gets %+v", reply)
		}
	})
}

func TestForgottenSandboxKeepsItsAddressWhileItHasItsInterface(t *testing.T) {
	for name, end := range map[string]func(*wiredNode){
		"its namespace is unmounted": func(n *wiredNode) { n.locked(func() { n.mounted = agentapi.Netns{} }) },
		"the next ADD deletes the interface": func(n *wiredNode) {
			n.putPod(newPod("u2"))
			r := addIn("next")
			r.Pod = addOf("next", "u2").Pod
			reply, err := n.agent.Add(n.t.Context(), r)
			n.must(err)
			r.Removed = reply.OldLinks
			_, err = n.agent.Add(n.t.Context(), r)
			n.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				pod, old := newPod("u1"), addIn("old")
				n.runsAllParts, n.mounted = true, old.Netns
				n.setReady()
				n.putPod(pod)
				n.start()
				reply, err := n.agent.Add(n.t.Context(), old)
				n.must(err)
				addr := reply.Addresses[0].Addr
				pod.Status.Phase = corev1.PodFailed
				n.putPod(pod)
				<-time.After(10 * time.Minute)
				if stuck := n.sweeper.ListStuckPods(); n.record(addr).Active.ContainerID != "old" || len(stuck) != 1 {
					t.Fatalf("the record is %+v, and the stuck pods are %v", n.record(addr), stuck)
				}
				end(n)
				<-time.After(10 * time.Second)
				if stuck := n.sweeper.ListStuckPods(); n.record(addr).Active.ContainerID == "old" || len(stuck) != 0 {
					t.Errorf("the record is %+v, and the stuck pods are %v", n.record(addr), stuck)
				}
			})
		})
	}
}
