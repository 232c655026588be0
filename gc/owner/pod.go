// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// pod is an ordinary pod. Its DEL releases its addresses, and the collector does so if the DEL is lost.
var pod = Kind{Noun: ipam.OwnerPod}

// IsPod reports whether the owner of this type of allocation is looked up among the pods.
func IsPod(t block.Type) bool { return KindOf(t).Noun == ipam.OwnerPod }
