// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// launcher is a pod of a VM. Source and target share their addresses, so each has a port of its own.
type launcher struct {
	*lab.Pod
	port uint16
}

var launchers atomic.Int32

func launch(ctx context.Context, n *lab.Node, object *corev1.Pod) launcher {
	GinkgoHelper()
	l := launcher{must(n.Sandbox(ctx, object)), 10000 + uint16(launchers.Add(1))}
	Expect(l.Add(ctx)).To(Succeed())
	for _, a := range l.IPs {
		var listener net.Listener
		Expect(l.Do(func() (err error) {
			listener, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(a, l.port)))
			return err
		})).To(Succeed())
		DeferCleanup(listener.Close)
	}
	return l
}

func dial(ctx context.Context, from *fixture.Netns, to netip.AddrPort, limit time.Duration) (conn net.Conn, err error) {
	err = from.Do(func() (err error) {
		conn, err = (&net.Dialer{Timeout: limit}).DialContext(ctx, "tcp", to.String())
		return err
	})
	return conn, err
}

// answers connects once from each client to each address. Another launcher refuses the connection.
func (l launcher) answers(ctx context.Context, clients []*lab.Pod, limit time.Duration) error {
	for _, from := range clients {
		for _, a := range l.IPs {
			conn, err := dial(ctx, from.Netns, netip.AddrPortFrom(a, l.port), limit)
			if err != nil {
				return fmt.Errorf("from %s to the launcher on %s: %w", from.Node.Name, l.Node.Name, err)
			}
			_ = conn.Close()
		}
	}
	return nil
}

// often is the interval of looks whose time is measured.
const often = 5 * time.Millisecond

// awaitAnswers gives each try more time than the last, so a lost packet costs little.
func (l launcher) awaitAnswers(ctx context.Context, clients []*lab.Pod) {
	GinkgoHelper()
	var limit time.Duration
	Eventually(ctx, func() error {
		limit += often
		return l.answers(ctx, clients, limit)
	}).WithPolling(often).Should(Succeed())
}

// vm is a running VM. source is the launcher with the guest, until a migration has ended.
type vm struct {
	*virt.VM
	source, target launcher
	migration      *virt.Migration
}

func startVM(ctx context.Context, k *virt.KubeVirt, name string, on *lab.Node) *vm {
	GinkgoHelper()
	v := &vm{VM: must(k.CreateVM(ctx, lab.Namespace, name))}
	v.source = launch(ctx, on, must(v.Start(ctx, on.Name)))
	return v
}

// addTarget begins a migration, and returns when the target's ADD has answered.
func (v *vm) addTarget(ctx context.Context, on *lab.Node) {
	GinkgoHelper()
	v.migration = must(v.Migrate(ctx, on.Name))
	v.target = launch(ctx, on, v.migration.Target)
	Expect(v.target.IPs).To(Equal(v.source.IPs))
}

// switchOver reports that the guest runs in the target, and returns the time before that write.
func (v *vm) switchOver(ctx context.Context) time.Time {
	GinkgoHelper()
	Expect(v.migration.HandOff(ctx)).To(Succeed())
	began := time.Now()
	Expect(v.migration.Ready(ctx)).To(Succeed())
	return began
}

// complete ends the migration and removes the source.
func (v *vm) complete(ctx context.Context) {
	GinkgoHelper()
	Expect(v.migration.Complete(ctx)).To(Succeed())
	Expect(v.source.Delete(ctx)).To(Succeed())
	v.source = v.target
}
