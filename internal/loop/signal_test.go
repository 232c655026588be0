// SPDX-License-Identifier: Apache-2.0

package loop

import "testing"

func TestNotificationsAreMerged(t *testing.T) {
	s := NewSignal()
	if s.IsPending() {
		t.Fatal("a new Signal is pending")
	}
	s.Notify()
	s.Notify()
	if !s.IsPending() {
		t.Fatal("the notifications are lost")
	}
	<-s
	if s.IsPending() {
		t.Error("two notifications cause two rounds; want one")
	}
}

func TestClear(t *testing.T) {
	idle, pending := NewSignal(), NewSignal()
	pending.Notify()
	Clear(idle, nil, pending)
	if pending.IsPending() {
		t.Error("the notification is still pending")
	}
}
