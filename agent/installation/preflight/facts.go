// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Namespace is the namespace of the cluster's own components, and of Allod.
const Namespace = metav1.NamespaceSystem

// ClusterFacts is what an API server says about its cluster.
type ClusterFacts struct {
	Program     problem.Program // which the findings advise; [Read] leaves it to the caller
	Version     string          // of the API server
	Nodes       []corev1.Node
	DaemonSets  []appsv1.DaemonSet // of all namespaces
	Pools       []pool.Pool        // of an earlier or a running installation
	Occupied    []pool.Occupied    // the addresses of nodes and the ServiceCIDRs
	APIServer   string             // "host:port" of an endpoint of the Service "kubernetes"; "" if it has none
	Webhooks    []webhooks.Webhook
	Networks    map[string]podnetwork.Network // the NetworkAttachmentDefinitions, by NAMESPACE/NAME
	CalicoCIDRs []netip.Prefix                // empty unless Calico is installed

	// The fields below describe Namespace.
	NamespaceLabels map[string]string
	Pods            []corev1.Pod
	ConfigMaps      map[string]map[string]string // their data, by their name
}

// Read returns all facts but Occupied, which other commands need too. A missing permission is an error,
// because a check that has seen no DaemonSet would pass a cluster with another CNI plugin.
func Read(ctx context.Context, clients apiclient.Set, store datastore.Store) (ClusterFacts, error) {
	core, apps := clients.Core, clients.Apps
	var server version.Info
	if err := getJSON(ctx, core.RESTClient(), "/version", &server); err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb get on /version")
	}
	nodes, err := kubewatch.ListAll[corev1.Node](ctx, core.Nodes().List, metav1.ListOptions{})
	if err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb list on nodes")
	}
	daemonSets, err := kubewatch.ListAll[appsv1.DaemonSet](ctx, apps.DaemonSets(metav1.NamespaceAll).List, metav1.ListOptions{})
	if err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb list on daemonsets")
	}
	namespace, err := core.Namespaces().Get(ctx, Namespace, metav1.GetOptions{})
	if err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb get on namespaces")
	}
	pods, err := kubewatch.ListAll[corev1.Pod](ctx, core.Pods(Namespace).List, metav1.ListOptions{})
	if err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb list on pods")
	}
	configMaps, err := kubewatch.ListAll[corev1.ConfigMap](ctx, core.ConfigMaps(Namespace).List, metav1.ListOptions{})
	if err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb list on configmaps")
	}
	apiServer, err := readAPIServerEndpoint(ctx, core.RESTClient())
	if err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb get on endpointslices")
	}
	pools, err := store.Pools.List(ctx, datastore.Query{Strict: true})
	if err != nil && !apierrors.IsNotFound(err) { // before the first installation the CRD is missing
		return ClusterFacts{}, err
	}

	f := ClusterFacts{
		Version: server.GitVersion, Nodes: nodes, DaemonSets: daemonSets, APIServer: apiServer,
		NamespaceLabels: namespace.Labels, Pods: pods, ConfigMaps: map[string]map[string]string{},
	}
	if f.Webhooks, err = webhooks.List(ctx, core); err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb list on webhook configurations, services and pods")
	}
	if f.Networks, err = podnetwork.ListDefinitions(ctx, clients.Dynamic); err != nil {
		return ClusterFacts{}, kubewatch.Advised(err, "the verb list on network-attachment-definitions")
	}
	if f.hasPlugin(calicoName) {
		if f.CalicoCIDRs, err = ReadCalicoCIDRs(ctx, clients.Dynamic); err != nil {
			return ClusterFacts{}, fmt.Errorf("listing Calico's IPPools: %w", err)
		}
	}
	for _, m := range configMaps {
		f.ConfigMaps[m.Name] = m.Data
	}
	for _, set := range f.DaemonSets {
		if recognizePlugin(set) != ciliumName || f.ConfigMaps[ciliumConfig] != nil {
			continue
		}
		m, err := core.ConfigMaps(set.Namespace).Get(ctx, ciliumConfig, metav1.GetOptions{}) // Cilium may have its own namespace
		if err == nil {
			f.ConfigMaps[ciliumConfig] = m.Data
		} else if !apierrors.IsNotFound(err) {
			return ClusterFacts{}, kubewatch.Advised(err, "the verb get on configmaps")
		}
	}
	for _, p := range pools {
		f.Pools = append(f.Pools, p.Value)
	}
	return f, nil
}

// readAPIServerEndpoint returns "host:port" of an endpoint of the Service "kubernetes", or "". It does not use
// the address in the kubeconfig, which nodes often cannot reach.
func readAPIServerEndpoint(ctx context.Context, api rest.Interface) (string, error) {
	var slice discoveryv1.EndpointSlice
	err := getJSON(ctx, api, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes", &slice)
	if err != nil && !apierrors.IsNotFound(err) {
		return "", err
	}
	for _, e := range slice.Endpoints {
		for _, p := range slice.Ports {
			if len(e.Addresses) > 0 && p.Port != nil {
				return net.JoinHostPort(e.Addresses[0], strconv.Itoa(int(*p.Port))), nil
			}
		}
	}
	return "", nil
}

// getJSON gets a path and decodes the response. It avoids linking the typed clients of two more API groups.
func getJSON(ctx context.Context, api rest.Interface, path string, into any) error {
	result := api.Get().AbsPath(path).Do(ctx)
	if err := result.Error(); err != nil {
		return err
	}
	raw, _ := result.Raw() // the error is checked above
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("answer to %s: %w", path, err)
	}
	return nil
}
