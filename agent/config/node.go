// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/internal/hostpaths"
)

// DefaultHTTPAddress is the address of the node agent's metrics and probes. The agent uses the
// network of its node. On any address but loopback, every machine that reaches the node could read
// them, and every pod. The port has no common use (9464 belongs to OpenTelemetry exporters), and
// neither Kubernetes nor the kernel assigns it (they begin at 30000).
const DefaultHTTPAddress = "127.0.0.1:12464"

// Off is the value of CRISocket that stops the agent from querying a container runtime.
const Off = "off"

// DefaultDirectAccount is the service account of direct mode if the manifests do not name one.
const DefaultDirectAccount = "kube-system/allod-node"

const (
	flagDirectAccount  = "direct-account"
	usageDirectAccount = "service account for direct mode, as NAMESPACE/NAME, or as NAME in the agent's namespace"
)

// The values of LogFormat.
const (
	FormatText = "text"
	FormatJSON = "json"
)

// NodeAgent has all settings of "allod-agent node". Call AddFlags before the command line is parsed, and
// Load after.
type NodeAgent struct {
	Name             string // of the Node object
	PodUID           string // of the agent's own pod; "": the agent does not run in a pod
	Kubeconfig       string // "": the cluster in which the agent's pod runs
	Socket           string
	DRANETSocket     string // "": DRANET is not served
	LockFile         string
	StateDir         string
	CRISocket        string // a path; Off; "": the usual paths
	ConfDir          string // directory of the network configurations; it need not exist
	BinDir           string // directory of the CNI plugins; it need not exist
	DirectKubeconfig string // kubeconfig of direct mode that the agent renews; "": none
	DirectAccount    string // account of direct mode: NAMESPACE/NAME; NAME alone: in the namespace of the agent's account
	Network          Network
	Process

	sources sources
}

// settings returns all settings, in the order of the documentation.
func (n *NodeAgent) settings() []setting {
	return slices.Concat([]setting{
		{"node-name", "", field[string]{&n.Name, parseNodeName}, "name of this node's Node object; required"},
		{"pod-uid", "", field[string]{&n.PodUID, parseString}, "UID of the agent's own pod, used to identify the node's container runtime; default: use any running pod with an IP address from Allod"},
		{"kubeconfig", "", field[string]{&n.Kubeconfig, parseInputPath}, "kubeconfig for the API server; default: the service account of the agent's pod"},
		{"socket", hostpaths.DefaultSocket, field[string]{&n.Socket, parseAbsolutePath}, "Unix socket on which the agent serves the CNI plugin"},
		{"dranet-socket", "", field[string]{&n.DRANETSocket, parseOptionalPath}, "Unix socket on which the agent serves the profile webhook of DRANET; default: none"},
		{"lock-file", hostpaths.DefaultLockFile, field[string]{&n.LockFile, parseAbsolutePath}, "lock file that the agent shares with direct mode"},
		{"state-dir", hostpaths.DefaultStateDir, field[string]{&n.StateDir, parseAbsolutePath}, "directory for queued releases, the IP address history and the WireGuard key; it must survive a reboot"},
		{"cri-socket", "", field[string]{&n.CRISocket, parseCRISocket}, "socket of the container runtime, or " + Off + "; default: the socket of containerd, CRI-O or k3s that runs this node's pods"},
		{flagConfDir, DefaultConfDir, field[string]{&n.ConfDir, parseAbsolutePath}, "directory of the CNI network configurations, where the agent finds the pod network"},
		{flagBinDir, DefaultBinDir, field[string]{&n.BinDir, parseAbsolutePath}, "directory of the CNI plugins, where the agent looks for missing plugins"},
		{"direct-kubeconfig", "", field[string]{&n.DirectKubeconfig, parseOptionalPath}, "kubeconfig of direct mode, whose token the agent renews; default: none"},
		{flagDirectAccount, DefaultDirectAccount, field[string]{&n.DirectAccount, parseAccount}, usageDirectAccount},
	}, n.Network.settings(), n.Process.settings(DefaultHTTPAddress))
}

// AddFlags gives cmd the node agent's flags.
func (n *NodeAgent) AddFlags(cmd *cobra.Command) { addFlags(cmd, n.settings()) }

// Load sets all of n. The command line of cmd wins, then the environment, then the file of
// --config, then the default. An empty variable counts as not set. The error has everything that is
// wrong, each with the flag, variable or line that set it.
func (n *NodeAgent) Load(cmd *cobra.Command) error {
	var err error
	if n.sources, err = loadAll(cmd, n.settings()); err != nil {
		return err
	}
	return n.Validate()
}

// Validate returns everything that is wrong with n.
func (n *NodeAgent) Validate() error {
	var errs []error
	for _, s := range n.settings() {
		// Parsing the value's own text runs the checks of its parser.
		if err := s.value.Set(s.value.String()); err != nil {
			errs = append(errs, n.sources.wrapError(s.name, err))
		}
	}
	if n.LockFile == n.Socket+".lock" {
		errs = append(errs, n.sources.wrapError("lock-file", errors.New("the socket already uses this lock file; choose another path")))
	}
	if n.DRANETSocket != "" && (n.DRANETSocket == n.Socket || n.DRANETSocket+".lock" == n.LockFile) {
		errs = append(errs, n.sources.wrapError("dranet-socket", errors.New("the CNI plugin's socket or lock file has this path; choose another one")))
	}
	return errors.Join(errs...)
}

// CRISockets returns the sockets of the container runtimes that may run this node's pods.
func (n *NodeAgent) CRISockets() []string {
	switch n.CRISocket {
	case Off:
		return nil
	case "":
		return []string{"/run/containerd/containerd.sock", "/run/crio/crio.sock", "/run/k3s/containerd/containerd.sock"}
	}
	return []string{n.CRISocket}
}

// InstallsNoNetwork reports whether the environment, which the agent shares with the installation, turns off the
// installation of a network configuration.
func InstallsNoNetwork() bool { return os.Getenv("ALLOD_CONFLIST") == NoNetwork }

// LogValue returns every setting, and for values other than the default the flag, variable or line
// that set them.
func (n *NodeAgent) LogValue() slog.Value { return n.sources.logValue(n.settings()) }

func parseString(text string) (string, error) { return text, nil }

func parseNodeName(text string) (string, error) {
	if text == "" {
		return "", errors.New("not set, but required; in a DaemonSet, set it from spec.nodeName")
	}
	if wrong := validation.IsDNS1123Subdomain(text); len(wrong) > 0 {
		return "", fmt.Errorf("%q is not a valid node name: %s", text, wrong[0])
	}
	return text, nil
}

func parseAccount(text string) (string, error) {
	namespace, name, hasNamespace := strings.Cut(text, "/")
	if !hasNamespace {
		name = text
	}
	isBadNamespace := hasNamespace && len(validation.IsDNS1123Label(namespace)) > 0
	if isBadNamespace || len(validation.IsDNS1123Subdomain(name)) > 0 {
		return "", fmt.Errorf("%q is not a valid service account; use NAMESPACE/NAME or NAME", text)
	}
	return text, nil
}

// parseInputPath parses the path of a file that only this process reads. A relative path starts at the
// working directory.
func parseInputPath(text string) (string, error) {
	if text == "" || strings.ContainsRune(text, 0) {
		return parseOptionalPath(text) // accepts "", and refuses a NUL byte
	}
	return filepath.Abs(text)
}

// parseAbsolutePath parses the path of a file that other processes use, too. A relative path would mean
// another file for them.
func parseAbsolutePath(text string) (string, error) {
	if !filepath.IsAbs(text) || strings.ContainsRune(text, 0) {
		return "", fmt.Errorf("%q is not an absolute path", text)
	}
	return filepath.Clean(text), nil
}

func parseOptionalPath(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	return parseAbsolutePath(text)
}

// parseCRISocket accepts a path, and also the form of kubelet and crictl: unix:///run/….
func parseCRISocket(text string) (string, error) {
	if text == Off {
		return Off, nil
	}
	return parseOptionalPath(strings.TrimPrefix(text, "unix://"))
}

func parseHostPort(text string) (string, error) {
	_, port, err := net.SplitHostPort(text)
	if err != nil {
		return "", fmt.Errorf("%q is not a valid address; use host:port", text)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", fmt.Errorf("%q has the invalid port %q; use a number up to 65535", text, port)
	}
	return text, nil
}

func parseBool(text string) (bool, error) {
	v, err := strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("%q is invalid; use true or false", text)
	}
	return v, nil
}

func parseLogLevel(text string) (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(text)); err != nil {
		return 0, fmt.Errorf("%q is not a log level; use debug, info, warn or error", text)
	}
	return l, nil
}

func parseLogFormat(text string) (string, error) {
	if text != FormatText && text != FormatJSON {
		return "", fmt.Errorf("%q is not a log format; use %s or %s", text, FormatText, FormatJSON)
	}
	return text, nil
}
