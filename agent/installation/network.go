// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/containernetworking/cni/pkg/utils"
	"github.com/containernetworking/cni/pkg/version"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	kjson "sigs.k8s.io/json"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
)

// chooseNetwork returns the network configuration to install: the operator's or the default one. It
// returns nil if none is to be installed.
func (r *run) chooseNetwork() ([]byte, error) {
	if r.settings.Conflist == config.NoNetwork {
		if path := r.options.Path(install.Conflist); exists(path) {
			r.note("%s exists and is kept; remove the file if another CNI plugin should be the pods' network", path)
		}
		return nil, nil
	}
	mtu, err := r.choosePodMTU()
	if err != nil {
		return nil, err
	}
	if r.settings.Conflist != "" {
		return r.readCustomNetwork(mtu)
	}
	return r.renderDefaultNetwork(mtu)
}

func (r *run) renderDefaultNetwork(mtu int) ([]byte, error) {
	s := r.settings
	if mtu == 0 && s.ReadyFile != "" { // a cloud controller may give the Node its addresses later
		r.options.Warn("the node's addresses are not known, so the MTU of pods leaves no room for a tunnel: set ALLOD_MTU (--mtu), or install again with ALLOD_NODE_ADDRESSES (--node-addresses)")
	}
	n := install.Network{Families: s.Families, OneHost: !s.Cluster(), OldRuntime: r.hasOldRuntime, DisableCheck: r.hasCRIO, ReadyFile: s.ReadyFile, MTU: mtu}
	kubeconfig := r.options.Path(install.Kubeconfig)
	if s.Cluster() && kubeconfig != hostpaths.DefaultKubeconfig {
		n.Kubeconfig = kubeconfig
	}
	return n.Render()
}

// readCustomNetwork reads and checks the operator's network configuration. It adds no key.
func (r *run) readCustomNetwork(mtu int) ([]byte, error) {
	file := r.settings.Conflist
	text, err := plaintext.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("network configuration: %w", err)
	}
	text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // runtimes do not accept a byte order mark
	if err != nil {
		return nil, fmt.Errorf("network configuration: %w", err)
	}
	named, err := checkNetwork(text)
	if err != nil {
		return nil, fmt.Errorf("network configuration %s: %w", file, err)
	}
	kubeconfig := r.options.Path(install.Kubeconfig)
	namesOtherKubeconfig := named != kubeconfig && named != hostpaths.DefaultKubeconfig
	if r.settings.Cluster() && namesOtherKubeconfig {
		r.options.Warn("direct mode will read the kubeconfig %s, but %s is installed: correct or remove ipam.datastore.kubeconfig in %s", named, kubeconfig, file)
	}
	if r.hasOldRuntime && offersCNI11(text) {
		r.note(`if you use thin Multus, remove "cniVersions" from %s: this node's container runtime may refuse results of version 1.1.0`, file)
	}
	if r.hasCRIO && !isKeyTrue(text, "disableCheck") {
		r.note(`if you run KubeVirt, add "disableCheck": true to %s: otherwise a restart of CRI-O ends the VMs of this node`, file)
	}
	r.reportMissingKeys(text, mtu)
	return text, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// reportHeldBack tells the operator that Allod's network configuration is left out because of the files
// otherConfs. If one of them comes from a migration to Allod, it prints only a note. Otherwise it warns, and
// names the files and the settings that change this.
func (r *run) reportHeldBack(otherConfs []string) {
	r.isHeldBack = true
	var paths []string
	for _, name := range otherConfs {
		if strings.HasSuffix(name, install.MovedSuffix) {
			r.note("the pods of this node keep the network of their migration to Allod, %s: %s is left out", r.options.Path(name), r.options.Path(install.Conflist))
			return
		}
		paths = append(paths, r.options.Path(name))
	}
	r.options.Warn("the pods of this node have the network of another CNI plugin (%s) and keep it: %s is left out. To make Allod the network of new pods, set ALLOD_REPLACE=true (--replace); to leave it out on every node, ALLOD_CONFLIST=none (--conflist none)",
		strings.Join(paths, ", "), r.options.Path(install.Conflist))
}

// warnOfOutdatedMultus tells the operator to restart Multus if it has missed a change of Allod's network.
func (r *run) warnOfOutdatedMultus() {
	switch path, err := r.options.OutdatedMultusConf(); {
	case err != nil:
		r.options.Warn("cannot tell whether Multus has the current network configuration: %v", err)
	case path != "":
		r.options.Warn("Multus has an outdated configuration: %s still gives new pods an earlier network; once the node has the main network that you want, restart the Multus pod of this node", path)
	}
}

// reportMissingPlugins warns of the plugins in missing, which the network needs and the plugin directory
// lacks. On a host without a cluster, a plugin that the distribution has installed elsewhere gets only a
// note, because podman finds it there.
func (r *run) reportMissingPlugins(missing []string) {
	if !r.settings.Cluster() {
		var packaged []string
		missing = slices.DeleteFunc(missing, func(name string) bool {
			for _, dir := range r.packageDirs {
				if path := filepath.Join(dir, name); exists(path) {
					packaged = append(packaged, path)
					return true
				}
			}
			return false
		})
		if len(packaged) > 0 {
			r.note("podman finds the other plugins of the network. containerd looks for them only in %s; to use containerd, run: ln -s -t %[1]s %s",
				r.settings.BinDir, strings.Join(packaged, " "))
		}
	}
	if len(missing) > 0 {
		r.options.Warn("%s has no %s, which the network needs: install the reference CNI plugins, if the runtime has no other directory for them",
			r.settings.BinDir, strings.Join(missing, ", "))
	}
}

// confList is a network configuration as libcni reads it. libcni itself is not used, because it brings
// telemetry into the agent.
type confList struct {
	Name     string            `json:"name"`
	Version  string            `json:"cniVersion"`
	Versions []string          `json:"cniVersions"`
	Plugins  []json.RawMessage `json:"plugins"`
}

// checkNetwork returns an error unless text is a list of plugins that a runtime accepts and that
// uses Allod. kubeconfig is the path that the configuration names, or else the default path.
func checkNetwork(text []byte) (kubeconfig string, err error) {
	l, err := parseNetwork(text)
	if err != nil {
		return "", err
	}
	usesAllod, others := false, ""
	for i, text := range l.Plugins {
		var p struct {
			Type string `json:"type"`
			IPAM struct {
				Type      string `json:"type"`
				Datastore struct {
					Kubeconfig string `json:"kubeconfig"`
				} `json:"datastore"`
			} `json:"ipam"`
		}
		if err := json.Unmarshal(text, &p); err != nil {
			return "", fmt.Errorf("plugins[%d]: %w", i, err)
		}
		if p.IPAM.Type == install.Plugin {
			if err := plugin.Judge(text); err != nil {
				return "", fmt.Errorf("plugins[%d]: %w", i, err)
			}
		}
		switch {
		case p.Type == "":
			return "", fmt.Errorf("plugins[%d] has no type", i)
		case p.Type == install.Plugin || p.IPAM.Type == install.Plugin:
			usesAllod = true
			kubeconfig = cmp.Or(p.IPAM.Datastore.Kubeconfig, hostpaths.DefaultKubeconfig)
		case p.IPAM.Type != "":
			others += fmt.Sprintf("; %s takes its addresses from %q", p.Type, p.IPAM.Type)
		}
	}
	if !usesAllod {
		return "", fmt.Errorf(`no plugin in its list has "ipam": {"type": "allod"}%s`, others)
	}
	return kubeconfig, nil
}

// parseNetwork parses a network configuration. It refuses everything that a runtime would refuse,
// either when it loads the file or when it starts the first pod.
func parseNetwork(text []byte) (confList, error) {
	if bytes.IndexByte(text, 0) >= 0 {
		return confList{}, errors.New("a zero byte, as in UTF-16 without a byte order mark; save the file as UTF-8")
	}
	var fields map[string]any
	err := json.Unmarshal(text, &fields)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return confList{}, fmt.Errorf("line %d: not JSON: %w", 1+bytes.Count(text[:syntax.Offset], []byte("\n")), err)
	}
	if err != nil || fields == nil {
		return confList{}, errors.New("it is JSON, but no object with name and plugins")
	}
	duplicates, err := kjson.UnmarshalStrict(text, &fields, kjson.DisallowDuplicateFields)
	if err = errors.Join(append(duplicates, err)...); err != nil {
		return confList{}, err
	}
	if fields["plugins"] == nil && fields["type"] != nil {
		return confList{}, errors.New(`it is the configuration of one plugin; put that into a list: {"cniVersion": "1.0.0", "name": "pods", "plugins": [...]}`)
	}
	for _, name := range []string{"disableCheck", "disableGC", "loadOnlyInlinedPlugins"} {
		if fields[name] == nil {
			continue
		}
		if value := strings.ToLower(fmt.Sprint(fields[name])); value != "true" && value != "false" {
			return confList{}, fmt.Errorf("%s: want true or false", name)
		}
	}
	var l confList
	if err := kjson.UnmarshalCaseSensitivePreserveInts(text, &l); err != nil { // letter case counts here
		return confList{}, err
	}
	switch {
	case l.Name == "":
		return confList{}, errors.New("it has no name")
	case len(l.Plugins) == 0:
		return confList{}, errors.New("it has no plugins")
	}
	if err := utils.ValidateNetworkName(l.Name); err != nil {
		return confList{}, fmt.Errorf("name %q: %w", l.Name, err)
	}
	return l, l.checkVersions()
}

// checkVersions returns an error if none of the versions exists. A runtime uses the highest version
// that it knows.
func (l confList) checkVersions() error {
	named := l.Versions
	if l.Version != "" {
		named = append([]string{l.Version}, named...)
	}
	known := version.All.SupportedVersions()
	isKnown := func(v string) bool { return slices.Contains(known, v) }
	for _, v := range named {
		if _, _, _, err := version.ParseVersion(v); err != nil {
			return fmt.Errorf("cniVersion %q: %w", v, err)
		}
	}
	if len(named) > 0 && !slices.ContainsFunc(named, isKnown) {
		return fmt.Errorf("cniVersion %s does not exist: use one of %s", strings.Join(named, ", "), strings.Join(known, ", "))
	}
	return nil
}
