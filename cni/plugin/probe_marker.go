// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/allod/allod/cni/agentapi"
)

// ProbeMarkerInfix follows Conf.LockFile in the names of the files that mark unfinished probes.
const ProbeMarkerInfix = ".probing-"

// probeMarker is the path of a file that exists while an interface of a pod has addresses whose probe has not
// finished. The plugin may be killed meanwhile, or replace itself by direct mode. The next ADD would then look like a
// repeated one, which is not probed.
type probeMarker string

// probeMarkerOf returns the same marker for all sandboxes of a pod, because a new one takes over the addresses.
func (c Conf) probeMarkerOf(a agentapi.Attachment, pod agentapi.Pod) probeMarker {
	key := sha256.Sum256(fmt.Appendf(nil, "%q", []string{a.Network, a.IfName, cmp.Or(pod.UID, a.ContainerID)}))
	return probeMarker(fmt.Sprintf("%s%s%x", c.LockFile, ProbeMarkerInfix, key[:16]))
}

// unfinishedProbe is the content of a probeMarker.
type unfinishedProbe struct {
	ContainerID string       `json:"containerID"`
	New         []netip.Addr `json:"new"` // see agentapi.ProbeOrder
}

func (m probeMarker) read() (probe unfinishedProbe, exists bool) {
	data, err := os.ReadFile(string(m))
	_ = json.Unmarshal(data, &probe) // a file that a kill has cut short still marks the probe
	return probe, err == nil
}

func (m probeMarker) write(probe unfinishedProbe) error {
	data, err := json.Marshal(probe)
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(string(m)), 0o755), os.WriteFile(string(m), data, 0o600)); err != nil {
		return tryAgainError("ipam.probe: "+err.Error(), "make the directory of ipam.lockFile writable")
	}
	return nil
}

// remove ignores errors, because a marker that stays only costs another probe.
func (m probeMarker) remove() { _ = os.Remove(string(m)) }

// removeAfterDel removes the marker, unless a later sandbox has taken over the addresses.
func (m probeMarker) removeAfterDel(containerID string) {
	if probe, _ := m.read(); probe.ContainerID == containerID {
		m.remove()
	}
}
