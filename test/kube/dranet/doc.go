// SPDX-License-Identifier: Apache-2.0

// Package dranet sends claims through DRANET's real webhook client to real node agents, beside a real
// API server and collector. The tests do the work of scheduler and kubelet. `make hammer-dranet` runs
// the long form. The whole of DRANET runs in test/kube/kubelet.
package dranet
