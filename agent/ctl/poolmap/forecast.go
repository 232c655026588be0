// SPDX-License-Identifier: Apache-2.0

package poolmap

import (
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/allod/allod/agent/ctl/output"
)

// Forecast says when a pool runs out of addresses, or of blocks.
type Forecast struct {
	// Result is Growing, Distant (more than five years are left) or Exhausted. The other values say why there is no
	// forecast: Inactive, TooLittleHistory or Uneven.
	Result string `json:"result"`
	// PerDay is the growth, for Growing and Distant.
	PerDay float64 `json:"perDay,omitempty"`
	// DaysLeft and ExhaustedAt are set for Growing.
	DaysLeft    int    `json:"daysLeft,omitempty"`
	ExhaustedAt string `json:"exhaustedAt,omitempty"`
}

// The values of Forecast.Result.
const (
	resultGrowing          = "Growing"
	resultDistant          = "Distant"
	resultExhausted        = "Exhausted"
	resultInactive         = "Inactive"
	resultTooLittleHistory = "TooLittleHistory"
	resultUneven           = "Uneven"
)

const (
	day = 24 * time.Hour
	// periods is the number of equal parts into which forecast divides the life of a pool.
	periods = 4
	// A forecast needs a day in each period, so that the daily rhythm does not count as growth.
	minHistory   = periods * day
	minPerPeriod = 2
	maxDaysLeft  = 5 * 365
)

// forecast estimates when left more addresses or blocks will be taken. taken has the time at which each present one was
// taken, or the zero time. created is the creation time of the pool.
//
// The store knows nothing of what was released, so one moment must tell growth from churn and from bursts. If a pool
// grows steadily, each period of its life has left about the same number. Churn leaves far more in the last period than
// in earlier ones, and a burst leaves far more in its own. Only the first period may have more, because that is when
// the existing workloads moved in. Very slow churn still looks like growth, so the date errs on the early side.
func forecast(taken []time.Time, left *big.Int, created, now time.Time) Forecast {
	if left.Sign() == 0 {
		return Forecast{Result: resultExhausted}
	}
	start := now
	for _, t := range append(slices.Clip(taken), created) { // A restored or split pool is younger than its addresses.
		if !t.IsZero() && t.Before(start) {
			start = t
		}
	}
	history := now.Sub(start)
	if history < minHistory || len(taken) < periods*minPerPeriod {
		return Forecast{Result: resultTooLittleHistory}
	}
	period := history / periods
	var counts [periods]int
	for _, t := range taken {
		counts[min(max(t.Sub(start)/period, 0), periods-1)]++
	}
	least, most := slices.Min(counts[1:]), slices.Max(counts[1:])
	isSteady := least >= minPerPeriod && most <= least+least/2+1 && counts[0] >= least/2
	if !isSteady {
		return Forecast{Result: resultUneven}
	}

	perDay := float64(len(taken)-counts[0]) / (float64(history-period) / float64(day))
	remaining, _ := left.Float64()
	days := math.Ceil(remaining / perDay)
	f := Forecast{Result: resultDistant, PerDay: math.Round(perDay*1000) / 1000}
	if days <= maxDaysLeft {
		f.Result, f.DaysLeft, f.ExhaustedAt = resultGrowing, int(days), output.Time(now.AddDate(0, 0, int(days)))
	}
	return f
}
