// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// compile compiles what the selected tests import, and reports its progress at intervals. With an empty cache, go test
// would be silent for minutes. All errors are left to go test, which also runs the packages that have none.
func compile(ctx context.Context, s selection, out io.Writer, interval time.Duration) {
	const staleLibraries = `{{if and .Stale .GoFiles (ne .Name "main") (not .ForTest)}}{{.ImportPath}}{{end}}`
	list := s.goCommand(ctx, "list", append([]string{"-e", "-deps", "-test", "-f", staleLibraries}, s.packages...)...)
	list.Stderr = out // It names the modules that it downloads.
	listed, _ := list.Output()
	stale := strings.Fields(string(listed))
	if len(stale) == 0 {
		return
	}
	build := s.goCommand(ctx, "build", append([]string{"-v"}, stale...)...)
	names, err := build.StderrPipe()
	if err != nil || build.Start() != nil {
		return
	}
	count, reported := 0, time.Now()
	for lines := bufio.NewScanner(names); lines.Scan(); {
		if !slices.Contains(stale, lines.Text()) {
			continue
		}
		if count++; time.Since(reported) >= interval {
			fmt.Fprintf(out, "compiling %d of %d packages: %s\n", count, len(stale), lines.Text())
			reported = time.Now()
		}
	}
	_ = build.Wait()
}
