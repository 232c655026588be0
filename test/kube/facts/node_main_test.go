// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/test/fixture"
)

// observed has a Cache that runs until the test ends, and its log and calls.
type observed struct {
	*kube.Cache
	t     testing.TB
	calls string // path of the file with the calls
	log   *fixture.Log
}

// observe runs the Cache of the cluster's node.
func observe(c *cluster, cfg *rest.Config) *observed {
	c.t.Helper()
	o := &observed{t: c.t, calls: filepath.Join(c.t.TempDir(), "calls"), log: &fixture.Log{}}
	must(c.t, apiclient.LogCalls(cfg, o.calls))
	var err error
	o.Cache, err = kube.NewCache(cfg, c.node, slog.New(slog.NewTextHandler(o.log, nil)))
	must(c.t, err)
	keep(c.t, o.Run)
	return o
}

func (o *observed) synced() *observed {
	o.t.Helper()
	synced(o.t, o.WaitSynced)
	return o
}

// reads returns the reads of single objects so far, without those for watches.
func (o *observed) reads() []string {
	o.t.Helper()
	text, err := os.ReadFile(o.calls)
	must(o.t, err)
	var reads []string
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, "?") {
			reads = append(reads, strings.TrimSpace(line))
		}
	}
	return reads
}

// fromMemory waits until a question costs no call, and returns the number of reads before that.
func (o *observed) fromMemory(ask func()) int {
	o.t.Helper()
	var before int
	fixture.Await(o.t, "it is answered from memory", func() bool {
		before = len(o.reads())
		ask()
		return len(o.reads()) == before
	}, nil)
	return before
}

// is fails the test unless the answer for a pod has this UID and these pools.
func (o *observed) is(namespace, name, asked, uid, pools string) {
	o.t.Helper()
	m, err := o.Pod(o.t.Context(), namespace, name, asked)
	if err != nil || m.UID != uid || m.Annotations[poolsKey] != pools {
		o.t.Errorf("pod %s/%s with UID %s: %+v, %v; want UID %s and pools %q", namespace, name, asked, m, err, uid, pools)
	}
}
