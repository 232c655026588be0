// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
)

// Without kube-proxy nothing answers at the API server's Service address, which a pod uses.
func TestAddConnectionAdvice(t *testing.T) {
	for name, tt := range map[string]struct {
		err     error
		advised bool
	}{
		"timeout":     {&url.Error{Op: "Get", URL: "https://10.96.0.1", Err: os.ErrDeadlineExceeded}, true},
		"refused":     {&url.Error{Op: "Get", URL: "https://10.96.0.1", Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}, true},
		"certificate": {&url.Error{Op: "Get", URL: "https://10.96.0.1", Err: x509.UnknownAuthorityError{}}, false},
		"answer":      {errors.New(`nodes "node-a" not found`), false},
	} {
		got := addConnectionAdvice(fmt.Errorf("read node node-a: %w", tt.err))
		if !errors.Is(got, tt.err) || strings.Contains(got.Error(), "KUBERNETES_SERVICE_HOST") != tt.advised {
			t.Errorf("%s: %v; want advice: %t", name, got, tt.advised)
		}
	}
}
