// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
)

// Pool lends servers to tests. A test has its server to itself, and may also kill or restore it.
// Before the next test gets that server, the pool resets every object to its state after Prepare.
// The methods are safe for concurrent use.
type Pool struct {
	Flags   []string                             // as for Start
	Prepare func(context.Context, *Server) error // applies the objects that every test needs; may be nil

	mu   sync.Mutex // guards idle
	idle []*Server
}

// baseline is the state of a server after Pool.Prepare.
type baseline struct {
	args      []string
	objects   map[string][]byte
	resources map[schema.GroupVersionResource]struct{}
}

// errNotReusable means that a reset cannot undo what a test has done to its server.
var errNotReusable = errors.New("the server cannot be reset")

// Use returns a server until the end of the test.
func (p *Pool) Use(t testing.TB) *Server {
	t.Helper()
	s, err := p.Get(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Put(s) })
	return s
}

// Get returns an idle server after a reset, or else a new server. The caller returns it with Put.
func (p *Pool) Get(ctx context.Context) (*Server, error) {
	for s := p.takeIdle(); s != nil; s = p.takeIdle() {
		err := s.reset(ctx)
		if err == nil {
			return s, nil
		}
		s.discard()
		if !errors.Is(err, errNotReusable) {
			return nil, fmt.Errorf("reset an API server: %w", err)
		}
	}
	dir, err := os.MkdirTemp("", "allod-kube-")
	if err != nil {
		return nil, err
	}
	s, err := Start(ctx, dir, p.Flags...)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	if err := p.prepare(ctx, s); err != nil {
		s.discard()
		return nil, fmt.Errorf("prepare an API server: %w", err)
	}
	return s, nil
}

// Put returns a server to the pool. All clients of the server must have ended.
func (p *Pool) Put(s *Server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, s)
}

// Close stops the idle servers and removes their files.
func (p *Pool) Close() {
	for s := p.takeIdle(); s != nil; s = p.takeIdle() {
		s.discard()
	}
}

// takeIdle returns nil if no server is idle.
func (p *Pool) takeIdle() *Server {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	s := p.idle[0]
	p.idle = p.idle[1:]
	return s
}

func (p *Pool) prepare(ctx context.Context, s *Server) (err error) {
	if p.Prepare != nil {
		if err := p.Prepare(ctx, s); err != nil {
			return err
		}
	}
	// The API server creates its own Service a moment after it is ready. A reset must not remove that.
	err = await(ctx, "the API server creates the Service kubernetes", func(ctx context.Context) (fault, err error) {
		objects, err := s.readEtcd(ctx)
		if objects["/registry/services/specs/default/kubernetes"] == nil {
			fault = errors.New("it does not exist")
		}
		return fault, err
	})
	if err != nil {
		return err
	}
	s.baseline.args = slices.Clone(s.args)
	if s.baseline.resources, err = s.watchableResources(); err != nil {
		return err
	}
	s.baseline.objects, err = s.readEtcd(ctx)
	return err
}

// discard stops a server of a pool, and removes the directory that the pool has made for it.
func (s *Server) discard() {
	s.Stop()
	_ = os.RemoveAll(filepath.Dir(s.dir)) // What is left is among the temporary files.
}

// reset restores the baseline. It writes directly to etcd, so that no finalizer or admission policy
// can keep an object, and then waits until the API server has seen these writes.
func (s *Server) reset(ctx context.Context) error {
	if s.etcd.Ended() != nil || s.process().Ended() != nil || !slices.Equal(s.args, s.baseline.args) {
		return errNotReusable
	}
	present, err := s.readEtcd(ctx)
	if err != nil {
		return err
	}
	operations, err := s.baseline.undo(present)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(operations, maxOperations) {
		if err := s.commit(ctx, batch); err != nil {
			return err
		}
	}
	if err := errors.Join(os.RemoveAll(s.path("backup")), os.RemoveAll(s.path(".kube"))); err != nil {
		return err
	}
	err = await(ctx, "the API server drops the CRDs of the last test", func(context.Context) (fault, err error) {
		resources, fault := s.watchableResources()
		if fault == nil && !maps.Equal(resources, s.baseline.resources) {
			fault = fmt.Errorf("it serves %d resources instead of %d", len(resources), len(s.baseline.resources))
		}
		return fault, nil
	})
	if err != nil {
		return err
	}
	if err := s.AwaitCaches(ctx, slices.Collect(maps.Keys(s.baseline.resources))...); err != nil {
		return err
	}
	return s.AwaitRoles(ctx)
}

// undo returns the operations that turn the present objects into those of the baseline. It refuses
// changes of admission rules and of the baseline's CRDs, because nothing shows when the API server
// has gone back to the earlier ones.
func (b baseline) undo(present map[string][]byte) ([]etcdOperation, error) {
	all := maps.Clone(present)
	maps.Copy(all, b.objects)
	var operations []etcdOperation
	for key := range all {
		original, isInBaseline := b.objects[key]
		isAdmissionRule := strings.HasPrefix(key, "/registry/validating") || strings.HasPrefix(key, "/registry/mutating")
		isCRD := strings.HasPrefix(key, "/registry/apiextensions.k8s.io/")
		switch {
		case bytes.Equal(original, present[key]):
		case isAdmissionRule, isCRD && isInBaseline:
			return nil, errNotReusable
		case isInBaseline:
			operations = append(operations, etcdOperation{Put: etcdEntry{Key: []byte(key), Value: original}})
		default:
			operations = append(operations, etcdOperation{Delete: etcdEntry{Key: []byte(key)}})
		}
	}
	return operations, nil
}

func (s *Server) watchableResources() (map[schema.GroupVersionResource]struct{}, error) {
	client, err := discovery.NewDiscoveryClientForConfig(s.Config())
	if err != nil {
		return nil, err
	}
	lists, err := client.ServerPreferredResources()
	if err != nil {
		return nil, err
	}
	return discovery.GroupVersionResources(discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list", "watch"}}, lists))
}
