// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	kubeconfig = "/etc/cni/net.d/allod.d/kubeconfig"
	token      = "/etc/cni/net.d/allod.d/token"
	conflist   = "/etc/cni/net.d/10-allod.conflist"
	plugin     = "/opt/cni/bin/allod"
	agent      = "/opt/cni/bin/allod-agent"
	readyFile  = "/run/allod/network-ready"
)

// unpacked returns a node whose CNI plugins belong to an ordinary user, as after unpacking many
// archives.
func unpacked(t *testing.T, name string) *node {
	t.Helper()
	n := newNode(t, name)
	n.write("/opt/cni/bin/ptp", "ptp")
	n.write("/opt/cni/bin/portmap", "portmap")
	n.write("/opt/cni/bin/loopback", "loopback")
	for _, path := range []string{"/opt/cni/bin", "/opt/cni/bin/ptp", "/opt/cni/bin/portmap", "/opt/cni/bin/loopback"} {
		must(t, os.Chown(n.path(path), 1001, 1001))
	}
	return n
}

// client returns a client with the credential that install wrote.
func (n *node) client() *kubernetes.Clientset {
	n.t.Helper()
	cfg, err := clientcmd.BuildConfigFromFlags("", n.path(kubeconfig))
	must(n.t, err)
	c, err := kubernetes.NewForConfig(cfg)
	must(n.t, err)
	return c
}

// files returns the files and directories below paths of the host, with their modes.
func (n *node) files(paths ...string) map[string]string {
	n.t.Helper()
	out := map[string]string{}
	for _, path := range paths {
		must(n.t, filepath.WalkDir(n.path(path), func(name string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			out[strings.TrimPrefix(name, n.root)] = info.Mode().String()
			return err
		}))
	}
	return out
}

// From an empty node to a pod's address and back, with the manifests and every default. The
// init container installs the plugin, and the runtime executes it. Once the agent has run, direct
// mode serves the plugin with the installed credential. uninstall leaves nothing.
func TestFromNodeToPod(t *testing.T) {
	n := unpacked(t, "node-new")
	n.waitsForPool = true
	n.addPodPool("installed", "cidr: 10.77.0.0/24, gateway: 10.77.0.1")
	n.dir("/etc/cni/net.d")
	before := n.files("/opt", "/etc")
	n.dir("/etc/cni/net.d/allod.d") // with the mode that a kubelet gives it
	want := []string{"wrote " + agent, "wrote " + plugin + ".paths", "wrote " + plugin, "wrote " + token, "wrote " + kubeconfig, "wrote " + conflist}
	stdout, stderr, err := n.install()
	if diff := cmp.Diff(want, lines(stdout)); diff != "" || err != nil || stderr != "" {
		t.Fatalf("install: %v (-want +got):\n%s%s", err, diff, stderr)
	}
	if again := n.mustInstall(); !strings.Contains(again, "nothing to change") {
		t.Errorf("the second time it says\n%s", again)
	}
	modes := n.files("/opt/cni/bin", "/etc/cni/net.d")
	for path, mode := range map[string]string{
		plugin: "-rwxr-xr-x", agent: "-rwxr-xr-x", conflist: "-rw-------",
		kubeconfig: "-rw-------", token: "-rw-------", filepath.Dir(token): "drwx------",
	} {
		if modes[path] != mode {
			t.Errorf("%s is %s, want %s", path, modes[path], mode)
		}
	}

	s := n.workload("web")
	if err := n.cni("ADD", s).Err(); err == nil || !strings.Contains(err.Error(), readyFile+" does not exist") {
		t.Errorf("ADD before the first start of the agent: %v", err)
	}
	n.agent(n.awaitReadyFile)
	res, err := n.cni("ADD", s).Result()
	if err != nil || len(res.IPs) != 1 || !strings.HasPrefix(res.IPs[0].Address.String(), "10.77.0.") {
		t.Fatalf("ADD: %v, %v", res, err)
	}
	must(t, n.cni("DEL", s).Err())

	if stdout, stderr, err := n.host("", nil, agent, "uninstall"); err != nil {
		t.Fatalf("uninstall: %v\n%s%s", err, stdout, stderr)
	}
	if diff := cmp.Diff(before, n.files("/opt", "/etc")); diff != "" {
		t.Errorf("after uninstall (-before +after):\n%s", diff)
	}
}

// The manifests take over no node for a plain pool, which may be a LAN's. Once a pool is made for the pod network, the
// running agent completes the installation, unless another CNI plugin has come meanwhile.
func TestManifestsWaitForAPoolOfThePodNetwork(t *testing.T) {
	for _, tt := range []struct{ name, otherPlugin, before, after string }{
		{"alone", "", "NoConfiguration", "OK"},
		{"beside", flannelList, "OtherPodNetwork", "OtherPluginPreferred"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := unpacked(t, "node-waits-"+tt.name)
			n.waitsForPool = true
			n.dir(etcNetD)
			before := n.files("/opt", "/etc")
			const spec = "cidr: 10.76.0.0/24, gateway: 10.76.0.1, nodeSelector: no-node"
			n.admin("kind: IPPool\nmetadata: {name: late}\nspec: {" + spec + "}\n")
			n.mustInstall()
			if tt.otherPlugin != "" {
				const file = etcNetD + "/10-flannel.conflist"
				n.write(file, tt.otherPlugin)
				before[file] = n.files(file)[file]
			}
			n.agent(func() {
				n.awaitCNIReason(tt.before)
				n.addPodPool("late", spec)
				n.awaitCNIReason(tt.after)
			})
			if _, err := os.Stat(n.path(conflist)); (err == nil) != (tt.otherPlugin == "") {
				t.Errorf("our configuration: %v", err)
			}
			if stdout, stderr, err := n.host("", nil, agent, "uninstall"); err != nil {
				t.Fatalf("uninstall: %v\n%s%s", err, stdout, stderr)
			}
			if diff := cmp.Diff(before, n.files("/opt", "/etc")); diff != "" {
				t.Errorf("after uninstall (-before +after):\n%s", diff)
			}
		})
	}
}

// addPodPool applies a pool that is made for the pod network until the test ends. All tests share the cluster.
func (n *node) addPodPool(name, spec string) {
	n.t.Helper()
	n.admin("kind: IPPool\nmetadata: {name: " + name + "}\nspec: {" + spec + ", podNetwork: true}\n")
	n.t.Cleanup(func() {
		_, err := server.Kubectl(context.WithoutCancel(n.t.Context()), "patch", "ippool", name, "--type=merge", "-p", `{"spec": {"podNetwork": null}}`)
		must(n.t, err)
	})
}

func (n *node) awaitCNIReason(want string) {
	n.t.Helper()
	fixture.Await(n.t, "CNIConfigured has the reason "+want, func() bool {
		got, _ := server.Kubectl(n.t.Context(), "get", "nodereport", n.name, "-o", `jsonpath={.status.conditions[?(@.type=="CNIConfigured")].reason}`)
		return got == want
	}, nil)
}

func (n *node) awaitReadyFile() {
	n.t.Helper()
	fixture.Await(n.t, "the agent has created "+readyFile, func() bool {
		_, err := os.Stat(n.path(readyFile))
		return err == nil
	}, nil)
}

// admin applies an object of Allod as an administrator.
func (n *node) admin(object string) {
	n.t.Helper()
	admin := fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Kubeconfig: n.path("/admin.conf")}
	must(n.t, server.Kubeconfig(admin.Kubeconfig, server.AdminToken()))
	_, err := admin.Must(n.t.Context(), "apiVersion: ipam.allod.io/v1alpha1\n"+object, "apply", "-f", "-")
	must(n.t, err)
}

// workload returns a sandbox of a pod on this node.
func (n *node) workload(name string) fixture.Sandbox {
	n.t.Helper()
	ctx := n.t.Context()
	must(n.t, server.EnsureAccount(ctx, "default", "default"))
	p, err := server.CreatePod(ctx, apiserver.Pod(n.name, metav1.ObjectMeta{Name: name}))
	must(n.t, err)
	n.t.Cleanup(func() { must(n.t, server.DeletePod(context.WithoutCancel(ctx), "default", name)) })
	return fixture.Sandbox{ContainerID: fixture.Digest(string(p.UID)), Netns: "/run/netns/x", Namespace: "default", Pod: name, UID: string(p.UID)}
}

// cni executes the installed plugin as the first main plugin of the installed network does.
func (n *node) cni(verb string, s fixture.Sandbox) fixture.Answer {
	n.t.Helper()
	var list struct {
		Name, CNIVersion string
		Plugins          []fixture.Object
	}
	must(n.t, json.Unmarshal([]byte(n.read(conflist)), &list))
	return n.cniOf(verb, s, fixture.Merge(list.Plugins[0], fixture.Object{"name": list.Name, "cniVersion": list.CNIVersion}))
}

// cniOf executes the installed plugin as the main plugin of another network does.
func (n *node) cniOf(verb string, s fixture.Sandbox, network fixture.Object) fixture.Answer {
	n.t.Helper()
	conf, err := json.Marshal(network)
	must(n.t, err)
	cmd := fixture.Plugin{Binary: plugin}.Command(n.t.Context(), fixture.Call{Verb: verb, Sandbox: s, Config: conf})
	stdout, stderr, err := n.host(string(conf), cmd.Env, plugin)
	if err != nil {
		n.t.Logf("%s: %v\n%s", verb, err, stderr)
		return fixture.Answer{Exit: 1, Stdout: []byte(stdout), Stderr: []byte(stderr)}
	}
	return fixture.Answer{Stdout: []byte(stdout)}
}

// The API server accepts the credential for the nodes' account and this node. The agent's
// account can make tokens of the nodes' account only; the nodes' account can make none.
func TestCredential(t *testing.T) {
	n := unpacked(t, "node-credential")
	n.mustInstall()
	ctx, client := t.Context(), n.client()
	review, err := client.AuthenticationV1().SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	must(t, err)
	user := review.Status.UserInfo
	if user.Username != "system:serviceaccount:kube-system:allod-node" || !slices.Equal(user.Extra["authentication.kubernetes.io/node-name"], []string{n.name}) {
		t.Errorf("it is %+v", user)
	}

	must(t, server.EnsureAccount(ctx, "default", "allod-node"))
	own, err := server.NodeToken(ctx, "kube-system", "allod-agent", n.name)
	must(t, err)
	agent, err := kubernetes.NewForConfig(server.ConfigFor(own))
	must(t, err)
	for _, tt := range []struct {
		who             string
		client          *kubernetes.Clientset
		namespace, name string
		allowed         bool
	}{
		{"the agent", agent, "kube-system", "allod-node", true},
		{"the agent", agent, "kube-system", "allod-agent", false},
		{"the agent", agent, "default", "allod-node", false},
		{"the node", client, "kube-system", "allod-node", false},
	} {
		_, err := tt.client.CoreV1().ServiceAccounts(tt.namespace).CreateToken(ctx, tt.name, &authenticationv1.TokenRequest{
			Spec: authenticationv1.TokenRequestSpec{BoundObjectRef: &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Node", Name: n.name}},
		}, metav1.CreateOptions{})
		if tt.allowed && err != nil || !tt.allowed && !apierrors.IsForbidden(err) {
			t.Errorf("%s asks for a token of %s/%s: %v", tt.who, tt.namespace, tt.name, err)
		}
	}
}

// A Node that was created again has another UID, so the old token is invalid. The next
// installation notices it (case D5).
func TestNodeMadeAnew(t *testing.T) {
	n := unpacked(t, "node-again")
	n.mustInstall()
	must(t, server.Core().CoreV1().Nodes().Delete(t.Context(), n.name, metav1.DeleteOptions{}))
	_, err := server.CreateNode(t.Context(), apiserver.NodeWithoutStatus(n.name))
	must(t, err)
	if diff := cmp.Diff([]string{"wrote " + token}, lines(n.mustInstall())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	_, err = n.client().CoreV1().Nodes().Get(t.Context(), n.name, metav1.GetOptions{})
	must(t, err)
}

// Without an API server a new node does not become Ready, because its pods could not start. On
// an installed node the init container succeeds, because the agent must start.
func TestNoAPIServer(t *testing.T) {
	const nobody = "KUBERNETES_SERVICE_PORT=1"
	n := unpacked(t, "node-alone")
	_, stderr, err := n.install(nobody)
	if err == nil || !strings.Contains(stderr, "connection refused") {
		t.Errorf("a new node: %v, %s", err, stderr)
	}
	if _, err := os.Stat(n.path(conflist)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the network configuration is there: %v", err)
	}
	n.mustInstall()
	before := n.read(token)
	_, stderr, err = n.install(nobody)
	if err != nil || !strings.Contains(stderr, "warning: "+token+" is not renewed: ") || n.read(token) != before {
		t.Errorf("an installed one: %v, %s", err, stderr)
	}
}

// The agent's container starts and ends without an error, with the mounts and privileges of the
// manifest. test/kube/node tests its work.
func TestAgentContainer(t *testing.T) {
	n := unpacked(t, "node-agent")
	n.mustInstall()
	n.agent(func() {
		if mode := n.files("/run/allod")["/run/allod/agent.sock"]; mode != "Srw-------" {
			t.Errorf("the socket is %q", mode)
		}
	})
}

// agent runs the agent's container, calls serving as soon as the agent serves, and returns its
// log.
func (n *node) agent(serving func()) string {
	n.t.Helper()
	c := n.pod(n.ds.Spec.Template.Spec.Containers[0])
	c.Env = append([]string{"ALLOD_HTTP_ADDRESS=127.0.0.1:0"}, c.Env...) // another program on this machine may use the port
	cmd := c.command(n.t)
	stderr, err := cmd.StderrPipe()
	must(n.t, err)
	must(n.t, cmd.Start())
	var log strings.Builder
	for in := bufio.NewScanner(stderr); in.Scan(); {
		log.WriteString(in.Text() + "\n")
		if strings.Contains(in.Text(), "msg=serving") {
			serving()
			must(n.t, cmd.Process.Signal(syscall.SIGTERM))
		}
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(log.String(), "msg=serving") {
		n.t.Errorf("%v:\n%s", err, &log)
	}
	return log.String()
}
