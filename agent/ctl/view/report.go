// SPDX-License-Identifier: Apache-2.0

package view

import (
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// Report is the document that check writes as JSON or YAML.
type Report struct {
	// Store says which store the report is about, see store.Store.Identity.
	Store string `json:"store"`
	At    string `json:"at"` // when the store was read
	// Unknown says why pods and nodes were not looked at.
	Unknown string `json:"unknown,omitempty"`
	// Unseen says why the interfaces of some containers of this host were not looked at.
	Unseen string `json:"unseen,omitempty"`
	// Collector says that no collector runs, and what to do, or why that cannot be told.
	Collector string    `json:"collector,omitempty"`
	Summary   Summary   `json:"summary"`
	Problems  []Problem `json:"problems"`
}

// Summary counts the objects that check looked at, and its findings.
type Summary struct {
	Pools        int `json:"pools"`
	Reservations int `json:"reservations"`
	Blocks       int `json:"blocks"`
	Affinities   int `json:"affinities"`
	Allocated    int `json:"allocated"`
	Cooling      int `json:"cooling"`
	Problems     int `json:"problems"`
	Notices      int `json:"notices"`
}

// Problem is a finding in the output of check.
type Problem struct {
	Code     audit.Code      `json:"code"`
	Severity audit.Severity  `json:"severity"`
	Object   string          `json:"object"` // kind and name, "block 10.64.0.64/29"
	Subject  problem.Subject `json:"-"`      // Object as values
	What     string          `json:"what"`
	Why      string          `json:"why"`
	Action   problem.Text    `json:"action"`
	// Manifest is the YAML that Action says to apply.
	Manifest string `json:"manifest,omitempty"`
	// Allocation is the allocation of the address in the store. "release --from-report" releases
	// exactly this allocation.
	Allocation *AddressRow `json:"allocation,omitempty"`
	// Reason is the collector's reason to release a leaked address.
	Reason string `json:"reason,omitempty"`
	// UsedBy is the pod that uses the address.
	UsedBy *PodRow `json:"usedBy,omitempty"`

	AddressSpace string `json:"addressSpace,omitempty"`
}

// PodRow is a pod in a report.
type PodRow struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	PodUID    string `json:"podUID"`
	Node      string `json:"node"`
}

// NewReport returns the report on all address spaces of s with these findings. It sets only Summary and Problems.
func NewReport(s snapshot.Snapshot, found []audit.Finding) Report {
	r := Report{Problems: []Problem{}}
	for _, space := range s.Spaces() {
		r.Summary.Pools += len(space.Pools)
		r.Summary.Reservations += len(space.Reservations)
		r.Summary.Blocks += len(space.Blocks)
		r.Summary.Affinities += len(space.Affinities)
	}
	for _, b := range s.AllBlocks() {
		c := b.Counts()
		r.Summary.Allocated += c.Allocated
		r.Summary.Cooling += c.Cooling
	}
	for _, f := range found {
		r.Problems = append(r.Problems, newProblem(s, f))
		if f.Severity == audit.SeverityNotice {
			r.Summary.Notices++
		} else {
			r.Summary.Problems++
		}
	}
	return r
}

func newProblem(s snapshot.Snapshot, f audit.Finding) Problem {
	p := Problem{
		Code: f.Code, Severity: f.Severity, Object: f.Object, Subject: f.Subject, What: f.What, Why: f.Why, Action: f.Action, Reason: string(f.Reason),
		AddressSpace: f.AddressSpace, Manifest: f.Manifest,
	}
	if f.Allocation != nil {
		row := PlaceRow(s, *f.Allocation)
		p.Allocation = &row
	}
	if u := f.UsedBy; u != nil {
		p.UsedBy = &PodRow{Namespace: u.Namespace, Pod: u.Pod, PodUID: u.PodUID, Node: u.Node}
	}
	return p
}
