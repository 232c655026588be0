// SPDX-License-Identifier: Apache-2.0

package kubeservices

import (
	"sync"

	"k8s.io/apimachinery/pkg/util/resourceversion"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/internal/kubewatch"
)

// changeLog turns the events of the watch into the changes that follow a consistent list. The watch may be behind
// that list, and its older events must not undo what the list has found. The zero value is ready for use.
type changeLog struct {
	mu                sync.Mutex
	events            map[string]kubewatch.Event[string, *plan.Service] // the last one of each Service, by UID
	namespacesChanged bool
	isIncomplete      bool

	// listed has the UIDs in the list of the LoadBalancer Services, and listVersion its resource version.
	listed      map[string]bool
	listVersion string
}

func (l *changeLog) addService(e kubewatch.Event[string, *plan.Service]) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.IsList {
		l.isIncomplete = true
		return
	}
	if l.events == nil {
		l.events = map[string]kubewatch.Event[string, *plan.Service]{}
	}
	l.events[e.Key] = e
}

func (l *changeLog) addNamespace() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.namespacesChanged = true
}

// startAfter sets the list that the changes follow.
func (l *changeLog) startAfter(version string, listed map[string]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listVersion, l.listed = version, listed
}

// take returns the changes, and forgets them.
func (l *changeLog) take() plan.ServiceChanges {
	l.mu.Lock()
	defer l.mu.Unlock()
	changes := plan.ServiceChanges{Services: map[string]*plan.Service{}, NamespacesChanged: l.namespacesChanged, IsIncomplete: l.isIncomplete}
	for uid, e := range l.events {
		order, err := resourceversion.CompareResourceVersion(e.ResourceVersion, l.listVersion)
		switch {
		case err != nil: // with a server whose versions have no order, every pass is a full one
			changes.IsIncomplete = true
		case order > 0:
			changes.Services[uid] = e.After
		case l.listed[uid]: // the list has this version, or a later one
		case e.After != nil && e.After.LoadBalancer: // it was deleted or has got another type before the list
			changes.Services[uid] = nil
		default: // Services of other types are known only from the watch
			changes.Services[uid] = e.After
		}
	}
	l.events, l.namespacesChanged, l.isIncomplete = nil, false, false
	return changes
}
