// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// ProbeOrder says which addresses of an AddReply the plugin must probe. It leaves out those that the pod had
// before or shares with the source of its migration, because their rightful user would answer.
type ProbeOrder struct {
	// New were allocated for this request, or for a sandbox that has ended. If one is in use, the plugin reports that in another AddRequest.
	New []netip.Addr `json:"new,omitempty"`
	// Kept were retained for the pod or its VM. If one is in use, the ADD fails.
	Kept []netip.Addr `json:"kept,omitempty"`
	// IsBrief says that a pod had all of them a moment ago. Only that pod is likely to answer, and it would answer at once.
	IsBrief bool `json:"isBrief,omitempty"`
}

// ProbeReport has the results for the New addresses of all earlier replies of one ADD. It has none in the first
// request. The backend records the other machines, and replies with other addresses in place of theirs.
type ProbeReport struct {
	// Found are the other machines of the last reply, and Earlier those that were reported before.
	Found   []OtherMachine `json:"found,omitempty"`
	Earlier []OtherMachine `json:"earlier,omitempty"`
	// Unanswered are the addresses for which nobody has answered.
	Unanswered []netip.Addr `json:"unanswered,omitempty"`
	// WasInterrupted says that an earlier ADD has ended during its probe, so the pod's addresses must be probed again.
	WasInterrupted bool `json:"wasInterrupted,omitempty"`
	// Unprobed were the New addresses of that ADD.
	Unprobed []netip.Addr `json:"unprobed,omitempty"`
}

// OtherMachine is a machine that has answered a probe for an address.
type OtherMachine struct {
	Addr netip.Addr `json:"addr"`
	MAC  string     `json:"mac"`
}

// String says what the probe has found.
func (s OtherMachine) String() string {
	return fmt.Sprintf("%s is in use by another machine on the network, with MAC address %s", s.Addr, s.MAC)
}

// NewOtherMachines returns Found. p may be nil.
func (p *ProbeReport) NewOtherMachines() []OtherMachine {
	if p == nil {
		return nil
	}
	return p.Found
}

func (p *ProbeReport) validate() error {
	if p == nil {
		return nil
	}
	for _, s := range slices.Concat(p.Found, p.Earlier) {
		if mac, err := net.ParseMAC(s.MAC); err != nil || mac.String() != s.MAC || !s.Addr.IsValid() {
			return fmt.Errorf("probe: %q with %.40q: want an IP address and a MAC address in lower case", s.Addr, s.MAC)
		}
	}
	return nil
}
