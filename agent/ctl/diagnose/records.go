// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/tunnel"
)

// judgeRecords summarises the findings of check that belong to no other part.
func judgeRecords(f HealthFacts, earlier causes) Part {
	if f.audit.err != nil {
		return unreadPart(Records, theRecords, f.audit.err)
	}
	r := f.audit.value
	p := Part{Name: Records, State: OK, Summary: output.Count(r.Summary.Allocated, "IP") + " allocated"}
	if problems := f.addAuditFindings(&p, earlier); problems > 0 {
		p.Summary = output.Count(problems, "problem")
	}
	if r.Unknown != "" && !f.isEmbedded {
		p.add(Finding{
			Code: "OwnersUnknown", Evidence: []string{r.Unknown},
			Cause: "The records were not compared with the pods and nodes, because this account may not read them.",
		})
	}
	if r.Unseen != "" {
		p.add(Finding{
			Code: "ContainersUnseen", Evidence: []string{sentence(r.Unseen)},
			Cause: "The records were not compared with all containers of this host.",
		})
	}
	return p
}

// partOfProblem returns the part that reports a finding of check, or "" if a part finds that out by itself.
func (f HealthFacts) partOfProblem(listed view.Problem) PartName {
	switch listed.Code {
	case audit.ServiceWaits, audit.UnknownServices:
		return ""
	case audit.PoolStatusOutdated:
		if !f.isEmbedded && f.isAwaitingActivation(listed.Subject.NameOf(problem.KindPool)) {
			return ""
		}
		return Pools
	case audit.PoolNotAllocatable, audit.PoolInvalid, audit.PoolRefused, audit.PoolTerminating, audit.PoolUnprotected,
		audit.HostAddressInPool, audit.ReservationInvalid, audit.HostConflict, audit.ConfigurationFaulty:
		return Pools
	}
	return Records
}

// addAuditFindings adds one finding for each code of check that belongs to the part, and returns the number of
// problems. It leaves out the notices that an operator would not ask about.
func (f HealthFacts) addAuditFindings(p *Part, earlier causes) (problems int) {
	type key struct {
		code     audit.Code
		severity audit.Severity
		object   string // of a finding whose advice fits no other object
	}
	var byCode groups[key, view.Problem]
	for _, listed := range f.audit.value.Problems {
		isOfInterest := listed.Severity == audit.SeverityProblem || listed.UsedBy != nil ||
			slices.Contains([]audit.Code{audit.LeakedAddress, audit.MoveUnderWay, audit.PoolTerminating, audit.ForeignAddresses}, listed.Code)
		if isOfInterest && f.partOfProblem(listed) == p.Name && !f.isConsequence(listed, earlier) {
			k := key{code: listed.Code, severity: listed.Severity}
			if listed.Code == audit.PoolNotAllocatable {
				k.object = listed.Object
			}
			byCode.add(k, listed)
		}
	}
	for k, group := range byCode.all {
		found := f.findingOfProblems(group)
		if k.severity == audit.SeverityProblem {
			found.State = Failed
			problems += len(group)
		}
		p.add(found)
	}
	return problems
}

// isConsequence reports whether an earlier finding has the cause of a finding of check.
func (f HealthFacts) isConsequence(listed view.Problem, earlier causes) bool {
	return earlier.find(func(c *Finding) bool {
		switch {
		case listed.Code == audit.UsedNotAllocated && listed.UsedBy != nil:
			return c.Code == "PoolSharedWithPlugin" && slices.Contains(c.Pods, listed.UsedBy.Namespace+"/"+listed.UsedBy.Pod)
		case listed.Code == audit.NodeMissing:
			return c.Code == collectorDown && slices.Contains(c.Nodes, listed.Subject.NameOf(problem.KindNode))
		case listed.Code == audit.OccupiedAddress && (c.Code == nodeRenamed || c.Code == string(tunnel.EndpointRefused)):
			return slices.ContainsFunc(c.Nodes, func(name string) bool {
				n, _ := f.findNode(name)
				return listed.Subject == problem.AboutAddress(n.internal)
			})
		}
		return false
	}) != nil
}

// findingOfProblems describes the first of several findings of check that have one code, and names the others.
func (f HealthFacts) findingOfProblems(group []view.Problem) Finding {
	first := group[0]
	found := Finding{
		Code: string(first.Code), State: Note, isOfAudit: true,
		Cause: sentence(first.Object + output.InSpace(first.AddressSpace) + ": " + first.What), Evidence: []string{sentence(first.Why)},
		Next: sentence(strings.TrimPrefix(first.Action.For(f.program), "nothing: ")), // check prints an action behind the label "do".
	}
	if first.Code == audit.PoolNotAllocatable || first.Code == audit.PoolInvalid {
		found.effects = NewPods
	}
	if first.Code == audit.LeakedAddress && first.Severity == audit.SeverityNotice {
		found.Evidence = []string{"The IP becomes free again by itself."}
		// No sandbox can have an IP without a node. That of a Service has no grace period to shorten.
		if a := first.Allocation; a != nil && a.Node == "" && a.Service+a.SharingKey == "" && first.AddressSpace == "" {
			found.Next += fmt.Sprintf(` If you need it sooner, run "%s release %s".`, f.program, first.Allocation.Address)
		}
	}
	var objects []string
	for _, listed := range group {
		objects = append(objects, listed.Object+output.InSpace(listed.AddressSpace))
		if name := listed.Subject.NameOf(problem.KindPool); name != "" {
			found.Pools = append(found.Pools, name)
		}
	}
	if p, exists := f.snapshot.value.In(first.AddressSpace).Pool(first.Subject.NameOf(problem.KindPool)); exists {
		found.Cause = sentence(fmt.Sprintf("%s (%s): %s", first.Object, p.Spec.CIDR, first.What))
	}
	if len(group) > 1 {
		found.Evidence = append(found.Evidence, "The same applies to "+plaintext.FirstFew(objects[1:])+".")
		found.Next, found.Command = found.Next+" To list all:", problem.OwnCommand("check")
	}
	return found
}

// judgeUnreachableStore returns the only part of a report whose store has not answered.
func judgeUnreachableStore(f HealthFacts) Part {
	found := Finding{
		Code: "APIServerUnreachable", Cause: sentence(output.OneLine(f.unreachable)),
		Evidence: []string{"Running pods keep their IPs. If the nodes cannot reach it either, new pods wait."},
		Command:  problem.KubectlCommand("get --raw /readyz"),
	}
	p := Part{Name: APIServer, Summary: "unreachable"}
	if f.isEmbedded {
		p = Part{Name: Store, Summary: "cannot be read"}
		found.Code, found.Evidence = "StoreUnreadable", nil
		// The error of the store has the remedy.
		found.Command = problem.OwnCommand("status --datastore kubernetes")
	}
	p.add(found)
	return p
}

// judgeMissingInstallation returns the only part of a report on a cluster without Allod's CRDs and pods.
func judgeMissingInstallation() Part {
	p := Part{Name: Installation, Summary: "not found"}
	p.add(Finding{
		Code: "NotInstalled", Cause: "Allod is not installed: the cluster has neither its CRDs nor its pods.",
		Command: problem.OwnCommand("preflight"),
	})
	return p
}

func judgeEmbeddedStore(f HealthFacts) Part {
	return Part{Name: Store, State: OK, Summary: f.storeName}
}

// Queue is the state of the queue of CNI DELs that the store of a host has not accepted yet.
type Queue struct {
	Dir           string
	Waiting, Dead int
	Oldest        time.Duration
}

// judgeQueue checks the DEL queue of one host.
func judgeQueue(f HealthFacts) Part {
	if f.queue.err != nil {
		return unreadPart(DELQueue, "the DEL queue", f.queue.err)
	}
	q := f.queue.value
	p := Part{Name: DELQueue, State: OK, Summary: "empty"}
	if q.Waiting+q.Dead > 0 {
		p.Summary = fmt.Sprintf("%d waiting, %d given up", q.Waiting, q.Dead)
	}
	if q.Dead > 0 {
		p.add(Finding{
			Code:  "DELsGivenUp",
			Cause: fmt.Sprintf("The store has refused %s for good, so IPs stay allocated.", output.Count(q.Dead, "CNI DEL")),
			Next:  "Each file in " + q.Dir + `/dead has the error. Run "allod-agent release --stopped", and then delete these files.`,
		})
	}
	if q.Waiting > 0 {
		p.add(Finding{
			Code:     "DELsQueued",
			Cause:    fmt.Sprintf("The store has not accepted %s yet, so IPs stay allocated.", output.Count(q.Waiting, "CNI DEL")),
			Evidence: []string{fmt.Sprintf("The oldest file in %s has waited for %s.", q.Dir, f.age(f.now.Add(-q.Oldest)))},
		})
	}
	return p
}
