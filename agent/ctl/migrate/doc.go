// SPDX-License-Identifier: Apache-2.0

// Package migrate has the commands below migrate. The packages below agent/migrations plan the migrations; this package
// prints the plans and runs their steps.
package migrate
