// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
)

// runtimeTimeout is short, because the agent starts only after the installation.
const runtimeTimeout = 10 * time.Second

// firstWithCNI11 has the first version of each container runtime that knows CNI 1.1.0.
var firstWithCNI11 = map[string]*version.Version{
	"containerd": version.MajorMinor(2, 0),
	"cri-o":      version.MajorMinor(1, 31),
}

// knowsCNI11 reports whether a container runtime, named as in a Node's status, is known to support
// CNI 1.1.0.
func knowsCNI11(runtime string) bool {
	name, number, _ := strings.Cut(runtime, "://")
	first, known := firstWithCNI11[name]
	if !known {
		return false
	}
	running, err := version.ParseGeneric(number)
	return err == nil && running.AtLeast(first)
}

// readNode reads this node's Node to set the facts of its runtime and r.mtuFacts. If the API server does not answer,
// the installed network configuration keeps its settings. readNode does not report that error,
// because the renewal of the token reads the same Node and reports it.
func (r *run) readNode(ctx context.Context, cfg *rest.Config) error {
	reader, err := kube.NewReader(cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	node, err := reader.WholeNode(ctx, r.settings.Node)
	if err != nil {
		installed, _ := plaintext.ReadFile(r.options.Path(install.Conflist)) // a missing file offers no version
		r.hasOldRuntime = !offersCNI11(installed)
		r.hasCRIO = isKeyTrue(installed, "disableCheck") || isKeyTrue(installed, "disableGC")
		r.mtuFacts.isIncomplete = true
		return nil
	}
	runtime := node.Status.NodeInfo.ContainerRuntimeVersion
	r.hasOldRuntime, r.hasCRIO = !knowsCNI11(runtime), install.IsCRIO(runtime)
	r.mtuFacts.node = kube.OwnNodeOf(node).NodeAddresses
	if r.isMTUDerived() {
		r.mtuFacts.isIncomplete = r.readPeers(ctx, cfg, reader) != nil
	}
	return nil
}

// offersCNI11 reports whether a network configuration has 1.1.0 among its cniVersions.
func offersCNI11(text []byte) bool {
	var l confList
	return json.Unmarshal(text, &l) == nil && slices.Contains(l.Versions, "1.1.0")
}

// isKeyTrue reports whether a key of a network configuration is true. libcni also takes a string for it.
func isKeyTrue(text []byte, key string) bool {
	var keys map[string]json.RawMessage
	return json.Unmarshal(text, &keys) == nil && strings.EqualFold(strings.Trim(string(keys[key]), `"`), "true")
}
