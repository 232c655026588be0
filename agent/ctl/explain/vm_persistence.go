// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"net/netip"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/store"
)

// This file judges a VM's next launcher if the setting kubeVirtVMAddressPersistence is Disabled. Only the interfaces with a
// static IP, a MAC reservation or an IPAMClaim then keep their IPs.

// continuity says what a new launcher keeps. With the zero value it keeps everything.
type continuity struct {
	limit      survival
	lost       []netip.Addr // of the VM's present addresses
	whyUnknown string
}

func (k continuity) survival() survival { return cmp.Or(k.limit, survives) }

// readContinuity judges the launcher of a restart by the template, and that of a migration by the running one.
func readContinuity(ctx context.Context, c *store.Cluster, v vmCase) (ofRestart, ofMigration continuity) {
	if v.s.Settings().KubeVirtVMAddressPersistence || (v.vmUID == "" && v.vmi.UID == "") {
		return ofRestart, ofMigration
	}
	ns, err := c.Reader.Namespace(ctx, v.Namespace)
	if err = cmp.Or(err, v.spec.err); err != nil {
		unknown := continuity{limit: survivalUnknown, whyUnknown: err.Error()}
		return unknown, unknown
	}
	next, running := v.describeNextLauncher(), v.describeNextLauncher()
	if v.findGuestsLauncher() != nil {
		running = v.describeLauncher()
	}
	if v.vmUID == "" {
		next = running
	}
	next.NamespaceMeta, running.NamespaceMeta = ns, ns
	return v.judgeLauncher(ctx, c, next), v.judgeLauncher(ctx, c, running)
}

// judgeLauncher judges each interface that Allod serves, whether or not it has an address yet.
func (v vmCase) judgeLauncher(ctx context.Context, c *store.Cluster, launcher nextstart.Pod) (k continuity) {
	networks := launcher.ReadNetworks(ctx, c.Reader)
	switch {
	case networks.Err != nil:
		k.whyUnknown = networks.Err.Error()
	case len(launcher.Meta.FirstNetwork) == 0 && v.eth0.Assumed != "":
		k.whyUnknown = v.eth0.Assumed
	}
	interfaces := launcher.ReadAllInterfaces(ctx, c.Reader, networks, v.findOwnAddresses())
	if len(interfaces) == 0 && networks.Err == nil { // Nothing asks for a static IP.
		k.limit = survivesNot
	}
	for _, i := range interfaces {
		k.whyUnknown = cmp.Or(k.whyUnknown, i.WhyUnknown)
		if i.WhyUnknown != "" || i.Refusal != "" || launcher.IsPersistent(i) {
			continue
		}
		k.limit = survivesNot
		for _, at := range i.Places {
			k.lost = append(k.lost, at.Addr)
		}
	}
	if k.whyUnknown != "" {
		k.limit = cmp.Or(k.limit, survivalUnknown)
	}
	return k
}
