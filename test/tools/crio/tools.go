// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins the CRI-O that runs the pods of `make test-crio`.
// It holds no code of its own: `make crio` builds the package that it imports.
package tools

import _ "github.com/cri-o/cri-o/cmd/crio"
