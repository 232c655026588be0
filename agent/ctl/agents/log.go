// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"context"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
)

const (
	logTimeout = 3 * time.Second // The node of an agent in trouble may not answer.
	logLines   = 2000
	logBytes   = 2 << 20
)

// ReadLog returns the end of the agent's log. It needs the permission to get pods/log in the agent's namespace.
func (a Agent) ReadLog(ctx context.Context, core coreclient.PodsGetter) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	stream, err := core.Pods(a.Namespace).GetLogs(a.Pod, &corev1.PodLogOptions{Container: a.Container, TailLines: new(int64(logLines))}).Stream(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = stream.Close() }()
	text, err := io.ReadAll(io.LimitReader(stream, logBytes))
	return string(text), err
}
