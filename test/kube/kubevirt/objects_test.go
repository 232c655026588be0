// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"encoding/json"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/virt"
)

// object is an object of a timeline on the API server. Some fields cannot be patched, so its
// methods make the calls that set these fields in a cluster.
type object struct {
	metav1.Object        // as created
	node          string // of a bound pod

	k        *virt.KubeVirt
	resource schema.GroupVersionResource
	client   dynamic.ResourceInterface
}

func create(ctx context.Context, k *virt.KubeVirt, namespace string, fields fixture.Object) (o *object, err error) {
	u := &unstructured.Unstructured{Object: fields}
	o = &object{k: k}
	o.resource, _ = meta.UnsafeGuessKindToResource(u.GroupVersionKind())
	o.client = k.Dynamic.Resource(o.resource).Namespace(namespace)
	if o.Object, err = o.client.Create(ctx, u, metav1.CreateOptions{}); err != nil || o.resource == virt.Pods {
		return o, err // a new pod is always Pending
	}
	return o, o.takeStatus(ctx, fields)
}

// change applies a merge patch. The status comes first: without its finalizer an object can disappear.
func (o *object) change(ctx context.Context, changes fixture.Object) error {
	if err := o.takeStatus(ctx, changes); err != nil {
		return err
	}
	if node, ok := take(changes, "spec", "nodeName").(string); ok && o.node != node {
		o.node = node
		binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: o.GetName()}, Target: corev1.ObjectReference{Name: node}}
		if err := o.k.Core.CoreV1().Pods(o.GetNamespace()).Bind(ctx, binding, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	if take(changes, "metadata", "deletionTimestamp") != nil { // a finalizer or the grace period keeps the object
		grace, _ := take(changes, "metadata", "deletionGracePeriodSeconds").(float64)
		if err := o.client.Delete(ctx, o.GetName(), *metav1.NewDeleteOptions(int64(grace))); err != nil {
			return err
		}
	}
	if len(changes) == 0 {
		return nil
	}
	// One empty entry ends the tracking of field managers, which is a costly part of each write.
	metadata, _ := changes["metadata"].(fixture.Object)
	untracked := fixture.Object{"managedFields": []fixture.Object{{}}}
	maps.Copy(untracked, metadata)
	changes["metadata"] = untracked
	return o.patch(ctx, changes)
}

// take removes a field from a section of a patch, and the section if it becomes empty.
func take(changes fixture.Object, section, field string) any {
	fields, _ := changes[section].(fixture.Object)
	value := fields[field]
	if delete(fields, field); len(fields) == 0 {
		delete(changes, section)
	}
	return value
}

// takeStatus writes the status and removes it from the patch, if the kind has the subresource.
func (o *object) takeStatus(ctx context.Context, changes fixture.Object) error {
	status, _ := changes["status"].(fixture.Object)
	if o.resource == virt.Instances || len(status) == 0 {
		return nil
	}
	delete(changes, "status")
	return o.patch(ctx, fixture.Object{"status": status}, "status")
}

func (o *object) patch(ctx context.Context, changes fixture.Object, subresource ...string) error {
	text, err := json.Marshal(changes)
	if err == nil {
		_, err = o.client.Patch(ctx, o.GetName(), types.MergePatchType, text, metav1.PatchOptions{}, subresource...)
	}
	return err
}

func (o *object) remove(ctx context.Context) error {
	if err := o.client.Delete(ctx, o.GetName(), *metav1.NewDeleteOptions(0)); err != nil {
		return err
	}
	if err := o.patch(ctx, fixture.Object{"metadata": fixture.Object{"finalizers": nil}}); !apierrors.IsNotFound(err) {
		return err
	}
	return nil
}
