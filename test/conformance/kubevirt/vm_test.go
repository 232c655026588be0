// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"os"
	"path/filepath"
	"regexp"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// vm is a VirtualMachine. Its methods act as the user, and then play the nodes' part.
type vm struct {
	name    string
	ips     fixture.IPs // of the first launcher; every later launcher must get the same
	handler handler

	guest     fixture.Station
	source    *launcher // runs the guest; nil while the VM is stopped
	target    *launcher // nil outside a migration
	migration string    // the name of the latest migration
}

var manualVM = regexp.MustCompile("(?s)```yaml\n(apiVersion: kubevirt.io/v1\nkind: VirtualMachine\n.*?)```")

// readManualVM returns the example of the manual, so that KubeVirt itself validates it.
func readManualVM() *unstructured.Unstructured {
	GinkgoHelper()
	example := manualVM.FindSubmatch(suite.Must(os.ReadFile(filepath.Join(cluster.Root, "docs", "kubevirt.md"))))
	Expect(example).NotTo(BeNil(), "docs/kubevirt.md has no VirtualMachine")
	return suite.Must(apiserver.Decode(example[1]))[0]
}

// createVM creates the VM of the manual under another name, and runs it on a node.
func createVM(ctx context.Context, name string, node *lab.Node) *vm {
	GinkgoHelper()
	object := readManualVM()
	object.SetName(name)
	suite.Must(userClient(virt.VMs).Create(ctx, object, metav1.CreateOptions{}))
	v := &vm{name: name, handler: handler{vmi: name}}
	v.boot(ctx, node)
	return v
}

// boot runs the launcher that virt-controller creates for a new VMI.
func (v *vm) boot(ctx context.Context, node *lab.Node) {
	GinkgoHelper()
	v.source = scheduleLauncher(ctx, v.name, node)
	if v.ips == nil {
		v.ips = v.source.IPs
	}
	Expect(v.source.IPs).To(Equal(v.ips), "the addresses after a restart")
	v.source.startContainers(ctx)
	v.bootGuest(ctx)
	v.handler.reportRunning(ctx)
	awaitField(ctx, virt.VMs, v.name, "status.printableStatus", "Running")
	v.awaitReachable(ctx)
}

// bootGuest connects a new guest to the source. The binding bridge gives it the IPv4 address only.
func (v *vm) bootGuest(ctx context.Context) {
	GinkgoHelper()
	v.guest = fixture.Station{Netns: suite.Must(cluster.NewNetns("guest-" + v.source.Name))}
	v.guest.IPs = fixture.IPs{suite.Must(virt.BootGuest(ctx, v.source.Netns, v.guest.Netns))}
	DeferCleanup(suite.Must(v.guest.Echo(v.guest.IPs...)))
}

// shutDown ends the guest and its launchers, as soon as virt-controller deletes them.
func (v *vm) shutDown(ctx context.Context) {
	GinkgoHelper()
	v.source.awaitDeletionRequest(ctx)
	v.handler.reportShutdown(ctx)
	v.source.remove(ctx)
	if v.target != nil {
		v.target.awaitDeletionRequest(ctx)
		v.target.remove(ctx)
	}
	v.source, v.target = nil, nil
}

func (v *vm) restart(ctx context.Context, node *lab.Node) {
	GinkgoHelper()
	deleteObject(ctx, virt.Instances, v.name)
	v.shutDown(ctx)
	v.boot(ctx, node)
}

func (v *vm) stop(ctx context.Context) {
	GinkgoHelper()
	patchObject(ctx, userClient(virt.VMs), v.name, fields{"spec": fields{"runStrategy": "Halted"}})
	v.shutDown(ctx)
	awaitRemoval(ctx, virt.Instances, v.name)
}

func (v *vm) start(ctx context.Context, node *lab.Node) {
	GinkgoHelper()
	patchObject(ctx, userClient(virt.VMs), v.name, fields{"spec": fields{"runStrategy": "Always"}})
	v.boot(ctx, node)
}

func (v *vm) delete(ctx context.Context) {
	GinkgoHelper()
	deleteObject(ctx, virt.VMs, v.name)
	v.shutDown(ctx)
	awaitRemoval(ctx, virt.VMs, v.name)
}

// requestMigration creates a VirtualMachineInstanceMigration, with further fields in its spec.
func (v *vm) requestMigration(ctx context.Context, spec fields) {
	GinkgoHelper()
	spec["vmiName"] = v.name
	object := &unstructured.Unstructured{Object: fields{
		"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstanceMigration",
		"metadata": fields{"generateName": v.name + "-"}, "spec": spec,
	}}
	v.migration = suite.Must(userClient(virt.Migrations).Create(ctx, object, metav1.CreateOptions{})).GetName()
}

// beginMigration returns when the target has its network. Its containers have not started yet.
func (v *vm) beginMigration(ctx context.Context, node *lab.Node) {
	GinkgoHelper()
	v.requestMigration(ctx, fields{})
	v.target = scheduleLauncher(ctx, v.name, node)
	Expect(v.target.IPs).To(Equal(v.ips), "the addresses of the migration's target")
	awaitField(ctx, virt.Migrations, v.migration, "status.phase", "Scheduling")
}

// copyMemory returns when the migration is Running. The guest is still in the source.
func (v *vm) copyMemory(ctx context.Context) {
	GinkgoHelper()
	v.target.startContainers(ctx)
	v.handler.reportCopying(ctx, v.migration, v.target.Node)
	awaitField(ctx, virt.Migrations, v.migration, "status.phase", "Running")
}

// switchOver moves the guest to the target, and ends the source. Packets must follow the guest
// before the migration is reported as complete, which can take much longer with post-copy. From
// then on none may be lost.
func (v *vm) switchOver(ctx context.Context) {
	GinkgoHelper()
	Expect(virt.MoveGuest(ctx, v.source.Netns, v.target.Netns)).To(Succeed())
	v.handler.reportTargetReady(ctx)
	streams := traffic.Start(ctx, v.listPaths()...)
	v.handler.reportMigrated(ctx, v.target.Node)
	v.source.exit(ctx)
	v.source, v.target = v.target, nil
	streams.LostNothing(ctx)
}

// migrate runs a whole migration. Packets may be lost only at the switch.
func (v *vm) migrate(ctx context.Context, node *lab.Node) {
	GinkgoHelper()
	streams := traffic.Start(ctx, v.listPaths()...)
	v.beginMigration(ctx, node)
	v.copyMemory(ctx)
	streams.LostNothing(ctx)
	v.switchOver(ctx)
	awaitField(ctx, virt.Migrations, v.migration, "status.phase", "Succeeded")
}

// requestAbort cancels a Running migration, and waits until virt-controller tells virt-handler.
func (v *vm) requestAbort(ctx context.Context) {
	GinkgoHelper()
	deleteObject(ctx, virt.Migrations, v.migration)
	awaitField(ctx, virt.Instances, v.name, "status.migrationState.abortRequested", "true")
}

// listPaths returns the paths to the guest from a pod on each node. Only the guest answers, so a
// packet that goes to the wrong launcher is lost.
func (v *vm) listPaths() []traffic.Path {
	var paths []traffic.Path
	for _, client := range clients {
		paths = append(paths, traffic.Between(client.Netns, v.guest.IPs))
	}
	return paths
}

func (v *vm) awaitReachable(ctx context.Context) {
	GinkgoHelper()
	for _, path := range v.listPaths() {
		path.Works(ctx)
	}
}
