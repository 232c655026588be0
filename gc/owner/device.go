// SPDX-License-Identifier: Apache-2.0

package owner

import "github.com/allod/allod/ipam"

// podDevice is a pod that has the address on a network device from Dynamic Resource Allocation. The driver never
// repeats a release that has failed, and no sweep knows these addresses. So the collector releases them even while
// leakGracePeriod is 0.
var podDevice = Kind{Noun: ipam.OwnerPod, GraceIfOff: vmGrace, NotInStatus: true}
