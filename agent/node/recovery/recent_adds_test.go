// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/block"
)

func noPods() []kube.PodState { return nil }

func TestRecentAdds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var adds recentAdds
		adds.add("old", "u1", noPods)
		<-time.After(startTimeout)
		adds.add("new", "u1", noPods)
		if !adds.mayBeStarting("old") || adds.mayBeStarting("unknown") {
			t.Error("only a sandbox with an ADD may be starting")
		}
		if !adds.isLater("new", "old") || !adds.isLater("old", "unknown") || adds.isLater("old", "new") || adds.isLater("unknown", "other") {
			t.Error("the order of the sandboxes is wrong")
		}
		<-time.After(time.Second)
		if adds.mayBeStarting("old") {
			t.Error("a sandbox may be starting for ever")
		}
		if adds.add("next", "u1", noPods); len(adds.began) != 2 {
			t.Errorf("it remembers %v", adds.began)
		}
	})
}

func TestNewestSandboxIsRememberedWhileItsPodExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var adds recentAdds
		listPods := func() []kube.PodState { return []kube.PodState{{Meta: kube.Meta{UID: "u1"}}} }
		adds.add("earlier", "u1", listPods)
		adds.add("newest", "u1", listPods)
		adds.add("deleted", "u2", listPods)
		<-time.After(time.Hour)
		adds.add("starting", "u3", listPods)
		for o, want := range map[block.Owner]bool{
			{PodUID: "u1", ContainerID: "newest"}:   true,
			{PodUID: "u3", ContainerID: "starting"}: true,
			{PodUID: "u1", ContainerID: "earlier"}:  false,
			{PodUID: "u2", ContainerID: "deleted"}:  false,
			{PodUID: "u4"}:                          false,
		} {
			if got := adds.isNewest(o); got != want {
				t.Errorf("%+v: got %t", o, got)
			}
		}
	})
}
