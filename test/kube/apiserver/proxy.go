// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
)

// Proxy shows a test each call of a client before the API server gets it.
type Proxy struct {
	front *httptest.Server
	back  *http.Transport
}

// Proxy starts a proxy on loopback. serve gets each call, and passes it on with server. The caller
// closes the proxy.
func (s *Server) Proxy(serve func(w http.ResponseWriter, r *http.Request, server http.Handler)) *Proxy {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(s.ca)
	p := &Proxy{back: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	silent := log.New(io.Discard, "", 0) // tests kill clients and the server
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: strings.TrimPrefix(s.url, "https://")})
	forward.Transport, forward.ErrorLog = p.back, silent
	p.front = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(w, r, forward) }))
	p.front.Config.ErrorLog, p.front.EnableHTTP2 = silent, true
	p.front.StartTLS()
	return p
}

// Addr returns the address on which the proxy listens.
func (p *Proxy) Addr() string { return p.front.Listener.Addr().String() }

// Kubeconfig writes a kubeconfig as the server's Kubeconfig, through this proxy.
func (p *Proxy) Kubeconfig(path, token string) error {
	front := Server{url: p.front.URL, ca: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.front.Certificate().Raw})}
	return front.Kubeconfig(path, token)
}

// Close waits for the end of all calls, and stops the proxy.
func (p *Proxy) Close() {
	p.front.Close()
	p.back.CloseIdleConnections()
}
