// SPDX-License-Identifier: Apache-2.0

// Package manifest reads the YAML and JSON that an operator applies. It is strict, and each error names its line.
package manifest
