// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// to returns the path from a pod to an echo.
func to(from *lab.Pod, ips fixture.IPs) traffic.Path { return traffic.Between(from.Netns, ips) }

// attempt is one probe to one address of a path.
type attempt struct {
	fixture.Probe
	from *fixture.Netns
	to   netip.AddrPort
}

// listAttempts returns UDP and TCP in each family of the paths.
func listAttempts(paths []traffic.Path) (attempts []attempt) {
	for _, p := range paths {
		for _, a := range p.To {
			target := netip.AddrPortFrom(a, p.Port)
			attempts = append(attempts, attempt{fixture.Small, p.From, target}, attempt{fixture.SmallTCP, p.From, target})
		}
	}
	return attempts
}

// reachAll returns when all paths have answered.
func reachAll(ctx context.Context, paths []traffic.Path) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(4) // more probes at once would time out behind each other, and be repeated
	for _, a := range listAttempts(paths) {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			_, err := a.Reach(ctx, a.from, a.to)
			return err
		})
	}
	return g.Wait()
}

// verdicts has what policies must do to new connections. At least one path must be allowed.
type verdicts struct{ allowed, denied []traffic.Path }

// check sends the denied probes once, and fails if any of them gets an answer, even a refusal. No fixed time
// is long enough to wait for that on a busy machine. So the probes wait until all allowed paths have
// answered, and then for another second.
func (v verdicts) check(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	ctx, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()
	for _, a := range listAttempts(v.denied) {
		g.Go(func() error {
			_, err := a.Try(ctx, a.from, a.to)
			switch {
			case errors.Is(err, context.Canceled):
				return nil
			case err == nil:
				return fmt.Errorf("%s from %s to %s was not denied", a.Probe, a.from.Name, a.to)
			}
			return fmt.Errorf("not dropped: %w", err)
		})
	}
	g.Go(func() error {
		if err := reachAll(ctx, v.allowed); err != nil {
			return err
		}
		time.AfterFunc(time.Second, stopWaiting)
		return nil
	})
	return g.Wait()
}

// await waits until the verdicts hold.
func (v verdicts) await(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, v.check).Should(Succeed())
}

// awaitAllOpen waits until the denied paths work too. It is the control, which shows that only a policy
// cuts them.
func (v verdicts) awaitAllOpen(ctx context.Context) {
	GinkgoHelper()
	Expect(reachAll(ctx, slices.Concat(v.allowed, v.denied))).To(Succeed())
}
