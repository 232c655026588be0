// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"
)

// timeline is the life of one VM. Objects and addresses have aliases, such as pod1 and ip1. In an
// object, $pod1 stands for the UID that the API server gave, and $ip1 for the address from an ADD.
type timeline struct {
	Guards string // rows of docs/design/cases.md
	Direct bool   // replayed in direct mode also without -exhaustive
	Steps  []step

	name string
}

type step struct {
	Part string // a file in testdata/parts, whose steps replace this step

	What string
	// Write has one alias in each entry: first with the whole object, later with JSON merge patches.
	Write    []map[string]json.RawMessage
	Remove   []string        // objects that disappear, whatever their finalizers
	Add, Del string          // the pod of a CNI call
	Expect   json.RawMessage // the fields of the expectation that change

	Early    int  // the number of steps that the DEL can overtake
	Suffices bool // the step has the effect of the previous step, if it comes first

	want expectation
}

// expectation is the state after a step.
type expectation struct {
	IP                string
	Allocation        allocation
	Active, Alternate string // pods; "" means none
	Traffic           string // the node whose pod gets the packets; "" means none
}

type allocation string

const (
	none   allocation = "none"
	held   allocation = "held"   // also after a pass of the collector
	ending allocation = "ending" // held until a pass of the collector after the last step
)

func (t timeline) title() string {
	if t.Guards == "" {
		return t.name
	}
	return fmt.Sprintf("%s (%s)", t.name, t.Guards)
}

func readTimelines() (all []timeline, err error) {
	files, err := filepath.Glob("testdata/timelines/*.yaml")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		t, err := readTimeline(file)
		if err != nil {
			return nil, err
		}
		var want expectation
		for i, s := range t.Steps {
			if err := yaml.UnmarshalStrict(s.Expect, &want); err != nil {
				return nil, fmt.Errorf("%s, step %q: %w", file, s.What, err)
			}
			if a := want.Allocation; a != none && a != held && a != ending {
				return nil, fmt.Errorf("%s, step %q: allocation is %q, want none, held or ending", file, s.What, a)
			}
			t.Steps[i].want = want
		}
		all = append(all, t)
	}
	return all, nil
}

// readTimeline reads a file with its parts.
func readTimeline(file string) (t timeline, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return t, err
	}
	if err := yaml.UnmarshalStrict(text, &t); err != nil {
		return t, fmt.Errorf("%s: %w", file, err)
	}
	if len(t.Steps) == 0 {
		return t, fmt.Errorf("%s has no steps", file)
	}
	var steps []step
	for _, s := range t.Steps {
		if s.Part == "" {
			steps = append(steps, s)
			continue
		}
		part, err := readTimeline("testdata/parts/" + s.Part + ".yaml")
		if err != nil {
			return t, fmt.Errorf("%s: %w", file, err)
		}
		steps = append(steps, part.Steps...)
	}
	t.name, t.Steps = strings.TrimSuffix(filepath.Base(file), ".yaml"), steps
	return t, nil
}
