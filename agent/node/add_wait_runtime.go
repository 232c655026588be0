// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"maps"
	"os"
	"time"
)

// After a write in its CNI directory, a runtime reloads its networks, but only when all ADDs have ended. Until then it serves no
// DEL, and containerd 2 does not tell the kubelet its status. After 30 seconds of that the node is NotReady.

// watchReload returns a function that reports whether the runtime may be waiting for the ADDs to end. The directory shows that
// at once, also to an agent that cannot ask the runtime. The runtime's silence shows it if the write came just before this call,
// or went to another directory than the agent's.
func (s *backend) watchReload() (isPending func() bool) {
	before := listWriteTimes(s.confDir)
	return func() bool {
		return s.isRuntimeSilent() || !maps.EqualFunc(listWriteTimes(s.confDir), before, time.Time.Equal)
	}
}

// listWriteTimes returns the time of the last write to a directory and to each of its files. Like the runtime's watch, it sees
// nothing inside a subdirectory. It leaves out what it cannot read.
func listWriteTimes(dir string) map[string]time.Time {
	times := map[string]time.Time{}
	if info, err := os.Stat(dir); err == nil { // a temporary file leaves no other trace
		times["."] = info.ModTime()
	}
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && !e.IsDir() {
			times[e.Name()] = info.ModTime()
		}
	}
	return times
}
