// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/health/enforcement"
)

// State is the content of the NodeReport's condition NetworkPolicyEnforced. The zero State means that the node
// has no enforcer.
type State struct {
	Status  metav1.ConditionStatus `json:"status"`
	Reason  string                 `json:"reason"`
	Message string                 `json:"message"`
}

// The reasons of an enforcer that is not ready yet, or has failed.
const reasonStarting, reasonDown = "Starting", "EnforcerDown"

// isReady reports whether the enforcer's pod is ready. An obstacle of the node, such as its kernel, counts only if the
// operator has asked for enforcement. Otherwise anyone who creates a policy could halt Allod's upgrades.
func (s State) isReady(enforce config.Enforce) bool {
	if enforce == config.EnforceAlways {
		return s.Status == metav1.ConditionTrue
	}
	return s.Reason != reasonStarting && s.Reason != reasonDown
}

func turnedOffState() State {
	return State{metav1.ConditionUnknown, enforcement.ReasonTurnedOff, "The enforcer has the setting ALLOD_ENFORCE=false."}
}

func startingState() State {
	return State{metav1.ConditionUnknown, reasonStarting, "The enforcer is starting, or has just been stopped."}
}

func downState(cause string) State {
	return State{metav1.ConditionFalse, reasonDown, cause + ". Read the log of the enforcer's pod on this node."}
}

// socketName is where the enforcer tells the node agent its State. The socket is abstract, so the two pods need
// no shared directory, and the enforcer needs no permission to write to the API server.
const socketName = "@allod-network-policy"

// socketTimeout limits each end's wait for the other.
const socketTimeout = 5 * time.Second

// checkNoOtherEnforcer returns an error if an enforcer answers at the socket.
func checkNoOtherEnforcer(ctx context.Context) error {
	if _, err := askEnforcer(ctx); !errors.Is(err, errNotRunning) {
		return fmt.Errorf("another enforcer runs on this node, and holds the socket %s; stop it first", socketName)
	}
	return nil
}

// serveState tells the state to each caller, until ctx ends. Any process can hold the socket's name, so a failure
// to listen does not stop enforcement.
func serveState(ctx context.Context, state func() State, log *slog.Logger) {
	warn := rate.Sometimes{Interval: 10 * time.Minute}
	for {
		err := listenAndAnswer(ctx, state)
		select {
		case <-ctx.Done():
			return
		case <-time.After(passInterval):
			warn.Do(func() { log.Error("cannot tell the node agent the enforcer's state; trying again", "err", err) })
		}
	}
}

func listenAndAnswer(ctx context.Context, state func() State) error {
	socket, err := new(net.ListenConfig).Listen(ctx, "unix", socketName)
	if err != nil {
		return err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	for {
		conn, err := socket.Accept()
		if err != nil {
			return err
		}
		_ = conn.SetDeadline(time.Now().Add(socketTimeout))
		_ = json.NewEncoder(conn).Encode(state()) // the agent asks again
		_ = conn.Close()
	}
}

// errNotRunning means that no enforcer listens at the socket.
var errNotRunning = errors.New("the enforcer is not running")

func askEnforcer(ctx context.Context) (s State, err error) {
	const maxAnswer = 16 << 10
	conn, err := (&net.Dialer{Timeout: socketTimeout}).DialContext(ctx, "unix", socketName)
	// EAGAIN means a full backlog. Any process can hold the name that way, without showing its user.
	if errors.Is(err, unix.ECONNREFUSED) || errors.Is(err, unix.EAGAIN) {
		return s, errNotRunning
	}
	if err != nil {
		return s, err
	}
	defer conn.Close()
	if unixConn, ok := conn.(*net.UnixConn); !ok || !hasOwnUser(unixConn) {
		return s, errNotRunning // any process in the node's network can take the name
	}
	_ = conn.SetDeadline(time.Now().Add(socketTimeout))
	err = json.NewDecoder(io.LimitReader(conn, maxAnswer)).Decode(&s)
	return s, err
}

// hasOwnUser reports whether the other end of conn runs as the same user as this process.
func hasOwnUser(conn *net.UnixConn) (isSame bool) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
			isSame = err == nil && int(peer.Uid) == os.Geteuid()
		})
	}
	return isSame
}
