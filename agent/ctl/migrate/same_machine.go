// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
)

// readRenamedNode returns the UID of the Node newName. It also returns an error if that Node is not the same
// machine as the Node oldName; with --force the caller still uses the UID.
func readRenamedNode(ctx context.Context, c *store.Cluster, oldName, newName string) (uid string, err error) {
	to, err := c.Reader.Machine(ctx, newName)
	if err != nil {
		return "", err
	}
	from, err := c.Reader.Machine(ctx, oldName)
	if err != nil {
		return to.UID, err
	}
	return to.UID, checkSameMachine(oldName, from, newName, to)
}

// checkSameMachine returns an error if the Nodes from and to are two machines, or if from is still Ready. If
// from does not exist any more, there is nothing to compare, and no error.
func checkSameMachine(oldName string, from kube.Machine, newName string, to kube.Machine) error {
	switch {
	case to.UID == "":
		return fmt.Errorf("there is no node %s, so its IP addresses would be treated as leaked; check the spelling of the name", newName)
	case from.UID == "":
		return nil
	case from.Ready:
		return fmt.Errorf("node %s is Ready, so its pods still use its IP addresses", oldName)
	case from.SystemUUID == "" || from.SystemUUID != to.SystemUUID:
		return fmt.Errorf("node %s (system UUID %q) is not the machine of %s (%q)", oldName, from.SystemUUID, newName, to.SystemUUID)
	case to.Ready && from.Seen.After(to.Since): // some boards, and the copies of a VM, share one UUID
		return fmt.Errorf("node %s reported at %s, when %s had been Ready since %s: they are two machines, though their system UUID is the same",
			oldName, output.Time(from.Seen), newName, output.Time(to.Since))
	}
	return nil
}
