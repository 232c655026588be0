// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package tools pins the Helm that renders and installs the chart in the tests.
// It holds no code of its own: `make helm` builds the packages that it imports.
package tools

import _ "helm.sh/helm/v4/cmd/helm"
