// SPDX-License-Identifier: Apache-2.0

package configure

import (
	"cmp"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// ConfigurationDocument is the configuration in the JSON and YAML output of show.
type ConfigurationDocument struct {
	Configuration v1alpha1.IPAMConfigurationSpec `json:"configuration"`
	// Stored is false if no configuration is stored. Then these are the defaults.
	Stored bool `json:"stored"`
	// Problem describes the fault of the stored configuration. While there is a problem, nobody
	// gets an address. A faulty field is shown with the value that releases and the collector use.
	Problem string `json:"problem,omitempty"`
}

// ListSettings returns the settings of s as a document, and as a table with their defaults.
func ListSettings(s snapshot.Snapshot) (ConfigurationDocument, output.Grid) {
	cfg := withDefaults(s.Settings())
	doc := ConfigurationDocument{Configuration: v1alpha1.FromConfig(cfg).Spec, Stored: s.Config != nil}
	if err := cfg.Validate(); err != nil {
		doc.Problem = output.OneLine(err)
	}
	var rows [][]string
	for _, set := range settings {
		rows = append(rows, []string{set.field, set.valueOrFault(cfg), set.text(withDefaults(datastore.ConfigDefaults()))})
	}
	return doc, output.NewGrid("SETTING VALUE DEFAULT", rows)
}

// withDefaults returns c with the default in place of each value that stands for it.
func withDefaults(c datastore.Config) datastore.Config {
	c.MaxBlocksPerHost = cmp.Or(c.MaxBlocksPerHost, datastore.DefaultMaxBlocksPerHost)
	c.VXLANVNI = cmp.Or(c.VXLANVNI, datastore.DefaultVXLANVNI)
	c.VXLANPort = cmp.Or(c.VXLANPort, datastore.DefaultVXLANPort)
	c.WireGuardPort = cmp.Or(c.WireGuardPort, datastore.DefaultWireGuardPort)
	return c
}
