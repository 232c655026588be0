// SPDX-License-Identifier: Apache-2.0

package block

// ReplaceSlots returns b with the result of replace in the place of each slot that is not free. A block never
// writes through a slot, so replace may return the same one for many ordinals. It must not return nil.
//
// It is for readers that keep many blocks in little memory. It checks no rule, so the result must not be stored.
func (b Block) ReplaceSlots(replace func(ordinal int, s Slot) *Slot) Block {
	b = b.clone()
	for i, s := range b.slots {
		if s != nil {
			b.slots[i] = replace(i, *s)
		}
	}
	return b
}
