// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"testing"

	"github.com/allod/allod/agent/ctl/store/clustertest"
)

const (
	staticOnEth0    = "ipam.allod.io/ipAddrs: 10.64.99.2"
	enableAdvice    = "persistence Enabled"
	lanOfTheVM      = `networks: [{name: lan, multus: {networkName: lan}}], domain: {devices: {interfaces: [{name: lan, macAddress: "` + testMAC + `"}]}}`
	otherPodNetwork = `{"name": "cilium", "plugins": [{"type": "cilium-cni"}]}`
)

func (s lanStage) disablePersistence() {
	s.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMConfiguration, metadata: {name: default}, spec: {kubeVirtVMAddressPersistence: Disabled}`)
}

func (s lanStage) putTemplate(annotations, spec string) {
	s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: db, uid: vm-db},
		spec: {template: {metadata: {annotations: {` + annotations + `}}, spec: {` + spec + `}}}`)
}

func expectSurvival(t *testing.T, s lanStage, restart, migration survival, phrases ...string) {
	t.Helper()
	advice := "!" + enableAdvice
	if restart == survivesNot || migration == survivesNot {
		advice = enableAdvice
	}
	expectWords(t, s, "vm/db", append(phrases, "survive a restart: "+string(restart), "survive a migration: "+string(migration), advice)...)
}

func TestRunningVMWithoutPersistence(t *testing.T) {
	for name, tt := range map[string]struct {
		ofLauncher, ofTemplate string
		restart, migration     survival
	}{
		"an automatic IP":            {"", "", survivesNot, survivesNot},
		"a static IP":                {"10.64.99.2", staticOnEth0, survives, survives},
		"the template has lost it":   {"10.64.99.2", "", survivesNot, survives},
		"the template names another": {"10.64.99.2", "ipam.allod.io/ipAddrs: 10.64.99.3", survivesNot, survives},
		"only the template names it": {"", staticOnEth0, survives, survivesNot},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.disablePersistence()
			launcher := s.PutVM()
			if tt.ofLauncher != "" {
				launcher.Annotations = map[string]string{"ipam.allod.io/ipAddrs": tt.ofLauncher}
			}
			s.Put(launcher)
			s.putTemplate(tt.ofTemplate, "")
			expectSurvival(t, s, tt.restart, tt.migration)
		})
	}
}

func TestStoppedVMWithoutPersistence(t *testing.T) {
	for name, tt := range map[string]struct {
		annotations, spec, reserved, podNetwork, refused string
		want                                             survival
	}{
		"an automatic IP":                   {want: survivesNot},
		"a static IP":                       {annotations: staticOnEth0, want: survives},
		"a static IP beside an automatic":   {annotations: staticOnEth0, spec: lanOfTheVM, want: survivesNot},
		"a static and a reserved IP":        {annotations: staticOnEth0, spec: lanOfTheVM, reserved: "10.1.0.21", want: survives},
		"a reserved IP beside an automatic": {spec: lanOfTheVM, reserved: "10.1.0.21", want: survivesNot},
		"only a reserved IP":                {spec: lanOfTheVM, reserved: "10.1.0.21", podNetwork: otherPodNetwork, want: survives},
		"the pod network is unknown":        {spec: lanOfTheVM, reserved: "10.1.0.21", podNetwork: "{}", want: survivalUnknown},
		"the LAN cannot be read":            {spec: lanOfTheVM, podNetwork: otherPodNetwork, refused: "networkattachmentdefinitions", want: survivalUnknown},
		"the namespace cannot be read":      {annotations: staticOnEth0, refused: "namespaces", want: survivalUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			server, nodes := clustertest.NewHealthyCluster(t, 1)
			if tt.podNetwork != "" {
				nodes[0].Report.Status.CNI.Config = tt.podNetwork
			}
			s := lanStage{server}
			s.PutNodes(nodes)
			s.putLANPool(false)
			s.PutNetwork("lan", "bridge", "lan")
			s.disablePersistence()
			s.reserve(tt.reserved)
			s.putTemplate(tt.annotations, tt.spec)
			s.Refuse(tt.refused)
			expectSurvival(t, s, tt.want, tt.want)
		})
	}
}

func TestOldLauncherWithoutPersistence(t *testing.T) {
	const blocks = "of an earlier run is still running"
	for annotations, want := range map[string]string{staticOnEth0: blocks, "": "!" + blocks} {
		s := newLANStage(t)
		s.disablePersistence()
		s.PutVM()
		s.putTemplate(annotations, "")
		s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: db, uid: next,
			ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: db, uid: vm-db, controller: true}]}`)
		expectWords(t, s, "vm/db", want)
	}
}

func TestIPAMClaimKeepsItsIPWithoutPersistence(t *testing.T) {
	s := newLANStage(t)
	s.disablePersistence()
	s.putTemplate("", "")
	s.PutBlock("v4", "10.64.99.0/28", "2 allocated net.c 5 type=vm vm=db vmuid=vm-db pod=shop/ net=net if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/db.net")
	expectWords(t, s, "vm/db", "survive a migration: yes", "!"+enableAdvice)
}
