// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"fmt"
	"math"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// sample has one value for each round.
type sample []float64

// over returns the ratios of the values of equal rounds.
func (s sample) over(base sample) (ratios sample) {
	for i := range s {
		ratios = append(ratios, s[i]/base[i])
	}
	return ratios
}

func (s sample) quantile(q float64) float64 {
	return slices.Sorted(slices.Values(s))[int(math.Round(q*float64(len(s)-1)))]
}

// String returns the median and the quartiles.
func (s sample) String() string {
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.quantile(0.5), s.quantile(0.25), s.quantile(0.75))
}

// surelyBelow is a sign test: it reports whether so many values are below the limit that a fair coin
// would give this result less than once in a million times. That takes at least 20 values. The test
// assumes nothing about the noise, if chance decides the order within each round.
func (s sample) surelyBelow(limit float64) bool {
	ways, others := 1.0, 0
	sum := ways
	for _, v := range s {
		if v >= limit {
			ways *= float64(len(s)-others) / float64(others+1)
			sum += ways
			others++
		}
	}
	return math.Ldexp(sum, -len(s)) < 1e-6
}

var _ = DescribeTable("the sign test", func(below, others int, want bool) {
	Expect(append(make(sample, below), slices.Repeat(sample{2}, others)...).surelyBelow(1)).To(Equal(want))
},
	EntryDescription("of %d against %d rounds is %t"),
	Entry(nil, 19, 0, false), Entry(nil, 20, 0, true), Entry(nil, 20, 1, false), Entry(nil, 73, 27, false), Entry(nil, 74, 26, true),
)
