// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/install/release/archive"
)

// `helm template` prints no notes, so this template turns them into an object.
const notesAsObject = `{kind: Notes, metadata: {name: notes}, text: {{ include (print .Template.BasePath "/NOTES.txt") . | toJson }}}`

// A cluster that is upgraded has its pools, and podCIDR would make Allod a second pod network beside another CNI plugin.
// Pools outlast `helm uninstall`, so even an installation may have some.
func TestNotesSuggestAPoolOnlyToANewPodNetwork(t *testing.T) {
	files := append(must[[]archive.File](t)(Files(testEdition, realManifests(t))), archive.File{Path: "templates/notes.yaml", Data: []byte(notesAsObject)})
	chart := filepath.Join(writeFiles(t, archive.Below("allod", files...)...), "allod")
	for _, c := range []struct {
		name, values string
		isUpgrade    bool
		hasCommand   bool
	}{
		{name: "an installation without values", values: "{}"},
		{name: "a pod network without a pool", values: "podNetwork: true", hasCommand: true},
		{name: "an installation with a pool", values: "{podCIDR: 10.64.0.0/16}"},
		{name: "no pod network", values: "podNetwork: false"},
		{name: "beside another CNI plugin", values: "{agent: {settings: {ALLOD_CONFLIST: none}}}"},
		{name: "an upgrade", values: "podNetwork: true", isUpgrade: true},
	} {
		notes := fmt.Sprint(render(t, chart, "kube-system", c.values, fmt.Sprint("--is-upgrade=", c.isUpgrade))["Notes/notes"]["text"])
		if strings.Contains(strings.ToLower(notes), "ippool") != c.hasCommand || strings.Contains(notes, "--set podCIDR") != c.hasCommand {
			t.Errorf("%s has these notes:\n%s", c.name, notes)
		}
	}
}
