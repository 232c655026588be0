// SPDX-License-Identifier: Apache-2.0

// Package loop paces loops: it wakes them, lengthens the pause after a failure, and aligns periodic checks. It imports no
// Kubernetes library, so the plugin can use it. Packages that link apimachinery anyway use wait.Backoff.
package loop
