// SPDX-License-Identifier: Apache-2.0

// Package loadbalancer gives addresses to Services of type LoadBalancer. It runs in the leader of
// "allod-agent gc". A pass reads the store and the Services, or takes their changes from the watches. It asks
// package plan for the writes, and makes them. This package decides nothing about addresses, and announces none.
package loadbalancer
