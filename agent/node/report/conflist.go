// SPDX-License-Identifier: Apache-2.0

package report

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/allod/allod/install"
)

// conflist has the parts of a network configuration that may be published. Other fields can hold secrets.
type conflist struct {
	Name       string       `json:"name"`
	CNIVersion string       `json:"cniVersion,omitempty"`
	Plugins    []pluginConf `json:"plugins"`
}

type pluginConf struct {
	Type string `json:"type"`
	// IPAM is complete for Allod. For any other IPAM plugin it has only the type.
	IPAM map[string]any `json:"ipam,omitempty"`
}

func (p pluginConf) ipamType() string {
	name, _ := p.IPAM["type"].(string)
	return name
}

// parseConflist reads the configuration of a single plugin or of a list. Invalid fields stay empty.
func parseConflist(text []byte) conflist {
	var file struct {
		conflist
		pluginConf
	}
	_ = json.Unmarshal(text, &file)
	list := file.conflist
	if len(list.Plugins) == 0 && file.Type != "" {
		list.Plugins = []pluginConf{file.pluginConf}
	}
	for i, p := range list.Plugins {
		switch name := p.ipamType(); name {
		case install.Plugin:
		case "":
			list.Plugins[i].IPAM = nil
		default:
			list.Plugins[i].IPAM = map[string]any{"type": name}
		}
	}
	return list
}

// listPrograms returns the plugins that the configuration calls, including the IPAM plugins.
func (c conflist) listPrograms() []string {
	var names []string
	for _, p := range c.Plugins {
		names = append(names, p.Type, p.ipamType())
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func (c conflist) usesAllod() bool { return slices.Contains(c.listPrograms(), install.Plugin) }

func (c conflist) usesMultus() bool {
	return slices.ContainsFunc(c.Plugins, func(p pluginConf) bool { return strings.HasPrefix(p.Type, "multus") })
}

// render returns the JSON for a NodeReport. It is empty if there are no plugins, or if the CRD has no room for it.
func (c conflist) render() string {
	const maxLength = 8192
	text, err := json.Marshal(c)
	if err != nil || len(c.Plugins) == 0 || len(text) > maxLength {
		return ""
	}
	return string(text)
}

// RenderConfig returns the configuration in a file as a NodeReport has it.
func RenderConfig(text []byte) string { return parseConflist(text).render() }
