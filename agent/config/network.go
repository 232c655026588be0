// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/allod/allod/tunnel"
)

// sysctlDir has the network's sysctls. It equals kernel.SysctlDir, whose package compiles only for Linux.
const sysctlDir = "/proc/sys/net"

// Network has the settings of one node for the network between nodes. Settings on which all nodes
// must agree are in the IPAMConfiguration.
type Network struct {
	tunnel.Options
	Underlay  tunnel.Selector
	ReadyFile string // "": none
	SysctlDir string
	Resync    time.Duration
	// ProbeInterval is the time between two rounds of probes. 0 turns them off.
	ProbeInterval     time.Duration
	WithoutPodNetwork bool
}

func withoutPodNetwork(value *bool) setting {
	return setting{"without-pod-network", "false", field[bool]{value, parseBool}, "do without the permissions and capabilities for tunnels, NAT and NetworkPolicies; the chart value podNetwork: false sets it"}
}

func (n *Network) settings() []setting {
	return []setting{
		{flagUnderlay, "", field[tunnel.Selector]{&n.Underlay, tunnel.ParseSelector}, "comma-separated CIDRs or interface names that select the node's IP address for the tunnel; default: the first InternalIP"},
		{"mtu", "0", field[int]{&n.MTU, MTU}, "MTU of the tunnels; 0 uses the MTU of the path to the other nodes, minus each tunnel's headers"},
		{"vxlan-checksum-offload", "true", field[bool]{&n.ChecksumOffload, parseBool}, "offload checksums of tunnelled packets to the network card; set it to false if ping works between nodes but TCP does not"},
		{"wireguard-keepalive", "0s", field[time.Duration]{&n.Keepalive, parseKeepalive}, "interval of WireGuard keepalives, such as 25s, for stateful firewalls and NAT; 0s turns them off"},
		{"nat-random-ports", "true", field[bool]{&n.RandomPorts, parseBool}, "give masqueraded connections a random source port"},
		{"network-resync", "10s", field[time.Duration]{&n.Resync, parseResync}, "how often the agent checks and repairs its links, routes and rules, 100ms to 1h; large clusters multiply it by nodes/250, up to 10m"},
		{"probe-interval", "10s", field[time.Duration]{&n.ProbeInterval, parseProbeInterval}, "time between two rounds of probes to up to 8 other nodes, 100ms to 1h; 0s turns the probes off"},
		{"sysctl-dir", sysctlDir, field[string]{&n.SysctlDir, parseAbsolutePath}, "directory with a writable mount of the host's " + sysctlDir},
		withoutPodNetwork(&n.WithoutPodNetwork),
		{"ready-file", "", field[string]{&n.ReadyFile, parseOptionalPath}, "file to create when the node's network is set up, for ipam.readyFile of the network configuration; default: none"},
	}
}

// MTU parses the MTU of pods. 0 stands for an MTU that Allod finds by itself.
func MTU(text string) (int, error) {
	n, err := strconv.Atoi(text)
	isInRange := n >= tunnel.MinMTU && n <= tunnel.MaxMTU
	isValid := n == 0 || isInRange
	if err != nil || !isValid {
		return 0, fmt.Errorf("%q is not a valid MTU; use a number from %d to %d, or 0 to detect it", text, tunnel.MinMTU, tunnel.MaxMTU)
	}
	return n, nil
}

func parseKeepalive(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	isInRange := d >= 0 && d <= time.Hour
	isValid := isInRange && d%time.Second == 0
	if err != nil || !isValid {
		return 0, fmt.Errorf("%q is invalid; use whole seconds up to 1h, such as 25s, or 0s for none", text)
	}
	return d, nil
}

func parseResync(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	isInRange := d >= 100*time.Millisecond && d <= time.Hour
	if err != nil || !isInRange {
		return 0, fmt.Errorf("%q is invalid; use a duration from 100ms to 1h, such as 10s", text)
	}
	return d, nil
}

func parseProbeInterval(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	isInRange := d >= 100*time.Millisecond && d <= time.Hour
	isValid := d == 0 || isInRange
	if err != nil || !isValid {
		return 0, fmt.Errorf("%q is invalid; use a duration from 100ms to 1h, such as 10s, or 0s to turn the probes off", text)
	}
	return d, nil
}

// KubernetesService returns the ClusterIP and the port of the Service "kubernetes", or the zero value outside a pod.
// The kubelet sets the variable in each container. Unlike KUBERNETES_SERVICE_HOST, no installation overrides it.
func KubernetesService() netip.AddrPort {
	service, _ := netip.ParseAddrPort(strings.TrimPrefix(os.Getenv("KUBERNETES_PORT"), "tcp://"))
	return service
}
