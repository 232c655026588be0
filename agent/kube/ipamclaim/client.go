// SPDX-License-Identifier: Apache-2.0

package ipamclaim

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
)

var resource = ownerlookup.ClaimResource

// Client reads claims and writes their status. It caches nothing, so the kind may be installed at any time.
// Methods are safe for concurrent use.
type Client struct {
	claims dynamic.NamespaceableResourceInterface
}

// New returns a Client. It makes no call.
func New(cfg *rest.Config) (*Client, error) {
	client, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	return &Client{client.Resource(resource)}, nil
}

// Get reads a claim. A missing claim is an error.
func (c *Client) Get(ctx context.Context, namespace, name string) (Claim, error) {
	o, err := c.claims.Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err):
		return Claim{}, fmt.Errorf("IPAMClaim %s/%s does not exist; create it in the pod's namespace; the runtime tries again", namespace, name)
	case err != nil:
		return Claim{}, fmt.Errorf("read IPAMClaim %s/%s: %w", namespace, name, kubewatch.AdvisedIn(resource.Group, err, "the verb get on "+resource.Resource))
	}
	return Claim{o}, nil
}

// Report writes the status that r calls for, unless the claim has it already. If the claim has changed since
// it was read, the error satisfies apierrors.IsConflict.
func (c *Client) Report(ctx context.Context, claim Claim, r Report) error {
	next, changed := claim.With(r)
	if !changed {
		return nil
	}
	if _, err := c.claims.Namespace(claim.GetNamespace()).UpdateStatus(ctx, next.Unstructured, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("write the status of IPAMClaim %s/%s: %w", claim.GetNamespace(), claim.GetName(),
			kubewatch.AdvisedIn(resource.Group, err, "the verb update on "+resource.Resource+"/status"))
	}
	return nil
}
