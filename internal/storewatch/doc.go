// SPDX-License-Identifier: Apache-2.0

// Package storewatch follows the watch of one of Allod's own tables, starts it again after a failure, and keeps a copy
// of the table in a map. Package kubewatch does that for the objects of Kubernetes.
package storewatch
