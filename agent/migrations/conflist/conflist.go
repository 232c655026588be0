// SPDX-License-Identifier: Apache-2.0

// Package conflist reads and edits CNI network configurations for the migrations. It keeps all keys, also
// unknown ones, because the edited text goes back to the plugins of other projects.
package conflist

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/containernetworking/cni/pkg/utils"
)

// List is a network configuration with all its keys, in the form of a list. Its methods return
// changed copies.
type List struct {
	Name    string
	Plugins []Object
	top     Object
}

// Parse parses a list of plugins, or the configuration of one plugin.
func Parse(text []byte) (List, error) {
	top, err := ParseObject(text)
	if err != nil {
		return List{}, err
	}
	c := List{top: top}
	c.Name, _ = c.top["name"].(string)
	if err := utils.ValidateNetworkName(c.Name); err != nil { // the name becomes a part of paths
		return c, fmt.Errorf("name %q: %w", c.Name, err)
	}
	if _, isList := top["plugins"].([]any); !isList {
		c.top = Object{"name": c.Name, "cniVersion": c.Version()}
	}
	for i, o := range pluginsOf(top) {
		if name, _ := o["type"].(string); name == "" {
			return c, fmt.Errorf("plugins[%d] has no type", i)
		}
		c.Plugins = append(c.Plugins, o)
	}
	if c.Plugins == nil {
		return c, errors.New("it has no plugins")
	}
	return c, nil
}

// Version returns the cniVersion, or "".
func (c List) Version() string {
	v, _ := c.top["cniVersion"].(string)
	return v
}

// With returns c with another plugin at index i.
func (c List) With(i int, plugin Object) List {
	c.Plugins = slices.Clone(c.Plugins)
	c.Plugins[i] = plugin
	return c
}

// IPAM returns the index and a copy of the ipam object of the first plugin with an IPAM type; -1 if no
// plugin has the type.
func (c List) IPAM(ipamType string) (int, Object) {
	i := indexOfIPAM(c.Plugins, ipamType)
	if i < 0 {
		return -1, nil
	}
	ipam, _ := c.Plugins[i]["ipam"].(Object)
	return i, maps.Clone(ipam)
}

// WithIPAM returns c with another ipam object in the plugin at index i.
func (c List) WithIPAM(i int, ipam Object) List {
	plugin := maps.Clone(c.Plugins[i])
	plugin["ipam"] = ipam
	return c.With(i, plugin)
}

// Text returns the content of the file.
func (c List) Text() []byte {
	top := maps.Clone(c.top)
	top["plugins"] = c.Plugins
	return Encode(top)
}

// Call returns the configuration that a runtime gives to the plugin at index i.
func (c List) Call(i int) []byte {
	return Stdin(c.Plugins[i], c.Name, c.Version())
}
