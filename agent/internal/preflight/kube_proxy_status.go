// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
)

// ReadKubeProxy returns only the facts that DescribeKubeProxy and CheckKubeProxy need. Unlike Read, it gets by with
// the permissions of a viewer. nodes must include those of the control plane.
func ReadKubeProxy(ctx context.Context, core coreclient.CoreV1Interface, nodes []corev1.Node) (Facts, error) {
	f := Facts{Nodes: nodes}
	// A DaemonSet has the first label, and a static pod the second.
	for _, selector := range []string{"k8s-app=kube-proxy", "component=kube-proxy"} {
		pods, err := core.Pods(Namespace).List(ctx, metav1.ListOptions{LabelSelector: selector, Limit: 1})
		if err != nil {
			return Facts{}, err
		}
		f.Pods = append(f.Pods, pods.Items...)
	}
	settings, err := core.ConfigMaps(Namespace).Get(ctx, "kube-proxy", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return f, nil
	}
	if err != nil {
		return Facts{}, err
	}
	f.ConfigMaps = map[string]map[string]string{settings.Name: settings.Data}
	return f, nil
}

// DescribeKubeProxy says in a few words how kube-proxy recognizes pods. It returns false if there is no kube-proxy.
func (f Facts) DescribeKubeProxy() (string, bool) {
	switch p := f.findKubeProxy(f.detectDistribution()); {
	case p == nil:
		return "", false
	case p.unreadFile != "":
		return "settings not readable", true
	case p.DetectLocalMode != "" && p.DetectLocalMode != "ClusterCIDR":
		return "mode " + p.DetectLocalMode, true
	case p.ClusterCIDR == "":
		return "no clusterCIDR", true
	default:
		return p.ClusterCIDR, true
	}
}

// CheckKubeProxy returns the findings about kube-proxy for pods in these ranges.
func (f Facts) CheckKubeProxy(pods []netip.Prefix) []Finding {
	return f.findKubeProxy(f.detectDistribution()).check(pods)
}
