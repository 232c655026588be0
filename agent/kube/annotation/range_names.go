// SPDX-License-Identifier: Apache-2.0

package annotation

// ServiceRangeName returns the name of a range for Services whose own name is that of a range for pods in the same
// pool. Services still ask for it by its own name.
func ServiceRangeName(own string) string {
	const suffix, longest = "--services", 63
	return own[:min(len(own), longest-len(suffix))] + suffix
}

// IsServiceRangeNamed reports whether a Service that asks for this name means the range for Services that is called have.
func IsServiceRangeNamed(have, name string) bool {
	return have == name || have == ServiceRangeName(name)
}
