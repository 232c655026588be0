// SPDX-License-Identifier: Apache-2.0

// Package podnetwork reads a network configuration with the parser of Allod's plugin. So the agent,
// the collector and the commands agree with each other, and with what an ADD would do.
package podnetwork

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// OwnType is the type of an ipam section that calls Allod.
const OwnType = "allod"

// IPAM says who gives the pods of a network their addresses.
type IPAM uint8

// The kinds of IPAM.
const (
	Unreadable   IPAM = iota // the configuration is missing, or names no plugin
	BehindMultus             // the agent has not found the network that Multus calls
	Other
	Allod
)

// Network is a CNI network.
type Network struct {
	Name string
	IPAM IPAM
	// Plugin is the type of the plugin that calls Allod, or else that of the first plugin.
	Plugin string
	// Mode is the field "mode" of that plugin.
	Mode string
	// HasPortmap says that the plugin portmap serves the hostPorts.
	HasPortmap bool
	// Request is what an ADD asks of Allod, without its pod. Refusal is the error of every ADD, if the plugin refuses
	// the configuration.
	Request agentapi.AddRequest
	Refusal error
	// Paths has the programs, sockets and files that it names.
	Paths []hostpaths.Section
	// Config is the text of its definition, if [ListDefinitions] or [ReadDefinition] has read that.
	Config string
}

// IsServed reports whether the pods ask Allod for addresses, with a valid configuration.
func (n Network) IsServed() bool { return n.IPAM == Allod && n.Refusal == nil }

// pluginConf is the configuration of one plugin.
type pluginConf map[string]json.RawMessage

func (c pluginConf) readType() (name string) {
	_ = json.Unmarshal(c["type"], &name) // anything but a string names no plugin
	return name
}

func (c pluginConf) callsAllod() bool {
	var section pluginConf
	return json.Unmarshal(c["ipam"], &section) == nil && section.readType() == OwnType
}

type pluginList struct {
	Name       string       `json:"name"`
	CNIVersion string       `json:"cniVersion"`
	Plugins    []pluginConf `json:"plugins"`
}

// Parse reads the field status.cni.config of a NodeReport.
func Parse(config string) Network {
	var list pluginList
	if json.Unmarshal([]byte(config), &list) != nil || len(list.Plugins) == 0 {
		return Network{}
	}
	return list.describe()
}

// ParseDefinition reads the field spec.config of the NetworkAttachmentDefinition with this name. It may have a single
// plugin, and Multus fills in a missing name.
func ParseDefinition(config, name string) Network {
	var list pluginList
	var single pluginConf
	err := cmp.Or(json.Unmarshal([]byte(config), &list), json.Unmarshal([]byte(config), &single))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok && strings.Contains(config, `"allod"`) { // Multus refuses it
		line := 1 + strings.Count(config[:syntax.Offset], "\n")
		return Network{IPAM: Allod, Refusal: fmt.Errorf("line %d of spec.config is not valid JSON: %w", line, err)}
	}
	if err != nil {
		return Network{}
	}
	list.Name = cmp.Or(list.Name, name)
	if len(list.Plugins) == 0 {
		list.Plugins = []pluginConf{single}
	}
	return list.describe()
}

func (list pluginList) describe() Network {
	i := slices.IndexFunc(list.Plugins, pluginConf.callsAllod)
	conf := list.Plugins[max(i, 0)]
	n := Network{Name: list.Name, IPAM: Other, Plugin: conf.readType()}
	_ = json.Unmarshal(conf["mode"], &n.Mode) // The plugin reports anything but a string.
	n.HasPortmap = slices.ContainsFunc(list.Plugins, func(c pluginConf) bool { return c.readType() == "portmap" })
	if i < 0 {
		if strings.HasPrefix(n.Plugin, "multus") {
			n.IPAM = BehindMultus
		}
		return n
	}
	// A container runtime gives each plugin the name and the version of the list. Strings and parsed JSON always encode.
	conf["name"], _ = json.Marshal(list.Name)
	conf["cniVersion"], _ = json.Marshal(list.CNIVersion)
	stdin, _ := json.Marshal(conf)
	n.IPAM, n.Paths = Allod, hostpaths.ParseSections(stdin)
	n.Request, n.Refusal = plugin.PreviewAdd(stdin)
	return n
}

// DescribeRefusal returns the condition CNIConfigured for a network with a Refusal. file may be "".
func DescribeRefusal(n Network, file string) metav1.Condition {
	message := fmt.Sprintf("New pods cannot start, because Allod refuses their network configuration: %s. Correct %s on the node, and whatever has written it.",
		strings.TrimPrefix(n.Refusal.Error(), "network configuration: "), cmp.Or(file, "its file"))
	return metav1.Condition{Type: v1alpha1.ConditionCNIConfigured, Status: metav1.ConditionFalse, Reason: "InvalidConfiguration", Message: plaintext.Message(message)}
}
