// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"context"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/ptr"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
)

// How long ago the Lease of the collector may have been renewed.
const (
	maxLeaseAge     = 2 * time.Minute  // many times the interval of renewal
	maxLeaderChange = 20 * time.Second // during a change of the leader nobody holds the Lease
)

// Collector says whether a collector works on a store. The zero value is for an embedded store,
// which has no collector.
type Collector struct {
	Presence owner.Presence // Present, Absent or Unknown
	Note     string         // advice for the operator; "" if a collector runs
	Leader   string         // the holder of the Lease; "" if none runs, or while the leader changes
	Err      error          // why the presence is Unknown
}

// ReadCollector finds out whether a collector runs. It reads the Lease in the default namespace, and if nobody
// holds that, the Leases of this name in all namespaces. If they cannot be read, the result is Unknown and no
// error, so that the command can still print its other results.
func ReadCollector(ctx context.Context, c *store.Cluster) Collector {
	usual, err := c.API.Leases.Leases(config.DefaultLeaseNamespace).Get(ctx, config.DefaultLeaseName, metav1.GetOptions{})
	if err == nil {
		if found := collectorFromLeases(c.Records.Now(), *usual); found.Presence == owner.Present {
			return found
		}
	}
	byName := fields.OneTermEqualSelector(metav1.ObjectNameField, config.DefaultLeaseName) // RBAC with resourceNames requires this selector
	all, err := c.API.Leases.Leases(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: byName.String()})
	if err != nil {
		return unknownCollector(kubewatch.Advised(err, "the verbs get and list on the leases "+config.DefaultLeaseName))
	}
	return collectorFromLeases(c.Records.Now(), preferOwnNamespaces(ctx, c.API.Core, all.Items)...)
}

// preferOwnNamespaces returns the Leases in whose namespace Allod has a pod, because a user can create a Lease of
// this name in their own namespace. If there are none it returns all, because a collector may run outside the cluster.
func preferOwnNamespaces(ctx context.Context, core coreclient.PodsGetter, leases []coordinationv1.Lease) []coordinationv1.Lease {
	if len(leases) < 2 {
		return leases
	}
	var own []coordinationv1.Lease
	for _, l := range leases {
		for _, component := range []string{nodepod.OfCollector, nodepod.OfAgent} {
			// A few pods are enough, because all that match in Allod's namespace are its own.
			pods, err := core.Pods(l.Namespace).List(ctx, metav1.ListOptions{LabelSelector: trust.Selector(component), Limit: 5})
			if err == nil && slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return trust.IsOwnPod(&p, component) }) {
				own = append(own, l)
				break
			}
		}
	}
	if own == nil {
		return leases
	}
	return own
}

func unknownCollector(err error) Collector {
	return Collector{Presence: owner.Unknown, Err: err, Note: "it is unknown whether a collector runs: " + err.Error()}
}

func noCollector(why string) Collector {
	return Collector{Presence: owner.Absent, Note: "no collector runs (" + why + "): leaked IPs are not released, and new or changed pools do not become active; " +
		"find the cause with \"kubectl get pods -A -l app.kubernetes.io/component=gc\", and in the logs of these pods"}
}

// collectorFromLeases returns whether a collector runs, by the Lease that was renewed last. Other Leases
// are of earlier installations. If several are held, the result is Unknown.
func collectorFromLeases(now time.Time, leases ...coordinationv1.Lease) Collector {
	if len(leases) == 0 {
		return noCollector("no namespace has a Lease " + config.DefaultLeaseName)
	}
	var held []string
	for _, l := range leases {
		if ptr.Deref(l.Spec.HolderIdentity, "") != "" && now.Sub(renewTime(l)) <= maxLeaseAge {
			held = append(held, l.Namespace)
		}
	}
	if err := trust.CheckOneNamespace("Leases "+config.DefaultLeaseName+" that are held", held); err != nil {
		return unknownCollector(err)
	}
	last := slices.MaxFunc(leases, func(a, b coordinationv1.Lease) int { return renewTime(a).Compare(renewTime(b)) })
	lease := "Lease " + last.Namespace + "/" + last.Name
	holder := ptr.Deref(last.Spec.HolderIdentity, "")
	overdue := measureOverdue(now, last)
	switch ago := now.Sub(renewTime(last)); {
	case holder == "" && ago > maxLeaderChange:
		return noCollector("nobody holds the " + lease)
	case ago > maxLeaseAge || (holder != "" && overdue > maxLeaderChange):
		return noCollector(fmt.Sprintf("%s has not renewed the %s since %s", holder, lease, output.Time(renewTime(last))))
	case overdue > 0: // another collector is about to take over
		holder = ""
	}
	return Collector{Presence: owner.Present, Leader: holder}
}

// measureOverdue returns for how long a Lease has been expired, by the API server's time of its last write. The time in
// its spec is from the clock of the holder. It returns 0 if the Lease does not tell.
func measureOverdue(now time.Time, l coordinationv1.Lease) time.Duration {
	written := LastWrite(&l)
	if written.IsZero() || l.Spec.LeaseDurationSeconds == nil {
		return 0
	}
	return now.Sub(written) - time.Duration(*l.Spec.LeaseDurationSeconds)*time.Second
}

// LastWrite returns the API server's time of the last change of an object, or the zero time.
func LastWrite(o metav1.Object) (last time.Time) {
	for _, write := range o.GetManagedFields() {
		if write.Time != nil && write.Time.After(last) {
			last = write.Time.Time
		}
	}
	return last
}

func renewTime(l coordinationv1.Lease) time.Time {
	return ptr.Deref(l.Spec.RenewTime, metav1.MicroTime{}).Time
}
