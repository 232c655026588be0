// SPDX-License-Identifier: Apache-2.0

package virt

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

//go:embed crds.yaml
var crds []byte

var version = schema.GroupVersion{Group: "kubevirt.io", Version: "v1"}

// The resources that KubeVirt writes.
var (
	VMs        = version.WithResource("virtualmachines")
	Instances  = version.WithResource("virtualmachineinstances")
	Migrations = version.WithResource("virtualmachineinstancemigrations")
	Pods       = corev1.SchemeGroupVersion.WithResource("pods")
)

type fields = map[string]any

// KubeVirt has the administrator's clients of one API server.
type KubeVirt struct {
	server  *apiserver.Server
	Core    kubernetes.Interface
	Dynamic dynamic.Interface
}

// Install applies KubeVirt's CRDs, and returns when the kinds are served. It can be repeated.
func Install(ctx context.Context, s *apiserver.Server) (k *KubeVirt, err error) {
	k = &KubeVirt{server: s, Core: s.Core()}
	if k.Dynamic, err = dynamic.NewForConfig(s.Config()); err != nil {
		return nil, err
	}
	return k, s.Apply(ctx, crds)
}

// Remove deletes the CRDs with their objects, and returns when the kinds are no longer served.
// Pods stay.
func (k *KubeVirt) Remove(ctx context.Context) error {
	definitions := schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}
	for _, r := range []schema.GroupVersionResource{Migrations, Instances, VMs} {
		if err := k.delete(ctx, definitions, "", r.GroupResource().String()); err != nil {
			return err
		}
		err := fixture.Retry(ctx, func(ctx context.Context) error {
			if _, err := k.Dynamic.Resource(r).List(ctx, metav1.ListOptions{Limit: 1}); !apierrors.IsNotFound(err) {
				return fmt.Errorf("%s are still served after the deletion of their CRD", r.Resource)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// SetPhase sets the phase of a pod, as its kubelet does.
func (k *KubeVirt) SetPhase(ctx context.Context, pod *corev1.Pod, phase corev1.PodPhase) error {
	return patch(ctx, k.Dynamic.Resource(Pods).Namespace(pod.Namespace), pod.Name, fields{"status": fields{"phase": phase}}, "status")
}

// DeletePod deletes a pod, if it exists.
func (k *KubeVirt) DeletePod(ctx context.Context, pod *corev1.Pod) error {
	return k.delete(ctx, Pods, pod.Namespace, pod.Name)
}

func (k *KubeVirt) delete(ctx context.Context, r schema.GroupVersionResource, namespace, name string) error {
	if err := k.Dynamic.Resource(r).Namespace(namespace).Delete(ctx, name, *metav1.NewDeleteOptions(0)); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete %s %s: %w", r.Resource, name, err)
	}
	return nil
}

func create(ctx context.Context, r dynamic.ResourceInterface, kind string, object fields) (types.UID, error) {
	o := &unstructured.Unstructured{Object: object}
	o.SetGroupVersionKind(version.WithKind(kind))
	created, err := r.Create(ctx, o, metav1.CreateOptions{})
	if err != nil {
		return "", fmt.Errorf("create %s %s: %w", kind, o.GetName(), err)
	}
	return created.GetUID(), nil
}

func patch(ctx context.Context, r dynamic.ResourceInterface, name string, changes fields, subresource ...string) error {
	text, err := json.Marshal(changes)
	if err != nil {
		return err
	}
	if _, err := r.Patch(ctx, name, types.MergePatchType, text, metav1.PatchOptions{}, subresource...); err != nil {
		return fmt.Errorf("patch %s with %s: %w", name, text, err)
	}
	return nil
}
