// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/allod/allod/agent/ctl/store"
)

// QueryCommand is the hidden command of allod-agent whose subcommands answer Ask.
const QueryCommand = "query"

const (
	programPath = "/allod-agent" // in the image
	askTimeout  = 45 * time.Second
	maxAnswer   = 64 << 20 // bytes; a compromised node must not exhaust the operator's memory
)

// Ask runs "allod-agent query ARGS" in the agent's container and returns its standard output. It needs the
// permission to create pods/exec in the agent's namespace.
func (a Agent) Ask(ctx context.Context, c *store.Cluster, args ...string) ([]byte, error) {
	if !a.Running {
		return nil, fmt.Errorf("the agent on node %s is not running (%s); see: kubectl describe pod -n %s %s", a.Node, a.State, a.Namespace, a.Pod)
	}
	executor, err := a.newExecutor(c, append([]string{programPath, QueryCommand}, args...))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var stdout, stderr limitedBuffer
	// client-go would print an error for each stream of a cancelled question. It also returns every failure that matters.
	err = executor.StreamWithContext(klog.NewContext(ctx, klog.Logger{}), remotecommand.StreamOptions{Stdout: &stdout, Stderr: &stderr})
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		// The streams may still be writing, so the buffers must not be read.
		return nil, fmt.Errorf("the agent on node %s did not answer within %v; check that the API server can reach its kubelet", a.Node, askTimeout)
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err == nil && stdout.overflowed:
		return nil, fmt.Errorf("the answer of the agent on node %s is larger than %d MiB", a.Node, maxAnswer>>20)
	case err == nil:
		return stdout.kept.Bytes(), nil
	}
	return nil, a.explainFailure(err, strings.TrimSpace(stderr.kept.String()))
}

// explainFailure returns the error for an exec that failed with err after it had printed stderr.
func (a Agent) explainFailure(err error, stderr string) error {
	// The SPDY client keeps only the text of the API server's refusal.
	if refusal, found := strings.CutPrefix(err.Error(), "unable to upgrade connection: "); found && strings.Contains(refusal, " is forbidden: ") {
		err = &apierrors.StatusError{ErrStatus: metav1.Status{Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden, Message: refusal}}
	}
	switch {
	case apierrors.IsForbidden(err):
		return fmt.Errorf("you lack the permission to create pods/exec in namespace %s, which is needed to ask the agent on node %s: %w", a.Namespace, a.Node, err)
	case strings.Contains(stderr, "unknown command"):
		return fmt.Errorf("the agent on node %s is too old to answer this question (image %s); upgrade it", a.Node, a.Image)
	case stderr != "":
		return fmt.Errorf("the agent on node %s failed: %s", a.Node, stderr)
	}
	return fmt.Errorf("the agent on node %s cannot be reached through the API server; check the node's kubelet: %s", a.Node, requestURL.ReplaceAllString(err.Error(), ""))
}

// requestURL matches the method and the URL in the error of a request. The URL of an exec has the whole question.
var requestURL = regexp.MustCompile(`\w+ "(https?|wss?)://[^"]*": `)

// newExecutor prefers WebSocket and falls back to SPDY for older proxies, as kubectl does.
func (a Agent) newExecutor(c *store.Cluster, command []string) (remotecommand.Executor, error) {
	request := c.API.Core.RESTClient().Post().Namespace(a.Namespace).Resource("pods").Name(a.Pod).SubResource("exec").
		Param("container", a.Container).Param("stdout", "true").Param("stderr", "true")
	for _, word := range command {
		request.Param("command", word)
	}
	websocket, err := remotecommand.NewWebSocketExecutor(c.Config, http.MethodGet, request.URL().String())
	if err != nil {
		return nil, err
	}
	spdy, err := remotecommand.NewSPDYExecutor(c.Config, http.MethodPost, request.URL())
	if err != nil {
		return nil, err
	}
	return remotecommand.NewFallbackExecutor(websocket, spdy, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})
}

// limitedBuffer keeps at most maxAnswer bytes and discards the rest.
type limitedBuffer struct {
	kept       bytes.Buffer
	overflowed bool
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.overflowed || b.kept.Len()+len(p) > maxAnswer {
		b.overflowed = true
		return len(p), nil
	}
	return b.kept.Write(p)
}
