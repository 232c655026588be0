// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/big"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/agent/internal/podrequest"
	"github.com/allod/allod/agent/internal/poolstate"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/plaintext"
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
	NodeSelector      string              `json:"nodeSelector,omitempty"`
	NamespaceSelector string              `json:"namespaceSelector,omitempty"`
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
	s         snapshot.Snapshot
	pool      pool.Pool
	users     map[PoolUser]int // the number of IPs, by kind and name
	nodes     []pool.Node      // nil if unknown
	occupied  []pool.Occupied
	collector owners.Collector
	waiting   []WaitingPod
	unread    []Finding
}

func explainPool(ctx context.Context, st store.Store, part *store.Part, name string) (*PoolExplanation, error) {
	s := part.Snapshot().OfPool(name)
	p, exists := s.Pool(name)
	if !exists {
		var names []string
		for _, other := range s.AllPools() {
			names = append(names, other.Name)
		}
		action := "No pool exists. Create an IPPool: allod-agent apply -f FILE"
		if len(names) > 0 {
			action = "The existing pools are " + listing.FirstFew(names) + "."
		}
		e := &PoolExplanation{Name: name}
		e.Summary = e.Findings.setResult("pool "+name+" does not exist", action)
		return e, nil
	}
	k := poolCase{s: s, pool: p}
	if c, isCluster := st.Cluster(); isCluster {
		readPoolCase(ctx, c, part, &k)
	}
	if err := readPoolRecords(ctx, part, &k); err != nil {
		return nil, err
	}
	return k.buildExplanation(), nil
}

// readPoolCase adds what only a cluster has to k.
func readPoolCase(ctx context.Context, c *store.Cluster, part *store.Part, k *poolCase) {
	var err error
	if k.nodes, err = listLabelledNodes(ctx, c); err != nil {
		k.unread = append(k.unread, cannotTell("which nodes the pool selects or overlaps", err))
	}
	if k.s.AddressSpace == "" { // Nodes and Services have no address in another space.
		if k.occupied, err = c.OccupiedAddresses(ctx); err != nil {
			k.unread = append(k.unread, cannotTell("whether the pool overlaps nodes or Services", err))
		}
	}
	if !snapshot.Standings(k.s.Pools)[k.pool.Name].Serves() {
		k.collector = owners.ReadCollector(ctx, c)
	}
	if err := readPodsWaitingForPool(ctx, c, part, k); err != nil {
		k.unread = append(k.unread, cannotTell("whether pods are waiting for the pool", err))
	}
}

// maxExaminedPods limits the waiting pods whose annotations "explain pool" reads, at two API calls each.
const maxExaminedPods = 50

// readPodsWaitingForPool sets k.waiting to the waiting pods that name the pool or an IP in it, or for which it is
// eligible.
func readPodsWaitingForPool(ctx context.Context, c *store.Cluster, part *store.Part, k *poolCase) error {
	waiting, err := listWaitingPods(ctx, c, part, "")
	if err != nil || len(waiting) == 0 {
		return err
	}
	if len(waiting) > maxExaminedPods {
		k.unread = append(k.unread, Finding{What: fmt.Sprintf("%d pods of the cluster have no IP address, and only the oldest %d were examined", len(waiting), maxExaminedPods)})
		waiting = waiting[:maxExaminedPods]
	}
	reader, err := kube.NewReader(c.Config)
	if err != nil {
		return err
	}
	if err := readSamples(ctx, part); err != nil {
		return err
	}
	s := part.Snapshot()
	var nodeNames []string
	for _, w := range waiting {
		nodeNames = append(nodeNames, w.Node)
	}
	reports, err := agents.ReportsAbout(ctx, c, nodeNames...)
	if err != nil {
		k.unread = append(k.unread, cannotTell("which pools the network configurations of the nodes name", err))
	}
	for _, w := range waiting {
		request := requestOfPod(networkOf(s, w.Node, reports[w.Node], ""), w.PodRow)
		informed, err := podrequest.Surroundings{Facts: reader, Node: w.Node, Log: slog.New(slog.DiscardHandler)}.Inform(ctx, request)
		if store.IsForbidden(err) {
			return err
		}
		if err != nil {
			continue // The pod was deleted, or has an invalid annotation and waits for no pool.
		}
		host := pool.Node{Name: w.Node}
		if i := slices.IndexFunc(k.nodes, func(n pool.Node) bool { return n.Name == w.Node }); i >= 0 {
			host = k.nodes[i]
		}
		if slices.ContainsFunc(poolRequests(k.s, informed, host), k.isWantedBy) {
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
	return isEligibleIfActive(k.pool, r)
}

func (k poolCase) buildExplanation() *PoolExplanation {
	p, spec := k.pool, k.pool.Spec
	rows := view.PoolRows(k.s, k.occupied...)
	row := rows[slices.IndexFunc(rows, func(r view.PoolRow) bool { return r.Name == p.Name })]
	e := &PoolExplanation{
		Name: p.Name, Pool: &row, Nodes: k.countNodes(), Reservations: k.listReservations(), Overlaps: k.listOverlaps(),
		LargestUsers: k.listLargestUsers(), WaitingPods: k.waiting,
		Settings: &PoolSettings{
			AllowedUses: spec.AllowedUses, AssignmentMode: spec.AssignmentMode, Gateway: formatGateway(spec.Gateway),
			VXLANMode: spec.VXLANMode, IPIPMode: spec.IPIPMode, NATOutgoing: spec.NATOutgoing,
			NodeSelector: spec.NodeSelector, NamespaceSelector: spec.NamespaceSelector,
		},
	}
	e.Findings.addAll(explainWaiting(k.waiting)...)
	isOfOtherObject := func(f audit.Finding) bool { return f.Object != "pool "+p.Name }
	faults := slices.DeleteFunc(audit.Pools(k.s, k.occupied), isOfOtherObject)
	e.Findings.addFaults(audit.WithCollector(faults, k.collector.Presence, k.s.Settings().LeakGracePeriod))
	if k.collector.Presence == gc.Unknown && k.collector.Note != "" {
		e.Findings.add(k.collector.Note, "")
	}
	if edit := row.DescribeEdit(); edit != "" {
		e.Findings.add(toClause(edit), "")
	}
	if spec.Allows(pool.UseWorkload) {
		if !p.HasGateway() {
			e.Findings.add("the pool has no gateway, so networks that need one cannot use it, such as the default network with ptp",
				"Set spec.gateway to an unused IP of the pool.")
		}
		if !k.s.Embedded {
			e.Findings.addAll(explainRouting(p, k.s.Settings().NodeNetwork == datastore.NetworkEnabled)...)
		}
	}
	e.Findings.addAll(k.unread...)
	result := k.decideResult(row, e.Nodes, len(faults))
	e.Summary = e.Findings.setResult(result.What, result.Action)
	return e
}

func (k poolCase) decideResult(row view.PoolRow, nodes *NodeCount, faults int) Finding {
	name := k.pool.Name
	usable := new(big.Int).Sub(parseCount(row.Capacity), parseCount(row.Reserved))
	use := fmt.Sprintf("%s of %s IPs are in use", row.Allocated, usable)
	seeUsers := ", or see who uses it: allod-agent show addresses --pool " + plaintext.Argument(name)
	fullRanges := row.FullRanges()
	switch {
	case row.Status == snapshot.NotAdmitted && k.collector.Presence == gc.Absent:
		return explainMissingCollector(name)
	case row.Status == pool.ReasonDisabled:
		return Finding{"pool " + name + " is disabled and allocates no new IPs: " + use, "To enable it, set spec.disabled to false."}
	case row.Status != pool.ReasonOK:
		return Finding{What: fmt.Sprintf("pool %s is not active (%s): %s", name, row.Status, row.Message)}
	case row.State == poolstate.Full:
		return Finding{"pool " + name + " is full: " + row.StateDetails, view.AdviseGrowth(len(row.Ranges)) + seeUsers}
	case len(fullRanges) > 0:
		return Finding{
			fmt.Sprintf("pool %s is active, but has %s: %s", name, output.Count(len(fullRanges), "full range"), listing.FirstFew(fullRanges)),
			view.AdviseGrowth(len(row.Ranges)) + seeUsers,
		}
	case row.State == poolstate.OverlapsCluster:
		return Finding{What: "pool " + name + " is active, but overlaps the cluster's own addresses: " + row.StateDetails}
	case nodes != nil && nodes.Selected == 0 && k.pool.Spec.NodeSelector != "":
		return Finding{
			fmt.Sprintf("pool %s is active, but its nodeSelector %q matches no node", name, k.pool.Spec.NodeSelector),
			"Correct the selector, or label the nodes: kubectl get nodes --show-labels",
		}
	case faults > 0:
		return Finding{What: fmt.Sprintf("pool %s is active, but check reports %s (see below): %s", name, output.Count(faults, "finding"), use)}
	}
	return Finding{What: "pool " + name + " is active: " + use}
}

// explainMissingCollector returns the finding for a new or changed pool that no collector activates.
func explainMissingCollector(poolName string) Finding {
	return Finding{"pool " + poolName + " is not active, because no collector (allod-gc) is running to activate it", adviseCollector}
}

const adviseCollector = "Find out why it is down: kubectl get deployments,pods -A -l app.kubernetes.io/component=gc"

// explainRouting says where the pods of a pool may not be able to connect. hasNetwork is whether the agents
// maintain tunnels and NAT.
func explainRouting(p pool.Pool, hasNetwork bool) (all []Finding) {
	if p.Spec.AddressSpace != "" {
		return nil // Such a pool is for an isolated network, and can have neither a tunnel nor NAT.
	}
	patch := "kubectl patch ippool " + plaintext.Argument(p.Name) + " --type merge -p "
	hasTunnel := p.Spec.HasTunnel()
	if !p.Spec.NATOutgoing {
		all = append(all, Finding{
			fmt.Sprintf("pool %s has no natOutgoing, so its pods cannot reach hosts outside the cluster, unless your network routes %s or something else masquerades it", p.Name, p.Spec.CIDR),
			"If they need NAT: " + patch + `'{"spec":{"natOutgoing":true}}'`,
		})
	}
	if !hasTunnel {
		next := "If they need a tunnel: " + patch + `'{"spec":{"vxlanMode":"Always"}}'`
		if p.Spec.AssignmentMode != pool.Manual {
			next = "If the pool is for another network, such as a LAN, keep ordinary pods out with spec.assignmentMode Manual. " + next
		}
		all = append(all, Finding{
			fmt.Sprintf("pool %s has no tunnel, so its pods cannot be reached from other nodes, unless your network routes %s", p.Name, p.Spec.CIDR), next,
		})
	}
	if !hasNetwork {
		all = append(all, Finding{
			"Allod sets up no tunnel and no NAT for any pool, because nodeNetwork is not Enabled",
			"If no other software connects your nodes: allod-agent configure --node-network Enabled",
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
		for _, cidr := range r.CIDRs {
			if cidr.Overlaps(k.pool.Spec.CIDR) {
				cidrs = append(cidrs, cidr.String())
			}
		}
		if len(cidrs) > 0 && r.AppliesTo(k.pool) {
			all = append(all, r.Name+": "+listing.FirstFew(cidrs))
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
	row, spec := e.Pool, e.Settings
	fmt.Fprintln(p.w)
	p.writeField("Pool", fmt.Sprintf("%s, %s, %s of /%d in use", e.Name, row.CIDR+output.InSpace(row.AddressSpace), output.Count(row.Blocks, "block"), row.BlockSize))
	p.writeField("IPs", fmt.Sprintf("%s in use, %s free, %s cooling down, %s reserved", row.Allocated, row.Available, row.Cooling, row.Reserved))
	for _, r := range row.Ranges {
		p.writeField("Range", r.Describe(), fmt.Sprintf("for %s, assignmentMode %s", view.JoinUses(r.AllowedUses, ", "), r.AssignmentMode), r.DescribeSelectors())
	}
	p.writeField("Used for", fmt.Sprintf("%s (allowedUses), assignmentMode %s", view.JoinUses(spec.AllowedUses, ", "), spec.AssignmentMode),
		output.Prefixed("named by the networks ", strings.Join(row.NamedBy, ", ")))
	p.writeField("Gateway", cmp.Or(spec.Gateway, "none"))
	p.writeField("Tunnel", fmt.Sprintf("vxlanMode %s, ipipMode %s", spec.VXLANMode, spec.IPIPMode))
	p.writeField("NAT", fmt.Sprintf("natOutgoing %t", spec.NATOutgoing))
	nodes := cmp.Or(spec.NodeSelector, "all")
	if e.Nodes != nil {
		nodes += fmt.Sprintf(" (%d of %s)", e.Nodes.Selected, output.Count(e.Nodes.Total, "node"))
	}
	p.writeField("Nodes", nodes)
	p.writeField("Namespaces", cmp.Or(spec.NamespaceSelector, "all"))
	p.writeField("Reservations", e.Reservations...)
	p.writeField("Overlaps", e.Overlaps...)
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
	p.writeFindings(e.Findings[1:])
}
