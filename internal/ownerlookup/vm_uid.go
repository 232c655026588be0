// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"

	"k8s.io/client-go/rest"
)

// VMUID reads the UID of a VirtualMachine. It returns "" if the VM does not exist, and an error if its
// kind does not exist.
func VMUID(ctx context.Context, cfg *rest.Config, namespace, name string) (string, error) {
	s, err := newServer(cfg)
	if err != nil {
		return "", err
	}
	m, err := s.readVM(ctx, vmName{namespace, name})
	return m.vmUID, err
}
