// SPDX-License-Identifier: Apache-2.0

// Package configure has the command configure, and prints the settings for "show configuration".
package configure
