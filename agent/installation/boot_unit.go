// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"fmt"
	"os"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
)

// installBootUnit installs the systemd unit that releases addresses at boot. allod-agent must be
// installed already.
func (r *run) installBootUnit(ctx context.Context) error {
	if _, err := os.Stat(r.options.UnitDir); err != nil {
		return fmt.Errorf("systemd's units: %w; on a host without systemd have \"allod-agent release --stopped\" run at boot, before containers start", err)
	}
	if _, err := os.Stat(r.options.Path(install.Agent)); err != nil {
		return fmt.Errorf("the unit's program: %w; install it first, or name its directory with --cni-bin-dir", err)
	}
	unit := install.Public(r.options.BootUnit(config.DefaultPath))
	if err := install.Install(ctx, r.options, map[string]install.Source{install.Unit: unit}); err != nil {
		return err
	}
	r.sayIfUnchanged("%s is installed; nothing to change", r.options.Path(install.Unit))
	if enabled, err := r.options.Enabled(); enabled || err != nil {
		return err
	}
	r.options.Say("to have it run at every boot: systemctl enable %s", install.Unit)
	return nil
}
