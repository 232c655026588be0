// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins Flannel's CNI plugin, which `make flannel` builds.
//
// Version 0.9.1 is the last release of the reference plugins with this plugin. The other
// reference plugins have a newer version, so this plugin needs a module of its own.
package tools

import _ "github.com/containernetworking/plugins/plugins/meta/flannel"
