// SPDX-License-Identifier: Apache-2.0

// Package situations tests the faults that an operator meets every day, on three real agents. In each situation
// the error itself, or one command, must name the cause, the evidence and the next step.
//
// All specs share one lab, which is healthy before each spec and must be healthy again after it. To add a situation,
// write an It in the container for its topic, break something, and register the repair with DeferCleanup. The
// helpers in cluster_test.go register the removal of what they create.
package situations
