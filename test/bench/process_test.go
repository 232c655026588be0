// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// starts compares the start of each plugin with the start of a program that prints a constant.
// A runtime starts a plugin twice or more for every pod.
func (found *budgets) starts(t *testing.T, rivals []*contender) {
	t.Helper()
	bare := filepath.Join(t.TempDir(), "bare")
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-ldflags", "-s -w", "-o", bare, "./bare")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build ./bare: %v\n%s", err, out)
	}
	binaries := map[string]string{"a bare program": bare}
	order := []string{"a bare program"}
	for _, c := range rivals {
		if name := filepath.Base(c.plugin.Binary); binaries[name] == "" {
			binaries[name] = c.plugin.Binary
			order = append(order, name)
		}
	}
	wall, cpu := map[string][]time.Duration{}, map[string][]time.Duration{}
	for range 20 * *rounds {
		for _, name := range order {
			cmd := exec.CommandContext(t.Context(), binaries[name])
			cmd.Env, cmd.Stdin = []string{"CNI_COMMAND=VERSION"}, strings.NewReader(`{"cniVersion":"1.1.0"}`)
			began := time.Now()
			out, err := cmd.Output()
			wall[name] = append(wall[name], time.Since(began))
			if err != nil || !strings.Contains(string(out), "supportedVersions") {
				t.Fatalf("%s VERSION: %v: %s", name, err, out)
			}
			cpu[name] = append(cpu[name], cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
		}
	}
	tab := table{{"VERSION", "wall", "CPU"}}
	for _, name := range order {
		tab.row(name, milliseconds(median(wall[name])), milliseconds(median(cpu[name])))
	}
	tab.print(t.Output())
	found.add("plugin VERSION against a bare program, wall", ratio(median(wall["allod"]), median(wall["a bare program"])), 2, "×")
	found.add("plugin VERSION against a bare program, CPU", ratio(median(cpu["allod"]), median(cpu["a bare program"])), 2, "×")
}

func ratio(a, b time.Duration) float64 { return float64(a) / float64(b) }
