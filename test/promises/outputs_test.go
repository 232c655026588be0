// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/promises/recorded"
)

// verbs are calls of allod-agent on the stored data. STORE stands for the directory with a copy of the
// data.
var verbs = []string{
	"version",
	"show -o json",
	"show --blocks -o json",
	"show --addresses -o json",
	"show --borrowed -o json",
	"show --configuration -o json",
	"show --reservations -o json",
	"show --ip 10.64.7.7 -o json",
	"show --ip 10.64.9.9 -o json",
	"who-has 10.64.7.7 10.64.9.9 -o json",
	"explain pod shop/web-0 -o json",
	"explain pod shop/nobody -o json",
	"explain vm shop/migrates -o json",
	"explain service shop/web -o json",
	"explain pod shop/trainer -o json",
	"explain pool lan -o json",
	"explain node node-a -o json",
	"who-has 10.68.0.100 10.73.0.8 -o json",
	"map -o json",
	"apply -f STORE/pool.yaml",
	"apply -f STORE/pool.yaml --dry-run",
	"configure --max-blocks-per-host 5",
	"split ippool/pods-v4 --into 2 --dry-run",
	"migrate rename-node node-a node-z --dry-run",
	"release 10.64.7.7 --force",
	"release 10.73.0.8 --force",
	"release 10.73.0.8 --force --address-space blue",
	"delete ippool/closed",
	"delete ippool/nobody",
	"show --datastore-path STORE/nothing.db",
	"show --nonsense",
	"nonsense",
	"",
}

// plugged are calls of the plugin. conf and ipam are added to the network configuration. BIN stands
// for the directory of the binaries.
var plugged = []struct{ name, verb, container, args, main, conf, ipam string }{
	{name: "VERSION", verb: "VERSION"},
	{name: "STATUS", verb: "STATUS"},
	{name: "STATUS without a pool", verb: "STATUS", ipam: `"ipv4Pools": ["closed"],`},
	{
		name: "ADD with every key and argument", verb: "ADD",
		args: "K8S_POD_NAMESPACE=shop;K8S_POD_NAME=new;K8S_POD_UID=u-1;K8S_POD_INFRA_CONTAINER_ID=new1;IgnoreUnknown=0",
		conf: `"runtimeConfig": {"ips": ["10.64.8.8/16", "fd00:64::3ef8"]},`,
		ipam: `"families": ["IPv4", "IPv6"], "ipv4Pools": ["pods-v4"], "ipv6Pools": ["fd00:64::/112"], "mask": "pool",
			"routes": [{"dst": "10.0.0.0/8", "gw": "10.64.0.1"}], "dns": {"nameservers": ["10.0.0.1"], "domain": "a", "search": ["b"], "options": ["ndots:1"]}, "agentBinary": "BIN/allod-agent",`,
	},
	{name: "ADD with the mask of the block", verb: "ADD", args: "IgnoreUnknown=1;Unknown=1;IP=fd00:64::3ef9", ipam: `"mask": "block", "routes": [],`},
	{name: "ADD with the mask of a host", verb: "ADD", args: "IP=10.64.8.9", main: "macvlan", ipam: `"mask": "host",`},
	{
		name: "ADD with every field of a route", verb: "ADD", args: "IP=10.64.8.9;GATEWAY=10.64.0.1",
		ipam: `"routes": [{"dst": "10.0.0.0/8", "gw": "10.64.0.9", "priority": 100, "table": 7, "scope": 0, "mtu": 1400, "advmss": 1360}],`,
	},
	{name: "ADD with args.cni.ips", verb: "ADD", conf: `"args": {"cni": {"ips": ["10.64.8.9"]}},`},
	{
		name: "ADD with ranges and DNS from the runtime", verb: "ADD", args: "IP=10.64.8.9",
		conf: `"runtimeConfig": {"ipRanges": [[{"subnet": "10.64.0.0/16", "gateway": "10.64.0.1"}]], "dns": {"servers": ["10.0.0.2"], "searches": ["c"], "options": ["ndots:2"]}},`,
	},
	{name: "ADD with a part of a pool as range", verb: "ADD", conf: `"runtimeConfig": {"ipRanges": [[{"subnet": "10.64.0.0/24"}]]},`},
	{name: "ADD on a bridge", verb: "ADD", args: "IP=10.67.3.9", main: "bridge", conf: `"isGateway": true,`, ipam: `"mask": "block", "ipv4Pools": ["bridges"],`},
	{name: "ADD with the ready file", verb: "ADD", args: "IP=10.64.8.9", ipam: `"readyFile": "BIN/allod",`},
	{name: "ADD without the ready file", verb: "ADD", args: "IP=10.64.8.9", ipam: `"readyFile": "BIN/missing",`},
	{name: "ADD from a named range", verb: "ADD", main: "macvlan", ipam: `"families": ["IPv4"], "ipv4Pools": ["lan/db"],`},
	{name: "ADD from the former CIDR of a pool", verb: "ADD", args: "IP=10.69.0.200", main: "macvlan", ipam: `"ipv4Pools": ["10.69.0.0/25"],`},
	{name: "ADD of the address of a stranger whose record has expired", verb: "ADD", args: "IP=10.68.0.100", main: "macvlan", ipam: `"ipv4Pools": ["lan"],`},
	{name: "ADD in an address space", verb: "ADD", args: "IP=10.73.0.20", main: "macvlan", ipam: `"addressSpace": "blue",`},
	{name: "ADD again", verb: "ADD", container: "aaaa03", args: "IP=10.64.7.7"},
	{name: "ADD of an address in use", verb: "ADD", args: "IP=10.64.7.7"},
	{name: "ADD with an unknown argument", verb: "ADD", args: "Unknown=1"},
	{name: "ADD with an unknown key", verb: "ADD", ipam: `"unknown": 1,`},
	{name: "ADD from a disabled pool", verb: "ADD", ipam: `"ipv4Pools": ["closed"],`},
	{name: "ADD from no pool", verb: "ADD", ipam: `"ipv4Pools": ["nobody"],`},
	{name: "CHECK", verb: "CHECK", container: "aaaa03", conf: `"prevResult": {"cniVersion": "1.1.0", "ips": [{"address": "10.64.7.7/16"}]},`},
	{name: "CHECK of another address", verb: "CHECK", container: "aaaa03", conf: `"prevResult": {"cniVersion": "1.1.0", "ips": [{"address": "10.64.7.8/16"}]},`},
	{name: "DEL", verb: "DEL", container: "aaaa03"},
	{name: "DEL of a stranger", verb: "DEL"},
	{name: "GC", verb: "GC", conf: `"cni.dev/valid-attachments": [],`},
}

// outputs lists exit codes and the fields of JSON answers. For the plugin, it adds the values of
// the fields.
func outputs(t *testing.T, v version) []string {
	var all []string
	call := func(name string, cmd *exec.Cmd, values bool) {
		cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH"), "HOME="+t.TempDir())
		var out bytes.Buffer
		cmd.Stdout = &out
		if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
			t.Fatal(err)
		}
		all = append(all, fmt.Sprintf("%s: exit code %d", name, cmd.ProcessState.ExitCode()))
		var answer any
		if json.Unmarshal(out.Bytes(), &answer) == nil {
			for _, field := range fields("", answer, values) {
				all = append(all, name+": "+field)
			}
		}
	}
	for _, verb := range verbs {
		path := copyStore(t, v.data)
		write(t, filepath.Dir(path)+"/pool.yaml", []byte("apiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: {name: more}\nspec: {cidr: 10.99.0.0/24}\n"))
		cmd := exec.CommandContext(t.Context(), v.bin+"/allod-agent", strings.Fields(strings.ReplaceAll(verb, "STORE", filepath.Dir(path)))...)
		cmd.Env = []string{"ALLOD_DATASTORE_PATH=" + path}
		call("allod-agent "+verb, cmd, false)
	}
	damaged := copyStore(t, v.data)
	damage(t, damaged)
	call("allod-agent check -o json", exec.CommandContext(t.Context(), v.bin+"/allod-agent", "check", "-o", "json", "--datastore-path", damaged), false)

	for _, p := range plugged {
		path := copyStore(t, v.data)
		dir := filepath.Dir(path)
		cmd := exec.CommandContext(t.Context(), v.bin+"/allod")
		cmd.Env = []string{
			"CNI_COMMAND=" + p.verb, "CNI_CONTAINERID=" + cmp.Or(p.container, "new1"), "CNI_IFNAME=eth0", "CNI_PATH=" + dir, "CNI_ARGS=" + p.args,
			"CNI_NETNS=" + os.DevNull, // no namespace, so that a faulty plugin cannot change the eth0 of this machine
		}
		cmd.Stdin = strings.NewReader(fmt.Sprintf(`{"cniVersion": "1.1.0", "name": "pods", "type": %q, %s "ipam": {%s "type": "allod", "nodeName": "node-a",
			"datastore": {"type": "bolt", "path": %q}, "lockFile": "%s/lock", "stateDir": %q, "socket": "%s/sock"}}`,
			cmp.Or(p.main, "ptp"), p.conf, strings.ReplaceAll(p.ipam, "BIN", v.bin), path, dir, dir, dir))
		call("allod "+p.name, cmd, true)
	}
	return all
}

// damage deletes the affinity of a block. check reports this as a problem.
func damage(t *testing.T, path string) {
	t.Helper()
	store := openStore(t, path)
	affinity, err := store.Affinities.Get(t.Context(), datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.MustParsePrefix("10.64.251.192/26")})
	if err == nil {
		err = store.Affinities.Delete(t.Context(), affinity)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// fields lists the fields of a JSON value with their types or their values.
func fields(at string, v any, values bool) (all []string) {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			if key != "msg" && key != "details" { // texts for people
				all = append(all, fields(at+"."+key, value, values)...)
			}
		}
	case []any:
		for _, value := range v {
			all = append(all, fields(at+"[]", value, values)...)
		}
	case nil:
	default:
		if values {
			return []string{fmt.Sprintf("%s is %s", at, brief(v))}
		}
		return []string{fmt.Sprintf("%s is a %T", at, v)}
	}
	return all
}

// files lists the files on a host after `allod-agent install` without a cluster.
func files(t *testing.T, v version) []string { return tree(t, installOnHost(t, v)) }

// installOnHost returns a new directory with bin and net.d, where Allod has replaced another network.
func installOnHost(t *testing.T, v version) string {
	dir := t.TempDir()
	write(t, dir+"/net.d/05-other.conflist", []byte("{}"))
	setup(t, v, dir, "install", "--replace")
	return dir
}

func setup(t *testing.T, v version, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), v.bin+"/allod-agent", append(args, "--cni-bin-dir", dir+"/bin", "--cni-conf-dir", dir+"/net.d")...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "ALLOD_STATE_DIR=" + dir + "/state", "ALLOD_RUN_DIR=" + dir + "/run/allod"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", args, err, out)
	}
}

func tree(t *testing.T, dir string) (all []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all = append(all, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Today's version can uninstall a released version from a host.
func TestUninstall(t *testing.T) {
	if err := build(); err != nil {
		t.Fatal(err)
	}
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		dir := t.TempDir()
		copyDir(t, dir+"/net.d", r.Path(root, "net.d"))
		write(t, dir+"/bin/allod", []byte("released"))
		write(t, dir+"/bin/allod-agent", []byte("released"))
		if err := fixture.LeaveNetwork(); err != nil { // the machine may be a node with a tunnel
			t.Fatal(err)
		}
		setup(t, today, dir, "uninstall")
		if left := tree(t, dir); !slices.Equal(left, []string{"net.d/05-other.conflist"}) {
			t.Errorf("after an uninstallation of what %s installed there are %q; want only the other product's net.d/05-other.conflist, put back", r.Commit, left)
		}
	})
}
