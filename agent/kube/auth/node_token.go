// SPDX-License-Identifier: Apache-2.0

//go:build linux

package auth

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/install"
)

const (
	tokenLife           = 24 * time.Hour   // requested; the API server may grant less
	tokenCheckInterval  = time.Minute      // time between two checks of the files
	tokenRequestTimeout = 30 * time.Second // limit of one attempt
	maxClockError       = 5 * time.Minute  // if a token was issued further in the future, this machine's clock is wrong
)

// NodeToken maintains the credential of direct mode on one node: a kubeconfig and, beside it, the
// file "token". The token belongs to the nodes' service account and is bound to the Node object
// (KEP-4193). So the API server confirms the node's name, and the token ends with the Node object.
// Both files are created with mode 0600 and replaced atomically.
//
// The methods are safe for concurrent use.
type NodeToken struct {
	cfg        *rest.Config
	node       string
	account    types.NamespacedName // the nodes' service account, see manifests/rbac/node.yaml
	kubeconfig string
	log        *slog.Logger
	reader     *kube.Reader
	core       rest.Interface

	mu      sync.Mutex  // held while the files are read or written
	uid     string      // of the Node object; "" until it has been read
	written issuedToken // the last token that this process wrote

	expires atomic.Int64 // end of the present token: seconds since 1970; 0: no token
}

// issuedToken is a token that this process requested. Its age comes from the monotonic clock.
type issuedToken struct {
	token      string
	at         time.Time
	renewAfter time.Duration // age at which it is replaced
}

// Credential describes the credential of direct mode that a NodeToken maintains.
type Credential struct {
	Node       string // name of the Node object
	Account    string // NAMESPACE/NAME of the nodes' account; NAME alone: in the namespace of the agent's account
	Kubeconfig string // path of the file
}

// NewNodeToken returns a NodeToken for c. cfg is the agent's own configuration: NewNodeToken copies
// its API server into the kubeconfig, and its account requests the tokens. NewNodeToken makes no
// call. If log is nil, nothing is logged.
func NewNodeToken(cfg *rest.Config, c Credential, log *slog.Logger) (*NodeToken, error) {
	if c.Node == "" {
		return nil, errors.New("cannot request a token for direct mode: the name of this host's Node object is not known")
	}
	account, err := accountOf(cfg, c.Account)
	if err != nil {
		return nil, err
	}
	reader, err := kube.NewReader(cfg)
	if err != nil {
		return nil, err
	}
	core, err := apiclient.CoreREST(cfg, runtime.ContentTypeJSON)
	if err != nil {
		return nil, err
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &NodeToken{cfg: cfg, node: c.Node, account: account, kubeconfig: c.Kubeconfig, log: log, reader: reader, core: core}, nil
}

// accountOf parses NAMESPACE/NAME. If text has no namespace, the account is in the namespace of
// cfg's own account.
func accountOf(cfg *rest.Config, text string) (types.NamespacedName, error) {
	if namespace, name, ok := strings.Cut(text, "/"); ok {
		return types.NamespacedName{Namespace: namespace, Name: name}, nil
	}
	own, err := bearerToken(cfg)
	if err != nil {
		return types.NamespacedName{}, err
	}
	namespace := parseToken(own).Kubernetes.Namespace
	if namespace == "" {
		return types.NamespacedName{}, fmt.Errorf("account of the nodes: %q has no namespace, and this credential does not belong to a service account; want NAMESPACE/%[1]s", text)
	}
	return types.NamespacedName{Namespace: namespace, Name: text}, nil
}

// Run maintains both files until ctx ends, and then returns nil. It replaces a token at half of its
// life. A missing token, or a token of another Node object, is replaced within a minute.
// After a failure Run logs how long the present token lasts, and tries again.
func (t *NodeToken) Run(ctx context.Context) error {
	initialBackoff := wait.Backoff{Duration: time.Second, Factor: 2, Jitter: 0.5, Steps: 1 << 10, Cap: 5 * time.Minute}
	backoff, hasFailed := initialBackoff, false
	for {
		pause, err := t.refreshFiles(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			t.log.Warn("the credential of direct mode is not refreshed", "node", t.node, "err", err, "lasts", max(0, time.Until(t.Expires())).Round(time.Second).String())
			pause, hasFailed = backoff.Step(), true
		case hasFailed:
			t.log.Info("the credential of direct mode is refreshed again", "node", t.node)
			backoff, hasFailed = initialBackoff, false
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// refreshFiles rewrites the kubeconfig if it differs, and renews the token if it is due. It returns the time
// until the next check.
func (t *NodeToken) refreshFiles(ctx context.Context) (time.Duration, error) {
	text, err := t.Kubeconfig()
	if err != nil {
		return 0, err
	}
	if err := t.writeIfChanged(ctx, t.kubeconfig, text); err != nil {
		return 0, err
	}
	left, err := t.Fresh(ctx)
	if err != nil {
		return 0, err
	}
	if left <= 0 {
		return tokenCheckInterval, t.Renew(ctx)
	}
	return min(left, tokenCheckInterval), nil
}

// writeIfChanged writes the file at path unless it is already right.
func (t *NodeToken) writeIfChanged(ctx context.Context, path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file := install.Text(text)
	same, err := file.Same(ctx, path)
	if err != nil || same {
		return err
	}
	return file.Write(ctx, path)
}

func (t *NodeToken) tokenFile() string { return filepath.Join(filepath.Dir(t.kubeconfig), tokenName) }

// Fresh returns the time until the present token must be replaced; 0 if it must be replaced now.
// The first call reads the UID of the Node object from the API server.
func (t *NodeToken) Fresh(ctx context.Context) (time.Duration, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	raw, err := os.ReadFile(t.tokenFile())
	if errors.Is(err, fs.ErrNotExist) {
		t.expires.Store(0)
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("token of direct mode: %w", err)
	}
	token := strings.TrimSpace(string(raw))
	c := parseToken(token)
	t.expires.Store(c.Expires)
	if t.uid == "" {
		ctx, cancel := context.WithTimeout(ctx, tokenRequestTimeout)
		defer cancel()
		m, err := t.reader.Node(ctx, t.node)
		if err != nil {
			return 0, err
		}
		t.uid = m.UID
	}
	if !t.isBoundToNode(c) {
		return 0, nil
	}
	if token == t.written.token {
		return max(0, t.written.renewAfter-time.Since(t.written.at)), nil
	}
	return c.untilHalfLife(time.Now()), nil
}

// isBoundToNode reports whether a token is of the nodes' account and bound to the present Node object. An
// older Node object of the same name is another one (case D5).
func (t *NodeToken) isBoundToNode(c tokenPayload) bool {
	k := c.Kubernetes
	isOfAccount := t.account == types.NamespacedName{Namespace: k.Namespace, Name: k.ServiceAccount.Name}
	isOfNode := k.Node == reference{Name: t.node, UID: t.uid}
	isBoundToPod := k.Pod != reference{} // such a token would end with the pod
	return isOfAccount && isOfNode && !isBoundToPod
}

// untilHalfLife returns the time until half of the token's life has passed. It returns 0 after that, and
// also if the token seems to be issued in the future, because this machine's clock is then wrong.
func (c tokenPayload) untilHalfLife(now time.Time) time.Duration {
	from, to := time.Unix(c.Issued, 0), time.Unix(c.Expires, 0)
	if now.Before(from.Add(-maxClockError)) {
		return 0
	}
	return max(0, from.Add(to.Sub(from)/2).Sub(now))
}

// Renew requests a token from the API server and writes it.
func (t *NodeToken) Renew(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	token, err := t.requestToken(ctx)
	if err != nil {
		return err
	}
	if err := t.writeIfChanged(ctx, t.tokenFile(), []byte(token)); err != nil {
		return err
	}
	c := parseToken(token)
	half := max(0, time.Duration(c.Expires-c.Issued)*time.Second/2)
	// Nodes that were installed at the same time must not renew at the same time.
	jitter := time.Duration(rand.Int64N(int64(half/10) + 1))
	t.written = issuedToken{token: token, at: time.Now(), renewAfter: half - jitter}
	t.expires.Store(c.Expires)
	t.log.Debug("token of direct mode renewed", "node", t.node, "expires", t.Expires())
	return nil
}

// Expires returns the end of the token, as of the last check of the files. It returns 1970 if there
// was no token.
func (t *NodeToken) Expires() time.Time { return time.Unix(t.expires.Load(), 0) }

// requestToken reads the Node object and requests a token that is bound to it.
func (t *NodeToken) requestToken(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, tokenRequestTimeout)
	defer cancel()
	m, err := t.reader.Node(ctx, t.node)
	if err != nil {
		return "", err
	}
	t.uid = m.UID
	seconds := int64(tokenLife / time.Second)
	var answer authenticationv1.TokenRequest
	err = t.core.Post().Namespace(t.account.Namespace).Resource("serviceaccounts").Name(t.account.Name).SubResource("token").
		Body(&authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
			ExpirationSeconds: &seconds,
			BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Node", Name: t.node, UID: types.UID(m.UID)},
		}}).Do(ctx).Into(&answer)
	what := "token of " + t.account.String()
	switch {
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		return "", fmt.Errorf("%s: %w; apply the manifests again, as they were installed; direct-account must name the account that the Role in manifests/rbac/node.yaml names", what, err)
	case err != nil:
		return "", fmt.Errorf("%s: %w", what, err)
	case !t.isBoundToNode(parseToken(answer.Status.Token)):
		return "", fmt.Errorf("%s: the API server returned a token that is not bound to the node %s; Kubernetes 1.31 or later is needed", what, t.node)
	}
	return answer.Status.Token, nil
}
