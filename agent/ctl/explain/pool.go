// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// PoolExplanation is the document of "explain pool" in JSON and YAML.
type PoolExplanation struct {
	Summary string `json:"summary"`
	Name    string `json:"name"`
	// Pool and Settings are nil if the pool does not exist.
	Pool     *view.PoolRow `json:"pool,omitempty"`
	Settings *PoolSettings `json:"settings,omitempty"`
	// Nodes is nil on a single host, and if the nodes cannot be listed.
	Nodes        *NodeCount `json:"nodes,omitempty"`
	Networks     []string   `json:"networks,omitempty"` // the secondary networks that use it
	Reservations []string   `json:"reservations,omitempty"`
	// Overlaps are the other pools, nodes and Service ranges in the pool's CIDR.
	Overlaps     []string     `json:"overlaps,omitempty"`
	LargestUsers []PoolUser   `json:"largestUsers,omitempty"`
	WaitingPods  []WaitingPod `json:"waitingPods,omitempty"`
	Findings     findings     `json:"findings"`
}

// PoolSettings are the fields of a pool's spec that decide who gets its IPs, and how they are routed.
type PoolSettings struct {
	AllowedUses       []pool.Use          `json:"allowedUses"`
	AssignmentMode    pool.AssignmentMode `json:"assignmentMode"`
	Gateway           string              `json:"gateway,omitempty"`
	VXLANMode         pool.TunnelMode     `json:"vxlanMode"`
	IPIPMode          pool.TunnelMode     `json:"ipipMode"`
	NATOutgoing       bool                `json:"natOutgoing"`
	PodNetwork        bool                `json:"podNetwork,omitempty"`
	NodeSelector      string              `json:"nodeSelector,omitempty"`
	NamespaceSelector string              `json:"namespaceSelector,omitempty"`
	NodeSubnets       bool                `json:"nodeSubnets,omitempty"`
	RangesOnly        bool                `json:"rangesOnly,omitempty"`
}

// NodeCount says how many nodes a pool selects.
type NodeCount struct {
	Selected int `json:"selected"`
	Total    int `json:"total"`
}

// PoolUser counts the IPs that a namespace, node or network has from a pool.
type PoolUser struct {
	Kind      string `json:"kind"`
	Name      string `json:"name"`
	Addresses int    `json:"addresses"`
}

// poolCase is the input of "explain pool". Its methods do no I/O.
type poolCase struct {
	program  problem.Program
	s        snapshot.Snapshot
	pool     pool.Pool
	users    map[PoolUser]int // the number of IPs, by kind and name
	nodes    []pool.Node      // nil if unknown
	occupied []pool.Occupied
	facts    diagnose.HealthFacts
	waiting  []WaitingPod
	unread   []Finding
}

func explainPool(ctx context.Context, st store.Store, part *store.Part, name string, program problem.Program) (*PoolExplanation, error) {
	s := part.Snapshot().OfPool(name)
	p, exists := s.Pool(name)
	if !exists {
		var names []string
		for _, other := range s.AllPools() {
			names = append(names, other.Name)
		}
		result := Finding{What: " does not exist", Action: "The existing pools are " + plaintext.FirstFew(names) + "."}
		if len(names) == 0 {
			result.Action, result.Command = "No pool exists. Create an IPPool:", problem.OwnCommand("apply -f FILE")
		}
		e := &PoolExplanation{Name: name}
		e.Summary = e.Findings.setResult("pool "+name, result)
		return e, nil
	}
	k := poolCase{program: program, s: s, pool: p, facts: diagnose.OfHost(s)}
	if c, isCluster := st.Cluster(); isCluster {
		if err := readPoolCase(ctx, c, part, &k); err != nil {
			return nil, err
		}
	}
	if err := readPoolRecords(ctx, part, &k); err != nil {
		return nil, err
	}
	return k.buildExplanation(), nil
}

// readPoolCase adds what only a cluster has to k.
func readPoolCase(ctx context.Context, c *store.Cluster, part *store.Part, k *poolCase) (err error) {
	if k.facts, err = diagnose.ReadPools(ctx, c, part.Snapshot()); err != nil {
		return err
	}
	if nodes, err := k.facts.Nodes(); err == nil { // the diagnosis reports the error
		k.nodes = append([]pool.Node{}, nodes...)
	}
	if k.s.AddressSpace == "" { // Nodes and Services have no address in another space.
		if k.occupied, err = c.OccupiedAddresses(ctx); err != nil {
			k.unread = append(k.unread, cannotTell("whether the pool overlaps nodes or Services", err))
		}
	}
	if err := readPodsWaitingForPool(ctx, c, part, k); err != nil {
		k.unread = append(k.unread, cannotTell("whether pods are waiting for the pool", err))
	}
	return nil
}

// maxExaminedPods limits the waiting pods whose annotations "explain pool" reads, at two API calls each.
const maxExaminedPods = 50

// readPodsWaitingForPool sets k.waiting to the waiting pods that name the pool or an IP in it, or for which it is
// eligible.
func readPodsWaitingForPool(ctx context.Context, c *store.Cluster, part *store.Part, k *poolCase) error {
	var ofNodes []datastore.Query
	for _, w := range k.facts.ListWaitingPods() { // Their records may show that some have got an IP.
		ofNodes = append(ofNodes, datastore.Query{Node: w.Node})
	}
	if err := part.AddBlocks(ctx, ofNodes...); err != nil {
		return err
	}
	waiting := listWaitingPods(k.facts.WithRecords(part.Snapshot()), k.s.At)
	if len(waiting) == 0 {
		return nil
	}
	if len(waiting) > maxExaminedPods {
		k.unread = append(k.unread, Finding{What: fmt.Sprintf("%d pods of the cluster have no IP address, and only the oldest %d were examined", len(waiting), maxExaminedPods)})
		waiting = waiting[:maxExaminedPods]
	}
	if err := readSamples(ctx, part); err != nil {
		return err
	}
	s := part.Snapshot()
	for _, w := range waiting {
		node := k.facts.OfNode(w.Node)
		if w.pool == k.pool.Name {
			k.waiting = append(k.waiting, w)
		}
		if w.pool == k.pool.Name || node.IsBeside {
			continue
		}
		request := requestOfPod(networkOf(s, w.Node, node.Report, ""), w.PodRow)
		asked, err := podrequest.Reader{Objects: c.Reader, Node: w.Node, Log: slog.New(slog.DiscardHandler)}.Read(ctx, request)
		if store.IsForbidden(err) {
			return err
		}
		if err != nil {
			continue // The pod was deleted, or has an invalid annotation and waits for no pool.
		}
		host := pool.Node{Name: w.Node, Labels: node.Labels}
		if slices.ContainsFunc(poolRequests(k.s, asked.Request, host), k.isWantedBy) {
			k.waiting = append(k.waiting, w)
		}
	}
	return nil
}

// isWantedBy reports whether a request names the pool, or would use it if it were active and had a gateway.
func (k poolCase) isWantedBy(r pool.Request) bool {
	if len(r.Requested) > 0 {
		return k.pool.Named(r.Requested)
	}
	r.NeedGateway = false
	return isEligibleIfActive(k.pool, r) && !r.Routing.Excludes(pool.FindLANs(k.s.Pools), k.pool)
}

// isForPodNetwork reports whether the pool seems to be meant for the eth0 of pods.
func (k poolCase) isForPodNetwork() bool {
	return !k.facts.IsBeside() && !pool.FindLANs(k.s.Pools).Has(k.pool) && k.pool.Spec.Allows(pool.UseWorkload)
}

func (k poolCase) findRow() view.PoolRow {
	rows := view.PoolRows(k.s, view.Surroundings{Occupied: k.occupied, ListNetworks: k.facts.ListNetworks})
	return rows[slices.IndexFunc(rows, func(r view.PoolRow) bool { return r.Name == k.pool.Name })]
}

func (k poolCase) buildExplanation() *PoolExplanation {
	p, spec := k.pool, k.pool.Spec
	row := k.findRow()
	e := &PoolExplanation{
		Name: p.Name, Pool: &row, Nodes: k.countNodes(), Reservations: k.listReservations(), Overlaps: k.listOverlaps(),
		LargestUsers: k.listLargestUsers(), WaitingPods: k.waiting, Networks: k.facts.ListNetworksOfPool(p),
		Settings: &PoolSettings{
			AllowedUses: spec.AllowedUses, AssignmentMode: spec.AssignmentMode, Gateway: formatGateway(spec.Gateway),
			VXLANMode: spec.VXLANMode, IPIPMode: spec.IPIPMode, NATOutgoing: spec.NATOutgoing, PodNetwork: spec.PodNetwork,
			NodeSelector: spec.NodeSelector, NamespaceSelector: spec.NamespaceSelector, NodeSubnets: spec.NodeSubnets, RangesOnly: spec.RangesOnly,
		},
	}
	isOfOtherObject := func(f audit.Finding) bool { return f.Subject != problem.AboutPool(p.Name) }
	report := diagnose.Judge(k.facts.WithRecords(k.s.In("")).WithAudit(slices.DeleteFunc(audit.Pools(k.s, k.occupied), isOfOtherObject)), k.program)
	found, own := report.AboutPool(p.Name), problem.OwnCommand("explain pool %s", p.Name)
	hasFinding := func(code string) bool {
		return slices.ContainsFunc(found, func(f diagnose.Finding) bool { return f.Code == code })
	}
	problems := fromDiagnosis(found, own, diagnose.Finding.IsProblem)
	e.Findings.addAll(fromDiagnosis(found, own, func(f diagnose.Finding) bool { return isNoProblem(f) && f.Code != "PoolWithoutNAT" })...) // see explainRouting
	e.Findings.addAll(explainWaiting(k.waiting)...)
	if k.isForPodNetwork() {
		if !p.HasGateway() && !hasFinding("PoolWithoutGateway") {
			e.Findings.add("the pool has no gateway, so networks that need one cannot use it, such as the default network with ptp",
				"Set spec.gateway to an unused IP of the pool.")
		}
		if !k.s.Embedded {
			e.Findings.addAll(explainRouting(p, k.s.Settings().NodeNetwork == datastore.NetworkEnabled)...)
		}
	}
	e.Findings.addAll(slices.Concat(fromDiagnosis(report.Unread(), own, nil), k.unread)...)
	if len(problems) > 0 {
		e.Summary = e.Findings.concludeWithCauses("", problems)
	} else {
		e.Summary = e.Findings.setResult("pool "+p.Name+" ", describeState(row))
	}
	return e
}

// describeState returns the predicate for a pool that has no problem.
func describeState(row view.PoolRow) Finding {
	use := fmt.Sprintf("%s of %s IPs are in use", row.Allocated, row.Usable())
	switch fullRanges := row.FullRanges(); {
	case row.Status == pool.ReasonDisabled:
		return Finding{What: "is disabled and allocates no new IPs: " + use, Action: "To enable it, set spec.disabled to false."}
	case row.Status != pool.ReasonOK:
		return Finding{What: fmt.Sprintf("is not active (%s): %s", row.Status, row.Message)}
	case row.State == poolstate.Full:
		return Finding{What: "is full: " + row.StateDetails}
	case len(fullRanges) > 0:
		return Finding{What: fmt.Sprintf("is active, but has %s: %s", output.Count(len(fullRanges), "full range"), plaintext.FirstFew(fullRanges))}
	case row.State == poolstate.OverlapsCluster:
		return Finding{What: "is active, but overlaps the cluster's own addresses: " + row.StateDetails}
	}
	return Finding{What: "is active: " + use}
}

// explainMissingCollector returns the finding for something that waits for a collector.
func explainMissingCollector(what string) Finding {
	return Finding{What: what, Action: "Find out why it is down:", Command: problem.KubectlCommand("get deployments,pods -A -l app.kubernetes.io/component=gc")}
}

// explainRouting says where the pods of a pool may not be able to connect. hasNetwork is whether the agents
// maintain tunnels and NAT. p must be no LAN pool, because the routes of a tunnel would cut the nodes off from its LAN.
func explainRouting(p pool.Pool, hasNetwork bool) (all []Finding) {
	if p.Spec.AddressSpace != "" {
		return nil // Such a pool is for an isolated network, and can have neither a tunnel nor NAT.
	}
	if !p.Spec.NATOutgoing {
		all = append(all, Finding{
			What:   fmt.Sprintf("pool %s has no natOutgoing, so its pods cannot reach hosts outside the cluster, unless your network routes %s or something else masquerades it", p.Name, p.Spec.CIDR),
			Action: "If they need NAT:", Command: problem.PatchPool(p.Name, `"natOutgoing":true`),
		})
	}
	if !p.Spec.HasTunnel() {
		f := Finding{
			What:   fmt.Sprintf("pool %s has no tunnel, so its pods cannot be reached from other nodes, unless your network routes %s", p.Name, p.Spec.CIDR),
			Action: "If they need a tunnel:", Command: problem.PatchPool(p.Name, `"vxlanMode":"Always"`),
		}
		if p.Spec.CanBeLAN() {
			f.Action = "If the pool is for another network, such as a LAN, keep ordinary pods out with spec.assignmentMode Manual. " + f.Action
		}
		all = slices.Insert(all, 0, f)
	}
	if !hasNetwork {
		all = append(all, Finding{
			What:   "Allod sets up no tunnel and no NAT for any pool, because nodeNetwork is not Enabled",
			Action: "If no other software connects your nodes:", Command: problem.OwnCommand("configure --node-network Enabled"),
		})
	}
	return all
}

func (k poolCase) countNodes() *NodeCount {
	if k.nodes == nil {
		return nil
	}
	count := &NodeCount{Total: len(k.nodes)}
	for _, n := range k.nodes {
		if k.pool.Excludes(n) == "" {
			count.Selected++
		}
	}
	return count
}

func (k poolCase) listReservations() (all []string) {
	for _, r := range k.s.Reservations {
		var cidrs []string
		for _, cidr := range r.Prefixes() {
			if cidr.Overlaps(k.pool.Spec.CIDR) {
				cidrs = append(cidrs, cidr.String())
			}
		}
		if len(cidrs) > 0 && r.AppliesTo(k.pool) {
			all = append(all, r.Name+": "+plaintext.FirstFew(cidrs))
		}
	}
	return all
}

func (k poolCase) listOverlaps() (all []string) {
	for _, other := range k.s.Pools {
		if other.Name != k.pool.Name && other.Spec.CIDR.Overlaps(k.pool.Spec.CIDR) {
			all = append(all, fmt.Sprintf("%s of pool %s", other.Spec.CIDR, other.Name))
		}
	}
	for _, o := range k.occupied {
		isOutsideRanges := o.CIDR.IsSingleIP() && k.pool.Spec.IsOutsideRanges(o.CIDR.Addr())
		if o.CIDR.Overlaps(k.pool.Spec.CIDR) && !isOutsideRanges {
			all = append(all, o.String())
		}
	}
	return all
}

// userKinds are the kinds of PoolUser, in the order of the output.
var userKinds = []string{"namespace", "node", "network"}

// countUsers adds the IPs of a block to k.users, if it is of the pool.
func (k poolCase) countUsers(b snapshot.Block) {
	if !k.s.InPool(k.pool, b.Pool, b.CIDR) {
		return
	}
	for _, slot := range b.All() {
		if slot.State != block.Allocated {
			continue
		}
		for i, name := range []string{slot.Active.Namespace, slot.Active.Node, slot.Active.Network} {
			k.users[PoolUser{Kind: userKinds[i], Name: strings.Clone(name)}]++ // The clone lets go of the stored line.
		}
	}
}

// listLargestUsers returns the five largest users of each kind.
func (k poolCase) listLargestUsers() (all []PoolUser) {
	const most = 5
	for _, userKind := range userKinds {
		var users []PoolUser
		for u, n := range k.users {
			if u.Kind == userKind && u.Name != "" {
				users = append(users, PoolUser{u.Kind, u.Name, n})
			}
		}
		slices.SortFunc(users, func(x, y PoolUser) int { return cmp.Or(y.Addresses-x.Addresses, cmp.Compare(x.Name, y.Name)) })
		all = append(all, users[:min(most, len(users))]...)
	}
	return all
}

// formatGateway returns the gateway as spec.gateway has it.
func formatGateway(g pool.Gateway) string {
	switch {
	case g.First:
		return "first"
	case g.Second:
		return "second"
	case g.Addr.IsValid():
		return g.Addr.String()
	}
	return ""
}

func (e *PoolExplanation) writeTo(p page) {
	p.writeResult(e.Findings)
	if e.Pool == nil {
		return
	}
	row := e.Pool
	fmt.Fprintln(p.w)
	p.writeField("Pool", e.Name+", "+row.CIDR+output.InSpace(row.AddressSpace))
	p.writeField("IPs", fmt.Sprintf("%s in use, %s free, %s cooling down, %s excluded", row.Allocated, row.Available, row.Cooling, row.Reserved))
	for _, r := range row.Ranges {
		p.writeField("Range", r.Describe(), describeUsers(r.AllowedUses, r.AssignmentMode), r.DescribeSelectors())
	}
	p.writeField("Networks", strings.Join(e.Networks, ", "))
	p.writeField("Overlaps", e.Overlaps...)
	e.writeDetails(p.details())
	p.writeFindings(e.Findings[1:])
}

// describeUsers says who gets the addresses of a range. The use Tunnel is a default that a LAN has too, so it is named only alone.
func describeUsers(uses []pool.Use, mode pool.AssignmentMode) string {
	var users []string
	if slices.Contains(uses, pool.UseWorkload) {
		users = append(users, "pods")
	}
	if slices.Contains(uses, pool.UseLoadBalancer) {
		users = append(users, "Services")
	}
	text := "for " + cmp.Or(strings.Join(users, " and "), "the nodes' tunnels")
	if mode == pool.Manual {
		text += " that ask for it"
	}
	return text
}

func (e *PoolExplanation) writeDetails(p page) {
	row, spec := e.Pool, e.Settings
	p.writeField("Used for", fmt.Sprintf("%s (allowedUses), assignmentMode %s", view.JoinUses(spec.AllowedUses, ", "), spec.AssignmentMode),
		output.Prefixed("named by the networks ", strings.Join(row.NamedBy, ", ")))
	p.writeField("Network", row.Network.Describe())
	p.writeField("Gateway", cmp.Or(spec.Gateway, "none"))
	blocks := fmt.Sprintf("%d of /%d in use", row.Blocks, row.BlockSize)
	if spec.NodeSubnets {
		blocks += ", one for each node (nodeSubnets)"
	}
	p.writeField("Blocks", blocks)
	p.writeField("Tunnel", fmt.Sprintf("vxlanMode %s, ipipMode %s", spec.VXLANMode, spec.IPIPMode))
	p.writeField("NAT", fmt.Sprintf("natOutgoing %t", spec.NATOutgoing))
	nodes := cmp.Or(spec.NodeSelector, "all")
	if e.Nodes != nil {
		nodes += fmt.Sprintf(" (%d of %s)", e.Nodes.Selected, output.Count(e.Nodes.Total, "node"))
	}
	p.writeField("Nodes", nodes)
	p.writeField("Namespaces", cmp.Or(spec.NamespaceSelector, "all"))
	p.writeField("Reservations", e.Reservations...)
	var lines []string
	for _, userKind := range userKinds {
		var users []string
		for _, u := range e.LargestUsers {
			if u.Kind == userKind {
				users = append(users, fmt.Sprintf("%s (%d)", u.Name, u.Addresses))
			}
		}
		lines = append(lines, output.Prefixed("by "+userKind+": ", strings.Join(users, ", ")))
	}
	p.writeField("Largest users", lines...)
}
