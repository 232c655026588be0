// SPDX-License-Identifier: Apache-2.0

package arch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// layer has the permitted imports of the packages that match pkg, besides the standard library.
// own are packages of this module, libs are others; "/..." at the end includes all packages
// below. Imports point down this list only.
type layer struct {
	pkg  string
	own  []string
	libs []string
}

// anyLib permits any library, client-go included.
var anyLib = []string{"..."}

// layers has the direction of imports of docs/design. The first match counts. A package without
// a match is an error: decide on its place.
var layers = []layer{
	{pkg: "internal/labels"},
	{pkg: "internal/plaintext"},
	{pkg: "internal/problem", own: []string{"internal/plaintext"}},
	{pkg: "internal/multus"},
	{pkg: "ipam/pool", own: []string{"internal/labels"}, libs: []string{"go4.org/netipx"}},
	{pkg: "internal/loop"},
	{pkg: "ipam/block", own: []string{"internal/plaintext"}, libs: []string{"go4.org/netipx"}},
	{pkg: "internal/guest"},
	{pkg: "internal/kubewatch", own: []string{"internal/loop"}, libs: []string{"k8s.io/apimachinery/...", "k8s.io/client-go/tools/cache", "k8s.io/utils/clock"}},
	{pkg: "internal/rules/kept", own: []string{"internal/guest", "ipam/block"}},
	{pkg: "internal/kubeobjects", own: []string{"internal/multus"}, libs: []string{"k8s.io/api/core/v1", "k8s.io/apimachinery/pkg/util/validation"}},
	{pkg: "internal/hostpaths", own: []string{"internal/plaintext"}},
	{pkg: "internal/rules/activation", own: []string{"ipam/block", "ipam/pool"}},
	{pkg: "internal/rules/fullness", own: []string{"internal/rules/subnets", "ipam/pool"}, libs: []string{"go4.org/netipx"}},
	{pkg: "internal/rules/subnets", own: []string{"ipam/block", "ipam/pool"}},
	{pkg: "internal/rules/permit", own: []string{"internal/problem", "ipam/pool"}},
	{pkg: "internal/rules/choice", own: []string{"internal/rules/permit", "ipam/pool"}},
	{pkg: "ipam/datastore", own: []string{"ipam/block", "ipam/pool"}},
	{pkg: "internal/storewatch", own: []string{"internal/loop", "ipam/datastore"}},
	{pkg: "ipam/datastore/internal/record", own: append([]string{"internal/rules/activation", "internal/labels"}, domain...)},
	{pkg: "ipam/datastore/v1alpha1", own: append([]string{"ipam/datastore/internal/record", "internal/labels"}, domain...), libs: []string{"k8s.io/apimachinery/..."}},
	{pkg: "internal/manifest", own: []string{"internal/plaintext", "ipam/datastore/v1alpha1", "ipam/pool"}, libs: []string{"go.yaml.in/yaml/v3", "golang.org/x/text/...", "k8s.io/apimachinery/...", "sigs.k8s.io/json", "sigs.k8s.io/yaml"}},
	{pkg: "ipam/datastore/kv", own: append([]string{"internal/rules/activation", "ipam/datastore/internal/record"}, domain...), libs: []string{"k8s.io/utils/clock"}},
	{pkg: "ipam/datastore/kubestore", own: append([]string{"internal/kubewatch", "ipam/datastore/v1alpha1"}, domain...), libs: []string{"k8s.io/apimachinery/...", "k8s.io/client-go/...", "k8s.io/utils/clock"}},
	{pkg: "ipam/datastore/memstore", own: append([]string{"ipam/datastore/kv"}, domain...), libs: []string{"k8s.io/utils/clock"}},
	{pkg: "internal/filelock", libs: []string{"golang.org/x/sys/unix"}},
	{pkg: "ipam/datastore/boltstore", own: append([]string{"internal/filelock", "ipam/datastore/kv"}, domain...), libs: []string{"go.etcd.io/bbolt", "go.etcd.io/bbolt/errors", "github.com/google/renameio/v2", "golang.org/x/sys/unix", "k8s.io/utils/clock"}},
	{pkg: "internal/storecache", own: append([]string{"internal/storewatch", "internal/loop"}, domain...), libs: []string{"golang.org/x/sync/errgroup", "golang.org/x/sync/semaphore"}},
	{pkg: "internal/fixtures/storetest", own: domain, libs: []string{"github.com/google/go-cmp/...", "pgregory.net/rapid"}},
	{pkg: "ipam/internal/failure", own: []string{"internal/problem", "ipam/pool"}},
	{pkg: "ipam/internal/commit", own: slices.Concat(core[:1], domain)},
	{pkg: "ipam/internal/records", own: slices.Concat(core[:2], domain), libs: []string{"k8s.io/utils/clock"}},
	{pkg: "ipam/internal/home", own: slices.Concat(core[:3], domain, []string{"internal/problem", "internal/rules/subnets"})},
	{pkg: "ipam/internal/take", own: slices.Concat(core[:4], domain, []string{"internal/problem", "ipam/block"})},
	{pkg: "ipam/internal/search", own: slices.Concat(core[:5], domain, []string{"internal/rules/choice", "internal/rules/fullness", "internal/rules/permit", "internal/problem", "internal/rules/subnets", "internal/plaintext"})},
	{pkg: "ipam/internal/booking", own: slices.Concat(core[:5], domain)},
	{pkg: "ipam/internal/pooladmin", own: slices.Concat(core[:4], domain, []string{"internal/problem", "internal/rules/activation", "ipam/internal/booking"}), libs: []string{"go4.org/netipx"}},
	{pkg: "ipam", own: slices.Concat(core, domain, []string{"internal/problem", "internal/rules/choice", "internal/rules/kept", "internal/rules/permit"}), libs: []string{"golang.org/x/sync/errgroup", "k8s.io/utils/clock"}},
	{pkg: "internal/rules/usage", own: []string{"ipam/block", "ipam"}},
	{pkg: "internal/rules/withheld", own: []string{"internal/rules/usage", "ipam/block", "ipam/pool"}},
	{pkg: "vmipam", own: append([]string{"internal/problem", "internal/guest", "internal/rules/choice", "internal/rules/kept", "internal/rules/permit", "ipam", "internal/multus"}, domain...), libs: []string{"golang.org/x/sync/semaphore"}},

	{pkg: "gc/owner", own: []string{"internal/problem", "ipam/block", "ipam"}},
	{pkg: "gc", own: append([]string{"internal/rules/subnets", "internal/rules/usage", "internal/storewatch", "internal/rules/withheld", "gc/owner", "internal/rules/activation", "internal/rules/fullness", "ipam", "internal/loop", "vmipam"}, domain...), libs: []string{"go4.org/netipx", "golang.org/x/sync/errgroup", "golang.org/x/time/rate", "k8s.io/utils/clock"}},
	{pkg: "internal/snapshot", own: append([]string{"internal/problem", "internal/rules/usage", "ipam", "internal/plaintext", "ipam/datastore/v1alpha1", "ipam/datastore/kv", "ipam/datastore/memstore"}, domain...), libs: []string{"k8s.io/apimachinery/...", "k8s.io/utils/clock"}},
	{pkg: "internal/fixtures/snapshottest", own: append([]string{"gc", "internal/ownerlookup", "gc/owner", "internal/snapshot", "ipam/datastore/v1alpha1", "vmipam"}, domain...)},
	{pkg: "gc/audit", own: append([]string{"internal/problem", "internal/rules/activation", "internal/rules/permit", "internal/rules/usage", "internal/rules/withheld", "ipam", "internal/plaintext", "gc", "gc/owner", "internal/ownerlookup", "internal/snapshot", "ipam/datastore/v1alpha1", "tunnel", "vmipam"}, domain...)},
	{pkg: "internal/ownerlookup", own: append([]string{"internal/guest", "internal/rules/kept", "internal/kubeobjects", "gc", "gc/owner", "internal/kubewatch", "ipam/datastore/v1alpha1", "ipam", "internal/multus", "internal/loop", "tunnel"}, domain...), libs: []string{"k8s.io/api/...", "k8s.io/apimachinery/...", "k8s.io/client-go/...", "k8s.io/utils/..."}},

	{pkg: "cni/agentapi"},
	{pkg: "cni/internal/rtnl", libs: []string{"github.com/mdlayher/netlink", "golang.org/x/sys/unix"}},
	{pkg: "cni/linkaddr", own: []string{"cni/internal/rtnl"}, libs: []string{"github.com/mdlayher/netlink", "go4.org/netipx", "golang.org/x/sys/unix"}},
	{pkg: "cni/internal/probe", own: []string{"cni/internal/rtnl"}, libs: []string{"github.com/mdlayher/netlink", "golang.org/x/sys/unix"}},
	{pkg: "cni/plugin", own: []string{"internal/problem", "cni/agentapi", "cni/internal/probe", "cni/linkaddr", "internal/hostpaths", "internal/plaintext", "internal/filelock"}, libs: []string{"github.com/containernetworking/cni/...", "go4.org/netipx"}},
	{pkg: "cni/delqueue", own: []string{"cni/agentapi", "ipam", "internal/loop", "ipam/datastore", "internal/filelock"}, libs: []string{"github.com/google/renameio/v2", "golang.org/x/sys/unix"}},
	{pkg: "cni/journal", own: []string{"internal/problem", "cni/agentapi", "ipam", "ipam/block", "internal/plaintext"}},
	{pkg: "cni/containers", own: []string{"cni/internal/rtnl"}, libs: []string{"github.com/mdlayher/netlink", "golang.org/x/sys/unix"}},
	{pkg: "cni/serve", own: append([]string{"cni/agentapi", "cni/delqueue", "cni/journal", "cni/linkaddr", "cni/plugin", "internal/filelock", "internal/problem", "internal/rules/choice", "ipam"}, domain...)},
	{pkg: "cni/direct", own: append([]string{"internal/hostpaths", "internal/rules/usage", "cni/agentapi", "cni/containers", "cni/delqueue", "cni/journal", "cni/plugin", "cni/serve", "ipam", "ipam/datastore/boltstore", "ipam/datastore/kv", "internal/plaintext"}, domain...)},
	{pkg: "cni/allod", own: []string{"cni/agentapi", "cni/direct", "cni/plugin", "cni/serve"}, libs: []string{"github.com/containernetworking/cni/...", "golang.org/x/sys/unix"}},

	{pkg: "tunnel", own: append([]string{"ipam/datastore/v1alpha1"}, domain...), libs: []string{"go4.org/netipx", "k8s.io/apimachinery/..."}},
	{pkg: "internal/fixtures/tunneltest", own: append([]string{"tunnel"}, domain...)},
	{pkg: "tunnel/kernel", own: []string{"internal/plaintext", "ipam/pool", "tunnel"}, libs: []string{"github.com/google/nftables/...", "github.com/mdlayher/netlink", "github.com/vishvananda/netlink/...", "go4.org/netipx", "golang.org/x/sys/unix", "golang.zx2c4.com/wireguard/wgctrl/..."}},

	{pkg: "install", own: []string{"internal/hostpaths", "internal/plaintext"}, libs: []string{"github.com/google/renameio/v2"}},
	{pkg: "agent/collector/loadbalancer/plan", own: append([]string{"internal/problem", "agent/kube/annotation", "internal/rules/permit", "ipam"}, domain...), libs: []string{"go4.org/netipx"}},
	{pkg: "agent/...", own: []string{"agent/...", "cni/agentapi", "cni/direct", "cni/containers", "cni/delqueue", "cni/journal", "cni/linkaddr", "cni/plugin", "cni/serve", "gc/...", "install", "internal/...", "ipam/...", "tunnel/...", "vmipam"}, libs: anyLib},
	{pkg: "test/kube/facts", own: []string{"test/...", "agent/kube/..."}, libs: anyLib}, // they test that package
	{pkg: "test/kube/ctl", own: []string{"test/...", "agent/kube", "cni/...", "gc/...", "ipam/...", "tunnel/...", "vmipam"}, libs: anyLib},
	{pkg: "test/kube/store", own: []string{"test/...", "agent/kube", "ipam/...", "tunnel"}, libs: anyLib},
	{pkg: "test/kube/kubelet", own: []string{"test/...", "ipam/...", "agent/node/sweep"}, libs: anyLib},
	{pkg: "test/netns/kernel", own: []string{"test/...", "ipam/...", "tunnel/...", "agent/node/hostcheck"}, libs: anyLib},
	{pkg: "test/cri", own: []string{"test/...", "ipam/...", "agent/node/sweep"}, libs: anyLib},
	{pkg: "test/...", own: []string{"test/...", "internal/fixtures/...", "cni/...", "gc/...", "ipam/...", "tunnel/...", "vmipam"}, libs: anyLib},
}

var domain = []string{"ipam/datastore", "ipam/block", "ipam/pool"}

// core has the packages behind the API of package ipam, the lowest first.
var core = []string{
	"ipam/internal/failure", "ipam/internal/commit", "ipam/internal/records", "ipam/internal/home", "ipam/internal/take",
	"ipam/internal/search", "ipam/internal/booking", "ipam/internal/pooladmin",
}

// testOwn are the additional permitted imports of tests below cni and ipam.
var testOwn = []string{"internal/...", "ipam/...", "cni/...", "gc/...", "tunnel/...", "vmipam", "agent/node/socket", "test/fixture", "test/reference"}

// soleImporter has the packages that only one other package may import. The commands for a cluster must not
// come to depend on the parts that need a Linux host.
var soleImporter = map[string]string{"agent/ctl/host": "agent/allod-agent"}

// agentParts are the directories of agent, the lowest first. A package imports only from its own part and from lower ones.
var agentParts = []string{
	"config", "monitoring", "kube", "addresses", "health", "node", "collector", "installation", "migrations", "ctl", "kubectl-allod", "allod-agent",
}

// rankOfPart returns the index in agentParts of a package's part, or -1.
func rankOfPart(pkg string) int {
	return slices.IndexFunc(agentParts, func(part string) bool { return matches("agent/"+part+"/...", pkg) })
}

// daemons, commands and migrations do their own work. Others must not import them for a helper.
var (
	daemons    = []string{"agent/collector", "agent/node", "agent/node/dranet", "agent/node/hostcheck", "agent/node/network", "agent/node/networkpolicy", "agent/node/recovery", "agent/node/report", "agent/node/vms"}
	commands   = []string{"agent/ctl/...", "agent/installation/uninstallcluster"}
	migrations = []string{"agent/migrations/..."}
	// migrating are the commands that carry migrations out.
	migrating = []string{"agent/ctl", "agent/ctl/host", "agent/ctl/migrate"}
)

// mayImportPart reports whether a package may import another, as far as the parts of agent decide that.
func mayImportPart(importer, imported string) bool {
	switch {
	case importer == "agent/allod-agent", importer == "agent/kubectl-allod", matches("test/...", importer):
		return true
	case matches("agent/...", importer) && (rankOfPart(importer) < 0 || rankOfPart(imported) > rankOfPart(importer)):
		return false
	case matchesAny(daemons, imported):
		return matchesAny(daemons, importer) || importer == "agent/installation"
	case matchesAny(commands, imported):
		return matchesAny(commands, importer)
	case matchesAny(migrations, imported):
		return matchesAny(migrations, importer) || matchesAny(migrating, importer)
	}
	return true
}

// notInBinary has the packages that must not be in a binary.
var notInBinary = map[string][]string{
	"cni/allod":           {"k8s.io/client-go/...", "k8s.io/apimachinery/...", "k8s.io/klog/...", "testing", "net/http", "crypto/tls"},
	"agent/kubectl-allod": {"testing", module + "/agent/node", module + "/agent/ctl/host", module + "/agent/collector", module + "/agent/installation"},
	"agent/allod-agent":   {"testing", "pgregory.net/rapid/...", "github.com/google/go-cmp/..."},
}

// listed has the fields of `go list -json` that the rules use.
type listed struct {
	ImportPath   string
	Standard     bool
	Imports      []string
	TestImports  []string
	XTestImports []string
	Module       *struct{ Path string }
}

// goList runs go list with the settings of the binaries: for linux, without cgo. It includes the opt-in tests.
func goList(t *testing.T, args ...string) []listed {
	t.Helper()
	sources(t) // Go repeats a cached result unless a file has changed that the test itself has opened.
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-race=false", "-tags=integration", "-json=ImportPath,Standard,Imports,TestImports,XTestImports,Module"}, args...)...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list %q: %v\n%s", args, err, stderr.String())
	}
	var all []listed
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var l listed
		err := d.Decode(&l)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, l)
	}
}

// matches reports whether pattern covers the path p.
func matches(pattern, p string) bool {
	prefix, below := strings.CutSuffix(pattern, "...")
	if !below {
		return pattern == p
	}
	return strings.HasPrefix(p+"/", prefix)
}

func matchesAny(patterns []string, p string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, p) })
}

func own(importPath string) (string, bool) { return strings.CutPrefix(importPath, module+"/") }

func standard(importPath string) bool {
	first, _, _ := strings.Cut(importPath, "/")
	return !strings.Contains(first, ".")
}

// judgeImports returns the imports of a package that its layer does not permit.
func judgeImports(p listed) []string {
	name, _ := own(p.ImportPath)
	i := slices.IndexFunc(layers, func(l layer) bool { return matches(l.pkg, name) })
	if i < 0 {
		return []string{name + " has no layer: add it to layers in test/arch"}
	}
	l := layers[i]
	var found []string
	for _, imp := range p.Imports {
		ok := standard(imp) || matchesAny(l.libs, imp)
		if o, isOwn := own(imp); isOwn {
			importer, isRestricted := soleImporter[o]
			ok = matchesAny(l.own, o) && (!isRestricted || importer == name) && mayImportPart(name, o)
		}
		if !ok {
			found = append(found, fmt.Sprintf("%s must not import %s", name, imp))
		}
	}
	for _, imp := range slices.Concat(p.TestImports, p.XTestImports) {
		if o, isOwn := own(imp); isOwn && !matchesAny(l.own, o) && !matchesAny(testOwn, o) {
			found = append(found, fmt.Sprintf("tests of %s must not import %s", name, imp))
		}
	}
	return found
}

func TestImports(t *testing.T) {
	all := goList(t, "./...")
	if len(all) < 10 {
		t.Fatalf("go list finds %d packages only", len(all))
	}
	for _, p := range all {
		for _, found := range judgeImports(p) {
			t.Error(found)
		}
	}
}

func TestImportsCanFail(t *testing.T) {
	const lib = "k8s.io/client-go/kubernetes"
	tests := []struct {
		name, pkg, imports string
		test               bool
		bad                bool
	}{
		{name: "block imports netipx", pkg: "ipam/block", imports: "go4.org/netipx"},
		{name: "block imports the store", pkg: "ipam/block", imports: module + "/ipam/datastore", bad: true},
		{name: "block imports apimachinery", pkg: "ipam/block", imports: "k8s.io/apimachinery/pkg/labels", bad: true},
		{name: "pool imports apimachinery's labels", pkg: "ipam/pool", imports: "k8s.io/apimachinery/pkg/labels", bad: true},
		{name: "the library imports a store", pkg: "ipam", imports: module + "/ipam/datastore/boltstore", bad: true},
		{name: "the library's tests import a store", pkg: "ipam", imports: module + "/ipam/datastore/memstore", test: true},
		{name: "the library's tests import the agent", pkg: "ipam", imports: module + "/agent/node", test: true, bad: true},
		{name: "the library imports client-go", pkg: "ipam", imports: lib, bad: true},
		{name: "a store imports the library", pkg: "ipam/datastore/kv", imports: module + "/ipam", bad: true},
		{name: "one store imports another", pkg: "ipam/datastore/memstore", imports: module + "/ipam/datastore/boltstore", bad: true},
		{name: "the plugin imports the library", pkg: "cni/plugin", imports: module + "/ipam", bad: true},
		{name: "the plugin's main imports the agent", pkg: "cni/allod", imports: module + "/agent/config", bad: true},
		{name: "direct mode imports the API server's store", pkg: "cni/direct", imports: module + "/ipam/datastore/kubestore", bad: true},
		{name: "direct mode imports the agent", pkg: "cni/direct", imports: module + "/agent/node", bad: true},
		{name: "the API imports a library", pkg: "cni/agentapi", imports: "github.com/containernetworking/cni/pkg/types", bad: true},
		{name: "the agent imports client-go", pkg: "agent/kube", imports: lib},
		{name: "the agent imports tests", pkg: "agent/node", imports: module + "/test/fixture", bad: true},
		{name: "allod-agent imports the host's parts", pkg: "agent/allod-agent", imports: module + "/agent/ctl/host"},
		{name: "a command imports the host's parts", pkg: "agent/ctl/check", imports: module + "/agent/ctl/host", bad: true},
		{name: "a command imports a daemon", pkg: "agent/ctl/explain", imports: module + "/agent/node", bad: true},
		{name: "a daemon imports a command", pkg: "agent/node", imports: module + "/agent/ctl/cli", bad: true},
		{name: "a shared package imports a migration", pkg: "agent/installation/preflight", imports: module + "/agent/migrations", bad: true},
		{name: "a check imports access to Kubernetes", pkg: "agent/health/webhooks", imports: module + "/agent/kube/apiclient"},
		{name: "access to Kubernetes imports a check", pkg: "agent/kube", imports: module + "/agent/health/nodecheck", bad: true},
		{name: "the node agent imports from the collector", pkg: "agent/node", imports: module + "/agent/collector", bad: true},
		{name: "a part nobody placed", pkg: "agent/helpers", imports: module + "/ipam", bad: true},
		{name: "the command migrate imports one", pkg: "agent/ctl/migrate", imports: module + "/agent/migrations"},
		{name: "the demonstration imports the agent", pkg: "test/demo", imports: module + "/agent/ctl", bad: true},
		{name: "the collector imports client-go", pkg: "gc", imports: lib, bad: true},
		{name: "a package nobody placed", pkg: "elsewhere", imports: "fmt", bad: true},
		{name: "agents is not agent", pkg: "agents", imports: "fmt", bad: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := listed{ImportPath: module + "/" + tt.pkg, Imports: []string{tt.imports}}
			if tt.test {
				p.Imports, p.TestImports = nil, p.Imports
			}
			if found := judgeImports(p); (len(found) > 0) != tt.bad {
				t.Errorf("found %q, want something: %t", found, tt.bad)
			}
		})
	}
}

// judgeBinary returns the packages in a binary that must not be there.
func judgeBinary(main string, deps []listed) []string {
	var found []string
	for _, d := range deps {
		if matchesAny(notInBinary[main], d.ImportPath) {
			found = append(found, fmt.Sprintf("./%s is linked from %s", main, d.ImportPath))
		}
	}
	return found
}

func TestBinaries(t *testing.T) {
	for main := range notInBinary {
		for _, found := range judgeBinary(main, goList(t, "-deps", "./"+main)) {
			t.Error(found)
		}
	}
	bad := []listed{{ImportPath: "k8s.io/client-go/rest"}, {ImportPath: "k8s.io/klog/v2"}, {ImportPath: "testing"}, {ImportPath: "testing/iotest"}, {ImportPath: "fmt"}, {ImportPath: "net/http"}}
	if found := judgeBinary("cni/allod", bad); len(found) != 4 {
		t.Errorf("the rule finds %q in %v, want 4", found, bad)
	}
}
