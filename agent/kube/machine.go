// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
)

// Machine describes the machine behind a Node object.
type Machine struct {
	UID        string // of the Node object; "" if it does not exist
	SystemUUID string // as the machine's kubelet reports it
	Ready      bool
	Since      time.Time // time of the last change of Ready
	Seen       time.Time // last heartbeat of a kubelet under this node name
}

// Machine reads the machine of one node. A missing Node object is no error: the result is empty.
func (r *Reader) Machine(ctx context.Context, node string) (Machine, error) {
	var o corev1.Node
	res := r.core.Get().Resource("nodes").Name(node).Do(ctx)
	raw, _ := res.Raw()
	err := res.Error() // Error also reads the Status in the body of a failed call
	switch {
	case apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err):
		return Machine{}, nil
	case err == nil:
		err = json.Unmarshal(raw, &o)
	}
	if err != nil {
		return Machine{}, fmt.Errorf("read node %s: %w", node, kubewatch.Advised(err, "the verb get on nodes"))
	}
	c := kubeobjects.FindReadyCondition(&o)
	return Machine{
		UID: string(o.UID), SystemUUID: o.Status.NodeInfo.SystemUUID,
		Ready: kubeobjects.ReadNodeState(&o) == kubeobjects.NodeReady, Since: c.LastTransitionTime.Time, Seen: c.LastHeartbeatTime.Time,
	}, nil
}
