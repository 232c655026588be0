// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// ErrNoSocket means that no container runtime is installed: the path of its socket does not exist.
var ErrNoSocket = errors.New("no container runtime: its socket does not exist")

const (
	callTimeout = 10 * time.Second
	// maxMessage is the kubelet's limit for an answer of the runtime. A sandbox comes with all
	// annotations of its pod.
	maxMessage = 16 << 20
	// idleTimeout ends the connection between two passes. So each pass connects anew, also to a
	// restarted runtime.
	idleTimeout = 30 * time.Second
)

// Sandbox is a pod sandbox as its runtime lists it. Its ID is the container ID in the CNI requests
// for it.
type Sandbox struct {
	ID        string
	PodUID    string
	Namespace string
	Name      string
	Ready     bool // false: the sandbox has stopped and is not removed yet
	Created   time.Time
}

// Source is a container runtime; [Runtime] implements it. String returns its socket.
type Source interface {
	List(ctx context.Context) ([]Sandbox, error)
	Gone(ctx context.Context, id string) (bool, error)
	IsTornDown(ctx context.Context, id string) (bool, error)
	Network(ctx context.Context) (Network, error)
	io.Closer
	fmt.Stringer
}

// Runtime is a client of one container runtime. Its methods are safe for concurrent use. Each call
// may take ten seconds.
type Runtime struct {
	socket string
	conn   *grpc.ClientConn
	cri    runtimeapi.RuntimeServiceClient
}

// NewRuntime returns a client for the runtime at a unix socket. socket is a path, with or without
// unix:// before it, and need not exist yet. NewRuntime does not connect. In a pod, mount the
// socket's directory: a restarted runtime makes a new socket.
func NewRuntime(socket string) (*Runtime, error) {
	return newRuntime(strings.TrimPrefix(socket, "unix://"))
}

func newRuntime(socket string, opts ...grpc.DialOption) (*Runtime, error) {
	retry := backoff.DefaultConfig
	retry.BaseDelay, retry.MaxDelay = 100*time.Millisecond, time.Second
	conn, err := grpc.NewClient("unix:"+socket, append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),                                  // only root can open the socket
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.WaitForReady(true)), // wait while the runtime restarts
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: callTimeout}),
		grpc.WithIdleTimeout(idleTimeout),
	}, opts...)...)
	if err != nil {
		return nil, fmt.Errorf("container runtime %s: %w", socket, err)
	}
	return &Runtime{socket: socket, conn: conn, cri: runtimeapi.NewRuntimeServiceClient(conn)}, nil
}

func (r *Runtime) String() string { return r.socket }

// Close ends the connection.
func (r *Runtime) Close() error { return r.conn.Close() }

// List returns all sandboxes of the runtime, also stopped ones. A sandbox that is being made is not
// in the list yet.
func (r *Runtime) List(ctx context.Context) ([]Sandbox, error) {
	if _, err := os.Stat(r.socket); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", r.socket, ErrNoSocket)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reply, err := r.cri.ListPodSandbox(ctx, &runtimeapi.ListPodSandboxRequest{})
	if err != nil {
		return nil, fmt.Errorf("list the sandboxes of %s: %w", r.socket, err)
	}
	list := make([]Sandbox, 0, len(reply.GetItems()))
	for _, s := range reply.GetItems() {
		list = append(list, Sandbox{
			ID: s.GetId(), PodUID: s.GetMetadata().GetUid(),
			Namespace: s.GetMetadata().GetNamespace(), Name: s.GetMetadata().GetName(),
			Ready:   s.GetState() == runtimeapi.PodSandboxState_SANDBOX_READY,
			Created: time.Unix(0, s.GetCreatedAt()),
		})
	}
	return list, nil
}

// Gone reports whether the runtime says that the sandbox does not exist. Any other answer, or none,
// is no proof (INV-2).
func (r *Runtime) Gone(ctx context.Context, id string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := r.cri.PodSandboxStatus(ctx, &runtimeapi.PodSandboxStatusRequest{PodSandboxId: id})
	switch {
	case status.Code(err) == codes.NotFound:
		return true, nil
	case err != nil:
		return false, fmt.Errorf("status of sandbox %s: %w", id, err)
	}
	return false, nil
}

// IsTornDown reports whether the runtime says that it has removed the network namespace of a sandbox. Only containerd
// says that. A status without an IP is no proof (INV-2): after a restart, CRI-O shows none if it cannot read it.
func (r *Runtime) IsTornDown(ctx context.Context, id string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reply, err := r.cri.PodSandboxStatus(ctx, &runtimeapi.PodSandboxStatusRequest{PodSandboxId: id, Verbose: true})
	switch {
	case status.Code(err) == codes.NotFound: // it was removed after it was listed
		return true, nil
	case err != nil:
		return false, fmt.Errorf("status of sandbox %s: %w", id, err)
	}
	var info struct{ NetNamespaceClosed bool }
	_ = json.Unmarshal([]byte(reply.GetInfo()["info"]), &info) // CRI does not define this text, so it may be anything.
	// containerd 2 derives the two facts from different copies of the namespace's path, so they must agree.
	return info.NetNamespaceClosed && reply.GetStatus().GetNetwork().GetIp() == "", nil
}
