// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

func withReadyFile(path string) string { return conf(fmt.Sprintf(`"readyFile":%q`, path)) }

// The refusal comes before the choice of a backend, so it holds for the agent and for direct mode.
func TestAddNeedsTheReadyFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ready")
	refused := func(path, want string) {
		t.Helper()
		p := Plugin{Backend: func(context.Context, Conf) (agentapi.Backend, error) { return nil, errors.New("a backend was chosen") }}
		_, err := p.add(t.Context(), cmdArgs(withReadyFile(path), ""))
		if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeTryAgain || !strings.Contains(e.Msg, want) {
			t.Errorf("%s: %v; want code 11 and %q", path, err, want)
		}
	}
	refused(file, "since the boot: "+file+" does not exist")

	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r := &recorder{reply: agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4")}}}
	if _, err := over(r).add(t.Context(), cmdArgs(withReadyFile(file), "")); err != nil {
		t.Errorf("with the file: %v", err)
	}
	refused(file+"/below", "not a directory")
}

// After a boot the runtime releases the addresses of its old sandboxes (INV-10), and a failed STATUS
// would evict the node's pods.
func TestOtherVerbsIgnoreTheReadyFile(t *testing.T) {
	stdin := strings.Replace(withReadyFile(filepath.Join(t.TempDir(), "ready")), `"ipam"`,
		`"prevResult":{"ips":[{"address":"10.0.0.5/16"}]},"cni.dev/valid-attachments":[],"ipam"`, 1)
	for _, verb := range []string{"DEL", "CHECK", "GC", "STATUS"} {
		r, call := &recorder{}, cmdArgs(stdin, "")
		call.verb = verb
		if err := over(r).serve(t.Context(), call); err != nil || len(r.got) != 1 {
			t.Errorf("%s: %v, and the backend got %v", verb, err, r.got)
		}
	}
}
