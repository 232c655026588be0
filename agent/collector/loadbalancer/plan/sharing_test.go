// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube/annotation"
)

// The last Service of each case wants 192.0.2.2. It is not told to do what it has done, or what cannot work.
func TestAdviceOnAUsedAddress(t *testing.T) {
	inBank := func(s *Service) { s.Namespace = "bank" }
	byMetalLB := func(s *Service) { s.OtherWriter = "metallb" }
	otherKey := func(s *Service) { s.Annotations[annotation.SharingKey] = "other" }
	group, member := recorded("k", 2), service("a", shares, shows(2), onPort80)
	const command = "kubectl -n"
	for name, tt := range map[string]struct {
		state       []given
		says, lacks string
	}{
		"another namespace":     {[]given{group, member, service("b", shares, asks(2), inBank)}, keyIsOfNamespace, "share it"},
		"it shows the IP there": {[]given{group, member, service("b", shares, asks(2), shows(2), inBank, byMetalLB)}, keyIsOfNamespace, command},
		"and does not ask":      {[]given{group, member, service("b", shares, shows(2), inBank, byMetalLB)}, keyIsOfNamespace, "share it"},
		"the same port":         {[]given{group, member, service("b", shares, shows(2), onPort80, byMetalLB)}, "TCP/80", command},
		"another key":           {[]given{group, member, service("b", otherKey, asks(2))}, `key "k"`, keyIsOfNamespace},
		"the holder has no key": {[]given{recorded("a", 2), service("a", shows(2)), service("b", shares, asks(2))}, `that Service the sharing key "k"`, "both"},
		"neither has a key":     {[]given{recorded("a", 2), service("a", shows(2)), service("b", asks(2))}, "both Services", keyIsOfNamespace},
		"a pod has it":          {[]given{pod(2), service("b", asks(2))}, "another address", "sharing key"},
		"another class has it":  {[]given{service("a", ofOtherClass, shows(2)), service("b", asks(2))}, "another address", "sharing key"},
		"a member has left":     {[]given{group, service("a", shows(2), ofOtherClass), service("b", shares, asks(2))}, "wait", "share it"},
		"the group refuses the holder": {
			[]given{recorded("k", 1), recorded("a", 2), service("a", shares, shows(2), onPort80), service("b", shares, shows(1), asks(2), onPort80)}, "cannot join", "share it",
		},
	} {
		s := stateOf(tt.state...)
		conditionsWritten(&s)
		if got := s.Services[len(s.Services)-1].Condition.Message; !strings.Contains(got, tt.says) || strings.Contains(got, tt.lacks) {
			t.Errorf("%s: want %q and not %q in: %s", name, tt.says, tt.lacks, got)
		}
	}
}
