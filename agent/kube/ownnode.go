// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"log/slog"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/tunnel"
)

// OwnNode is the part of a Node that its tunnel depends on.
type OwnNode struct {
	Meta
	tunnel.NodeAddresses
	Flannel flannelnode.Notes
}

// WatchOwnNode returns a watch of one Node with its status, which Cache does not read. It makes no
// call. changed is called after each change.
func WatchOwnNode(cfg *rest.Config, name string, changed func(), log *slog.Logger) (*kubewatch.Objects[string, OwnNode], error) {
	client, err := apiclient.CoreREST(cfg, runtime.ContentTypeProtobuf)
	if err != nil {
		return nil, err
	}
	return kubewatch.New(kubewatch.Source[string, OwnNode]{
		Resource: "nodes", Server: cache.NewListWatchFromClient(client, "nodes", "", fields.OneTermEqualSelector("metadata.name", name)),
		Trim: TrimByName(OwnNodeOf), Latest: true,
		Otherwise: "until they are, the tunnel keeps the last known address of this node", Log: log, Changed: changed,
	}), nil
}

// OwnNodeOf trims a Node.
func OwnNodeOf(n *corev1.Node) OwnNode {
	own := OwnNode{Meta: metaOf(n), Flannel: flannelnode.NotesOf(n.Labels, n.Annotations)}
	own.UnderlayText, own.PublicText = n.Annotations[tunnel.UnderlayAnnotation], n.Annotations[tunnel.PublicAnnotation]
	for _, a := range n.Status.Addresses {
		switch addr, err := netip.ParseAddr(a.Address); {
		case err != nil:
		case a.Type == corev1.NodeInternalIP:
			own.InternalIPs = append(own.InternalIPs, addr.Unmap())
		case a.Type == corev1.NodeExternalIP:
			own.ExternalIPs = append(own.ExternalIPs, addr.Unmap())
		}
	}
	return own
}
