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

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// events writes Events about pools and Services. client-go's correlator joins Events with the same text and
// limits the number for each object. client-go's recorder is not used: it writes from a goroutine
// that nobody can wait for, so it could write without the lease. Calls about different objects may
// run at the same time.
type events struct {
	client     client.EventsGetter
	correlator *record.EventCorrelator
}

// eventsIn is the namespace in which kubectl looks for the events of objects without a namespace.
const eventsIn = metav1.NamespaceDefault

// component is the source of the Events.
const component = "allod-gc"

func newEvents(c client.EventsGetter) *events {
	return &events{c, record.NewEventCorrelatorWithOptions(record.CorrelatorOptions{})}
}

// about writes an Event about a pool. kind is corev1.EventTypeNormal or EventTypeWarning.
func (e *events) about(ctx context.Context, p pool.Pool, kind, reason, message string) error {
	return e.write(ctx, corev1.ObjectReference{
		APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindPool, Name: p.Name, UID: types.UID(p.UID),
	}, kind, reason, message)
}

func (e *events) write(ctx context.Context, about corev1.ObjectReference, kind, reason, message string) error {
	now, namespace := metav1.Now(), cmp.Or(about.Namespace, eventsIn)
	got, err := e.correlator.EventCorrelate(&corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: namespace, Name: util.GenerateEventName(about.Name, now.UnixNano())},
		InvolvedObject: about,
		Type:           kind, Reason: reason, Message: plaintext.Message(message), Count: 1, FirstTimestamp: now, LastTimestamp: now,
		Source: corev1.EventSource{Component: component}, ReportingController: component,
	})
	if err != nil || got.Skip {
		return err
	}
	var stored *corev1.Event
	api, again := e.client.Events(namespace), got.Event.Count > 1
	if again {
		stored, err = api.Patch(ctx, got.Event.Name, types.StrategicMergePatchType, got.Patch, metav1.PatchOptions{})
	}
	if !again || apierrors.IsNotFound(err) { // the API server deletes an Event after an hour
		got.Event.ResourceVersion = ""
		stored, err = api.Create(ctx, got.Event, metav1.CreateOptions{})
	}
	if err == nil {
		e.correlator.UpdateState(stored)
	}
	return err
}
