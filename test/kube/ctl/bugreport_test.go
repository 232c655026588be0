// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/websocket"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/cni/journal"
)

// installed has an agent's surroundings, with a secret wherever an operator might leave one.
const installed = `
apiVersion: v1
kind: ConfigMap
metadata: {name: allod, namespace: shop}
data: {ALLOD_MTU: "1234", HTTPS_PROXY: "http://me:PLANTED@proxy", network.conflist: '{"auth": "PLANTED"}'}
---
apiVersion: v1
kind: Secret
metadata: {name: allod, namespace: shop, labels: {app.kubernetes.io/name: allod}}
stringData: {token: PLANTED}
---
apiVersion: v1
kind: Event
metadata: {name: web.1, namespace: shop}
involvedObject: {kind: Pod, namespace: shop, name: web}
reason: FailedCreatePodSandBox
message: 'pool tiny is full; conf {"token":"PLANTED"}'
`

// startRestartedAgent makes the pod of an agent whose container has crashed before, and now has this state.
func startRestartedAgent(t *testing.T, node string, state corev1.ContainerState) {
	t.Helper()
	start(t, node, "allod-agent-"+node, func(p *corev1.Pod) {
		p.Labels = map[string]string{"app.kubernetes.io/name": "allod", "app.kubernetes.io/component": "node"}
		p.Annotations = map[string]string{corev1.LastAppliedConfigAnnotation: "PLANTED"}
		p.Spec.HostNetwork = true
		p.Spec.InitContainers = []corev1.Container{{Name: "install", Image: p.Spec.Containers[0].Image}}
		p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB", Value: "PLANTED"}}
	})
	pods := server.Core().CoreV1().Pods(namespace)
	p, err := pods.Get(t.Context(), "allod-agent-"+node, metav1.GetOptions{})
	must(t, err)
	ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed"}}
	p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "install", State: ended}}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", RestartCount: 1, LastTerminationState: ended, State: state}}
	_, err = pods.UpdateStatus(t.Context(), p, metav1.UpdateOptions{})
	must(t, err)
}

// serveExec answers an exec over WebSocket, and runs the command with the real allod-agent. The first byte of each
// message is the number of its stream.
func serveExec(t *testing.T, w http.ResponseWriter, r *http.Request, stateDir string) {
	cmd := exec.CommandContext(t.Context(), agentPath, r.URL.Query()["command"][1:]...)
	cmd.Env = []string{"ALLOD_NODE_NAME=node-b", "ALLOD_STATE_DIR=" + stateDir}
	out, err := cmd.Output()
	if err != nil {
		t.Errorf("%v: %v", cmd, err)
	}
	websocket.Server{Handler: func(conn *websocket.Conn) {
		defer conn.Close() // The client needs the closing message.
		for _, message := range []string{"\x01" + string(out), "\x03" + `{"status": "Success"}`} {
			if err := websocket.Message.Send(conn, []byte(message)); err != nil {
				t.Error(err)
			}
		}
	}}.ServeHTTP(w, r)
}

// unpack returns the names of the files in an archive, followed by their contents.
func unpack(t *testing.T, file string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", "-c", `tar -tzf "$0" && tar -xzOf "$0"`, file).Output()
	must(t, err)
	return string(out)
}

// This API server has no kubelet, so a proxy answers for logs and exec.
func TestBugReport(t *testing.T) {
	administrator(t).apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0)
	t.Cleanup(func() {
		_, _ = server.Kubectl(context.Background(), "-n", namespace, "delete", "configmap/allod", "secret/allod", "event/web.1")
	})
	startRestartedAgent(t, "node-a", corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}})
	startRestartedAgent(t, "node-b", corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})
	startRestartedAgent(t, "node-c", corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})
	stateDir := t.TempDir()
	must(t, journal.OfNode(stateDir, stateDir+"/lock").Append(journal.Entry{Event: journal.Refused, Pool: "journalled-pool"}))
	must(t, os.WriteFile(filepath.Join(stateDir, "wireguard.key"), []byte("PLANTED"), 0o600))
	start(t, "node-a", "web", func(p *corev1.Pod) { p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "ALLOD_X", Value: "PLANTED"}} })
	must(t, server.Apply(t.Context(), []byte(installed)))

	t.Run("has the evidence and no secret", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "report.tar.gz")
		roles := slices.Concat(rulesOf(t, "viewer.yaml"), rulesOf(t, "troubleshooter.yaml"))
		o, p := account(t, "reporter", roles).through(func(call string, w http.ResponseWriter, r *http.Request) bool {
			switch call {
			case "get pods/exec":
				serveExec(t, w, r, stateDir)
			case "get pods/log":
				fmt.Fprintf(w, "previous=%s token=PLANTED\n", r.URL.Query().Get("previous"))
			default:
				return false
			}
			return true
		})
		o.run("", "bugreport", "--file", file, "--max-nodes", "2").ends(0, "2 of 3 nodes", "node node-a", "CrashLoopBackOff").lacks("forbidden", "PLANTED")
		got := unpack(t, file)
		for _, want := range []string{
			"API server: v1.", "/status.json", "/check.txt", "/missing.txt", "/objects/nodes.yaml", "cidr: 10.64.0.0/24", `ALLOD_MTU: "1234"`, "pool tiny is full",
			"/logs/allod-agent-node-a/install.log", "/logs/allod-agent-node-a/c.previous.log", "previous=true",
			"/nodes/node-b/routes.txt", "127.0.0.1/8 dev lo", "journalled-pool",
		} {
			if !strings.Contains(got, want) {
				t.Errorf("the archive lacks %q", want)
			}
		}
		for _, unwanted := range []string{"PLANTED", "/logs/allod-agent-node-c", "/nodes/node-c"} {
			if strings.Contains(got, unwanted) {
				t.Errorf("the archive has %q:\n%s", unwanted, got)
			}
		}
		calls, writes := p.take()
		if len(writes) > 0 || slices.ContainsFunc(calls, func(c string) bool { return strings.HasSuffix(c, " secrets") }) {
			t.Errorf("calls: %q", calls)
		}
		for _, grant := range grantsOf(t, rulesOf(t, "troubleshooter.yaml")) {
			if !slices.Contains(calls, grant) && grant != "create pods/exec" { // The API server itself checks that verb too.
				t.Errorf("the role allod-troubleshooter grants %s in vain", grant)
			}
		}
	})

	t.Run("lists what the viewer may not read", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "report.tar.gz")
		account(t, "viewer", rulesOf(t, "viewer.yaml")).run("", "bugreport", "--file", file, "--node", "node-b,nowhere").
			ends(0, "logs of pod allod-agent-node-b", "pods/log", "pods/exec", "ConfigMap allod", "node nowhere", "missing.txt")
		if got := unpack(t, file); !strings.Contains(got, "pods/log") || !strings.Contains(got, "cidr: 10.64.0.0/24") {
			t.Errorf("the archive has:\n%s", got)
		}
	})
}
