// SPDX-License-Identifier: Apache-2.0

// Command kube-network-policies enforces NetworkPolicies with the unchanged packages of the project of that name.
// It differs from that project's own program in keeping only those fields of a pod that a policy can refer to.
// `allod-agent network-policy` starts it; see docs/design/network.md#networkpolicy.
//
// Libraries that allod-agent also uses have the same versions in this module, so that Go compiles them only once.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"sigs.k8s.io/kube-network-policies/pkg/api"
	"sigs.k8s.io/kube-network-policies/pkg/cmd"
	"sigs.k8s.io/kube-network-policies/pkg/dataplane"
	"sigs.k8s.io/kube-network-policies/pkg/networkpolicy"
	"sigs.k8s.io/kube-network-policies/pkg/podinfo"
	"sigs.k8s.io/kube-network-policies/pkg/podinfo/nri"
)

func main() {
	options := cmd.NewOptions()
	options.AddFlags(flag.CommandLine)
	klog.InitFlags(nil)
	flag.Parse()
	if err := start(context.Background(), options); err != nil {
		klog.Error(err)
		os.Exit(1)
	}
	select {} // A signal ends the process without a cleanup, which would open all connections.
}

// start returns when the watches and the packet queue run in the background.
func start(ctx context.Context, o *cmd.Options) error {
	if o.HostnameOverride == "" {
		return errors.New("the node's name is unknown: run `allod-agent network-policy`, which starts this program")
	}
	config, err := clientcmd.BuildConfigFromFlags("", o.Kubeconfig) // without a path, the pod's service account
	if err != nil {
		return fmt.Errorf("configure the client of the API server: %w", err)
	}
	config.ContentType = runtime.ContentTypeProtobuf
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("client of the API server: %w", err)
	}

	var runtimes []podinfo.IPResolver
	if !o.DisableNRI {
		resolver, err := nri.NewNRIResolver(ctx, o.HostnameOverride, nil)
		if err != nil {
			return fmt.Errorf("make the NRI plugin: %w", err)
		}
		runtimes = append(runtimes, resolver)
	}
	watches := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(trim))
	engine, err := newEngine(o.HostnameOverride, watches, runtimes)
	if err != nil {
		return err
	}
	watches.Start(ctx.Done())
	queue := dataplane.Config{FailOpen: o.FailOpen, QueueID: o.QueueID, NetfilterBug1766Fix: o.NetfilterBug1766Fix, StrictMode: o.StrictMode}
	cmd.Start(ctx, engine, queue, o.MetricsBindAddress)
	return nil
}

// newEngine returns the judge of a node's packets. It finds the pod of an IP in the pods' status, and otherwise
// asks the runtimes.
func newEngine(node string, watches informers.SharedInformerFactory, runtimes []podinfo.IPResolver) (*networkpolicy.PolicyEngine, error) {
	pods, namespaces := watches.Core().V1().Pods(), watches.Core().V1().Namespaces()
	byStatus, err := podinfo.NewInformerResolver(pods.Informer())
	if err != nil {
		return nil, fmt.Errorf("index the pods by IP: %w", err)
	}
	var evaluators []api.PolicyEvaluator
	if klog.V(2).Enabled() {
		evaluators = append(evaluators, networkpolicy.NewLoggingPolicy())
	}
	evaluators = append(evaluators, networkpolicy.NewStandardNetworkPolicy(node, namespaces, pods, watches.Networking().V1().NetworkPolicies()))
	owners := podinfo.NewInformerProvider(pods, namespaces, nil, append([]podinfo.IPResolver{byStatus}, runtimes...))
	return networkpolicy.NewPolicyEngine(owners, evaluators), nil
}
