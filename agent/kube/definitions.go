// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/multus"
)

// NetworkConfig returns the CNI configuration in a NetworkAttachmentDefinition. It is "" if the object does not exist,
// or leaves the configuration to a file on the nodes.
func (r *Reader) NetworkConfig(ctx context.Context, n multus.Network) (string, error) {
	const resource = "network-attachment-definitions"
	raw, err := r.core.Get().AbsPath("/apis/k8s.cni.cncf.io/v1").Namespace(n.Namespace).Resource(resource).Name(n.Name).DoRaw(ctx)
	var o struct{ Spec struct{ Config string } }
	if err == nil {
		err = json.Unmarshal(raw, &o)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return "", fmt.Errorf("read NetworkAttachmentDefinition %q: %w", n.Definition(), kubewatch.Advised(err, "the verb get on "+resource))
	}
	return o.Spec.Config, nil
}
