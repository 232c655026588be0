// SPDX-License-Identifier: Apache-2.0

// Package fence tests what each account may do: the roles of manifests/rbac, and the admission
// policy that keeps a node from the records of others. The other packages of test/kube run their
// agents under this policy too, which shows that it refuses no rightful write.
package fence
