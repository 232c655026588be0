// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/test/fixture"
)

// If a test needs another process, the test binary executes itself: "child MODE DIR".
const childArg = "child"

func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == childArg {
		run := map[string]func(context.Context, string) error{"work-on": childWork, "full": childFull}[os.Args[2]]
		if err := run(context.Background(), os.Args[3]); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

func newQueue(dir string) (*Queue, *fixture.Log) {
	j := &fixture.Log{}
	return New(dir, "node-a", newLog(j)), j
}

func newLog(j *fixture.Log) *slog.Logger { return slog.New(slog.NewTextHandler(j, nil)) }

// request returns the DEL of the ith attachment.
func request(i int) agentapi.DelRequest {
	return agentapi.DelRequest{
		Attachment: agentapi.Attachment{Network: "k8s-pod-network", ContainerID: fmt.Sprintf("c%04d", i), IfName: "eth0"},
		Pod:        agentapi.Pod{Namespace: "shop", Name: fmt.Sprintf("web-%d", i), UID: fmt.Sprintf("uid-%d", i)},
	}
}

func put(t *testing.T, q *Queue, i int) {
	t.Helper()
	if err := q.Put(request(i), context.DeadlineExceeded); err != nil {
		t.Fatal(err)
	}
}

func stats(t *testing.T, q *Queue) Stats {
	t.Helper()
	s, err := q.Stats()
	if err != nil {
		t.Fatal(err)
	}
	s.Oldest = 0
	return s
}

func has(t *testing.T, q *Queue, i int) bool {
	t.Helper()
	there, err := q.Has(request(i).Attachment)
	if err != nil {
		t.Fatal(err)
	}
	return there
}
