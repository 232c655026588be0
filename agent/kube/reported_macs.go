// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"encoding/json"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/pool"
)

// ReadReportedMACs returns the MAC addresses that Multus reports for a pod's interfaces.
func ReadReportedMACs(annotations map[string]string) map[string]string {
	var networks []struct{ Interface, MAC string }
	_ = json.Unmarshal([]byte(annotations[multus.StatusKey]), &networks) // without them, only the fixed ones are shown
	macs := map[string]string{}
	for _, n := range networks {
		macs[n.Interface], _ = pool.ParseMAC(n.MAC)
	}
	return macs
}
