// SPDX-License-Identifier: Apache-2.0

package conflist

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// Object is a JSON object. Its numbers keep their text.
type Object = map[string]any

// ParseObject parses a configuration without checking its keys, and without making a list of a single
// plugin. Like a container runtime, it refuses text after the object.
func ParseObject(text []byte) (Object, error) {
	d := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(text, []byte("\ufeff"))))
	d.UseNumber()
	var o Object
	if err := d.Decode(&o); err != nil {
		return nil, fmt.Errorf("it is not a JSON object: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("text follows the JSON object")
	}
	return o, nil
}

// pluginsOf returns the plugins of a list, or else config itself. An item that is no object becomes nil.
func pluginsOf(config Object) []Object {
	items, isList := config["plugins"].([]any)
	if !isList {
		return []Object{config}
	}
	plugins := make([]Object, len(items))
	for i, item := range items {
		plugins[i], _ = item.(Object)
	}
	return plugins
}

func indexOfIPAM(plugins []Object, ipamType string) int {
	return slices.IndexFunc(plugins, func(p Object) bool {
		ipam, _ := p["ipam"].(Object)
		return ipam["type"] == ipamType
	})
}

// FindPlugin returns the first plugin of config whose ipam object has this type, or nil. The result is no
// copy: a change of it changes config.
func FindPlugin(config Object, ipamType string) Object {
	plugins := pluginsOf(config)
	if i := indexOfIPAM(plugins, ipamType); i >= 0 {
		return plugins[i]
	}
	return nil
}

// Stdin returns the configuration that a runtime passes to one plugin of a network. cniVersion is a JSON
// value, so that the plugin can refuse one of the wrong type.
func Stdin(plugin Object, network string, cniVersion any) []byte {
	plugin = maps.Clone(plugin)
	plugin["name"] = network
	plugin["cniVersion"] = cniVersion
	return Encode(plugin)
}

// Encode returns o as indented JSON.
func Encode(o Object) []byte {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	_ = e.Encode(o) // all values come from JSON, or are texts and numbers
	return text.Bytes()
}

// Decode reads o into the struct v.
func Decode(o Object, v any) error { return json.Unmarshal(Encode(o), v) }
