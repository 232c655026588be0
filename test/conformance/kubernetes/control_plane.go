// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"github.com/allod/allod/test/fixture"
)

func (c *cluster) keyFile(name string) string { return filepath.Join(c.keyDir, name) }

func (c *cluster) adminKubeconfig() string { return c.keyFile("admin.conf") }

func (c *cluster) apiServerIP() string { return c.nodes[0].IP(fixture.IPv4).String() }

// writeCredentials writes the API server's keys, and a kubeconfig for the administrator and for
// each kubelet.
func (c *cluster) writeCredentials() error {
	certificate, key, err := cert.GenerateSelfSignedCertKey(c.apiServerIP(), []net.IP{net.IPv4(10, 96, 0, 1)},
		[]string{"kubernetes.default.svc", "kubernetes.default.svc.cluster.local"})
	if err != nil {
		return err
	}
	accountKey, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		return err
	}
	type account struct{ kubeconfig, user, group string }
	accounts := []account{{c.adminKubeconfig(), "admin", "system:masters"}}
	for _, n := range c.nodes {
		accounts = append(accounts, account{c.keyFile(n.name + ".conf"), "system:node:" + n.name, "system:nodes"})
	}
	var tokens []byte
	for _, a := range accounts {
		token := rand.Text()
		tokens = fmt.Appendf(tokens, "%s,%s,%[2]s,%s\n", token, a.user, a.group)
		config := api.Config{
			Clusters:       map[string]*api.Cluster{c.name: {Server: "https://" + c.apiServerIP() + ":6443", CertificateAuthorityData: certificate}},
			AuthInfos:      map[string]*api.AuthInfo{a.user: {Token: token}},
			Contexts:       map[string]*api.Context{c.name: {Cluster: c.name, AuthInfo: a.user}},
			CurrentContext: c.name,
		}
		if err := clientcmd.WriteToFile(config, a.kubeconfig); err != nil {
			return err
		}
	}
	return errors.Join(
		os.WriteFile(c.keyFile("server.crt"), certificate, 0o600),
		os.WriteFile(c.keyFile("server.key"), key, 0o600),
		os.WriteFile(c.keyFile("accounts.key"), accountKey, 0o600),
		os.WriteFile(c.keyFile("tokens.csv"), tokens, 0o600))
}

func (c *cluster) startControlPlane(ctx context.Context) error {
	first := c.nodes[0]
	err := c.launch(first, c.programs.etcd, "--data-dir=/var/lib/etcd", "--unsafe-no-fsync", "--log-level=warn")
	if err != nil {
		return err
	}
	err = c.launch(first, c.programs.apiServer, "--etcd-servers=http://127.0.0.1:2379", "--advertise-address="+c.apiServerIP(),
		"--tls-cert-file="+c.keyFile("server.crt"), "--tls-private-key-file="+c.keyFile("server.key"),
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file="+c.keyFile("accounts.key"), "--service-account-signing-key-file="+c.keyFile("accounts.key"),
		"--token-auth-file="+c.keyFile("tokens.csv"), "--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction",
		"--service-cluster-ip-range="+c.joinCIDRs(serviceCIDRs), "--kubelet-preferred-address-types=InternalIP", "--allow-privileged")
	if err != nil {
		return err
	}
	if err := c.awaitKubectl(ctx, "", "get", "--raw=/readyz"); err != nil {
		return err
	}
	// The long grace period keeps a busy machine from turning the nodes NotReady.
	err = c.launch(first, c.programs.locate("kube-controller-manager"), "--kubeconfig="+c.adminKubeconfig(), "--leader-elect=false", "--secure-port=0",
		"--root-ca-file="+c.keyFile("server.crt"), "--service-account-private-key-file="+c.keyFile("accounts.key"),
		"--kube-api-qps=200", "--kube-api-burst=400", "--node-monitor-grace-period=5m", "--flex-volume-plugin-dir=/var/lib/kubelet/volume-plugins")
	if err != nil {
		return err
	}
	return c.launch(first, c.programs.locate("kube-scheduler"), "--kubeconfig="+c.adminKubeconfig(), "--leader-elect=false", "--secure-port=0")
}
