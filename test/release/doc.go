// SPDX-License-Identifier: Apache-2.0

// Package release tests `make release` as its users meet it: it makes a release twice, publishes it to a local
// registry, installs the packages on a host with podman, and builds the Dockerfile with buildah. `make test-release`
// runs it. It must not install anything on the machine itself. The quick tests of single files are in install/release.
package release
