// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/containernetworking/cni/pkg/utils"
)

// Object is a JSON object. Its numbers keep their text.
type Object = map[string]any

// Conflist is a network configuration with all its keys, in the form of a list. Its methods return
// changed copies.
type Conflist struct {
	Name    string
	Plugins []Object
	top     Object
}

// ParseConflist parses a list of plugins, or the configuration of one plugin.
func ParseConflist(text []byte) (Conflist, error) {
	d := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(text, []byte("\ufeff"))))
	d.UseNumber()
	var c Conflist
	if err := d.Decode(&c.top); err != nil {
		return c, fmt.Errorf("it is no JSON object: %w", err)
	}
	c.Name, _ = c.top["name"].(string)
	if err := utils.ValidateNetworkName(c.Name); err != nil { // the name becomes a part of paths
		return c, fmt.Errorf("name %q: %w", c.Name, err)
	}
	list, isList := c.top["plugins"].([]any)
	if !isList {
		list, c.top = []any{c.top}, Object{"name": c.Name, "cniVersion": c.Version()}
	}
	for i, p := range list {
		o, _ := p.(Object)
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
func (c Conflist) Version() string {
	v, _ := c.top["cniVersion"].(string)
	return v
}

// With returns c with another plugin at index i.
func (c Conflist) With(i int, plugin Object) Conflist {
	c.Plugins = slices.Clone(c.Plugins)
	c.Plugins[i] = plugin
	return c
}

// IPAM returns the index and a copy of the ipam object of the first plugin with an IPAM type; -1 if no
// plugin has the type.
func (c Conflist) IPAM(ipamType string) (int, Object) {
	for i, p := range c.Plugins {
		if ipam, _ := p["ipam"].(Object); ipam["type"] == ipamType {
			return i, maps.Clone(ipam)
		}
	}
	return -1, nil
}

// WithIPAM returns c with another ipam object in the plugin at index i.
func (c Conflist) WithIPAM(i int, ipam Object) Conflist {
	plugin := maps.Clone(c.Plugins[i])
	plugin["ipam"] = ipam
	return c.With(i, plugin)
}

// Text returns the content of the file.
func (c Conflist) Text() []byte {
	top := maps.Clone(c.top)
	top["plugins"] = c.Plugins
	return encode(top)
}

// Call returns the configuration that a runtime gives to the plugin at index i.
func (c Conflist) Call(i int) []byte {
	plugin := maps.Clone(c.Plugins[i])
	plugin["name"], plugin["cniVersion"] = c.Name, c.Version()
	return encode(plugin)
}

func encode(o Object) []byte {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	_ = e.Encode(o) // all values come from JSON, or are texts and numbers
	return text.Bytes()
}

// Decode reads o into the struct v.
func Decode(o Object, v any) error { return json.Unmarshal(encode(o), v) }
