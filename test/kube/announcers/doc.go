// SPDX-License-Identifier: Apache-2.0

// Package announcers tests that the LoadBalancer addresses of Allod answer a client on the nodes'
// segment, with a minimal announcer and with the real MetalLB. The specs take their settings from
// docs/load-balancer.md. The package has only tests.
package announcers
