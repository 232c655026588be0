// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// Workstation is the home directory of the cluster's administrator. Tests run the commands of the manual there.
type Workstation string

// Workstation furnishes an empty directory with a kubeconfig, with kubectl, and with further programs by their names.
func (s *Server) Workstation(dir string, programs map[string]string) (Workstation, error) {
	kubectl, err := Program("KUBECTL", "kubectl")
	if err != nil {
		return "", err
	}
	if err := os.Symlink(kubectl, filepath.Join(dir, "kubectl")); err != nil {
		return "", err
	}
	for name, program := range programs {
		if err := os.Symlink(program, filepath.Join(dir, name)); err != nil {
			return "", err
		}
	}
	w := Workstation(dir)
	return w, s.Kubeconfig(w.Kubeconfig(), s.adminToken)
}

// Kubeconfig returns the path of the administrator's kubeconfig.
func (w Workstation) Kubeconfig() string { return filepath.Join(string(w), "admin.conf") }

// Command returns a shell that runs a script in the directory, and ends at the first error.
func (w Workstation) Command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = string(w)
	// The machine may have an embedded store, which kubectl-allod would choose.
	cmd.Env = []string{"KUBECONFIG=" + w.Kubeconfig(), "HOME=" + cmd.Dir, "PATH=" + cmd.Dir + ":" + os.Getenv("PATH"), "ALLOD_DATASTORE=kubernetes"}
	return cmd
}
