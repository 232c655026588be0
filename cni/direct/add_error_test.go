// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
)

func TestAddErrorBeginsWithTheCause(t *testing.T) {
	s, _, _ := service(t)
	for i := range 11 {
		add(t, s, fmt.Sprint("c", i))
	}
	late := agentapi.AddRequest{Attachment: attachment(strings.Repeat("f", 64)), Num4: 1}
	_, err := s.Add(t.Context(), late)
	if !errors.Is(err, ipam.ErrExhausted) {
		t.Fatal(err)
	}
	text := agentapi.AsError(err).Msg
	if !strings.HasPrefix(text, "pool v4 is full: 11 of 11") || !strings.Contains(text, "allod-agent show") || !strings.Contains(text, late.ContainerID) {
		t.Errorf("got %q; want the cause, advice for allod-agent, and the container", text)
	}
}
