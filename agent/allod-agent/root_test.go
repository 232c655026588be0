// SPDX-License-Identifier: Apache-2.0

//go:build integration

package main

import "testing"

// These scripts compare the whole output of commands that enter the host's network namespaces.
func TestScriptsAsRoot(t *testing.T) { runScripts(t, "testdata/root") }
