// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// createReadyFile creates the file for which ADDs wait after a boot. A connection that begins before the
// masquerade rule exists never gets an answer.
func (n *Network) createReadyFile() error {
	if n.hasReadyFile() {
		return nil
	}
	path := n.agent.Settings.ReadyFile
	const failed = "no pod can start on this node, because the ready-file cannot be created: %w"
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf(failed, err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return fmt.Errorf(failed, err)
	}
	return nil
}

// hasReadyFile reports whether the ready file exists, or none is configured.
func (n *Network) hasReadyFile() bool {
	_, err := os.Stat(n.agent.Settings.ReadyFile)
	return err == nil || n.agent.Settings.ReadyFile == ""
}

// CheckReadyFile returns an error while ADDs wait for the ready file.
func (n *Network) CheckReadyFile(ctx context.Context) error {
	if n.hasReadyFile() {
		return nil
	}
	return errors.Join(fmt.Errorf("no pod starts until the agent has created %s", n.agent.Settings.ReadyFile), n.Check(ctx))
}
