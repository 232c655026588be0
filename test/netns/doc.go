// SPDX-License-Identifier: Apache-2.0

// Package netns tests the built binaries as a node runs them: executed by libcni and the
// reference main plugins inside network namespaces, or executed directly. It needs root and the
// reference plugins; `make test-netns` provides both.
//
// The specs know the product only from outside. They compare its store with their own record of
// the answers of plugin processes.
package netns
