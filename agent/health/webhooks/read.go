// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"context"
	"encoding/json"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
)

// List returns the webhooks that fail closed and intercept the writes of an ADD.
func List(ctx context.Context, core coreclient.CoreV1Interface) (found []Webhook, _ error) {
	for _, resource := range []string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations"} {
		result := core.RESTClient().Get().AbsPath("/apis", admissionv1.SchemeGroupVersion.String(), resource).SetHeader("Accept", runtime.ContentTypeJSON).Do(ctx)
		if err := result.Error(); err != nil {
			return nil, err
		}
		text, _ := result.Raw()                                 // the error is checked above
		var list admissionv1.ValidatingWebhookConfigurationList // a mutating webhook has all these fields
		err := json.Unmarshal(text, &list)
		if err != nil {
			return nil, err
		}
		for _, configuration := range list.Items {
			for _, hook := range configuration.Webhooks {
				if !blocksAddresses(hook) {
					continue
				}
				pods, err := listPods(ctx, core, hook.ClientConfig.Service)
				if err != nil {
					return nil, err
				}
				found = append(found, Webhook{resource, configuration.Name, hook, pods})
			}
		}
	}
	return found, nil
}

func listPods(ctx context.Context, core coreclient.CoreV1Interface, of *admissionv1.ServiceReference) ([]corev1.Pod, error) {
	if of == nil {
		return nil, nil
	}
	services, err := core.Services("").List(ctx, metav1.ListOptions{FieldSelector: fields.Set{"metadata.namespace": of.Namespace, "metadata.name": of.Name}.AsSelector().String()})
	if err != nil || len(services.Items) == 0 || len(services.Items[0].Spec.Selector) == 0 {
		return nil, err
	}
	pods, err := core.Pods(of.Namespace).List(ctx, metav1.ListOptions{LabelSelector: labels.Set(services.Items[0].Spec.Selector).String()})
	if err != nil {
		return nil, err
	}
	return pods.Items, nil
}
