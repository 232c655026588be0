// SPDX-License-Identifier: Apache-2.0

// Package kubeobjects reads what a Pod or a Node says about itself. It does no I/O.
package kubeobjects
