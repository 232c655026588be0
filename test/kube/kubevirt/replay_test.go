// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/containernetworking/cni/pkg/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// replay is one run of a timeline, in its own namespace. It stops at its first error.
type replay struct {
	timeline
	namespace string
	done      int // the number of steps begun
	collected bool
	err       error

	objects   map[string]*object // by alias, as are the next two
	sandboxes map[string]*lab.Pod
	addrs     map[string]netip.Addr
	pods      map[port]string // aliases
	seq       uint64          // of the slot, after the previous step
}

func newReplay(t timeline, namespace string) *replay {
	return &replay{
		timeline: t, namespace: namespace, pods: map[port]string{},
		objects: map[string]*object{}, sandboxes: map[string]*lab.Pod{}, addrs: map[string]netip.Addr{},
	}
}

func (r *replay) step() step { return r.Steps[r.done-1] }

func (r *replay) hasAlternateOn(n *lab.Node) bool {
	sandbox, ok := r.sandboxes[r.step().want.Alternate]
	return ok && sandbox.Node == n
}

// fail records an error of the present step. nil is no error.
func (r *replay) fail(err error) {
	if err == nil || r.err != nil {
		return
	}
	if r.collected {
		err = fmt.Errorf("after the collector's pass: %w", err)
	}
	r.err = fmt.Errorf("namespace %s, step %d (%s): %w", r.namespace, r.done, r.step().What, err)
}

// next takes the next step. The CNI call comes first, because the kubelet reports it afterwards.
func (r *replay) next(ctx context.Context, c *cluster) (err error) {
	r.done++
	s := r.step()
	switch {
	case r.done == 1:
		err = c.Server.EnsureNamespace(ctx, metav1.ObjectMeta{Name: r.namespace})
	case s.Add != "":
		err = r.add(ctx, c, s)
	case s.Del != "":
		err = r.sandboxes[s.Del].Del(ctx)
	}
	if err != nil {
		return err
	}
	for _, w := range s.Write {
		for alias, text := range w {
			if err := r.write(ctx, c, alias, text); err != nil {
				return fmt.Errorf("write %s: %w", alias, err)
			}
		}
	}
	for _, alias := range s.Remove {
		if err := r.objects[alias].remove(ctx); err != nil {
			return fmt.Errorf("remove %s: %w", alias, err)
		}
	}
	return nil
}

// add binds the pod to the node that the first write of the step names, and sends the ADD.
func (r *replay) add(ctx context.Context, c *cluster, s step) error {
	var changes fixture.Object
	if err := json.Unmarshal(s.Write[0][s.Add], &changes); err != nil {
		return fmt.Errorf("the first write must set spec.nodeName of %s: %w", s.Add, err)
	}
	pod := r.objects[s.Add]
	if err := pod.change(ctx, fixture.Object{"spec": changes["spec"]}); err != nil {
		return err
	}
	sandbox, err := c.node(pod.node).Sandbox(ctx, pod)
	if err != nil {
		return err
	}
	before := r.Steps[r.done-2].want
	var holders []*lab.Pod
	for _, owner := range []string{before.Active, before.Alternate} {
		displaced := owner != s.want.Active && owner != s.want.Alternate
		if older, ok := r.sandboxes[owner]; ok && displaced && before.IP == s.want.IP {
			holders = append(holders, older)
		}
	}
	if err := addAfter(ctx, sandbox, holders); err != nil {
		return err
	}
	if had, ok := r.addrs[s.want.IP]; ok && had != sandbox.IPs[0] {
		return fmt.Errorf("%s got %s, but its VM has %s", s.Add, sandbox.IPs[0], had)
	}
	r.sandboxes[s.Add], r.addrs[s.want.IP] = sandbox, sandbox.IPs[0]
	end, err := portOf(sandbox)
	r.pods[end] = s.Add
	return err
}

// addAfter sends the ADD of a sandbox before the DEL of each holder, which may run until then. An agent must wait, and direct mode
// must refuse.
func addAfter(ctx context.Context, sandbox *lab.Pod, holders []*lab.Pod) error {
	if len(holders) > 0 && sandbox.Node.Agent.IsRunning() {
		return sandbox.AddAfterHolder(ctx, func(ctx context.Context) (err error) {
			for _, holder := range holders {
				err = errors.Join(err, holder.Del(ctx))
			}
			return err
		})
	}
	for _, holder := range holders {
		if err := errors.Join(demandRefusal(ctx, sandbox), holder.Del(ctx)); err != nil {
			return fmt.Errorf("ADD before the DEL of %s: %w", holder.Name, err)
		}
	}
	return sandbox.Add(ctx)
}

// demandRefusal expects code 11. A busy machine gives this code for other reasons too.
func demandRefusal(ctx context.Context, sandbox *lab.Pod) (wrong error) {
	late := fixture.Retry(ctx, func(ctx context.Context) error {
		err := sandbox.TryAdd(ctx)
		if e, ok := errors.AsType[*types.Error](err); !ok || e.Code != types.ErrTryAgainLater {
			wrong = errors.Join(errors.New("the ADD did not get code 11"), err)
		} else if !strings.Contains(err.Error(), "has not removed the sandbox") {
			return err
		}
		return nil
	})
	return errors.Join(wrong, late)
}

func (r *replay) write(ctx context.Context, c *cluster, alias string, text []byte) (err error) {
	expanded := os.Expand(string(text), func(name string) string {
		if o, ok := r.objects[name]; ok {
			return string(o.GetUID())
		}
		if !r.addrs[name].IsValid() {
			err = fmt.Errorf("no earlier step defines $%s", name)
		}
		return r.addrs[name].String()
	})
	if err != nil {
		return err
	}
	var fields fixture.Object
	if err := json.Unmarshal([]byte(expanded), &fields); err != nil {
		return err
	}
	if o, ok := r.objects[alias]; ok {
		return o.change(ctx, fields)
	}
	r.objects[alias], err = create(ctx, c.virt, r.namespace, fields)
	return err
}
