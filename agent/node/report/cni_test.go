// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/install"
)

const (
	allodConf  = `{"name":"pods","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"families":["IPv4"],"type":"allod"}},{"type":"portmap"}]}`
	calicoConf = `{"name":"k8s","plugins":[{"type":"calico","etcd_key":"secret","ipam":{"type":"calico-ipam","token":"secret"}}]}`
	allPlugins = "allod loopback portmap ptp"
)

type files map[string]string

func thickMultus(mainNetwork string) string {
	return `{"name":"multus","type":"multus-shim","clusterNetwork":"` + mainNetwork + `"}`
}

func TestCNIConfigured(t *testing.T) {
	allodOnly := files{install.Conflist: allodConf}
	containerd := func(confDir, config string, binDirs ...string) *sweep.Network {
		return &sweep.Network{ConfDir: confDir, BinDirs: binDirs, Config: []byte(config), CallsLoopback: true}
	}
	const same = "SAME" // stands for the directory into which Allod is installed
	tests := []struct {
		name                 string
		confs                files  // nil: the directory is not visible
		plugins              string // "-": the directory is not visible
		runtime              *sweep.Network
		isSecondary, hasPods bool

		status       metav1.ConditionStatus
		reason, file string
		words        []string
	}{
		{name: "healthy", confs: allodOnly, plugins: allPlugins, runtime: containerd(same, allodConf, same), status: "True", reason: "OK", file: install.Conflist},
		{
			name: "an empty plugin directory", confs: allodOnly, runtime: containerd(same, allodConf, same),
			status: "False", reason: "PluginsMissing", file: install.Conflist, words: []string{"allod, loopback, portmap, ptp."},
		},
		{name: "the plugin directory is not mounted", confs: allodOnly, plugins: "-", status: "True", reason: "OK", file: install.Conflist},
		{
			name: "containerd has a second plugin directory", confs: allodOnly, plugins: "allod", runtime: containerd(same, allodConf, same, "/usr/lib/cni"),
			status: "True", reason: "OK", file: install.Conflist,
		},
		{name: "CRI-O is ready with plugins elsewhere", confs: allodOnly, plugins: "allod", runtime: &sweep.Network{}, status: "True", reason: "OK", file: install.Conflist},
		{
			name: "CRI-O reads another directory", confs: allodOnly, plugins: allPlugins, runtime: &sweep.Network{NotReady: "no CNI configuration file in /other/"},
			status: "False", reason: "NotLoaded", file: install.Conflist, words: []string{"/other/"},
		},
		{name: "no configuration", confs: files{}, status: "False", reason: "NoConfiguration"},
		{
			name: "no pool is made for the pod network", confs: files{"allod.d/installed.json": `{"files":["allod"],"pending":"{}"}`},
			status: "False", reason: "NoConfiguration", words: []string{"podNetwork: true"},
		},
		{
			name:   "no such pool beside another plugin",
			confs:  files{"10-calico.conflist": calicoConf, "allod.d/installed.json": `{"files":["allod"],"beside":["10-calico.conflist"],"pending":"{}"}`},
			status: "True", reason: "OtherPodNetwork", file: "10-calico.conflist",
		},
		{name: "the configuration directory is not mounted", status: "Unknown", reason: "NotVisible"},
		{
			name: "containerd refuses the directory", confs: allodOnly, runtime: &sweep.Network{ConfDir: same, LoadError: "invalid 00-bad.conf"},
			status: "False", reason: "NotLoaded", words: []string{"00-bad.conf"},
		},
		{
			name: "the directories of k3s", confs: allodOnly, plugins: allPlugins, runtime: containerd("/k3s/net.d", "", "/k3s/bin"),
			status: "False", reason: "OtherDirectory", words: []string{"cniConfDir=/k3s/net.d", "cniBinDir=/k3s/bin"},
		},
		{
			name: "only the plugin directory differs", confs: allodOnly, plugins: allPlugins, runtime: containerd(same, allodConf, "/k3s/bin"),
			status: "Unknown", reason: "OtherPluginDirectory", file: install.Conflist, words: []string{"/k3s/bin"},
		},
		{
			name: "the runtime's directories are links", confs: allodOnly, plugins: allPlugins, runtime: containerd("/link/net.d", allodConf, "/link/bin"), hasPods: true,
			status: "True", reason: "OK", file: install.Conflist,
		},
		{
			name: "another plugin sorts first", confs: files{"05-calico.conflist": calicoConf, install.Conflist: allodConf},
			status: "False", reason: "OtherPluginPreferred", file: "05-calico.conflist", words: []string{"05-calico.conflist", "is enough", "ALLOD_REPLACE", "ConfigMap allod", "agent.settings"},
		},
		{
			name:   "the installation was held back",
			confs:  files{"10-calico.conflist": calicoConf, "allod.d/installed.json": `{"files":["allod"],"beside":["10-calico.conflist"]}`},
			status: "False", reason: "OtherPluginPreferred", file: "10-calico.conflist", words: []string{"agent pod"},
		},
		{
			name: "before a migration", confs: files{"10-flannel.conflist": `{"name":"cbr0","plugins":[{"type":"flannel"}]}`}, isSecondary: true,
			status: "True", reason: "OtherPodNetwork", file: "10-flannel.conflist",
		},
		{
			name:   "installed with --conflist none, behind Multus",
			confs:  files{"00-multus.conf": thickMultus("/host/10-calico.conflist"), "10-calico.conflist": calicoConf, "allod.d/installed.json": `{"files":["allod"]}`},
			status: "True", reason: "OtherPodNetwork", file: "10-calico.conflist",
		},
		{
			name: "thick Multus calls Allod", confs: files{"00-multus.conf": thickMultus("/host/10-allod.conflist"), install.Conflist: allodConf},
			plugins: allPlugins, runtime: containerd(same, thickMultus("x"), same), status: "True", reason: "OK", file: install.Conflist,
		},
		{
			name: "thin Multus calls Allod", confs: files{"00-multus.conf": `{"name":"m","type":"multus","delegates":[` + allodConf + `]}`, install.Conflist: allodConf},
			plugins: allPlugins, status: "True", reason: "OK", file: "00-multus.conf",
		},
		{
			name: "thin Multus has an old copy", confs: files{"00-multus.conf": `{"name":"m","type":"multus","delegates":[` + calicoConf + `]}`, install.Conflist: allodConf},
			status: "False", reason: "MultusOutdated", file: "00-multus.conf",
		},
		{
			name: "Multus calls a NetworkAttachmentDefinition", confs: files{"00-multus.conf": thickMultus("main"), install.Conflist: allodConf},
			status: "Unknown", reason: "MultusNetworkUnknown", file: "00-multus.conf",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			host := install.Dirs{ConfDir: filepath.Join(root, "net.d"), BinDir: filepath.Join(root, "bin")}
			if tt.confs != nil {
				writeFiles(t, host.ConfDir, tt.confs)
			}
			if tt.plugins != "-" {
				writeFiles(t, host.BinDir, nil)
				for name := range strings.FieldsSeq(tt.plugins) {
					writeFiles(t, host.BinDir, files{name: ""})
				}
			}
			sources := CNI{Host: host, IsSecondary: tt.isSecondary, HasRunningPods: func() bool { return tt.hasPods }}
			if answer := tt.runtime; answer != nil {
				answer.ConfDir = strings.ReplaceAll(answer.ConfDir, same, host.ConfDir)
				for i, dir := range answer.BinDirs {
					answer.BinDirs[i] = strings.ReplaceAll(dir, same, host.BinDir)
				}
				sources.AskRuntime = func(context.Context) (sweep.Network, error) { return *answer, nil }
			}
			report, c := (&Reporter{agent: Agent{CNI: sources}}).readCNIFacts(t.Context()).judge()
			file := strings.TrimPrefix(report.File, host.ConfDir+"/")
			if c.Status != tt.status || c.Reason != tt.reason || file != tt.file {
				t.Errorf("%s %s for the file %q, want %s %s for %q: %s", c.Status, c.Reason, file, tt.status, tt.reason, tt.file, c.Message)
			}
			for _, word := range tt.words {
				if !strings.Contains(c.Message, word) {
					t.Errorf("the message lacks %q: %s", word, c.Message)
				}
			}
			if strings.Contains(report.Config, "secret") || (c.Reason == reasonOK && report.Config != allodConf) {
				t.Errorf("published configuration: %s", report.Config)
			}
		})
	}
}

func TestOnlyForeignPluginsNeedADownload(t *testing.T) {
	if got := adviseMissingPlugins([]string{"allod", "ptp"}); !strings.Contains(got, "reinstall allod, ptp") || strings.Contains(got, "https:") {
		t.Error(got)
	}
	if got := adviseMissingPlugins([]string{"bridge", "loopback"}); !strings.Contains(got, "reinstall loopback.") || !strings.Contains(got, "bridge from https:") {
		t.Error(got)
	}
}

func writeFiles(t *testing.T, dir string, all files) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, "allod.d"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range all {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
