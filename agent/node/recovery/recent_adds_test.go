// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRecentAdds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var adds recentAdds
		adds.add("old")
		<-time.After(startTimeout)
		adds.add("new")
		if !adds.mayBeStarting("old") || adds.mayBeStarting("unknown") {
			t.Error("only a sandbox with an ADD may be starting")
		}
		if !adds.isLater("new", "old") || !adds.isLater("old", "unknown") || adds.isLater("old", "new") || adds.isLater("unknown", "other") {
			t.Error("the order of the sandboxes is wrong")
		}
		<-time.After(time.Second)
		if adds.mayBeStarting("old") {
			t.Error("a sandbox may be starting for ever")
		}
		if adds.add("next"); len(adds.began) != 2 {
			t.Errorf("it remembers %v", adds.began)
		}
	})
}
