// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
)

// onNodeCommand returns "allod-agent uninstall on-node". It also writes its output to a file, which
// the kubelet copies to the status of the pod.
func onNodeCommand() *cobra.Command {
	var s config.Install
	cmd := &cobra.Command{
		Use:    "on-node HOST-ROOT REPORT-FILE",
		Short:  "Take Allod off this node (run by uninstall-cluster, in a pod)",
		Hidden: true,
		Args:   cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			report, err := os.Create(args[1]) // the path is not reachable after chroot
			if err != nil {
				return err
			}
			err = uninstallInHostRoot(cmd, &s, args[0], report)
			if err != nil {
				fmt.Fprintln(report, err)
			}
			return errors.Join(err, report.Close())
		},
	}
	s.AddUninstallFlags(cmd)
	return cmd
}

// uninstallInHostRoot changes the root directory to hostRoot and uninstalls there. It copies its output to report.
func uninstallInHostRoot(cmd *cobra.Command, s *config.Install, hostRoot string, report io.Writer) error {
	if err := errors.Join(s.Load(cmd), syscall.Chroot(hostRoot), os.Chdir("/")); err != nil {
		return err
	}
	cmd.SetOut(io.MultiWriter(cmd.OutOrStdout(), report))
	cmd.SetErr(io.MultiWriter(cmd.ErrOrStderr(), report))
	r := newRun(cmd, *s)
	r.isClusterWide = true
	return r.uninstall(cmd.Context())
}
