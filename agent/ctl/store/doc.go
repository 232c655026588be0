// SPDX-License-Identifier: Apache-2.0

// Package store opens and reads the datastore of a command. It has the interface [Store] and its implementation on an
// API server. The embedded store, which needs Linux, is in package host. The rules of apply and delete are in package pools.
package store
