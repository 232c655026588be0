// SPDX-License-Identifier: Apache-2.0

// Package upgrade tests the way from a released version to this one, and back.
//
// `make test-upgrade` runs the tests. `make test` does not, because they need the history of the
// repository. RELEASED=COMMIT chooses the release.
package upgrade
