// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/test/fixture"
)

// command returns allod-agent from a directory, with the paths of this node as seen from outside.
func (n *node) command(from, verb string) *exec.Cmd {
	n.t.Helper()
	args := []string{verb, "--cni-bin-dir", n.path("/opt/cni/bin"), "--cni-conf-dir", n.path("/etc/cni/net.d")}
	if verb == "install" {
		must(n.t, server.Kubeconfig(n.path("/admin.conf"), server.AdminToken()))
		args = append(args, "--kubeconfig", n.path("/admin.conf"), "--node-name", n.name, "--replace")
	}
	cmd := exec.CommandContext(n.t.Context(), filepath.Join(from, "allod-agent"), args...)
	cmd.Env = []string{"ALLOD_STATE_DIR=" + n.path("/var/lib/allod"), "ALLOD_RUN_DIR=" + n.path("/run/allod")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: ownNetwork(args)}
	return cmd
}

func (n *node) mustRun(from, verb string) {
	n.t.Helper()
	if out, err := n.command(from, verb).CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v\n%s", verb, err, out)
	}
}

// newer returns a directory with the same binaries, except for one byte that is never read.
func newer(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"allod", "allod-agent"} {
		text, err := os.ReadFile(filepath.Join(binDir, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), append(text, 0), 0o755))
	}
	return dir
}

// halfWritten are files that remain if a renewal of the credential is killed. They stay for an
// hour, because the running agent may be writing them.
var halfWritten = regexp.MustCompile(`/\.(token|kubeconfig)[0-9]+$`)

// contents returns the content of the node's files, without the parts that change with every
// installation.
func (n *node) contents() map[string]string {
	n.t.Helper()
	out := n.files("/opt/cni/bin", "/etc/cni/net.d")
	for path, mode := range out {
		if halfWritten.MatchString(path) {
			delete(out, path)
		} else if mode[0] == '-' && path != token {
			out[path] += " " + fixture.Digest(n.read(path))
		}
	}
	return out
}

// Install, upgrade and uninstall are killed at any moment. The same command again then has the
// same result as without the kill.
func TestKilled(t *testing.T) {
	n := unpacked(t, "node-killed")
	for _, path := range []string{plugin, conflist, kubeconfig, token, "/etc/cni/net.d/05-other.conflist"} {
		n.write(path, "somebody else's "+path)
	}
	must(t, os.Chmod(n.path(filepath.Dir(token)), 0o700))
	next := newer(t)
	steps := []struct{ from, verb string }{{binDir, "install"}, {next, "install"}, {binDir, "uninstall"}}
	want := []map[string]string{}
	before := n.contents()
	took := make([]time.Duration, len(steps)) // only used to place the kills
	for i, s := range steps {
		start := time.Now()
		n.mustRun(s.from, s.verb)
		took[i] = time.Since(start)
		want = append(want, n.contents())
	}
	if diff := cmp.Diff(before, want[2]); diff != "" {
		t.Fatalf("uninstall (-before +after):\n%s", diff)
	}
	const rounds = 8
	for round := range rounds {
		for i, s := range steps {
			for killed := false; !killed; {
				var life time.Duration
				life, killed = n.killed(s.from, s.verb, took[i]*time.Duration(round+1)/(rounds+1))
				if !killed { // the machine is less busy now
					took[i] = min(took[i], life) * 9 / 10
				}
			}
			n.mustRun(s.from, s.verb)
			if diff := cmp.Diff(want[i], n.contents()); diff != "" {
				t.Fatalf("round %d, %s (-want +got):\n%s", round, s.verb, diff)
			}
		}
	}
}

// killed kills a command after some time. It returns the life of the command, and false if the
// command had ended by itself.
func (n *node) killed(from, verb string, after time.Duration) (life time.Duration, killed bool) {
	n.t.Helper()
	cmd := n.command(from, verb)
	start := time.Now()
	must(n.t, cmd.Start())
	kill := time.AfterFunc(after, func() { _ = cmd.Process.Kill() })
	defer kill.Stop()
	_ = cmd.Wait() // ProcessState has the exit status
	return time.Since(start), cmd.ProcessState.ExitCode() == -1
}

// A running binary is replaced, and its process goes on.
func TestBinaryInUse(t *testing.T) {
	n := newNode(t, "node-busy")
	n.mustRun(binDir, "install")
	busy := exec.CommandContext(t.Context(), n.path(agent), "apply", "-f", "-", "--datastore-path", n.path("/ipam.db"))
	stdin, err := busy.StdinPipe()
	must(t, err)
	must(t, busy.Start())
	next := newer(t)
	n.mustRun(next, "install")
	if fixture.Digest(n.read(agent)) != fixture.Digest(readFile(t, filepath.Join(next, "allod-agent"))) {
		t.Error("it is not replaced")
	}
	_, err = io.WriteString(stdin, "apiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: {name: a}\nspec: {cidr: 10.0.0.0/24}\n")
	must(t, err)
	must(t, stdin.Close())
	must(t, busy.Wait())
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}
