// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins Flannel, for the tests of a move from Flannel.
//
// `make flannel` builds flanneld from a copy of Flannel's module, with Flannel's own go.mod and
// go.sum. The copy lacks two backends: udp needs cgo, and not every module proxy serves the SDK
// that tencentvpc needs. An import of flanneld itself would make `go mod tidy` ask for that SDK.
package tools

import _ "github.com/flannel-io/flannel/pkg/version"
