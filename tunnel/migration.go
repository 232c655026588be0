// SPDX-License-Identifier: Apache-2.0

package tunnel

// isAlternate reports whether the node has a pod with the address of a VM that does not run there:
// the target of a migration before the switch, or the source after it.
func (a Allocation) isAlternate(node string) bool {
	return a.Alternate.Node == node && a.Active.Node != node
}
