// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/cert"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/virt"
)

const (
	kubeVirtNamespace = "kubevirt"

	// listenHost is the loopback address of KubeVirt's programs. Outgoing connections use 127.0.0.1,
	// so none of them can take the port of virt-api between findFreePort and its start.
	listenHost = "127.0.0.2"
)

// prerequisites has the namespaces, and the account that a controller of Kubernetes would create.
const prerequisites = `
apiVersion: v1
kind: Namespace
metadata: {name: ` + kubeVirtNamespace + `}
---
apiVersion: v1
kind: Namespace
metadata: {name: ` + vmNamespace + `}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: ` + vmNamespace + `}
`

const configuration = `
apiVersion: kubevirt.io/v1
kind: KubeVirt
metadata: {name: kubevirt, namespace: ` + kubeVirtNamespace + `}
spec:
  configuration:
    developerConfiguration: {featureGates: [DecentralizedLiveMigration]}
`

// installation is a running KubeVirt. Each program has KubeVirt's own account and roles.
type installation struct {
	handler   dynamic.Interface // has the account of virt-handler
	dir       string
	processes []*fixture.Process
}

// installKubeVirt does the work of virt-operator, with processes in place of pods. It returns when
// the webhooks accept a VM.
func installKubeVirt(ctx context.Context) *installation {
	k := &installation{dir: GinkgoT().TempDir()}
	certificate, key, err := cert.GenerateSelfSignedCertKey(listenHost, nil, nil)
	Expect(err).NotTo(HaveOccurred())
	// The programs reload their certificate, and log that, after every write to its directory.
	// So the logs must be in another directory.
	certDir := GinkgoT().TempDir()
	certFile, keyFile := filepath.Join(certDir, "tls.crt"), filepath.Join(certDir, "tls.key")
	Expect(os.WriteFile(certFile, certificate, 0o600)).To(Succeed())
	Expect(os.WriteFile(keyFile, key, 0o600)).To(Succeed())
	port := findFreePort()

	Expect(cluster.Server.Apply(ctx, []byte(prerequisites))).To(Succeed())
	Expect(cluster.Server.Apply(ctx, buildManifest(ctx, "https://"+net.JoinHostPort(listenHost, port), certificate))).To(Succeed())
	Expect(cluster.Server.Apply(ctx, []byte(configuration))).To(Succeed())
	// The programs ignore the configuration until virt-operator has given it a phase.
	configurations := cluster.Kinds.Resource(virt.VMs.GroupVersion().WithResource("kubevirts")).Namespace(kubeVirtNamespace)
	patchObject(ctx, configurations, "kubevirt", fields{"status": fields{"phase": "Deployed", "defaultArchitecture": "amd64"}}, "status")
	publishFrontProxyCA(ctx, certificate)

	k.startProgram(ctx, "VIRT_API", "kubevirt-apiserver", "--port", port,
		"--tls-cert-file", certFile, "--tls-key-file", keyFile, "--handler-cert-file", certFile, "--handler-key-file", keyFile)
	k.startProgram(ctx, "VIRT_CONTROLLER", "kubevirt-controller", "--port", "0",
		"--prom-cert-file", certFile, "--prom-key-file", keyFile)
	k.handler = suite.Must(dynamic.NewForConfig(cluster.Server.ConfigFor(createToken(ctx, "kubevirt-handler"))))

	probe := readManualVM()
	Eventually(ctx, func(g Gomega) {
		created, err := userClient(virt.VMs).Create(ctx, probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(readField(created, "spec.template.spec.architecture")).NotTo(BeEmpty(), "a default of virt-api")
	}).Should(Succeed(), k.describeLogs)
	return k
}

// buildManifest returns KubeVirt's CRDs, roles and webhooks. The webhooks call virt-api at a URL,
// because no proxy serves its Service.
func buildManifest(ctx context.Context, url string, certificate []byte) []byte {
	printed := suite.Must(exec.CommandContext(ctx, findProgram("VIRT_MANIFESTS")).Output())
	var manifest []byte
	for _, object := range suite.Must(apiserver.Decode(printed)) {
		webhooks, _ := object.Object["webhooks"].([]any)
		for _, entry := range webhooks {
			webhook := &unstructured.Unstructured{Object: entry.(fields)}
			webhook.Object["clientConfig"] = fields{
				"url":      url + readField(webhook, "clientConfig.service.path"),
				"caBundle": base64.StdEncoding.EncodeToString(certificate),
			}
		}
		manifest = fmt.Appendf(manifest, "---\n%s\n", suite.Must(object.MarshalJSON()))
	}
	return manifest
}

// publishFrontProxyCA satisfies virt-api, which does not start without the CA of the API server's
// aggregation layer. The lab has no such layer, and the webhooks do not use it.
func publishFrontProxyCA(ctx context.Context, certificate []byte) {
	const name = "extension-apiserver-authentication"
	configMaps := cluster.Kinds.Resource(corev1.SchemeGroupVersion.WithResource("configmaps")).Namespace(metav1.NamespaceSystem)
	object := &unstructured.Unstructured{Object: fields{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": fields{"name": name},
		"data": fields{"requestheader-client-ca-file": string(certificate)},
	}}
	suite.Must(configMaps.Apply(ctx, name, object, metav1.ApplyOptions{FieldManager: apiserver.FieldManager}))
}

func (k *installation) startProgram(ctx context.Context, variable, account string, flags ...string) {
	kubeconfig := filepath.Join(k.dir, account+".kubeconfig")
	Expect(cluster.Server.Kubeconfig(kubeconfig, createToken(ctx, account))).To(Succeed())
	flags = append(flags, "--kubeconfig", kubeconfig, "--listen", listenHost)
	cmd := exec.CommandContext(context.WithoutCancel(ctx), findProgram(variable), flags...)
	cmd.Env = []string{"TMPDIR=" + k.dir}
	process := suite.Must(fixture.Launch(cmd, filepath.Join(k.dir, account+".log")))
	DeferCleanup(process.Kill)
	k.processes = append(k.processes, process)
}

func (k *installation) describeLogs() string {
	var text strings.Builder
	for _, process := range k.processes {
		fmt.Fprintf(&text, "== %s\n%s\n", process.Name, process.LastLines(40))
	}
	return text.String()
}

func findProgram(variable string) string {
	GinkgoHelper()
	path := os.Getenv(variable)
	Expect(path).To(BeARegularFile(), "%s does not name a program: run `make test-kubevirt`", variable)
	return path
}

func findFreePort() string {
	listener := suite.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(listenHost)}))
	defer listener.Close()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	Expect(err).NotTo(HaveOccurred())
	return port
}

func createToken(ctx context.Context, account string) string {
	GinkgoHelper()
	return suite.Must(cluster.Server.Token(ctx, kubeVirtNamespace, account))
}
