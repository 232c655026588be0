// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// ServiceExplanation is the document of "explain service" in JSON and YAML.
type ServiceExplanation struct {
	// Summary is the result in one sentence. It is also the first finding.
	Summary    string `json:"summary"`
	Namespace  string `json:"namespace"`
	Service    string `json:"service"`
	ServiceUID string `json:"serviceUID,omitempty"`
	// Type is spec.type, or Gone or Unknown.
	Type           string            `json:"type"`
	Class          string            `json:"class,omitempty"`
	Annotations    map[string]string `json:"annotations,omitempty"` // those about addresses
	LoadBalancerIP string            `json:"loadBalancerIP,omitempty"`
	Shows          []string          `json:"shows"` // the addresses in its status
	// Group are all Services with its sharing key, also those that the group refuses.
	Group []string `json:"group,omitempty"`
	// Reason and Message are those of its condition.
	Reason    string           `json:"reason,omitempty"`
	Message   string           `json:"message,omitempty"`
	Addresses []view.HolderRow `json:"addresses"`
	Findings  findings         `json:"findings"`
}

// setResult sets the result. predicate continues a sentence that starts with the Service, and next has the rest.
func (e *ServiceExplanation) setResult(predicate string, next Finding) {
	next.What = predicate
	e.Summary = e.Findings.setResult("Service "+path.Join(e.Namespace, e.Service)+" ", next)
}

// explainService explains the addresses of a Service.
func explainService(ctx context.Context, st store.Store, part *store.Part, namespace, name string, program problem.Program) (*ServiceExplanation, error) {
	e := &ServiceExplanation{Namespace: namespace, Service: name, Type: "Unknown", Shows: []string{}, Addresses: []view.HolderRow{}}
	c, ok := st.Cluster()
	if !ok {
		e.setResult("is unknown, because the embedded store of a single host has no Services", Finding{Action: "For a cluster, add --datastore kubernetes."})
		return e, nil
	}
	svc := &owners.Service{Service: plan.Service{Namespace: namespace, Name: name}}
	found, err := owners.ListServices(ctx, c, fields.Set{"metadata.namespace": namespace, "metadata.name": name})
	switch {
	case store.IsForbidden(err):
		e.setResult("cannot be read, so only its recorded IPs are shown: "+output.OneLine(err), Finding{})
	case err != nil:
		return nil, c.Diagnose(err)
	case len(found) == 0:
		e.Type = "Gone"
		e.setResult("does not exist", Finding{Action: "List the Services:", Command: problem.KubectlCommand("get services -n %s", namespace)})
	default:
		svc = found[0]
		e.addServiceFields(svc)
		facts, err := diagnose.ReadService(ctx, c, part.Snapshot(), svc)
		if err != nil {
			return nil, err
		}
		e.addConclusion(svc, facts, program)
	}
	if err := readServiceRecords(ctx, part, svc); err != nil {
		return nil, err
	}
	s := part.Snapshot()
	places := placesOfService(s, svc)
	o, err := owners.Read(ctx, c, s, owners.HoldersAt(places))
	if err != nil {
		return nil, err
	}
	if o, err = owners.WithServices(ctx, c, o, svc.LoadBalancer); err != nil {
		return nil, err
	}
	if group := svc.Owner(); group.SharingKey != "" {
		for _, member := range o.LoadBalancers.ByOwner[group] {
			e.Group = append(e.Group, member.Name)
		}
	}
	j := owners.Judge(s, o, program).WithCollector(ctx, c, places)
	for _, at := range places {
		row := view.NewHolderRow(s, at, j)
		row.AddServices(o.LoadBalancers, at)
		e.Addresses = append(e.Addresses, row)
	}
	return e, nil
}

// placesOfService returns the addresses that are recorded for a Service or for its sharing group, followed by the
// other addresses in the Service's status.
func placesOfService(s snapshot.Snapshot, svc *owners.Service) []snapshot.Place {
	owner := svc.Owner()
	isRecordedForIt := func(slot block.Slot) bool {
		hasItsName := slot.Active.Namespace == svc.Namespace && slot.Active.Service == svc.Name
		return hasItsName || slot.Active == owner
	}
	places := s.Where(isRecordedForIt)
	for _, a := range svc.Shown {
		places = append(places, slices.DeleteFunc(s.Find(a), func(at snapshot.Place) bool { return isRecordedForIt(at.Slot) })...)
	}
	return places
}

func (e *ServiceExplanation) addServiceFields(svc *owners.Service) {
	e.ServiceUID, e.Type, e.Class = svc.UID, string(svc.Type), svc.Class
	e.Annotations, e.LoadBalancerIP = svc.Annotations, svc.LoadBalancerIP
	e.Reason, e.Message = string(svc.Condition.Reason), svc.Condition.Message
	for _, a := range svc.Shown {
		e.Shows = append(e.Shows, a.String())
	}
}

// addConclusion sets the result. For a Service without a condition it can only name the likely cause, because only
// the collector knows which classes it serves.
func (e *ServiceExplanation) addConclusion(svc *owners.Service, facts diagnose.HealthFacts, program problem.Program) {
	if !svc.LoadBalancer {
		var next Finding
		if e.Type != string(corev1.ServiceTypeExternalName) {
			next.Action, next.Command = "To test it from a pod:", problem.OwnCommand("ping POD svc/%s/%s", e.Namespace, e.Service)
		}
		e.setResult("gets no IP address from Allod, because its type is "+e.Type+", not LoadBalancer", next)
		return
	}
	collector := facts.Collector()
	if collector.Presence != owner.Present {
		e.Findings.add(collector.Note, "")
	}
	var result Finding // It gets the verdict of status, if the Service is pending.
	for _, f := range fromDiagnosis(diagnose.Judge(facts, program).AboutPart(diagnose.Services), problem.Command{}, nil) {
		if f.State == diagnose.Note {
			e.Findings.addAll(f)
		} else {
			result.Code, result.State = f.Code, f.State
		}
	}
	state := "has no external IP"
	if len(e.Shows) > 0 {
		state = "has the external IP " + strings.Join(e.Shows, " and ")
		e.Findings.addAll(explainAnnouncers(facts.Announcers())...)
	}
	const lacks = "lacks the condition " + plan.ConditionType
	switch {
	case svc.Condition.Waits():
		cause, todo := problem.CutAdvice(e.Message)
		if todo != "" {
			result.Action = toSentence(todo)
		}
		e.setResult(fmt.Sprintf("is waiting for an IP address (%s): %s", e.Reason, cause), result)
	case e.Reason != "":
		if remarks := svc.Remarks(); remarks != "" {
			e.Findings.add(remarks, "")
		}
		e.setResult(state, result)
	case svc.Class != config.DefaultLoadBalancerClass:
		result.Action = fmt.Sprintf("Create the Service again with spec.loadBalancerClass %s, or add %q to the collector's setting ALLOD_LOAD_BALANCER_CLASSES.", config.DefaultLoadBalancerClass, svc.Class)
		e.setResult(fmt.Sprintf("%s and %s, most likely because its class (%s) is not served by Allod", state, lacks, cmp.Or(svc.Class, "none")), result)
	case collector.Presence == owner.Absent:
		result = explainMissingCollector(state + ", and no collector (allod-gc) is running to assign IPs to Services")
		e.setResult(result.What, result)
	default:
		result.Action = "Check the Service's Events, the collector's log, and the collector's settings ALLOD_LOAD_BALANCER_CLASSES and ALLOD_LOAD_BALANCER_WITHDRAW."
		e.setResult(state+" and "+lacks+": it is new, or the collector does not serve it or cannot write its status", result)
	}
}

// explainAnnouncers says where Allod's part ends. If no announcer is installed, the diagnosis says so.
func explainAnnouncers(names []string, areKnown bool) []Finding {
	const lead = "Allod only assigns the IP of a Service. Something else must announce it, and "
	switch {
	case !areKnown:
		return []Finding{{What: lead + "whether an announcer is installed is unknown, because the pods cannot be listed"}}
	case len(names) == 0:
		return nil
	}
	return []Finding{{
		What:   lead + strings.Join(names, " and ") + " " + output.IsOrAre(len(names)) + " installed",
		Action: "If the IP is unreachable, check that the announcer accepts the Service's class, and that its ranges cover the IP (docs/load-balancer.md).",
	}}
}

func (e *ServiceExplanation) writeTo(p page) {
	p.writeResult(e.Findings)
	fmt.Fprintln(p.w)
	p.writeField("Service", path.Join(e.Namespace, e.Service)+", "+e.Type+output.Prefixed(", class ", e.Class))
	p.details().writeField("UID", e.ServiceUID)
	p.details().writeAnnotations(e.Annotations)
	p.writeField("Requested IP", e.LoadBalancerIP)
	p.writeField("Sharing group", strings.Join(e.Group, ", "))
	p.writeField("External IPs", strings.Join(e.Shows, ", "))
	p.details().writeField("Condition", e.Reason+output.Prefixed(": ", e.Message))
	p.writeAllocations("Allocation", e.Addresses)
	p.writeFindings(e.Findings[1:])
}
