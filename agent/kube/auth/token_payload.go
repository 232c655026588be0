// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"k8s.io/client-go/rest"
)

// BoundNode returns the name of the node that the credential of cfg is bound to. It returns "" for
// other credentials, for example an administrator's token.
func BoundNode(cfg *rest.Config) (string, error) {
	t, err := bearerToken(cfg)
	if err != nil {
		return "", err
	}
	return nodeOfToken(t), nil
}

// nodeOfToken returns the node's name from the field kubernetes.io of a service account
// token. TokenRequest sets the name in tokens that are bound to a Node, or to a Pod on a node
// (KEP-4193). For any other text it returns "".
func nodeOfToken(token string) string { return parseToken(token).Kubernetes.Node.Name }

// tokenPayload has the fields of a service account token that Allod reads.
type tokenPayload struct {
	Issued     int64 `json:"iat"` // seconds since 1970
	Expires    int64 `json:"exp"`
	Kubernetes struct {
		Namespace      string    `json:"namespace"`
		ServiceAccount reference `json:"serviceaccount"`
		Node           reference `json:"node"`
		Pod            reference `json:"pod"`
	} `json:"kubernetes.io"`
}

type reference struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
}

// parseToken reads the payload of a token. It does not check the signature: the token is our own, and
// the API server checks it at every call. The result is empty if the text is no service account
// token.
func parseToken(token string) tokenPayload {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return tokenPayload{}
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return tokenPayload{}
	}
	var c tokenPayload
	if err := json.Unmarshal(payload, &c); err != nil {
		return tokenPayload{}
	}
	return c
}
