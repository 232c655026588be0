// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins Flannel's CNI plugin and the bridge plugin behind it, which `make flannel` builds.
//
// Version 0.9.1 is the last release of the reference plugins with this plugin. The other
// reference plugins have a newer version, so this plugin needs a module of its own.
//
// The bridge plugin of 1.10.0 sets the MAC address of its bridge in every ADD. The kernel then forgets
// the bridge's neighbours, and drops a packet that waits for one. A test that counts the packets
// of a move would count these too.
package tools

import (
	_ "github.com/containernetworking/plugins/plugins/main/bridge"
	_ "github.com/containernetworking/plugins/plugins/meta/flannel"
)
