// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// runtimeTimeout is short, because the rest of the report waits for the runtime.
const runtimeTimeout = 2 * time.Second

// CNI has the sources of the condition CNIConfigured.
type CNI struct {
	// Host has the directories into which Allod is installed.
	Host install.Dirs
	// IsSecondary is true if the operator has turned off the installation of a network configuration. That is
	// so if Allod serves only secondary networks or Services, and before a migration.
	IsSecondary bool
	// AskRuntime returns what the container runtime has loaded. It is nil if no runtime is configured.
	AskRuntime func(context.Context) (sweep.Network, error)
	// HasRunningPods reports whether any pod of the node has received an IP address from a CNI plugin.
	HasRunningPods func() bool
}

// cniFacts is what the agent can see of the node's CNI setup. Its methods are the judgement.
type cniFacts struct {
	host        install.Dirs
	isSecondary bool
	lacksPool   bool // Allod's network configuration waits for a pool of the pod network
	hasPods     bool
	wasCalled   bool // as in Reporter
	// runtime is nil if no container runtime has answered yet.
	runtime *sweep.Network

	conf        install.PodConf // in host.ConfDir
	confErr     error
	multusFiles []string // in host.ConfDir, by their names
	// hasOwnConf is false if Allod's network configuration is missing, as after an installation beside another plugin.
	hasOwnConf bool
	// outdatedMultus is the path of a Multus configuration that has missed a change of Allod's network.
	outdatedMultus string
	// isMissing reports whether host.BinDir lacks a plugin. It is false if the agent cannot see the directory.
	isMissing func(plugin string) bool
}

// readCNIFacts looks at the files and asks the runtime. While the runtime restarts, its last answer counts.
func (r *Reporter) readCNIFacts(ctx context.Context) cniFacts {
	c := r.agent.CNI
	if c.AskRuntime != nil {
		ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
		defer cancel()
		if answer, err := c.AskRuntime(ctx); err == nil {
			r.runtime = &answer
		}
	}
	f := cniFacts{host: c.Host, lacksPool: c.Host.HasPendingNetwork(), hasPods: c.HasRunningPods(), runtime: r.runtime}
	f.isSecondary = c.IsSecondary || f.lacksPool || c.Host.IsWithoutNetwork()
	if _, f.confErr = os.Stat(c.Host.ConfDir); f.confErr == nil {
		f.conf, f.confErr = c.Host.ReadPodConf()
	}
	f.wasCalled = r.wasCalled
	f.multusFiles, _ = fs.Glob(os.DirFS(c.Host.ConfDir), "*multus*.conf*") // the pattern is valid
	f.outdatedMultus, _ = c.Host.OutdatedMultusConf()                      // ReadPodConf has returned the same error.
	_, errOwnConf := os.Stat(filepath.Join(c.Host.ConfDir, install.Conflist))
	f.hasOwnConf = errOwnConf == nil
	_, errBinDir := os.Stat(c.Host.BinDir)
	f.isMissing = func(plugin string) bool {
		// A link counts as a plugin, because it may lead to a directory that the agent cannot see.
		_, err := os.Lstat(filepath.Join(c.Host.BinDir, plugin))
		return errBinDir == nil && errors.Is(err, fs.ErrNotExist)
	}
	return f
}

// runtimeTellsDirs reports whether the runtime has said which directories it uses, and what it has loaded.
func (f cniFacts) runtimeTellsDirs() bool { return f.runtime != nil && f.runtime.ConfDir != "" }

func (f cniFacts) runtimeReadsOtherDir() bool {
	return f.runtimeTellsDirs() && filepath.Clean(f.runtime.ConfDir) != f.host.ConfDir
}

// findPodNetwork returns the configuration of the pods' first interface, and its file if that is known. The
// runtime's word counts, except that only the files show which network Multus calls.
func (f cniFacts) findPodNetwork() (network conflist, file string) {
	onDisk := parseConflist(f.conf.Text)
	if !f.runtimeTellsDirs() {
		return onDisk, f.conf.Path
	}
	loaded := parseConflist(f.runtime.Config)
	isSameMultus := loaded.usesMultus() && f.conf.Multus != ""
	if isSameMultus || loaded.render() == onDisk.render() {
		return onDisk, f.conf.Path
	}
	return loaded, ""
}

// listMissingPlugins returns the plugins that pods need, and that are certainly missing.
func (f cniFacts) listMissingPlugins(network conflist) []string {
	needed := append(network.listPrograms(), install.Plugin)
	if f.runtime == nil || f.runtime.CallsLoopback {
		needed = append(needed, "loopback")
	}
	if f.runtime != nil && !f.runtimeSearchesOnly(f.host.BinDir) && f.runtime.NotReady == "" {
		// The runtime may find the others in a directory that the agent cannot see.
		needed = []string{install.Plugin}
	}
	missing := slices.DeleteFunc(needed, func(name string) bool { return !f.isMissing(name) })
	slices.Sort(missing)
	return slices.Compact(missing)
}

func (f cniFacts) runtimeSearches(dir string) bool {
	return slices.ContainsFunc(f.runtime.BinDirs, func(other string) bool { return filepath.Clean(other) == dir })
}

func (f cniFacts) runtimeSearchesOnly(dir string) bool {
	return len(f.runtime.BinDirs) == 1 && f.runtimeSearches(dir)
}

// judge returns the CNI part of the report and the condition CNIConfigured.
func (f cniFacts) judge() (v1alpha1.CNIReport, metav1.Condition) {
	const maxPlugins, maxName, maxPath = 16, 128, 1024 // the limits of the CRD
	network, file := f.findPodNetwork()
	report := v1alpha1.CNIReport{File: plaintext.Shorten(file, maxPath), Config: network.render(), Multus: f.judgeMultus()}
	if !network.usesAllod() {
		return report, f.judgeOtherNetwork(network, file)
	}
	missing := f.listMissingPlugins(network)
	for _, name := range missing[:min(len(missing), maxPlugins)] {
		report.MissingPlugins = append(report.MissingPlugins, plaintext.Shorten(name, maxName))
	}
	return report, f.judgeAllodNetwork(missing)
}

// judgeMultus says whether the runtime calls Multus. It returns "" unless it sees the configuration that the runtime uses.
func (f cniFacts) judgeMultus() string {
	hasFile := func(suffix string) bool {
		return slices.ContainsFunc(f.multusFiles, func(name string) bool { return strings.HasSuffix(name, suffix) })
	}
	switch {
	case f.runtimeTellsDirs() && parseConflist(f.runtime.Config).usesMultus():
		return nodecheck.MultusCalled
	case f.runtimeReadsOtherDir() || f.conf.Path == "":
		return ""
	case f.conf.Multus != "":
		return nodecheck.MultusCalled
	case hasFile(".conf") || hasFile(".conflist"):
		return nodecheck.MultusBypassed
	case hasFile(".cilium_bak"):
		return nodecheck.MultusRenamedByCilium
	}
	return nodecheck.MultusAbsent
}

// judgeBeside returns the condition for a node that is meant to have another plugin's pod network. It is True even if the runtime
// has other directories, because Multus may search Allod's too, and Services need no plugin.
func (f cniFacts) judgeBeside(hasNetwork bool) metav1.Condition {
	switch {
	case f.wasCalled:
	case f.runtimeTellsDirs() && !f.runtimeSearches(f.host.BinDir):
		return newCNICondition(metav1.ConditionTrue, nodecheck.PluginNotSearched,
			"Allod's plugin is in the directory %s, but the container runtime searches %s, and reads its configuration from %s.",
			f.host.BinDir, strings.Join(f.runtime.BinDirs, ", "), f.runtime.ConfDir)
	case !hasNetwork:
		return newCNICondition(metav1.ConditionTrue, nodecheck.PluginNotSearched,
			"Allod's plugin is in %s, but the container runtime has other CNI directories: its pod network is not in %s.", f.host.BinDir, f.host.ConfDir)
	}
	return newCNICondition(metav1.ConditionTrue, nodecheck.OtherPodNetwork, "Another CNI plugin provides the pods' main network.")
}

func newCNICondition(status metav1.ConditionStatus, reason, format string, args ...any) metav1.Condition {
	return newCondition(v1alpha1.ConditionCNIConfigured, status, reason, fmt.Sprintf(format, args...))
}

// judgeAllodNetwork returns the condition for a node whose pods get their addresses from Allod.
func (f cniFacts) judgeAllodNetwork(missing []string) metav1.Condition {
	switch {
	case len(missing) > 0:
		return newCNICondition(metav1.ConditionFalse, "PluginsMissing",
			"CNI plugins are missing in %s: %s. New pods cannot start. %s", f.host.BinDir, strings.Join(missing, ", "), adviseMissingPlugins(missing))
	case f.outdatedMultus != "":
		return f.describeOutdatedMultus()
	case f.runtimeTellsDirs() && !f.runtimeSearches(f.host.BinDir) && !f.hasPods:
		// One directory can be a link to the other, as on k3s. A running pod proves that the runtime finds Allod.
		return newCNICondition(metav1.ConditionUnknown, "OtherPluginDirectory",
			"The container runtime looks for CNI plugins in %s, but Allod is installed in %s. "+
				"Unless one is a link to the other, set the Helm value agent.cniBinDir to the runtime's directory (without Helm, see docs/install.md).",
			strings.Join(f.runtime.BinDirs, ", "), f.host.BinDir)
	case f.runtime != nil && !f.runtimeTellsDirs() && strings.Contains(strings.ToLower(f.runtime.NotReady), "no cni configuration file"):
		// This is the text of CRI-O, which names the directory that it reads.
		return f.describeNotLoaded()
	case f.runtime == nil:
		return newCNICondition(metav1.ConditionTrue, reasonOK, "The agent has checked only the files, because no container runtime has answered.")
	}
	return newCNICondition(metav1.ConditionTrue, reasonOK, "")
}

// adviseMissingPlugins says where each of the missing plugins comes from.
func adviseMissingPlugins(missing []string) string {
	var own, others, advice []string
	for _, name := range missing {
		if name == install.Plugin || slices.Contains(install.ReferencePlugins(), name) {
			own = append(own, name)
		} else {
			others = append(others, name)
		}
	}
	if len(own) > 0 {
		advice = append(advice, "Delete the node's agent pod to reinstall "+strings.Join(own, ", ")+".")
	}
	if len(others) > 0 {
		advice = append(advice, "Get "+strings.Join(others, ", ")+" from https://github.com/containernetworking/plugins/releases or from the vendor.")
	}
	return strings.Join(advice, " ")
}

// judgeOtherNetwork returns the condition for a node whose pods have another plugin's network, or none.
func (f cniFacts) judgeOtherNetwork(network conflist, file string) metav1.Condition {
	hasNetwork := len(network.Plugins) > 0 || file != ""
	switch {
	case f.isSecondary && f.outdatedMultus != "":
		return f.describeOutdatedMultus()
	case f.isSecondary && (hasNetwork || (f.runtime != nil && !f.runtimeTellsDirs() && f.runtime.NotReady == "")):
		return f.judgeBeside(hasNetwork)
	case f.runtimeReadsOtherDir() && !f.isSecondary:
		return newCNICondition(metav1.ConditionFalse, "OtherDirectory",
			"The container runtime reads its CNI configuration from %s, but Allod is installed in %s. Pods do not use Allod. "+
				"Set the Helm values agent.cniConfDir=%[1]s and agent.cniBinDir=%[3]s (without Helm, see docs/install.md).",
			f.runtime.ConfDir, f.host.ConfDir, cmp.Or(append(slices.Clone(f.runtime.BinDirs), f.host.BinDir)...))
	case !hasNetwork && f.runtimeTellsDirs() && f.conf.Path != "":
		return f.describeNotLoaded()
	case !hasNetwork && f.confErr != nil:
		return newCNICondition(metav1.ConditionUnknown, "NotVisible",
			"The agent cannot read the CNI configuration: %v. Set ALLOD_CNI_CONF_DIR to the container runtime's directory, and mount it in the agent's pod.", f.confErr)
	case !hasNetwork && f.lacksPool:
		return newCNICondition(metav1.ConditionFalse, "NoConfiguration",
			"There is no CNI configuration in %s, so new pods cannot start. Allod installs its own once an Automatic pool has a tunnel, NAT or podNetwork: true. "+
				"Set that field in the pool for pods, apply default-pool.yaml, or install another CNI plugin. If there is such a pool, read the agent's log.", f.host.ConfDir)
	case !hasNetwork && f.isSecondary:
		return newCNICondition(metav1.ConditionFalse, "NoConfiguration",
			"There is no CNI configuration in %s, so new pods cannot start. Allod is not installed as the pod network. "+
				"Install the main CNI plugin, or make Allod the pod network: set the Helm value podCIDR or podNetwork=true, and remove ALLOD_CONFLIST=none if you have set it.", f.host.ConfDir)
	case !hasNetwork:
		return newCNICondition(metav1.ConditionFalse, "NoConfiguration",
			"There is no CNI configuration in %s, so new pods cannot start. Delete the node's agent pod to install it again. "+
				"If it stays missing, read the log of the container \"install\".", f.host.ConfDir)
	case f.outdatedMultus != "":
		return f.describeOutdatedMultus()
	case len(network.Plugins) == 0 || network.usesMultus():
		return newCNICondition(metav1.ConditionUnknown, "MultusNetworkUnknown",
			"Multus calls a main network that is not in %s, so the agent cannot tell whether pods use Allod. "+
				"If Allod serves only secondary networks, set ALLOD_CONFLIST=none.", f.host.ConfDir)
	}
	if filepath.Base(file) == install.Conflist {
		return newCNICondition(metav1.ConditionFalse, "InvalidConfiguration",
			"Pods do not use Allod, because ipam.type in its own file %s is %q and not %q. Delete the node's agent pod to install the file again.",
			file, network.Plugins[0].ipamType(), install.Plugin)
	}
	cleanUp := "deleting it on the node is enough"
	if !f.hasOwnConf {
		cleanUp = "delete it on the node, and then the node's agent pod"
	}
	return newCNICondition(metav1.ConditionFalse, "OtherPluginPreferred",
		"Pods do not use Allod, because the container runtime prefers %s (plugin %s). "+
			"To keep that network, set the Helm value podNetwork=false. Without Helm, or before a migration, set ALLOD_CONFLIST=none in the ConfigMap allod (Helm: agent.settings). "+
			"To replace it, remove the other plugin, and set ALLOD_REPLACE=true there. If its file is only a leftover, %s.",
		cmp.Or(file, "the network "+network.Name), network.Plugins[0].Type, cleanUp)
}

func (f cniFacts) describeOutdatedMultus() metav1.Condition {
	return newCNICondition(metav1.ConditionFalse, "MultusOutdated",
		"Multus gives new pods an outdated network configuration, from %s. Restart the node's Multus pod.", f.outdatedMultus)
}

func (f cniFacts) describeNotLoaded() metav1.Condition {
	return newCNICondition(metav1.ConditionFalse, "NotLoaded",
		"The container runtime has not loaded %s, so new pods cannot start. It reports: %s "+
			"Check which directory it reads, and remove invalid files from it.",
		f.conf.Path, asSentence(cmp.Or(f.runtime.LoadError, f.runtime.NotReady, "no error")))
}
