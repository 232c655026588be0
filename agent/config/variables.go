// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/internal/plaintext"
)

// variablePrefix starts the name of every environment variable of Allod.
const variablePrefix = "ALLOD_"

// developmentVariable matches the variables of Allod's Makefile and tests. They are not settings, but each
// program that a test starts inherits them.
var developmentVariable = regexp.MustCompile(`^ALLOD_(BIN|KERNEL|RELEASE|RELEASED\w*|RELEASE_IMAGE|ROOT|SEED|TEST_\w+)$`)

// UnknownVariables returns a warning for each environment variable that looks like a setting but is not one.
// This is not an error, because the settings of a newer version stay in the ConfigMap after a rollback.
func UnknownVariables() []string { return unknownVariablesIn(os.Environ()) }

// WarnOfUnknownVariables prints the result of UnknownVariables to the standard error of cmd.
func WarnOfUnknownVariables(cmd *cobra.Command) {
	for _, warning := range UnknownVariables() {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
}

func unknownVariablesIn(environment []string) (warnings []string) {
	known := knownVariables()
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		stem, isOurs := strings.CutPrefix(strings.ToUpper(name), variablePrefix)
		if !isOurs || value == "" {
			continue
		}
		if slices.Contains(known, name) || developmentVariable.MatchString(name) {
			continue
		}
		nearest := slices.MaxFunc(known, func(a, b string) int {
			return cmp.Compare(measureSimilarity(stem, strings.TrimPrefix(a, variablePrefix)), measureSimilarity(stem, strings.TrimPrefix(b, variablePrefix)))
		})
		warnings = append(warnings, fmt.Sprintf("the environment variable %s is unknown and has no effect; did you mean %s?", plaintext.Line(name), nearest))
	}
	return warnings
}

// envInUse has no effect. It causes no warning, because the plugin of 04ad5e65 sets it for direct mode.
const envInUse = "ALLOD_IN_USE"

// knownVariables returns the variables of all commands, because the containers of a pod share one ConfigMap.
func knownVariables() []string {
	names := []string{EnvConfig, EnvDatastore, EnvDatastorePath, EnvKubeconfig, EnvCallLog, envInUse}
	for _, s := range slices.Concat(new(NodeAgent).settings(), new(GC).settings(), new(NetworkPolicy).settings()) {
		names = append(names, s.envName())
	}
	for _, flagAndVariable := range installEnv {
		names = append(names, flagAndVariable[1])
	}
	return names
}

// measureSimilarity returns the share of their letters that a and b have in common, in the same order. Unlike the
// edit distance, this finds CNI_BIN_DIR for BIN_DIR, and not RUN_DIR.
func measureSimilarity(a, b string) float64 {
	common := make([]int, len(b)+1) // the longest common subsequence of a[:i] and each prefix of b
	for i := range len(a) {
		before := slices.Clone(common)
		for j := range len(b) {
			if a[i] == b[j] {
				common[j+1] = before[j] + 1
			} else {
				common[j+1] = max(common[j], before[j+1])
			}
		}
	}
	return float64(2*common[len(b)]) / float64(len(a)+len(b))
}
