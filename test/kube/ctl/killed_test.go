// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
)

// killedAt runs a command and kills it just before its n-th write. It returns false if the
// command made fewer writes and succeeded.
func (o *operator) killedAt(n int, args ...string) bool {
	o.t.Helper()
	writes := atomic.Int32{}
	running, ended := make(chan *os.Process, 1), make(chan struct{})
	slow, _ := o.through(func(_ string, _ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet || dry(r) || int(writes.Add(1)) != n {
			return false
		}
		p := <-running
		_ = p.Kill() // the process may have ended
		<-ended
		return true
	})
	cmd := exec.CommandContext(o.t.Context(), agentPath, append(args, "--kubeconfig", slow.kubeconfig)...)
	must(o.t, cmd.Start())
	running <- cmd.Process
	err := cmd.Wait()
	close(ended)
	if err != nil && int(writes.Load()) < n {
		o.t.Fatalf("it failed before write %d: %v", n, err)
	}
	if writes.Load() == 0 && n == 1 {
		o.t.Fatal("it made no write, so the test kills nothing")
	}
	return err != nil
}
