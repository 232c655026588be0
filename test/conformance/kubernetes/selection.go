// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// groupRun is a group with its specs, and with their results once they have run.
type groupRun struct {
	group
	specs    []string
	excluded []excludedSpec

	results  []result
	duration time.Duration
}

type excludedSpec struct{ name, reason string }

// sortSpecs puts each spec into its group, either to run or as excluded. It fails if the tables no
// longer fit the suite: if an exclusion matches no spec, or if a group has none to run.
func sortSpecs(specs []string, groups []group, exclusions []exclusion) ([]*groupRun, error) {
	runs := make([]*groupRun, len(groups))
	for i, g := range groups {
		runs[i] = &groupRun{group: g}
	}
	isUsed := make([]bool, len(exclusions))
	for _, name := range slices.Sorted(slices.Values(specs)) {
		g := runs[findGroup(groups, name)]
		i := slices.IndexFunc(exclusions, func(e exclusion) bool { return regexp.MustCompile(e.pattern).MatchString(name) })
		if i < 0 {
			g.specs = append(g.specs, name)
			continue
		}
		isUsed[i] = true
		g.excluded = append(g.excluded, excludedSpec{name, exclusions[i].reason})
	}
	var errs []error
	for i, e := range exclusions {
		if !isUsed[i] {
			errs = append(errs, fmt.Errorf("the exclusion `%s` matches no spec: correct or remove it in groups.go", e.pattern))
		}
	}
	for _, g := range runs {
		if len(g.specs) == 0 {
			errs = append(errs, fmt.Errorf("the group %s has no spec to run: correct its pattern in groups.go", g.name))
		}
	}
	return runs, errors.Join(errs...)
}

// findGroup returns the index of a spec's group.
func findGroup(groups []group, spec string) int {
	for i, g := range groups {
		if g.pattern != "" && regexp.MustCompile(g.pattern).MatchString(spec) {
			return i
		}
	}
	return slices.IndexFunc(groups, func(g group) bool { return g.pattern == "" })
}

// selectSpecs keeps the groups in the comma-separated list names, and their specs that match
// pattern. An empty list or pattern keeps everything. An excluded spec cannot be selected.
func selectSpecs(all []*groupRun, names, pattern string) ([]*groupRun, error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("RUN is no regular expression: %w", err)
	}
	var known []string
	for _, g := range all {
		known = append(known, g.name)
	}
	chosen := known
	if names != "" {
		chosen = strings.Split(names, ",")
	}
	for _, name := range chosen {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("there is no group %q: choose from %s", name, strings.Join(known, ", "))
		}
	}
	var selected []*groupRun
	for _, g := range all {
		kept := &groupRun{
			group:    g.group,
			specs:    slices.DeleteFunc(slices.Clone(g.specs), func(name string) bool { return !wanted.MatchString(name) }),
			excluded: slices.DeleteFunc(slices.Clone(g.excluded), func(e excludedSpec) bool { return !wanted.MatchString(e.name) }),
		}
		if slices.Contains(chosen, g.name) && len(kept.specs) > 0 {
			selected = append(selected, kept)
		}
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("RUN=%q matches no spec of the chosen groups, or only excluded ones", pattern)
	}
	return selected, nil
}
