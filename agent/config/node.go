// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/cni/plugin"
)

// DefaultHTTPAddress is the address of the node agent's metrics and probes. The agent uses the
// network of its node. On any address but loopback, every machine that reaches the node could read
// them, and every pod. The port has no common use (9464 belongs to OpenTelemetry exporters), and
// neither Kubernetes nor the kernel assigns it (they begin at 30000).
const DefaultHTTPAddress = "127.0.0.1:12464"

// Off is the value of CRISocket with which the agent asks no container runtime.
const Off = "off"

// DefaultDirectAccount is the service account of direct mode if the manifests do not name one.
const DefaultDirectAccount = "kube-system/allod-node"

const (
	flagDirectAccount  = "direct-account"
	usageDirectAccount = "NAMESPACE/NAME of the service account that direct mode uses; NAME alone: in the namespace of the agent's pod"
)

// The values of LogFormat.
const (
	FormatText = "text"
	FormatJSON = "json"
)

// Node has all settings of "allod-agent node". Call AddFlags before the command line is parsed, and
// Load after.
type Node struct {
	Name             string // of the Node object
	PodUID           string // of the agent's own pod; "": the agent does not run in a pod
	Kubeconfig       string // "": the cluster in which the agent's pod runs
	Socket           string
	LockFile         string
	StateDir         string
	CRISocket        string // a path; Off; "": the usual paths
	ConfDir          string // folder of the network configurations; it need not exist
	DirectKubeconfig string // kubeconfig of direct mode that the agent renews; "": none
	DirectAccount    string // account of direct mode: NAMESPACE/NAME; NAME alone: in the namespace of the agent's account
	Network          Network
	Process

	set sources
}

// settings returns all settings, in the order of the documentation.
func (n *Node) settings() []setting {
	return slices.Concat([]setting{
		{"node-name", "", field[string]{&n.Name, nodeName}, "name of this node's Node object; required"},
		{"pod-uid", "", field[string]{&n.PodUID, asIs}, "UID of the agent's own pod, by which the agent recognises the container runtime of this node's pods; default: any running pod with an address from Allod"},
		{"kubeconfig", "", field[string]{&n.Kubeconfig, input}, "kubeconfig for the API server; default: the account of the agent's pod"},
		{"socket", plugin.DefaultSocket, field[string]{&n.Socket, absolute}, "socket on which the agent answers the plugin"},
		{"lock-file", plugin.DefaultLockFile, field[string]{&n.LockFile, absolute}, "the host lock, shared with direct mode"},
		{"state-dir", plugin.DefaultStateDir, field[string]{&n.StateDir, absolute}, "folder for releases that the store could not take yet, and for the WireGuard key; it must survive a restart"},
		{"cri-socket", "", field[string]{&n.CRISocket, criSocket}, "socket of the container runtime, or " + Off + "; default: the socket of containerd, CRI-O or k3s that runs this node's pods"},
		{flagConfDir, DefaultConfDir, field[string]{&n.ConfDir, absolute}, "folder of the runtime's network configurations, where the agent reads the name of the pods' network"},
		{"direct-kubeconfig", "", field[string]{&n.DirectKubeconfig, optionalPath}, "kubeconfig that the agent keeps valid for direct mode; default: none"},
		{flagDirectAccount, DefaultDirectAccount, field[string]{&n.DirectAccount, account}, usageDirectAccount},
	}, n.Network.settings(), n.Process.settings(DefaultHTTPAddress))
}

// AddFlags gives cmd the node agent's flags.
func (n *Node) AddFlags(cmd *cobra.Command) { addFlags(cmd, n.settings()) }

// Load sets all of n. The command line of cmd wins, then the environment, then the file of
// --config, then the default. An empty variable counts as not set. The error has everything that is
// wrong, each with the flag, variable or line that set it.
func (n *Node) Load(cmd *cobra.Command) error {
	var err error
	if n.set, err = loadAll(cmd, n.settings()); err != nil {
		return err
	}
	return n.Validate()
}

// Validate returns everything that is wrong with n.
func (n *Node) Validate() error {
	var errs []error
	for _, s := range n.settings() {
		if err := s.value.Set(s.value.String()); err != nil {
			errs = append(errs, n.set.wrong(s.name, err))
		}
	}
	if n.LockFile == n.Socket+".lock" {
		errs = append(errs, n.set.wrong("lock-file", errors.New("this is the lock of the socket; name a file of its own")))
	}
	return errors.Join(errs...)
}

// CRISockets returns the sockets of the container runtimes that may run this node's pods.
func (n *Node) CRISockets() []string {
	switch n.CRISocket {
	case Off:
		return nil
	case "":
		return []string{"/run/containerd/containerd.sock", "/run/crio/crio.sock", "/run/k3s/containerd/containerd.sock"}
	}
	return []string{n.CRISocket}
}

// LogValue returns every setting, and for values other than the default the flag, variable or line
// that set them.
func (n *Node) LogValue() slog.Value { return n.set.logValue(n.settings()) }

func asIs(text string) (string, error) { return text, nil }

func nodeName(text string) (string, error) {
	if text == "" {
		return "", errors.New("not set; in a DaemonSet take it from spec.nodeName")
	}
	if wrong := validation.IsDNS1123Subdomain(text); len(wrong) > 0 {
		return "", fmt.Errorf("%q can be no node's name: %s", text, wrong[0])
	}
	return text, nil
}

func account(text string) (string, error) {
	in, name, both := strings.Cut(text, "/")
	if !both {
		name = in
	}
	if len(validation.IsDNS1123Subdomain(name)) > 0 || both && len(validation.IsDNS1123Label(in)) > 0 {
		return "", fmt.Errorf("%q: want NAMESPACE/NAME, or NAME", text)
	}
	return text, nil
}

// input parses the path of a file that only this process reads. A relative path starts at the
// working directory.
func input(text string) (string, error) {
	if text == "" || strings.ContainsRune(text, 0) {
		return optionalPath(text)
	}
	return filepath.Abs(text)
}

// absolute parses the path of a file that other processes use, too. A relative path would mean
// another file for them.
func absolute(text string) (string, error) {
	if !filepath.IsAbs(text) || strings.ContainsRune(text, 0) {
		return "", fmt.Errorf("%q is no absolute path", text)
	}
	return filepath.Clean(text), nil
}

func optionalPath(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	return absolute(text)
}

// criSocket accepts a path, and also the form of kubelet and crictl: unix:///run/….
func criSocket(text string) (string, error) {
	if text == Off {
		return Off, nil
	}
	return optionalPath(strings.TrimPrefix(text, "unix://"))
}

func address(text string) (string, error) {
	_, port, err := net.SplitHostPort(text)
	if err != nil {
		return "", fmt.Errorf("%q: want host:port", text)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", fmt.Errorf("%q: %q is no port", text, port)
	}
	return text, nil
}

func yesOrNo(text string) (bool, error) {
	v, err := strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("%q: want true or false", text)
	}
	return v, nil
}

func level(text string) (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(text)); err != nil {
		return 0, fmt.Errorf("%q: want debug, info, warn or error", text)
	}
	return l, nil
}

func format(text string) (string, error) {
	if text != FormatText && text != FormatJSON {
		return "", fmt.Errorf("%q: want %s or %s", text, FormatText, FormatJSON)
	}
	return text, nil
}
