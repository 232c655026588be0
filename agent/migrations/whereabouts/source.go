// SPDX-License-Identifier: Apache-2.0

// Package whereabouts moves the networks of the IPAM plugin whereabouts to Allod, and back. No pod restarts.
//
// An IPPool of whereabouts is closed by a spec.range that does not parse: whereabouts reads the range
// before each allocation, and writes by compare-and-swap. Allod is closed by deleting its blocks, each at
// the version whose allocations are in a closed IPPool. So no step depends on a clock.
//
// The methods of world decide, and do no I/O. The methods of Source read and write.
package whereabouts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
)

var (
	groupVersion       = schema.GroupVersion{Group: "whereabouts.cni.cncf.io", Version: "v1alpha1"}
	ipPoolResource     = groupVersion.WithResource("ippools")
	slicePoolResource  = groupVersion.WithResource("nodeslicepools")
	overlapResource    = groupVersion.WithResource("overlappingrangeipreservations")
	definitionResource = schema.GroupVersionResource{Group: "k8s.cni.cncf.io", Version: "v1", Resource: "network-attachment-definitions"}
)

// Source is whereabouts in one cluster. It implements [migrations.Source].
type Source struct {
	api      dynamic.Interface
	core     corev1client.CoreV1Interface
	store    migrations.Store
	records  migration.Records
	program  problem.Program
	progress func(format string, args ...any)
}

// New returns the source of a cluster, and makes no call. store is Allod's side of the same cluster.
// Long steps call progress with a running count.
func New(cfg *rest.Config, store migrations.Store, program problem.Program, progress func(format string, args ...any)) (*Source, error) {
	api, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	cfg = rest.CopyConfig(cfg)
	cfg.ContentType = runtime.ContentTypeProtobuf
	core, err := apiclient.Core(cfg)
	if err != nil {
		return nil, err
	}
	return &Source{api: api, core: core, store: store, records: migration.Records{API: api}, program: program, progress: progress}, nil
}

// Plan implements [migrations.Source].
func (s *Source) Plan(ctx context.Context, r migrations.Request) (migrations.Plan, error) {
	if len(r.Nodes) > 0 {
		return migrations.Plan{}, ErrNodes
	}
	w, err := s.readWorld(ctx, withPods)
	if err != nil {
		return migrations.Plan{}, err
	}
	if w.direction == migration.Finish && r.Direction != migration.Finish {
		var plan migrations.Plan
		plan.Refuse("the migration", "--finish has begun, and cannot be rolled back", fmt.Sprintf("run %q", migration.Finish.Command(migration.Whereabouts).For(w.program)))
		return plan, nil
	}
	switch r.Direction {
	case migration.Rollback:
		return s.planRollback(w), nil
	case migration.Finish:
		return s.planFinish(w), nil
	}
	plan := s.planForward(w)
	if objects := w.newPools(); len(plan.Obstacles) == 0 && len(objects) > 0 {
		err = s.store.Apply(ctx, dryRun, objects...)
	}
	return plan, err
}

// ErrNodes is the answer to a request for single nodes.
var ErrNodes = errors.New("a range of whereabouts moves as a whole, because all nodes allocate from it; leave out --node")

// The values for the parameter rehearse of migrations.Store.Apply.
const (
	dryRun  = true
	forReal = false
)

// readDepth says how much a look reads.
type readDepth bool

const (
	withPods    readDepth = true // also nodes and OverlappingRangeIPReservations
	withoutPods readDepth = false
)

// stepAdder adds the steps of one direction to a plan.
type stepAdder struct {
	s    *Source
	plan *migrations.Plan
	d    migration.Direction
}

// addStep adds a step that reads the cluster again and then calls do. If an object has changed between the
// read and a write, the step begins again. It fails if another command has changed the direction of the move.
func (t stepAdder) addStep(text string, depth readDepth, do func(context.Context, *world) error) {
	t.plan.Add(text, func(ctx context.Context) error {
		return retry.OnError(wait.Backoff{Steps: 30, Duration: 10 * time.Millisecond, Jitter: 5}, isLostRace, func() error {
			w, err := t.s.readWorld(ctx, depth)
			if err != nil {
				return err
			}
			if err := t.s.records.Expect(ctx, migration.Whereabouts, t.d); err != nil {
				return err
			}
			return do(ctx, w)
		})
	})
}

// isLostRace reports whether another writer came between a read and a write. A booking meets an address in use if an agent
// has changed the record that it was to replace.
func isLostRace(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || errors.Is(err, ipam.ErrAddressInUse)
}

func (t stepAdder) addDirectionStep(text string) {
	t.plan.Add(text, func(ctx context.Context) error { return t.s.records.Turn(ctx, migration.Whereabouts, t.d, nil) })
}

func (t stepAdder) addEndStep() {
	t.plan.Add("remove the record of the migration", func(ctx context.Context) error { return t.s.records.End(ctx, migration.Whereabouts, t.d, nil) })
}

// isInstalled reports whether the API server has the kinds of whereabouts. Every account may ask that.
func (s *Source) isInstalled(ctx context.Context) (bool, error) {
	err := s.core.RESTClient().Get().AbsPath("/apis", groupVersion.Group, groupVersion.Version).SetHeader("Accept", runtime.ContentTypeJSON).Do(ctx).Error()
	if err != nil && !apierrors.IsNotFound(err) {
		return false, fmt.Errorf("look for the CRDs of whereabouts: %w", err)
	}
	return err == nil, nil
}

// readWorld reads both sides. See [migrationFacts] for why the pods come last.
func (s *Source) readWorld(ctx context.Context, d readDepth) (*world, error) {
	all, err := s.records.All(ctx)
	if err != nil {
		return nil, err
	}
	f := migrationFacts{program: s.program, direction: all[migration.Whereabouts].Direction}
	if f.definitions, err = s.list(ctx, definitionResource); err != nil {
		return nil, err
	}
	if f.slicePools, err = s.list(ctx, slicePoolResource); err != nil {
		return nil, err
	}
	if f.ipPoolObjects, err = s.list(ctx, ipPoolResource); err != nil {
		return nil, err
	}
	if d == withPods {
		if f.overlapObjects, err = s.list(ctx, overlapResource); err != nil {
			return nil, err
		}
	}
	if f.allod, err = s.store.Snapshot(ctx); err != nil {
		return nil, err
	}
	if d == withoutPods {
		return newWorld(f), nil
	}
	if err := s.readPods(ctx, &f); err != nil {
		return nil, err
	}
	w := newWorld(f)
	// A pod may show an address that Allod has assigned after the snapshot was taken.
	if slices.ContainsFunc(w.ranges, w.maySnapshotLag) {
		if w.later, err = s.store.Snapshot(ctx); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// list returns the objects of all namespaces, and none if the kind is not installed.
func (s *Source) list(ctx context.Context, kind schema.GroupVersionResource) (objects []*unstructured.Unstructured, err error) {
	err = kubewatch.ForEach(ctx, s.api.Resource(kind).List, metav1.ListOptions{}, func(o *unstructured.Unstructured) { objects = append(objects, o) })
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("list %s: %w", kind.GroupResource(), err)
	}
	return objects, nil
}

func (s *Source) readPods(ctx context.Context, f *migrationFacts) error {
	f.pods, f.agents = map[string]*pod{}, map[string]bool{}
	err := kubewatch.ForEach(ctx, s.core.Pods(metav1.NamespaceAll).List, metav1.ListOptions{}, func(o *corev1.Pod) {
		f.addPod(o)
		s.progress("reading pods: %d", len(f.pods))
	})
	if err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	if err := kubewatch.ForEach(ctx, s.core.Nodes().List, metav1.ListOptions{}, f.addNode); err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	return nil
}

func (f *migrationFacts) addPod(o *corev1.Pod) {
	if p := podOf(o); p != nil {
		f.pods[p.String()] = p
	}
	if isAgent(o) {
		f.agents[o.Spec.NodeName] = true
	}
}

func (f *migrationFacts) addNode(o *corev1.Node) {
	switch state := kubeobjects.ReadNodeState(o); {
	case state.CanRunDeletedPods():
		f.notReadyNodes = append(f.notReadyNodes, o.Name)
	case state == kubeobjects.NodeOutOfService:
		f.offNodes = append(f.offNodes, o.Name)
	}
}

func newObject(resource schema.GroupVersionResource, kind string, r ref) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(resource.GroupVersion().WithKind(kind))
	o.SetNamespace(r.namespace)
	o.SetName(r.name)
	return o
}

func setAnnotation(o *unstructured.Unstructured, key, value string) {
	annotations := o.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[key] = value
	o.SetAnnotations(annotations)
}

// writeObjects creates the objects without a version, and updates the others by compare-and-swap.
func (s *Source) writeObjects(ctx context.Context, kind schema.GroupVersionResource, objects []*unstructured.Unstructured) (err error) {
	for i, o := range objects {
		s.progress("writing %s: %d of %d", kind.Resource, i+1, len(objects))
		api := s.api.Resource(kind).Namespace(o.GetNamespace())
		if o.GetResourceVersion() == "" {
			_, err = api.Create(ctx, o, metav1.CreateOptions{})
		} else {
			_, err = api.Update(ctx, o, metav1.UpdateOptions{})
		}
		if err != nil {
			return fmt.Errorf("write %s %s: %w", o.GetKind(), refOf(o), err)
		}
	}
	return nil
}

// deleteObjects deletes the objects by compare-and-swap.
func (s *Source) deleteObjects(ctx context.Context, kind schema.GroupVersionResource, objects []*unstructured.Unstructured) error {
	for i, o := range objects {
		s.progress("deleting %s: %d of %d", kind.Resource, i+1, len(objects))
		seen := metav1.Preconditions{UID: new(o.GetUID()), ResourceVersion: new(o.GetResourceVersion())}
		err := s.api.Resource(kind).Namespace(o.GetNamespace()).Delete(ctx, o.GetName(), metav1.DeleteOptions{Preconditions: &seen})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete %s %s: %w", o.GetKind(), o.GetName(), err)
		}
	}
	return nil
}

// obstaclesError is the error of a step that finds obstacles, or nil.
func obstaclesError(obstacles []migrations.Obstacle) error {
	var errs []error
	for _, o := range obstacles {
		errs = append(errs, fmt.Errorf("%s: %s: %s", o.Object, o.What, o.Action))
	}
	return errors.Join(errs...)
}
