// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"fmt"
	"testing"
)

func TestServiceIPsInEveryFormThatTheAPIServerAccepts(t *testing.T) {
	got := fmt.Sprint(ParseServiceIPs("192.168.010.020", "", "::ffff:192.0.2.1", "FD00:0::01"))
	if want := "[192.168.10.20 192.0.2.1 fd00::1]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
