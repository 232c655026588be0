// SPDX-License-Identifier: Apache-2.0

package agentapi

// Netns identifies the network namespace of a sandbox. The zero value means that it is unknown. The path alone
// would not do, and neither would the inode, because a later namespace can have both.
type Netns struct {
	Path  string `json:"path"`
	Inode uint64 `json:"inode"`
	// MountedAt is the time at which the runtime has mounted the namespace, in nanoseconds since 1970. Like Inode, it is 0
	// if the namespace is gone already. Such a sandbox has been given up, and so counts as earlier than all others.
	MountedAt int64 `json:"mountedAt"`
}

// IsKnown reports whether n identifies a namespace.
func (n Netns) IsKnown() bool { return n.Path != "" }

// IsSame reports whether n and other are one namespace, which may be mounted at two paths.
func (n Netns) IsSame(other Netns) bool {
	return n.Inode == other.Inode && n.MountedAt == other.MountedAt
}

// OldLink is the interface of a sandbox that the runtime has given up without a DEL. It may still have its addresses.
type OldLink struct {
	Netns      Netns  `json:"netns"`
	IfName     string `json:"ifName"`
	MainPlugin string `json:"mainPlugin,omitempty"` // of its ADD
	// IsOfOtherPod says that the ADD may go on if the interface cannot be deleted. Its addresses then stay allocated.
	IsOfOtherPod bool `json:"otherPod,omitempty"`
}
