// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// idleDelay is how long the enforcer stays active after it was last needed. So a policy that is deleted and created
// again does not wait for another start of kube-network-policies.
const idleDelay = 20 * time.Second

// demand watches what decides whether the node needs the enforcer. Until the first policy exists, it watches
// only the metadata of the policies.
type demand struct {
	policies *watch[struct{}]
	configs  *watch[datastore.Config]
	reports  *watch[enforcement.NodeFacts] // only that of this node

	// node outlasts a deleted NodeReport, because the node's pods keep their network.
	node enforcement.NodeFacts
}

func newDemand(cfg *rest.Config, api metadata.Interface, node string, changed func(), log *slog.Logger) (*demand, error) {
	own, err := apiclient.AllodREST(cfg)
	if err != nil {
		return nil, err
	}
	selectByName := func(kind, name string) (resource string, server *cache.ListWatch) {
		resource = v1alpha1.Resource(kind).Resource
		return resource, cache.NewListWatchFromClient(own, resource, metav1.NamespaceAll, fields.OneTermEqualSelector("metadata.name", name))
	}
	const otherwise = "until they are, the enforcer neither becomes active nor idle"

	policies := kube.PolicySource(api, log)
	policies.Changed, policies.Otherwise = changed, otherwise

	configs := kubewatch.Source[string, datastore.Config]{Group: v1alpha1.Group, Otherwise: otherwise, Log: log, Changed: changed}
	configs.Resource, configs.Server = selectByName(v1alpha1.KindConfiguration, datastore.DefaultConfig)
	configs.Trim = kube.TrimByName(func(o *v1alpha1.IPAMConfiguration) datastore.Config {
		config, _ := o.Config() // The valid fields count, and the collector reports the others.
		return config
	})

	reports := kubewatch.Source[string, enforcement.NodeFacts]{Group: v1alpha1.Group, Otherwise: otherwise, Log: log, Changed: changed}
	reports.Resource, reports.Server = selectByName(v1alpha1.KindNodeReport, node)
	reports.Trim = kube.TrimByName(enforcement.NodeOf)

	return &demand{policies: newWatch(policies), configs: newWatch(configs), reports: newWatch(reports)}, nil
}

// need is the answer of a demand at one time.
type need struct {
	// isKnown is false until the watches have their first lists. Afterwards a broken watch keeps its last objects.
	isKnown, isNeeded bool
	fault             error // of a watch
}

// read starts the watches that the answer depends on. They end with ctx.
func (d *demand) read(ctx context.Context) need {
	d.policies.start(ctx)
	if len(d.policies.All()) == 0 {
		return need{isKnown: d.policies.isSynced.Load(), fault: d.policies.Fault()}
	}
	d.configs.start(ctx)
	d.reports.start(ctx)
	n := need{
		isKnown: d.configs.isSynced.Load() && d.reports.isSynced.Load(),
		fault:   cmp.Or(d.policies.Fault(), d.configs.Fault(), d.reports.Fault()),
	}
	config, _, _ := d.configs.Get(datastore.DefaultConfig)
	if reports := d.reports.All(); len(reports) > 0 {
		d.node = reports[0]
	}
	n.isNeeded = d.node.NeedsEnforcer(true, config)
	return n
}

// activity follows the need over time.
type activity struct {
	isActive   bool
	latest     need
	lastNeeded time.Time
	// lastWatched is when no watch had a fault, or when the first fault was seen.
	lastWatched time.Time
}

// withNeed changes isActive only on knowledge, so an enforcer that cannot reach the API server keeps its rules.
func (a activity) withNeed(n need, now time.Time) activity {
	if n.fault == nil || a.latest.fault == nil {
		a.lastWatched = now
	}
	a.latest = n
	switch {
	case !n.isKnown:
	case n.isNeeded:
		a.isActive, a.lastNeeded = true, now
	case now.Sub(a.lastNeeded) >= idleDelay:
		a.isActive = false
	}
	return a
}

// idleState is the state of an enforcer that is not active. A restart of the API server is no failure.
func (a activity) idleState(now time.Time) State {
	switch {
	case now.Sub(a.lastWatched) >= enforcement.StartPatience:
		return downState("The enforcer cannot see whether NetworkPolicies need it: " + a.latest.fault.Error())
	case !a.latest.isKnown:
		return startingState()
	}
	return State{Status: metav1.ConditionTrue, Reason: enforcement.ReasonIdle}
}
