// SPDX-License-Identifier: Apache-2.0

package config

import (
	"bytes"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/spf13/cobra"

	"github.com/allod/allod/tunnel"
)

// defaults returns the settings of a node agent that is started with its node's name alone.
func defaults() NodeAgent {
	return NodeAgent{
		Name: "a", Socket: "/run/allod/agent.sock", LockFile: "/run/allod/host.lock", StateDir: "/var/lib/allod", ConfDir: DefaultConfDir, BinDir: DefaultBinDir,
		DirectAccount: DefaultDirectAccount,
		Network:       Network{Options: tunnel.Options{ChecksumOffload: true, RandomPorts: true}, SysctlDir: "/proc/sys/net", Resync: 10 * time.Second, ProbeInterval: 10 * time.Second},
		Process:       Process{HTTPAddress: DefaultHTTPAddress, LogFormat: FormatText},
	}
}

// loadNode loads a Node as the command does. file is the text of --config.
func loadNode(t *testing.T, file string, env map[string]string, args ...string) (n NodeAgent, err error) {
	t.Helper()
	for _, s := range n.settings() {
		t.Setenv(s.envName(), env[s.envName()])
	}
	t.Setenv(EnvConfig, "")
	if file != "" {
		t.Chdir(t.TempDir())
		if err := os.WriteFile("f", []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", "f")
	}
	cmd := &cobra.Command{Use: "node", RunE: func(cmd *cobra.Command, _ []string) error { return n.Load(cmd) }, SilenceErrors: true, SilenceUsage: true}
	n.AddFlags(cmd)
	cmd.SetArgs(append([]string{}, args...)) // for nil cobra would use os.Args
	return n, cmd.ExecuteContext(t.Context())
}

func TestNodeLoad(t *testing.T) {
	type env = map[string]string
	for name, tt := range map[string]struct {
		args []string
		env  env
		file string
		want func(*NodeAgent)
	}{
		"defaults":            {env: env{"ALLOD_NODE_NAME": "a"}, want: func(*NodeAgent) {}},
		"file over default":   {file: "node-name: a\nlog-level: debug\n", want: func(n *NodeAgent) { n.LogLevel = slog.LevelDebug }},
		"env over file":       {file: "node-name: a\nlog-format: json", env: env{"ALLOD_LOG_FORMAT": "text"}, want: func(*NodeAgent) {}},
		"flag over env":       {args: []string{"--node-name=a"}, env: env{"ALLOD_NODE_NAME": "b"}, want: func(*NodeAgent) {}},
		"flag over all":       {args: []string{"--node-name=a"}, env: env{"ALLOD_NODE_NAME": "b"}, file: "node-name: c", want: func(*NodeAgent) {}},
		"good over bad":       {args: []string{"--node-name=a", "--log-level=info"}, file: "log-level: loud", want: func(*NodeAgent) {}},
		"empty env":           {file: "node-name: a\npprof: true", env: env{"ALLOD_PPROF": ""}, want: func(n *NodeAgent) { n.Pprof = true }},
		"empty flag":          {args: []string{"--node-name=a", "--kubeconfig="}, env: env{"ALLOD_KUBECONFIG": "/k"}, want: func(*NodeAgent) {}},
		"a flag says yes":     {args: []string{"--node-name=a", "--pprof"}, want: func(n *NodeAgent) { n.Pprof = true }},
		"a flag says no":      {args: []string{"--node-name=a", "--pprof=false"}, env: env{"ALLOD_PPROF": "true"}, want: func(*NodeAgent) {}},
		"text that looks odd": {file: "node-name: 0123\npod-uid: 1e3", want: func(n *NodeAgent) { n.Name, n.PodUID = "0123", "1e3" }},
		"only comments":       {file: "# node-name: b\n", env: env{"ALLOD_NODE_NAME": "a"}, want: func(*NodeAgent) {}},
		"an empty document":   {file: "---\n# node-name: b\n", env: env{"ALLOD_NODE_NAME": "a"}, want: func(*NodeAgent) {}},
		"runtime as kubelet":  {file: "node-name: a\ncri-socket: unix:///run/c.sock", want: func(n *NodeAgent) { n.CRISocket = "/run/c.sock" }},
		"brackets serve both": {args: []string{"--node-name=a", "--http-address=[10.0.0.1]:1"}, want: func(n *NodeAgent) { n.HTTPAddress = "[10.0.0.1]:1" }},
		"everything": {
			file: "node-name: n.example\npod-uid: u\nkubeconfig: /k\nsocket: /s\nlock-file: /l\nstate-dir: /d/\ncri-socket: off\ncni-conf-dir: /c\ncni-bin-dir: /b\n" +
				"mtu: 1350\nvxlan-checksum-offload: false\nnat-random-ports: false\nnetwork-resync: 1m\nprobe-interval: 0s\nsysctl-dir: /net\nready-file: /r\n" +
				"direct-kubeconfig: /e\ndirect-account: lab-node\nhttp-address: ':0'\npprof: true\nlog-level: warn\nlog-format: json\n",
			want: func(n *NodeAgent) {
				*n = NodeAgent{
					Name: "n.example", PodUID: "u", Kubeconfig: "/k", Socket: "/s", LockFile: "/l", StateDir: "/d", CRISocket: Off,
					ConfDir: "/c", BinDir: "/b", DirectKubeconfig: "/e", DirectAccount: "lab-node",
					Network: Network{Options: tunnel.Options{MTU: 1350}, ReadyFile: "/r", SysctlDir: "/net", Resync: time.Minute},
					Process: Process{HTTPAddress: ":0", Pprof: true, LogLevel: slog.LevelWarn, LogFormat: FormatJSON},
				}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			want := defaults()
			tt.want(&want)
			got, err := loadNode(t, tt.file, tt.env, tt.args...)
			if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(NodeAgent{})); diff != "" || err != nil {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
		})
	}
}

// All errors are reported together, each with the flag, variable or line that set the value.
func TestNodeLoadErrors(t *testing.T) {
	for name, tt := range map[string]struct {
		args []string
		env  map[string]string
		file string
		want []string
	}{
		"no name": {want: []string{"--node-name: not set, but required; in a DaemonSet, set it from spec.nodeName"}},
		"from everywhere": {
			args: []string{"--log-format=xml", "--pprof=maybe"},
			env:  map[string]string{"ALLOD_NODE_NAME": "Node_A", "ALLOD_SOCKET": "agent.sock"},
			file: "log-level: loud\nstate-dir: ''\n\nhttp-address: 9464\ncolour: red\npprof: true\npprof: false\npod-uid: [a]\nkubeconfig:\n",
			want: []string{
				"f:5: colour: unknown setting",
				"f:7: pprof: it is already set in line 6",
				"f:8: pod-uid: expected a single value",
				"f:9: kubeconfig: expected a single value",
				`ALLOD_NODE_NAME: "Node_A" is not a valid node name: `,
				`ALLOD_SOCKET: "agent.sock" is not an absolute path`,
				`f:2: state-dir: "" is not an absolute path`,
				`f:4: http-address: "9464" is not a valid address; use host:port`,
				`--pprof: "maybe" is invalid; use true or false`,
				`f:1: log-level: "loud" is not a log level; use debug, info, warn or error`,
				`--log-format: "xml" is not a log format; use text or json`,
			},
		},
		"a file that is none": {args: []string{"--node-name=a", "--config=/no/such"}, want: []string{"--config: open /no/such: no such file"}},
		"no YAML":             {args: []string{"--node-name=a"}, file: "a: b: c", want: []string{"f: yaml: "}},
		"a list":              {args: []string{"--node-name=a"}, file: "- a", want: []string{`f:1: the file is not a YAML map`}},
		"two documents":       {args: []string{"--node-name=a"}, file: "pprof: true\n---\npprof: false", want: []string{"f: the file has more than one YAML document"}},
		"a tag":               {args: []string{"--node-name=a"}, file: "pprof: true\nlog-level: ! debug", want: []string{`f: line 2: YAML reads "!" as a tag`}},
		"a leading zero":      {args: []string{"--node-name=a"}, file: "# MTU\r\nmtu: 01400\r\n", want: []string{"f: line 2: the number 01400 has a leading zero"}},
		"no port":             {args: []string{"--node-name=a", "--http-address=:http"}, want: []string{`--http-address: ":http" has the invalid port "http"`}},
		"no account":          {args: []string{"--node-name=a", "--direct-account=lab/a/b"}, want: []string{`--direct-account: "lab/a/b" is not a valid service account; use NAMESPACE/NAME or NAME`}},
		"the network": {
			args: []string{"--node-name=a", "--mtu=100", "--network-resync=0s"},
			want: []string{`--mtu: "100" is not a valid MTU; use a number from 576`, `--network-resync: "0s" is invalid; use a duration from 100ms`},
		},
		"one socket for two": {
			args: []string{"--node-name=a", "--socket=/x"}, file: "dranet-socket: /x",
			want: []string{"f:1: dranet-socket: the CNI plugin's socket or lock file has this path"},
		},
		"one lock for two": {
			args: []string{"--node-name=a", "--socket=/x"}, file: "lock-file: /x.lock",
			want: []string{"f:1: lock-file: the socket already uses this lock file"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := loadNode(t, tt.file, tt.env, tt.args...)
			if err == nil {
				t.Fatal("no error")
			}
			got := strings.Split(err.Error(), "\n")
			if !slices.EqualFunc(tt.want, got, func(want, got string) bool { return strings.HasPrefix(got, want) }) {
				t.Errorf("errors (-want +got):\n%s", cmp.Diff(tt.want, got))
			}
		})
	}
}

// Validate applies the same rules to a Node that was not loaded.
func TestNodeValidate(t *testing.T) {
	n := defaults()
	if err := n.Validate(); err != nil {
		t.Error(err)
	}
	n.Name, n.LogFormat = "", "xml"
	if err := n.Validate(); err == nil || !strings.Contains(err.Error(), "--node-name: ") || !strings.Contains(err.Error(), "--log-format: ") {
		t.Errorf("got %v", err)
	}
}

// The log has every setting, and the flag, variable or line that set it.
func TestNodeLogValue(t *testing.T) {
	n, err := loadNode(t, "state-dir: /d", map[string]string{"ALLOD_NODE_NAME": "a"}, "--pprof")
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	slog.New(slog.NewTextHandler(&b, nil)).Info("configuration", "config", &n)
	for _, want := range []string{
		` config.node-name="a (ALLOD_NODE_NAME)" `, ` config.state-dir="/d (f:1: state-dir)" `, ` config.pprof="true (--pprof)" `,
		" config.socket=/run/allod/agent.sock ", " config.log-level=INFO ",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
}

// FuzzParseFile: parseFile returns known settings only, whatever the file has.
func FuzzParseFile(f *testing.F) {
	for _, seed := range []string{
		"", "---\n", "pprof: true", "pprof: &a true\nsocket: *a", "? [a]\n: b", "<<: {pprof: true}", "pprof: !!binary x", "a: b\n---\n", "{pprof: 1, pprof: 2}", "\x00",
	} {
		f.Add([]byte(seed))
	}
	all := new(NodeAgent).settings()
	f.Fuzz(func(t *testing.T, raw []byte) {
		lines, _ := parseFile("f", raw, all)
		for name, l := range lines {
			if !slices.ContainsFunc(all, func(s setting) bool { return s.name == name }) || l.number < 1 {
				t.Errorf("line %d sets %q", l.number, name)
			}
		}
	})
}
