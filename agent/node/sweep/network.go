// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"encoding/json"
	"fmt"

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
	return (*runtime).Network(ctx)
}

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
