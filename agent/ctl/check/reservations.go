// SPDX-License-Identifier: Apache-2.0

package check

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// readReservationFindings returns a finding for each IP of a MAC reservation that another owner holds.
func readReservationFindings(ctx context.Context, c *store.Cluster, s snapshot.Snapshot) (found []audit.Finding, _ error) {
	holders, err := c.NewHolderSearch(s).FindOtherHolders(ctx, s.AllReservations()...)
	if err != nil && !store.IsForbidden(err) && !apierrors.IsNotFound(err) { // The report says which owners cannot be read.
		return nil, c.Diagnose(err)
	}
	kinds := audit.Kinds()
	conflict := kinds[slices.IndexFunc(kinds, func(f audit.Finding) bool { return f.Code == audit.HostConflict })]
	conflict.Action = problem.Plain("if that owner is the right machine, correct its MAC address or the one in spec.hosts. Otherwise give one of them another IP (docs/static-ips.md)")
	for _, holder := range holders {
		f := conflict
		f.Subject = problem.About("reservation", holder.Reservation)
		f.Object, f.AddressSpace, f.What = f.Subject.String(), holder.AddressSpace, holder.What
		if holder.IsExcluded {
			f.Why = "that owner fails at its next start. Until it gives the IP up, the right machine cannot start either"
			f.Action = problem.Textf(`if that owner is the right machine, let the selector match its namespace. Otherwise delete it. `+
				`To keep such a VM, stop it, give it another MAC address, and run "%s"`, buildRelease(holder))
		}
		if holder.IsUnsure {
			f.Severity, f.Why = audit.SeverityNotice, "until that owner gives the IP up, no other VM or pod with this MAC address can start on that network"
		}
		found = append(found, f)
	}
	return found, nil
}

// buildRelease returns the command that releases the IP of a holder.
func buildRelease(holder store.OtherHolder) problem.Command {
	command := problem.OwnCommand("release --force %s", holder.Addr.String())
	if holder.AddressSpace != "" {
		return command.WithFlag("--address-space", holder.AddressSpace)
	}
	return command
}
