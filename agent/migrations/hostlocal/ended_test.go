// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"testing"
	"time"

	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam/block"
)

func TestARollbackWritesNoLeaseForAnEndedSandbox(t *testing.T) {
	deleted := func(s *scene) { s.Pods = nil }
	terminating := func(s *scene) { s.Pods[0].IsTerminating = true }
	finished := func(s *scene) { s.Pods[0].HasEnded = true }
	recreated := func(s *scene) { s.Pods[0].UID = "uid-of-the-next" }
	stopped := func(s *scene) { s.stopped("web") }
	unlisted := func(s *scene) { delete(s.Sandboxes, "web") }
	underCRIO := func(s *scene) { s.HasCRIO = true }
	leased := func(s *scene) { s.lease(2, "web", time.Hour) }
	restarted := func(s *scene) {
		s.Sandboxes["next"] = Sandbox{Ready: true, Namespace: "shop", Pod: "web", PodUID: "uid-web"}
	}
	withNewIP := func(s *scene) { s.holds(3, "next") }
	type changes []func(*scene)
	for name, tt := range map[string]struct {
		changes changes
		want    string
	}{
		"the pod is deleted":                {changes{stopped, deleted}, ""},
		"its record names no pod":           {changes{stopped, deleted, func(s *scene) { s.Held[0].Active.PodUID, s.Held[0].Active.Pod = "", "" }}, ""},
		"the pod has finished":              {changes{stopped, finished}, ""},
		"the pod is recreated":              {changes{stopped, recreated}, ""},
		"recreated, the sandbox is removed": {changes{unlisted, recreated}, ""},
		"terminating under CRI-O":           {changes{stopped, terminating, underCRIO}, ""},
		"the next sandbox has a new IP":     {changes{stopped, restarted, withNewIP}, "write:3:next"},

		"the sandbox of a deleted pod runs": {changes{deleted, underCRIO}, "write:2:web"},
		"it runs while the pod terminates":  {changes{terminating, underCRIO}, "write:2:web"},
		"host-local has had no DEL":         {changes{stopped, deleted, leased}, "write:2:web"},
		"containerd's DEL is still to come": {changes{stopped, terminating}, "write:2:web"},
		"the ADD may be under way":          {changes{unlisted, terminating, underCRIO}, "write:2:web"},
		"the pod lives":                     {changes{stopped, underCRIO}, "write:2:web"},
		"the next sandbox may have that IP": {changes{stopped, restarted, deleted}, "write:2:web"},
	} {
		t.Run(name, func(t *testing.T) {
			s := sceneIn(migrations.Moved).runs("web").holds(2, "web")
			for _, change := range tt.changes {
				change(s)
			}
			s.wants(t, tt.want)
		})
	}
	s := sceneIn(migrations.Moved).holdsFor(2, block.Workload, block.Owner{ContainerID: "no-pod"})
	s.Sandboxes["no-pod"] = Sandbox{} // nobody knows its pod
	s.wants(t, "write:2:no-pod")
}

func TestAnOutdatedRecordTakesNoLeaseFromARunningSandbox(t *testing.T) {
	outdated := func() *scene { return sceneIn(migrations.Moved).runs("old").holds(2, "old").stopped("old") }
	outdated().runs("web").lease(2, "web", time.Hour).wants(t, "write:2:web")
	deleted := outdated()
	deleted.Pods = nil
	deleted.runs("web", 2).wants(t, "write:2:web conflict:2 conflict:2") // it is not recorded, and it has two owners
}

// An agent that cannot reach the runtime records no container ID.
func TestARollbackFindsTheRunningSandboxOfARecord(t *testing.T) {
	s := sceneIn(migrations.Moved).runs("web").holdsFor(2, block.Workload, block.Owner{Namespace: "shop", Pod: "web", PodUID: "uid-web"})
	s.wants(t, "write:2:web")
	s.Pods = nil
	s.wants(t, "write:2:web")
}
