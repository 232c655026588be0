// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
)

// bundledMark is the build metadata that `make build` adds to the version of a reference plugin.
const bundledMark = "allod"

// aboutTimeout keeps a plugin that hangs from blocking the installation.
const aboutTimeout = 20 * time.Second

// referencePlugin is what a reference plugin says about itself. The zero value is an unknown plugin.
type referencePlugin struct {
	bundled     *version.Version // nil if Allod did not build the plugin
	cniVersions []string
}

var aboutText = regexp.MustCompile(`CNI \S+ plugin (.*)\nCNI protocol versions supported: (.*)`)

// inspectPlugin runs a plugin without a CNI command, which makes it print its versions. It returns the zero
// value if the plugin prints none. That can happen to a working plugin too, because the agent's container
// cannot run a dynamically linked program or follow a link to another directory of the host.
func inspectPlugin(ctx context.Context, path string) referencePlugin {
	ctx, cancel := context.WithTimeout(ctx, aboutTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path)
	cmd.Env, cmd.WaitDelay = []string{}, time.Second
	out, _ := cmd.CombinedOutput() // only the text counts
	about := aboutText.FindStringSubmatch(string(out))
	if about == nil {
		return referencePlugin{}
	}
	p := referencePlugin{cniVersions: strings.Split(about[2], ", ")}
	if v, err := version.ParseSemantic(about[1]); err == nil && v.BuildMetadata() == bundledMark {
		p.bundled = v
	}
	return p
}

// supersedes reports whether the bundled plugin p should replace an installed one. Allod updates its
// own builds. It replaces another build only if that is too old for the CNI versions of the network.
func (p referencePlugin) supersedes(installed referencePlugin, needed []string) bool {
	if installed.bundled != nil {
		return installed.bundled.LessThan(p.bundled)
	}
	if installed.cniVersions == nil {
		return false
	}
	return slices.ContainsFunc(needed, func(v string) bool {
		return slices.Contains(p.cniVersions, v) && !slices.Contains(installed.cniVersions, v)
	})
}

// isMissingOrBroken reports whether a plugin is missing, is left over from an interrupted copy (empty or not
// executable), or is a link that leads nowhere inside its directory. A link to another directory counts as
// working, because the agent's container cannot see where it leads.
func isMissingOrBroken(path string) bool {
	info, err := os.Stat(path)
	if err == nil {
		return !info.Mode().IsRegular() || info.Size() == 0 || info.Mode()&0o111 == 0
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return errors.Is(err, syscall.ELOOP)
	}
	target, err := os.Readlink(path)
	if err != nil {
		return true // It is no link, so the plugin itself is missing.
	}
	dir := filepath.Dir(path)
	target = strings.TrimPrefix(target, dir+"/")
	return filepath.IsLocal(target) && isMissingOrBroken(filepath.Join(dir, target))
}

// addReferencePlugins adds the bundled plugins in the directory from to sources, if the host needs them.
// network is the network configuration to install, or nil.
func (r *run) addReferencePlugins(ctx context.Context, sources map[string]install.Source, from string, network []byte) {
	for _, name := range install.ReferencePlugins() {
		source, target := filepath.Join(from, name), r.options.Path(name)
		ours := inspectPlugin(ctx, source)
		if ours.bundled == nil {
			continue // In a package, the plugins beside this program belong to the distribution.
		}
		if isMissingOrBroken(target) || ours.supersedes(inspectPlugin(ctx, target), listCNIVersions(network, name)) {
			sources[name] = install.Binary(source)
		} else if link, _ := os.Readlink(target); link != "" && !exists(target) {
			r.options.Warn("%s is a link to %s, which cannot be seen from here. If the host lacks that file too, no pod starts: remove the link, and run the installation again", target, plaintext.Quote(link))
		}
	}
}

// listCNIVersions returns the CNI versions with which a runtime may call a plugin of the network.
func listCNIVersions(network []byte, plugin string) []string {
	var parsed struct {
		CNIVersion  string
		CNIVersions []string
		Plugins     []struct{ Type string }
	}
	_ = json.Unmarshal(network, &parsed) // The network is valid or nil.
	if !slices.Contains(parsed.Plugins, struct{ Type string }{plugin}) {
		return nil
	}
	return append(parsed.CNIVersions, parsed.CNIVersion)
}
