// SPDX-License-Identifier: Apache-2.0

//go:build linux

package auth

import (
	"fmt"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/allod/allod/internal/plaintext"
)

// tokenName is the name of the token's file. The file is in the directory of the kubeconfig, which
// refers to it.
const tokenName = "token"

// Kubeconfig returns the text of direct mode's kubeconfig: the agent's API server, its certificate
// authority, and the path of the token.
func (t *NodeToken) Kubeconfig() ([]byte, error) {
	ca := t.cfg.CAData
	if len(ca) == 0 && t.cfg.CAFile != "" {
		var err error
		if ca, err = plaintext.ReadFile(t.cfg.CAFile); err != nil {
			return nil, fmt.Errorf("certificate authority of the API server: %w", err)
		}
	}
	const name = "allod"
	c := clientcmdapi.NewConfig()
	c.Clusters[name] = &clientcmdapi.Cluster{
		Server: t.cfg.Host, CertificateAuthorityData: ca, TLSServerName: t.cfg.ServerName, InsecureSkipTLSVerify: t.cfg.Insecure,
	}
	c.AuthInfos[name] = &clientcmdapi.AuthInfo{TokenFile: tokenName}
	c.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	c.CurrentContext = name
	text, err := clientcmd.Write(*c)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig of direct mode: %w", err)
	}
	return text, nil
}
