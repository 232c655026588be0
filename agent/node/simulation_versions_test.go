// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has upgrades and rollbacks. Today's agent stands in for a version without a ledger, and the upgrade discards
// what it has written there.

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/allod/allod/agent/node"
)

// changeVersion restarts the agent, with a call of change in between. The caller holds the mutex.
func (n *simNode) changeVersion(change func(ledgerDir, frozenDir string) error) {
	n.killProcesses()
	n.nextVersion = func() error { return change(node.LedgerDir(n.dir()), filepath.Join(n.dir(), "frozen")) }
	n.startAgent()
}

// rollBack keeps a copy of the ledger for the next upgrade.
func rollBack(ledgerDir, frozenDir string) error {
	return errors.Join(os.RemoveAll(frozenDir), unlessMissing(os.CopyFS(frozenDir, os.DirFS(ledgerDir))))
}

// upgrade leaves the ledger as it was at the rollback, or none.
func upgrade(ledgerDir, frozenDir string) error {
	return errors.Join(os.RemoveAll(ledgerDir), unlessMissing(os.Rename(frozenDir, ledgerDir)))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
