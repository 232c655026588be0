// SPDX-License-Identifier: Apache-2.0

package fullness

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"sync"

	"github.com/allod/allod/ipam/pool"
)

// The journal of a host has a refused ADD only as the text of its error. So the sentence that calls a pool full is
// stored data, and is written and read here.

// DescribePart names a pool, or those of its ranges that serve a request.
func DescribePart(poolName, ranges string) string {
	if ranges == "" {
		return "pool " + poolName
	}
	return fmt.Sprintf("range %s of pool %s", ranges, poolName)
}

// DescribeFull says that a request can use no further address of a pool, or of its ranges.
func DescribeFull(poolName, ranges string, inUse, usable *big.Int) string {
	return fmt.Sprintf("%s is full: %v of %v IPs are in use", DescribePart(poolName, ranges), inUse, usable)
}

// fullSentence matches the result of DescribeFull. The name of the range excludes the number of further entries that
// ipam.DescribeRange adds.
const fullSentence = `(?:range (.+?)(?: \(\+\d+ more\))? of )?pool (\S+) is full: \d+ of (\d+) IPs`

// IsCalledFull reports whether the text of an error calls the pool or its range full, with as many usable addresses
// as u has taken. A network may be unable to use addresses that the records show as free.
func IsCalledFull(text, poolName, rangeName string, u pool.Usage) bool {
	taken := new(big.Int).Add(u.Allocated, u.Cooling).String()
	return slices.ContainsFunc(compileFullSentence().FindAllStringSubmatch(text, -1), func(match []string) bool {
		return match[1] == rangeName && match[2] == poolName && match[3] == taken
	})
}

// compileFullSentence waits for its first call, because the plugin links this package and must start quickly.
var compileFullSentence = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(fullSentence) })
