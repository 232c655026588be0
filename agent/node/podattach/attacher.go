// SPDX-License-Identifier: Apache-2.0

// Package podattach calls the library for the ADD of an ordinary pod, a sticky pod or a VM, and explains its refusals. The
// node agent and direct mode serve ADDs with it, and "explain" rehearses them.
package podattach

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"

	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/vmipam"
)

// Attacher gives addresses to the pods of one node, in one address space.
type Attacher struct {
	Pods podrequest.Reader
	IPAM *ipam.Client
	VMs  *vmipam.Client
	// Claims, Clock and Log serve sticky addresses. Clock has the time of the API server. With DryRun no
	// status of a claim is written.
	Claims Claims
	Clock  clock.PassiveClock
	Log    *slog.Logger
	DryRun bool
	// FindServices, unless nil, is kube.ExternalIPs.Find.
	FindServices func(context.Context, netip.Addr) ([]string, error)
}

// Attach gives the interface of p the addresses that r asks for.
func (a Attacher) Attach(ctx context.Context, p podrequest.Request, r ipam.Request) (got ipam.Assigned, err error) {
	claim, hasClaim, err := a.readClaim(ctx, p)
	if err != nil {
		return got, err
	}
	if hasClaim {
		r.Owner.Keeper = p.Keeping.Keeper
	}

	got, err = a.attachOwner(ctx, p, r)
	contests := a.listContests(ctx, p, err)
	if slices.ContainsFunc(contests, contest.canTakeOver) {
		if err = a.releaseForSuccessor(ctx, contests); err == nil {
			got, err = a.attachOwner(ctx, p, r)
		}
		contests = a.listContests(ctx, p, err)
	}

	if hasClaim && !a.DryRun && !isWaitingForOtherPod(err) {
		a.writeClaimStatus(ctx, claim, r.Owner, got, err)
	}
	if len(contests) > 0 {
		return got, contests[0].withHold(contests[0].explain(err))
	}
	return got, a.explainReserved(ctx, err)
}

// attachOwner calls the library for the kind of owner that p has.
func (a Attacher) attachOwner(ctx context.Context, p podrequest.Request, r ipam.Request) (ipam.Assigned, error) {
	switch {
	case p.Meta.Launcher != nil:
		return a.attachVM(ctx, p, r)
	case p.Keeping.Keeper != "":
		return a.attachSticky(ctx, p, r)
	}
	return a.IPAM.AttachInterface(ctx, r)
}

// attachVM serves the ADD of a launcher.
func (a Attacher) attachVM(ctx context.Context, p podrequest.Request, r ipam.Request) (ipam.Assigned, error) {
	got, err := a.VMs.Attach(ctx, knownInstance{a.Pods.Live, p.VMI}, *p.Meta.Launcher, r, a.Pods.NewReportReader(p))
	if errors.Is(err, vmipam.ErrCannotMigrate) {
		err = &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: err.Error()}
	}
	return got, err
}

// knownInstance answers with the instance that this ADD has read already, if there is one.
type knownInstance struct {
	vmipam.LiveReader
	vmi vmipam.Instance
}

// Instance implements vmipam.LiveReader.
func (k knownInstance) Instance(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	if k.vmi.UID != "" && k.vmi.Name == name {
		return k.vmi, nil
	}
	return k.LiveReader.Instance(ctx, namespace, name)
}
