// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"encoding/json"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// Network is what a container runtime says about its CNI configuration.
type Network struct {
	// NotReady is the message of the condition NetworkReady if that is false, and otherwise empty.
	NotReady string

	// Only containerd tells the rest. ConfDir is empty for other runtimes.
	ConfDir       string
	BinDirs       []string
	Config        []byte // of the pods' first interface; empty if none is loaded
	LoadError     string // of the last attempt to load the directory
	CallsLoopback bool   // the runtime needs the plugin loopback
}

// Network asks the runtime of this node's pods for its CNI configuration. It returns ErrUnproven until a pass or a
// call of Sandboxes has found that runtime. It is safe for concurrent use.
func (s *Sweeper) Network(ctx context.Context) (Network, error) {
	runtime := s.proven.Load()
	if runtime == nil {
		return Network{}, ErrUnproven
	}
	network, err := (*runtime).Network(ctx)
	if status.Code(err) == codes.DeadlineExceeded {
		s.missedAnswers.Add(1)
	} else {
		s.missedAnswers.Store(0)
	}
	return network, err
}

// IsRuntimeSilent reports whether the last two calls of Network have timed out. One may do so on a busy machine. The kubelet
// asks the same question, so it gets no answer either.
func (s *Sweeper) IsRuntimeSilent() bool { return s.missedAnswers.Load() >= 2 }

// Network returns the runtime's CNI configuration, as "crictl info" shows it.
func (r *Runtime) Network(ctx context.Context) (Network, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reply, err := r.cri.Status(ctx, &runtimeapi.StatusRequest{Verbose: true})
	if err != nil {
		return Network{}, fmt.Errorf("read the status of %s: %w", r.socket, err)
	}
	var loaded struct {
		PluginDirs    []string
		PluginConfDir string
		Networks      []struct {
			IFName string
			Config struct{ Source string }
		}
	}
	_ = json.Unmarshal([]byte(reply.GetInfo()["cniconfig"]), &loaded) // Other runtimes have no such key.
	n := Network{ConfDir: loaded.PluginConfDir, BinDirs: loaded.PluginDirs}
	for _, network := range loaded.Networks {
		if network.IFName == "lo" {
			n.CallsLoopback = true
		} else if n.Config == nil {
			n.Config = []byte(network.Config.Source)
		}
	}
	if loadStatus := reply.GetInfo()["lastCNILoadStatus"]; loadStatus != "OK" {
		n.LoadError = loadStatus
	}
	for _, c := range reply.GetStatus().GetConditions() {
		if c.GetType() == runtimeapi.NetworkReady && !c.GetStatus() {
			n.NotReady = c.GetReason() + ": " + c.GetMessage()
		}
	}
	return n, nil
}
