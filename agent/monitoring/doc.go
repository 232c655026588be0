// SPDX-License-Identifier: Apache-2.0

// Package monitoring has the log, the metrics and the HTTP endpoints of a mode of the agent. It makes no
// decision. It has no global variables, and changes one setting of the whole process: the log that
// klog writes to.
package monitoring
