// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream/wsstream"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/apiclient"
)

// who-has cancels its other questions as soon as one node has the answer.
func TestCancelledQuestionPrintsNothing(t *testing.T) {
	isPrinted := make(chan bool, 2)
	handlers := utilruntime.ErrorHandlers
	utilruntime.ErrorHandlers = []utilruntime.ErrorHandler{func(ctx context.Context, _ error, _ string, _ ...any) {
		isPrinted <- klog.FromContext(ctx).GetSink() != nil
	}}
	defer func() { utilruntime.ErrorHandlers = handlers }()

	ctx, cancel := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer cancel()
		conn := wsstream.NewConn(map[string]wsstream.ChannelProtocolConfig{
			"v5.channel.k8s.io": {Binary: true, Channels: slices.Repeat([]wsstream.ChannelType{wsstream.WriteChannel}, 4)},
		})
		_, channels, err := conn.Open(w, r)
		if err == nil { // No socket buffers this much, so the client is reading when the write returns.
			_, err = channels[1].Write(make([]byte, 32<<20))
		}
		if err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	cluster := &store.Cluster{Config: &rest.Config{Host: server.URL}}
	var err error
	if cluster.API.Core, err = apiclient.Core(cluster.Config); err != nil {
		t.Fatal(err)
	}

	agent := Agent{Running: true, Namespace: "kube-system", Pod: "agent"}
	if _, err := agent.Ask(ctx, cluster, "history"); !errors.Is(err, context.Canceled) || t.Failed() {
		t.Fatalf("got %v", err)
	}
	if stdout, stderr := <-isPrinted, <-isPrinted; stdout || stderr {
		t.Error("client-go prints that the streams have ended")
	}
}
