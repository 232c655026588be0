// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestRefusal(t *testing.T) {
	blocks := schema.GroupResource{Group: "ipam.allod.io", Resource: "ipamblocks"}
	for name, c := range map[string]struct {
		err            error
		refused, known bool
	}{
		"forbidden":               {apierrors.NewForbidden(blocks, "", nil), true, true},
		"case R12: token is old":  {apierrors.NewUnauthorized("x"), false, true},
		"a proxy answers 403":     {apierrors.NewGenericServerResponse(http.StatusForbidden, "PATCH", blocks, "b", "<html>", 0, true), false, true},
		"another answer":          {apierrors.NewConflict(blocks, "b", nil), false, false},
		"no answer of the server": {errors.New("connection refused"), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			if refused, known := Refusal(fmt.Errorf("DEL: %w", c.err)); refused != c.refused || known != c.known {
				t.Errorf("refused %t, known %t", refused, known)
			}
		})
	}
}
