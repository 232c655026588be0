// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

// minGuestTTL tells the guest's answers to a ping from those of a launcher's kernel.
const minGuestTTL = 101

// measuredMigrations is the number of migrations behind the figures of docs/performance.md.
const measuredMigrations = 10

// queryMigration returns the command line that prints fields of the VM's unfinished migrations.
func (v *vm) queryMigration(jsonPath string) string {
	return "kubectl -n shop get vmim -l kubevirt.io/vmi-name=" + v.name + ` -o 'jsonpath={.items[?(@.metadata.finalizers)]` + jsonPath + "}'"
}

// expectMigration does something that must move the guest to the other node, and waits for the end.
func (v *vm) expectMigration(ctx context.Context, cause func()) {
	GinkgoHelper()
	_, target := v.findNodes(ctx)
	cause()
	v.site.await(ctx, v.queryInstance("{.status.nodeName} {.status.migrationState.completed}"), Equal(target.Station.Name+" true"))
	v.awaitOneLauncher(ctx)
	v.expectRunning(ctx)
}

// awaitOneLauncher waits until no migration is under way, and the pod that the guest has left or not reached has ended.
func (v *vm) awaitOneLauncher(ctx context.Context) {
	GinkgoHelper()
	v.site.await(ctx, v.queryMigration(".metadata.name"), BeEmpty())
	v.site.await(ctx, "kubectl -n shop get pods -o name --field-selector status.phase!=Succeeded,status.phase!=Failed -l vmi.kubevirt.io/id="+v.name+" | wc -l", Equal("1"))
}

func (v *vm) migrate(ctx context.Context) {
	GinkgoHelper()
	v.expectMigration(ctx, func() { v.virtctl(ctx, "migrate") })
}

func (v *vm) moveTo(ctx context.Context, node *kubeadm.Host) {
	GinkgoHelper()
	if own, _ := v.findNodes(ctx); own != node {
		v.migrate(ctx)
	}
}

// migrateRepeatedly moves the guest back and forth while it is pinged, and while a connection is open. It calls before
// ahead of each migration.
func (v *vm) migrateRepeatedly(ctx context.Context, migrations int, before func()) {
	GinkgoHelper()
	expectOpen := openConnection(ctx, v.client, v.ip)
	var gaps []time.Duration
	for i := range migrations {
		By(fmt.Sprint("migration ", i+1))
		before()
		pings := suite.StartPinger(v.client, v.ip, minGuestTTL)
		pings.AwaitAnswers(ctx, 5, "before the migration")
		v.migrate(ctx)
		pings.AwaitAnswers(ctx, 5, "after the migration")
		pings.Stop()
		Expect(pings.CountOtherAnswers()).To(BeZero(), "pings that a pod has answered in the guest's place")
		gaps = append(gaps, pings.FindLongestGap())
		expectOpen()
	}
	slices.Sort(gaps)
	AddReportEntry("figures", fmt.Sprintf("%d migrations; the longest gap between two answers: median %d ms, longest %d ms",
		migrations, gaps[migrations/2].Milliseconds(), slices.Max(gaps).Milliseconds()))
}

// beginSlowMigration returns while the guest's memory is being copied. The copy crawls until speedUp is called.
func (v *vm) beginSlowMigration(ctx context.Context) (speedUp func()) {
	GinkgoHelper()
	_, target := v.findNodes(ctx)
	handler := v.site.run(ctx, "kubectl -n kubevirt get pods -l kubevirt.io=virt-handler -o jsonpath={..status.podIP} --field-selector spec.nodeName="+target.Station.Name)
	route := strings.Fields(suite.Must(target.Run(ctx, "ip route get "+handler)))
	link := route[slices.Index(route, "dev")+1]
	suite.Must(target.Run(ctx, "tc qdisc add dev "+link+" root tbf rate 4mbit burst 64kb latency 200ms"))
	// A spec that fails must not leave the later ones with a slow link.
	speedUp = sync.OnceFunc(func() { suite.Must(target.Run(context.WithoutCancel(ctx), "tc qdisc del dev "+link+" root")) })
	DeferCleanup(speedUp)
	v.virtctl(ctx, "migrate")
	v.site.await(ctx, v.queryMigration(".status.phase"), Equal("Running"))
	return speedUp
}

// expectGuestStays runs a migration that fails. The guest must stay on its node, and answer every ping.
func (v *vm) expectGuestStays(ctx context.Context, failedMigration func()) {
	GinkgoHelper()
	source, _ := v.findNodes(ctx)
	expectOpen := openConnection(ctx, v.client, v.ip)
	pings := suite.StartPinger(v.client, v.ip, minGuestTTL)
	pings.AwaitAnswers(ctx, 5, "before the migration")
	failedMigration()
	v.awaitOneLauncher(ctx)
	pings.AwaitAnswers(ctx, 5, "after the migration")
	pings.Stop()
	Expect(pings.ListLost()).To(BeEmpty(), "lost pings")
	Expect(v.readInstance(ctx, "{.status.nodeName}")).To(Equal(source.Station.Name))
	v.expectRunning(ctx)
	expectOpen()
}

// cancelMigrations ends one migration before its target runs, one during the copy, and one by deleting its target.
func (v *vm) cancelMigrations(ctx context.Context) {
	GinkgoHelper()
	By("cancelling a migration whose target has its IP, but cannot start")
	v.expectGuestStays(ctx, func() {
		_, target := v.findNodes(ctx)
		const blockPulls = "nft 'add table ip pulls; add chain ip pulls out { type filter hook output priority 0; tcp dport %d reject; }'"
		suite.Must(target.Run(ctx, fmt.Sprintf(blockPulls, containerd.RegistryPort)))
		defer func() { suite.Must(target.Run(ctx, "nft delete table ip pulls")) }()
		v.virtctl(ctx, "migrate")
		v.site.await(ctx, "kubectl -n shop get pods -l vmi.kubevirt.io/id="+v.name, MatchRegexp("ErrImagePull|ImagePullBackOff"))
		v.virtctl(ctx, "migrate-cancel")
		v.awaitOneLauncher(ctx)
	})

	By("cancelling a migration during the copy")
	v.expectGuestStays(ctx, func() {
		defer v.beginSlowMigration(ctx)()
		v.virtctl(ctx, "migrate-cancel")
		v.site.await(ctx, v.queryMigration(".metadata.name"), BeEmpty())
	})

	By("deleting the target during the copy")
	v.expectGuestStays(ctx, func() {
		defer v.beginSlowMigration(ctx)()
		v.site.run(ctx, "kubectl -n shop delete pod "+v.readInstance(ctx, "{.status.migrationState.targetPod}"))
	})
}
