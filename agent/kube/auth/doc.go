// SPDX-License-Identifier: Apache-2.0

// Package auth has the credential and the permissions of Allod's own account. It reads kubeconfigs, renews the token of
// direct mode, and checks what the account may do.
package auth
