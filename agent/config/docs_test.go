// SPDX-License-Identifier: Apache-2.0

package config

import (
	"testing"

	"github.com/allod/allod/test/reference"
)

// docs/configuration.md lists the settings of the modes.
func TestReferenceOfSettings(t *testing.T) {
	reference.Check(t, "../../docs/configuration.md", map[string]string{
		"node":           table(new(NodeAgent).settings()),
		"gc":             table(new(GC).settings()),
		"network-policy": table(new(NetworkPolicy).settings()),
	})
}

func table(all []setting) string {
	rows := [][]string{{"Setting", "Default", "Meaning"}}
	for _, s := range all {
		rows = append(rows, []string{reference.Code(s.name), reference.Code(s.def), s.usage})
	}
	return reference.Table(rows)
}
