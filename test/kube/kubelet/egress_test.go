// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/allod/allod/test/fixture"
)

// egress is the API server's way to the kubelets, for exec and logs. The API server runs outside the nodes'
// namespaces, so it connects through an HTTP CONNECT proxy, as it does with Konnectivity.
type egress struct {
	dir string

	mu    sync.Mutex
	nodes map[netip.Addr]*fixture.Netns
}

func newEgress(t testing.TB) *egress {
	t.Helper()
	dir, err := os.MkdirTemp("", "egress") // the test's own directory can be too long for a socket's name
	must(t, err)
	e := &egress{dir: dir, nodes: map[netip.Addr]*fixture.Netns{}}
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", e.path("socket"))
	must(t, err)
	server := &http.Server{Handler: e, ReadHeaderTimeout: patience}
	go func() { _ = server.Serve(listener) }() // it ends with ErrServerClosed
	t.Cleanup(func() {
		must(t, server.Close())
		must(t, os.RemoveAll(dir))
	})
	must(t, os.WriteFile(e.path("config.yaml"), []byte(`apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
- name: cluster
  connection: { proxyProtocol: HTTPConnect, transport: { uds: { udsName: `+e.path("socket")+` } } }
`), 0o600))
	e.writeClientCertificate(t)
	return e
}

func (e *egress) path(name string) string { return filepath.Join(e.dir, name) }

// certificateFile is the API server's certificate. It is self-signed, so the kubelets take it as their CA.
func (e *egress) certificateFile() string { return e.path("client.crt") }

func (e *egress) writeClientCertificate(t testing.TB) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kube-apiserver", Organization: []string{"system:masters"}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	must(t, os.WriteFile(e.certificateFile(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600))
	must(t, os.WriteFile(e.path("client.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}

func (e *egress) apiServerFlags() []string {
	return []string{
		"--egress-selector-config-file=" + e.path("config.yaml"), "--kubelet-preferred-address-types=InternalIP",
		"--kubelet-client-certificate=" + e.certificateFile(), "--kubelet-client-key=" + e.path("client.key"),
	}
}

func (e *egress) addNode(node fixture.Station) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, ip := range node.IPs {
		e.nodes[ip] = node.Netns
	}
}

// ServeHTTP connects the client to an address of a node, inside that node's namespace.
func (e *egress) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	target, _ := netip.ParseAddrPort(r.URL.Host) // no node has the zero address
	e.mu.Lock()
	node := e.nodes[target.Addr()]
	e.mu.Unlock()
	if node == nil {
		http.Error(w, r.URL.Host+" is not a node", http.StatusBadGateway)
		return
	}
	var kubelet net.Conn
	err := node.Do(func() (err error) {
		kubelet, err = new(net.Dialer).DialContext(r.Context(), "tcp", target.String())
		return err
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer kubelet.Close()
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer client.Close()
	// Either side sees an error below as the end of its connection.
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(kubelet, client)
		_ = kubelet.Close()
	}()
	_, _ = io.Copy(client, kubelet)
}
