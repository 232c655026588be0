// SPDX-License-Identifier: Apache-2.0

// Package loadbalancer tests the addresses of Services from outside: the built allod-agent gc runs
// against a real API server, with the roles of the manifests. A proxy counts the calls of each
// replica, and kills the leader at chosen writes. A ledger follows the Services and judges their
// addresses without code of the product.
//
// `make hammer-services` runs the full form, with 1,000 Services. ALLOD_SEED repeats a choice of kills.
package loadbalancer
