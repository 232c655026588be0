// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"
	"context"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
)

// sourceFinder asks the rules of the ADD why interfaces have their IPs. It reads each namespace and each network once.
type sourceFinder struct {
	podrequest.LiveReader
	c            *store.Cluster
	reservations nextstart.ReservationIndex
	needsList    bool // all networks are to be listed when the first is needed

	namespaces map[string]answer[kube.Meta]
	configs    map[string]answer[string] // by definition
	fault      error                     // why a namespace could not be read
}

type answer[T any] struct {
	value T
	err   error
}

func readOnce[T any](answers map[string]answer[T], name string, read func() (T, error)) (T, error) {
	a, isRead := answers[name]
	if !isRead {
		a.value, a.err = read()
		answers[name] = a
	}
	return a.value, a.err
}

func newSourceFinder(c *store.Cluster, s snapshot.Snapshot, isWide bool) *sourceFinder {
	return &sourceFinder{
		LiveReader: c.Reader, c: c, reservations: nextstart.NewReservationIndex(s), needsList: isWide,
		namespaces: map[string]answer[kube.Meta]{}, configs: map[string]answer[string]{},
	}
}

// NetworkConfig implements podrequest.LiveReader.
func (f *sourceFinder) NetworkConfig(ctx context.Context, n multus.Network) (string, error) {
	if f.needsList {
		f.needsList = false
		all, _ := podnetwork.ListDefinitions(ctx, f.c.API.Dynamic) // After an error, each is read by itself.
		for name, network := range all {
			f.configs[name] = answer[string]{value: network.Config}
		}
	}
	return readOnce(f.configs, n.Definition(), func() (string, error) { return f.LiveReader.NetworkConfig(ctx, n) })
}

// find returns the sources of a pod's places. It has none for an IP that a new start would not get, or whose source depends on
// something that cannot be read.
func (f *sourceFinder) find(ctx context.Context, pod nextstart.Pod, places []snapshot.Place) map[record]choice.Source {
	var err error
	pod.NamespaceMeta, err = readOnce(f.namespaces, pod.Namespace, func() (kube.Meta, error) { return f.c.Reader.Namespace(ctx, pod.Namespace) })
	if err != nil {
		f.fault = cmp.Or(f.fault, err)
		return nil
	}
	if len(places) == 0 { // The selectors of reservations need the namespace all the same.
		return nil
	}
	pod.Records = f.reservations.NarrowFor(pod, places)
	sources := map[record]choice.Source{}
	for _, i := range pod.ReadInterfaces(ctx, f, pod.ReadNetworks(ctx, f), places) {
		for _, at := range i.Places {
			source := pod.FindSource(i, at)
			if isAskedFor := source == choice.Named || source == choice.Reserved; isAskedFor || i.WhyUnknown == "" {
				sources[recordAt(at)] = source
			}
		}
	}
	return sources
}
