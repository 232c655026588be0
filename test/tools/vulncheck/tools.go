// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins govulncheck. It holds no code of its own: `make vulncheck` builds the
// packages that it imports.
package tools

import _ "golang.org/x/vuln/cmd/govulncheck"
