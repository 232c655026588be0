// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// The reasons for a pending Service that has no condition from Allod.
const (
	notServed plan.Reason = "NotServed"    // failed: No collector has processed a LoadBalancer Service.
	noClass   plan.Reason = "WithoutClass" // warning: A LoadBalancer Service has no IP and no loadBalancerClass.
)

// judgeServices reports the LoadBalancer Services that wait for an IP, unless they ask for another controller, and the
// Services that a VM's migration would interrupt.
func judgeServices(f HealthFacts, earlier causes) Part {
	if f.services.err != nil {
		return unreadPart(Services, "Services", f.services.err)
	}
	var byReason groups[plan.Reason, *owners.Service]
	assigned, pending := 0, 0
	// An installation that serves only secondary networks has nothing to do with a Service that does not ask for it.
	isForServices := !f.IsBeside() || slices.ContainsFunc(f.snapshot.value.Pools, func(p pool.Pool) bool { return p.Spec.Allows(pool.UseLoadBalancer) })
	for _, s := range f.services.value {
		if reason := whyPending(s); reason != "" && (reason != noClass || isForServices) {
			byReason.add(reason, s)
			pending++
		} else if s.Condition.Reason == plan.Assigned {
			assigned++
		}
	}
	p := Part{Name: Services, State: OK, Summary: "none is pending"}
	atRisk := f.addVMServices(&p)
	switch {
	case pending > 0:
		p.Summary = fmt.Sprintf("%d pending", pending)
	case atRisk > 0:
		p.Summary = fmt.Sprintf("%d at risk in a migration", atRisk)
	case assigned > 0:
		p.Summary = fmt.Sprintf("%d with an IP", assigned)
	}
	for reason, services := range byReason.all {
		if cause := earlier.withCode(collectorDown); cause != nil && reason == notServed {
			p.explain(cause, sentence(fmt.Sprintf("%s, such as %s, %s for it", output.Count(len(services), "Service"), services[0], verbFor(len(services), "waits", "wait"))))
		} else {
			p.add(f.pendingServiceFinding(reason, services))
		}
	}
	if assigned > 0 && len(f.announcers) == 0 && f.nodes.err == nil {
		p.add(Finding{
			Code:  "NoAnnouncer",
			Cause: "Allod only assigns the IP of a Service. Something else must announce it, and no announcer that Allod knows is installed.",
		})
	}
	return p
}

// whyPending returns why a Service lacks an IP, or "" if it lacks none that Allod could assign.
func whyPending(s *owners.Service) plan.Reason {
	switch {
	case s.Deleting:
		return ""
	case s.Condition.Waits():
		return s.Condition.Reason
	case len(s.Shown) > 0 || s.OtherWriter != "": // Another controller may have published only a host name.
		return ""
	case s.Class == config.DefaultLoadBalancerClass:
		return notServed
	case s.Class == "":
		return noClass
	}
	return ""
}

func (f HealthFacts) pendingServiceFinding(reason plan.Reason, services []*owners.Service) Finding {
	var names []string
	first := services[0]
	for _, s := range services {
		names = append(names, s.String())
		if s.Created.Before(first.Created) {
			first = s
		}
	}
	found := Finding{
		Code: "Service" + string(reason), State: Failed,
		Evidence: []string{sentence(nameAll("Service", names) + verbFor(len(names), " is", " are") + " pending")},
		Next:     "For details:", Command: problem.OwnCommand("explain service %s", first.String()),
	}
	switch reason {
	case noClass: // Another controller may be about to assign the IP.
		found.State = Warning
		found.Cause = fmt.Sprintf("Service %s has no IP and no loadBalancerClass, so Allod ignores it.", first)
		found.Next = fmt.Sprintf("If Allod should assign the IP, create the Service again with spec.loadBalancerClass %s. For details:", config.DefaultLoadBalancerClass)
	case notServed:
		found.Cause = fmt.Sprintf("No collector has processed Service %s, which was created %s ago.", first, f.age(first.Created))
		if f.now.Sub(first.Created) < patience {
			found.State = Warning
		}
	default:
		cause, todo := problem.CutAdvice(first.Condition.Message)
		found.Cause = fmt.Sprintf("Service %s gets no IP: %s", first, withFullStop(plaintext.Shorten(cause, maxEventLength)))
		if todo != "" {
			found.Next = withFullStop(plaintext.Shorten(todo, maxEventLength)) + " " + found.Next
		}
		if first.ForAudit().Brief {
			found.State = Warning
		}
	}
	if len(names) == 1 { // the cause names it
		found.Evidence = nil
	}
	return found
}
