// SPDX-License-Identifier: Apache-2.0

// Package metrics has the Prometheus metrics of the collector. Those of the node agent are in package monitoring.
package metrics
