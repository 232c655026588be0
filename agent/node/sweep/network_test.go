// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"fmt"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// answeringWith is a runtime whose status ends with this code.
type answeringWith struct {
	Source
	code codes.Code
}

func (r answeringWith) Network(context.Context) (Network, error) {
	if r.code == codes.OK {
		return Network{}, nil
	}
	return Network{}, fmt.Errorf("read the status: %w", status.Error(r.code, ""))
}

func TestRuntimeIsSilentAfterTwoTimeoutsInARow(t *testing.T) {
	var s Sweeper
	for i, step := range []struct {
		code     codes.Code
		isSilent bool
	}{
		{codes.DeadlineExceeded, false},
		{codes.OK, false},
		{codes.DeadlineExceeded, false},
		{codes.DeadlineExceeded, true},
		{codes.Unimplemented, false},
		{codes.Unimplemented, false},
	} {
		s.proven.Store(new(Source(answeringWith{code: step.code})))
		_, _ = s.Network(t.Context())
		if got := s.IsRuntimeSilent(); got != step.isSilent {
			t.Errorf("after call %d, which ends with %v: got %v", i, step.code, got)
		}
	}
}
