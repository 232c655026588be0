// SPDX-License-Identifier: Apache-2.0

// Package demo tests the program of `make demo-cluster`. Each run of it starts a whole cluster.
package demo
