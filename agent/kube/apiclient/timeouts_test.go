// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// silent is a server that accepts calls and never answers.
type silent struct{}

func (silent) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// A call without an answer ends after CallTimeout, a WATCH after its own end and CallTimeout.
func TestTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for query, want := range map[string]time.Duration{
			"limit=500": CallTimeout, "watch=0": CallTimeout,
			"watch=true&timeoutSeconds=400": 400*time.Second + CallTimeout, "watch=1": watchTimeout,
		} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://api/?"+query, http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			resp, err := WithTimeouts(silent{}).RoundTrip(r)
			if err == nil {
				resp.Body.Close()
			}
			if took := time.Since(began); took != want || !errors.As(err, new(noAnswer)) {
				t.Errorf("%s: %v after %v, want %v", query, err, took, want)
			}
		}
	})
}
