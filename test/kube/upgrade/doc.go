// SPDX-License-Identifier: Apache-2.0

// Package upgrade tests the way from a released version to this one, and back.
//
// `make test-upgrade` runs the tests. `make test` does not, because they need the history of the
// repository. They start from the newest release, which is RELEASED in test/tools/tools.mk.
package upgrade
