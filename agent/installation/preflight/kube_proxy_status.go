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

// ReadKubeProxy returns only the facts that DescribeKubeProxy and CheckKubeProxy need, and kube-proxy's ConfigMap, which
// may be empty. Unlike Read, it gets by with the permissions of a viewer. nodes must include those of the control plane,
// and pods one of kube-proxy, if it has any.
func ReadKubeProxy(ctx context.Context, core coreclient.CoreV1Interface, nodes []corev1.Node, pods []corev1.Pod) (ClusterFacts, *corev1.ConfigMap, error) {
	f := ClusterFacts{Nodes: nodes, Pods: pods}
	settings, err := core.ConfigMaps(Namespace).Get(ctx, "kube-proxy", metav1.GetOptions{})
	if err != nil {
		if apierrors.IsNotFound(err) {
			err = nil
		}
		return f, &corev1.ConfigMap{}, err
	}
	f.ConfigMaps = map[string]map[string]string{settings.Name: settings.Data}
	return f, settings, nil
}

// DescribeKubeProxy says in a few words how kube-proxy recognizes pods. It returns false if there is no kube-proxy.
func (f ClusterFacts) DescribeKubeProxy() (string, bool) {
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
func (f ClusterFacts) CheckKubeProxy(pods []netip.Prefix) []Finding {
	return f.findKubeProxy(f.detectDistribution()).check(pods)
}
