// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/record"
	"k8s.io/client-go/tools/record/util"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// eventWriter writes Events about objects such as pools and Services. client-go's correlator joins Events with the same text and
// limits the number for each object. client-go's recorder is not used: it writes from a goroutine
// that nobody can wait for, so it could write without the lease. Calls about different objects may
// run at the same time.
type eventWriter struct {
	client     client.EventsGetter
	correlator *record.EventCorrelator
}

// defaultEventNamespace is the namespace in which kubectl looks for the events of objects without a namespace.
const defaultEventNamespace = metav1.NamespaceDefault

// component is the source of the Events.
const component = "allod-gc"

func newEventWriter(c client.EventsGetter) *eventWriter {
	return &eventWriter{c, record.NewEventCorrelatorWithOptions(record.CorrelatorOptions{})}
}

// writeForPool writes an Event about a pool. kind is corev1.EventTypeNormal or EventTypeWarning.
func (e *eventWriter) writeForPool(ctx context.Context, p pool.Pool, kind, reason, message string) error {
	return e.write(ctx, corev1.ObjectReference{
		APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindPool, Name: p.Name, UID: types.UID(p.UID),
	}, kind, reason, message)
}

// write creates an Event about an object, or raises the count of an earlier Event with the same text. It writes
// nothing if the object has had too many Events.
func (e *eventWriter) write(ctx context.Context, about corev1.ObjectReference, kind, reason, message string) error {
	now, namespace := metav1.Now(), cmp.Or(about.Namespace, defaultEventNamespace)
	correlated, err := e.correlator.EventCorrelate(&corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: namespace, Name: util.GenerateEventName(about.Name, now.UnixNano())},
		InvolvedObject: about,
		Type:           kind, Reason: reason, Message: plaintext.Message(message), Count: 1, FirstTimestamp: now, LastTimestamp: now,
		Source: corev1.EventSource{Component: component}, ReportingController: component,
	})
	if err != nil || correlated.Skip {
		return err
	}
	var stored *corev1.Event
	api := e.client.Events(namespace)
	isRepeat := correlated.Event.Count > 1
	if isRepeat {
		stored, err = api.Patch(ctx, correlated.Event.Name, types.StrategicMergePatchType, correlated.Patch, metav1.PatchOptions{})
	}
	if !isRepeat || apierrors.IsNotFound(err) { // the API server deletes an Event after an hour
		correlated.Event.ResourceVersion = ""
		stored, err = api.Create(ctx, correlated.Event, metav1.CreateOptions{})
	}
	if err != nil {
		return err
	}
	e.correlator.UpdateState(stored)
	return nil
}
