// SPDX-License-Identifier: Apache-2.0

package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/pools"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// setting is a field of the IPAMConfiguration.
type setting struct {
	flag, field string
	copy        func(to *datastore.Config, from datastore.Config)
	text        func(datastore.Config) string
	fault       func(*datastore.Config) *string // the fault of the stored value, "" if it has none
}

// assign copies the field from one configuration to the other, and clears its fault.
func (s setting) assign(to *datastore.Config, from datastore.Config) {
	s.copy(to, from)
	*s.fault(to) = ""
}

// valueOrFault returns the value of the field in c, or its fault in brackets.
func (s setting) valueOrFault(c datastore.Config) string {
	if fault := *s.fault(&c); fault != "" {
		return "(" + fault + ")"
	}
	return s.text(c)
}

// settings are the fields that configure changes and show prints. Command declares a flag for each.
var settings = []setting{
	{
		"strict-affinity", "strictAffinity",
		func(to *datastore.Config, from datastore.Config) { to.StrictAffinity = from.StrictAffinity },
		func(c datastore.Config) string { return strconv.FormatBool(c.StrictAffinity) },
		func(c *datastore.Config) *string { return &c.Faults.StrictAffinity },
	},
	{
		"auto-allocate-blocks", "autoAllocateBlocks",
		func(to *datastore.Config, from datastore.Config) { to.AutoAllocateBlocks = from.AutoAllocateBlocks },
		func(c datastore.Config) string { return strconv.FormatBool(c.AutoAllocateBlocks) },
		func(c *datastore.Config) *string { return &c.Faults.AutoAllocateBlocks },
	},
	{
		"max-blocks-per-host", "maxBlocksPerHost",
		func(to *datastore.Config, from datastore.Config) { to.MaxBlocksPerHost = from.MaxBlocksPerHost },
		func(c datastore.Config) string { return strconv.Itoa(c.MaxBlocksPerHost) },
		func(c *datastore.Config) *string { return &c.Faults.MaxBlocksPerHost },
	},
	{
		"ip-cooldown", "ipCooldownSeconds",
		func(to *datastore.Config, from datastore.Config) { to.IPCooldown = from.IPCooldown },
		func(c datastore.Config) string { return strconv.Itoa(int(c.IPCooldown / time.Second)) },
		func(c *datastore.Config) *string { return &c.Faults.IPCooldown },
	},
	{
		"leak-grace-period", "leakGracePeriod",
		func(to *datastore.Config, from datastore.Config) { to.LeakGracePeriod = from.LeakGracePeriod },
		func(c datastore.Config) string { return c.LeakGracePeriod.String() },
		func(c *datastore.Config) *string { return &c.Faults.LeakGracePeriod },
	},
	{
		"kubevirt-vm-address-persistence", "kubeVirtVMAddressPersistence",
		func(to *datastore.Config, from datastore.Config) {
			to.KubeVirtVMAddressPersistence = from.KubeVirtVMAddressPersistence
		},
		func(c datastore.Config) string { return persistence(c.KubeVirtVMAddressPersistence).String() },
		func(c *datastore.Config) *string { return &c.Faults.KubeVirtVMAddressPersistence },
	},
	{
		"node-network", "nodeNetwork",
		func(to *datastore.Config, from datastore.Config) { to.NodeNetwork = from.NodeNetwork },
		func(c datastore.Config) string { return cmp.Or(string(c.NodeNetwork), "unset") },
		func(c *datastore.Config) *string { return &c.Faults.NodeNetwork },
	},
	{
		"vxlan-vni", "vxlanVNI",
		func(to *datastore.Config, from datastore.Config) { to.VXLANVNI = from.VXLANVNI },
		func(c datastore.Config) string { return strconv.Itoa(c.VXLANVNI) },
		func(c *datastore.Config) *string { return &c.Faults.VXLANVNI },
	},
	{
		"vxlan-port", "vxlanPort",
		func(to *datastore.Config, from datastore.Config) { to.VXLANPort = from.VXLANPort },
		func(c datastore.Config) string { return strconv.Itoa(c.VXLANPort) },
		func(c *datastore.Config) *string { return &c.Faults.VXLANPort },
	},
	{
		"wireguard", "wireguard",
		func(to *datastore.Config, from datastore.Config) { to.WireGuard = from.WireGuard },
		func(c datastore.Config) string { return cmp.Or(string(c.WireGuard), "unset") },
		func(c *datastore.Config) *string { return &c.Faults.WireGuard },
	},
	{
		"wireguard-port", "wireguardPort",
		func(to *datastore.Config, from datastore.Config) { to.WireGuardPort = from.WireGuardPort },
		func(c datastore.Config) string { return strconv.Itoa(c.WireGuardPort) },
		func(c *datastore.Config) *string { return &c.Faults.WireGuardPort },
	},
	{
		"nat-except", "natExcept",
		func(to *datastore.Config, from datastore.Config) { to.NATExcept = from.NATExcept },
		func(c datastore.Config) string { return cmp.Or(string(c.NATExcept), "none") },
		func(c *datastore.Config) *string { return &c.Faults.NATExcept },
	},
	{
		"network-policy-enforcer", "networkPolicyEnforcer",
		func(to *datastore.Config, from datastore.Config) {
			to.NetworkPolicyEnforcer = from.NetworkPolicyEnforcer
		},
		func(c datastore.Config) string { return cmp.Or(plaintext.Line(c.NetworkPolicyEnforcer), "unset") },
		func(c *datastore.Config) *string { return &c.Faults.NetworkPolicyEnforcer },
	},
}

// NoteClusterSettings tells the operator of an embedded store that nothing reads the network settings of c.
func NoteClusterSettings(w io.Writer, st store.Store, c datastore.Config) {
	if _, isCluster := st.Cluster(); isCluster {
		return
	}
	if c.NodeNetwork != "" || c.VXLANVNI != 0 || c.VXLANPort != 0 {
		fmt.Fprintln(w, "note: nodeNetwork, vxlanVNI and vxlanPort have no effect without a cluster")
	}
	if c.WireGuard.On() || c.WireGuardPort != 0 {
		fmt.Fprintln(w, "note: wireguard and wireguardPort have no effect without a cluster")
	}
	if c.NATExcept != "" {
		fmt.Fprintln(w, "note: natExcept has no effect without a cluster")
	}
	if c.NetworkPolicyEnforcer != "" {
		fmt.Fprintln(w, "note: networkPolicyEnforcer has no effect without a cluster")
	}
}

// checkEnforcerName refuses words that are meant as a switch, because any name ends the warnings about policies.
func checkEnforcerName(name string) error {
	switches := []string{"none", "unset", "null", "no", "off", "false", "disabled", "yes", "on", "true", "enabled", `""`, "allod", "allod-network-policy"}
	if slices.Contains(switches, strings.ToLower(name)) || strings.HasPrefix(name, "-") {
		return errors.New(`it does not name another program; use "" to unset the name; docs/network-policy.md says how to turn Allod's own enforcer on or off`)
	}
	return nil
}

// setIgnoringCase returns the setter of a flag that accepts the known values in any letter case. Other text
// is kept, for Config.Validate to refuse.
func setIgnoringCase[T ~string](to *T, known ...T) func(string) error {
	return func(text string) error {
		*to = T(text)
		for _, value := range known {
			if strings.EqualFold(text, string(value)) {
				*to = value
			}
		}
		return nil
	}
}

// persistence is a flag with the values of the field: Enabled and Disabled.
type persistence bool

// String implements pflag.Value.
func (p persistence) String() string {
	if p {
		return string(v1alpha1.Enabled)
	}
	return string(v1alpha1.Disabled)
}

// Type implements pflag.Value. The help prints it as the type of the flag.
func (p persistence) Type() string { return "Enabled|Disabled" }

// Set implements pflag.Value.
func (p *persistence) Set(s string) error {
	switch v1alpha1.Persistence(s) {
	case v1alpha1.Enabled, v1alpha1.Disabled:
		*p = v1alpha1.Persistence(s) == v1alpha1.Enabled
		return nil
	}
	return fmt.Errorf("want %s or %s", v1alpha1.Enabled, v1alpha1.Disabled)
}

// Command returns the command configure.
func Command(program problem.Program, ds store.Opener) *cobra.Command {
	var want datastore.Config
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "configure --SETTING=VALUE...",
		Short: "Change Allod's settings, such as the cooldown of IP addresses",
		Long: fmt.Sprintf(`Change settings in the IPAMConfiguration "default". Settings that you do not name stay as
they are. Each change is printed with the old and the new value. New values count from
the next pod on; no address that is in use changes. A new cooldown also holds for addresses
that were released before.

--node-network, --nat-except and the settings of VXLAN and WireGuard act at once on all nodes of
a cluster, and so on running pods (docs/networking.md). Without a cluster they have no effect.

--wireguard Required cuts off nodes without WireGuard; --dry-run names them. To lose no
packet, set Preferred first (docs/networking.md#encryption).

With --kubevirt-vm-address-persistence Disabled a VM gets new addresses at its next start or
migration. With --strict-affinity a VM cannot take its addresses to another node
(docs/kubevirt.md).

What the settings mean, and which go together, is in docs/resources.md.
"%s show configuration" prints the present values.`, program),
		Example: fmt.Sprintf(`  %[1]s configure --ip-cooldown 60s
  %[1]s configure --strict-affinity --max-blocks-per-host 4 --dry-run
  %[1]s configure --strict-affinity=false
  %[1]s configure --node-network Enabled
  %[1]s configure --nat-except 192.168.0.0/16,172.16.0.0/12
  %[1]s configure --wireguard Preferred`, program),
		Args: cli.NoArgs("configure takes its settings as flags"),
	}
	fs := cmd.Flags()
	fs.BoolVar(&want.StrictAffinity, "strict-affinity", false, "never take an address from another host's block")
	fs.BoolVar(&want.AutoAllocateBlocks, "auto-allocate-blocks", false, "a host may claim blocks by itself")
	fs.IntVar(&want.MaxBlocksPerHost, "max-blocks-per-host", 0, "how many blocks a host may claim, counted over the pools that a pod may use; 0 means the default, 20")
	fs.DurationVar(&want.IPCooldown, "ip-cooldown", 0, "how long a released IP address waits before it is allocated again, 0s to 20m")
	fs.DurationVar(&want.LeakGracePeriod, "leak-grace-period", 0, "how long an owner must be gone before its leaked IP address is released; with 0s, a pod's leaked IP stays until its node is deleted or out of service, and VMs, sticky IPs and DRA devices get 5m")
	fs.Var((*persistence)(&want.KubeVirtVMAddressPersistence), "kubevirt-vm-address-persistence", "whether KubeVirt's VMs keep their addresses through restart and live migration: Enabled or Disabled")
	fs.Lookup("kubevirt-vm-address-persistence").DefValue = "" // without the flag nothing changes, so the help must show no default; it shows no other zero value
	fs.Func("node-network", "`state` of the tunnels and NAT that pools ask for: Enabled or Disabled",
		setIgnoringCase(&want.NodeNetwork, datastore.NetworkEnabled, datastore.NetworkDisabled))
	fs.IntVar(&want.VXLANVNI, "vxlan-vni", 0, "network identifier in VXLAN packets; 0 is the default of 4097")
	fs.IntVar(&want.VXLANPort, "vxlan-port", 0, "UDP port of VXLAN packets; 0 is the default of 4789")
	fs.Func("wireguard", "`mode` of encryption between nodes, for pools with vxlanMode or ipipMode: Disabled, Preferred or Required",
		setIgnoringCase(&want.WireGuard, datastore.WireGuardDisabled, datastore.WireGuardPreferred, datastore.WireGuardRequired))
	fs.IntVar(&want.WireGuardPort, "wireguard-port", 0, "UDP port of WireGuard packets; 0 is the default of 51820")
	fs.Func("nat-except", "destination `CIDRs` without NAT, separated by commas. They replace the stored list; \"\" empties it", func(text string) error {
		items := strings.Fields(strings.ReplaceAll(text, ",", " "))
		want.NATExcept = datastore.CIDRList(strings.Join(append(want.NATExcept.Items(), items...), ","))
		return nil
	})
	fs.Func("network-policy-enforcer", "`name` of another program that enforces NetworkPolicies; \"\" unsets it", func(name string) error {
		want.NetworkPolicyEnforcer = strings.TrimSpace(name)
		return checkEnforcerName(want.NetworkPolicyEnforcer)
	})
	fs.BoolVar(&dryRun, "dry-run", false, "only print what would change")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var given []setting
		for _, s := range settings {
			if cmd.Flags().Changed(s.flag) {
				given = append(given, s)
			}
		}
		if len(given) == 0 {
			return config.UsageError{Err: problem.Errorf(`no setting is given; "%s" prints the current settings`, problem.OwnCommand("show configuration"))}
		}
		return runConfigure(cmd, ds, given, want, dryRun)
	}
	ds.Bind(cmd)
	return cmd
}

// runConfigure copies the given settings from want into the stored configuration, and prints what has changed.
func runConfigure(cmd *cobra.Command, ds store.Opener, given []setting, want datastore.Config, dryRun bool) error {
	st, err := ds.OpenToChange(cmd)
	if err != nil {
		return err
	}
	warnOfWireGuard := prepareWireGuardWarnings(cmd, st, want)
	var before, after datastore.Config
	var storedFault error // what was wrong with the configuration before this change
	err = st.Change(cmd.Context(), dryRun, func(ctx context.Context, c *ipam.Client) error {
		var err error
		before, after, err = c.ChangeConfig(ctx, func(c datastore.Config) datastore.Config {
			storedFault = c.Validate()
			for _, s := range given {
				s.assign(&c, want)
			}
			return c
		})
		return err
	})
	switch {
	case errors.Is(err, ipam.ErrInvalid) && storedFault != nil:
		return config.UsageError{Err: cli.NothingChanged(fmt.Errorf("%w\nthe stored configuration is invalid: correct all errors in one command", err))}
	case errors.Is(err, ipam.ErrInvalid):
		return config.UsageError{Err: cli.NothingChanged(err)}
	case err != nil:
		return err
	}
	NoteClusterSettings(cmd.ErrOrStderr(), st, want)
	warnOfWireGuard(after)
	return reportConfigured(cmd.OutOrStdout(), before, after, dryRun)
}

func reportConfigured(w io.Writer, before, after datastore.Config, dryRun bool) error {
	result := pools.Configured
	if before == after {
		result = pools.Unchanged
	}
	ref := store.Ref{Kind: store.KindConfiguration, Name: datastore.DefaultConfig}
	text := fmt.Sprintf("%s %s%s\n", ref, result, output.DryRunMark(dryRun))
	for _, s := range settings {
		if was, is := s.valueOrFault(before), s.valueOrFault(after); was != is {
			text += fmt.Sprintf("  %s: %s -> %s\n", s.field, was, is)
		}
	}
	if _, err := io.WriteString(w, text); err != nil {
		return fmt.Errorf("write output (what is configured stays): %w", err)
	}
	return nil
}

// prepareWireGuardWarnings returns a function that prints the warnings about WireGuard for the new
// configuration. Call it before the change, because the agents replace their reports afterwards. A failed read
// is only a warning, so that configure needs no further permission.
func prepareWireGuardWarnings(cmd *cobra.Command, st store.Store, want datastore.Config) func(datastore.Config) {
	w := cmd.ErrOrStderr()
	c, isCluster := st.Cluster()
	if !isCluster {
		return func(datastore.Config) {}
	}
	if !want.WireGuard.On() {
		return func(after datastore.Config) {
			if want.WireGuardPort != 0 && !after.WireGuard.On() {
				fmt.Fprintln(w, "note: wireguardPort has no effect while wireguard is Disabled")
			}
		}
	}
	p := output.NewProgress(cmd.ErrOrStderr())
	defer p.Clear()
	var facts tunnels.TunnelFacts
	s, err := c.Snapshot(cmd.Context(), p)
	if err == nil {
		facts, err = tunnels.Read(cmd.Context(), c, s, p)
	}
	return func(after datastore.Config) {
		if err != nil {
			fmt.Fprintf(w, "warning: pools and nodes were not checked for WireGuard: %s\n", output.OneLine(err))
			return
		}
		facts.Config = after
		facts.WarnOfWireGuard(w, cli.Program(cmd))
	}
}
