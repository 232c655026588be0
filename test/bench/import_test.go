// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

const importPool = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: import}
spec: {cidr: 10.140.0.0/20, assignmentMode: Manual}
`

// importedHost is a host as the API server has it.
type importedHost struct {
	Name, MAC string
	Addresses []string
}

// importer is an administrator who has saved the script of docs/vm-import.md.
type importer struct {
	*cluster
	home apiserver.Workstation
}

func newImporter(t *testing.T) importer {
	t.Helper()
	gomega.RegisterTestingT(t) // for the readers of the manual
	c := newEmptyCluster(t)
	home, err := server.Workstation(t.TempDir(), map[string]string{"kubectl-allod": filepath.Join(programs.Bin, "allod-agent")})
	c.must(err)
	c.must(os.WriteFile(filepath.Join(string(home), "hosts.py"), []byte(readImportBlock("python")), 0o600))
	return importer{c, home}
}

func readImportBlock(language string) string {
	return suite.ManualBlock(suite.ManualSection(programs.Root, "vm-import.md", "Turn a spreadsheet into hosts"), language)
}

// importFile runs the manual's commands on a file. It returns their output, and the hosts that the API server then has.
func (i importer) importFile(text string) (output string, hosts []importedHost) {
	i.Helper()
	i.must(os.WriteFile(filepath.Join(string(i.home), "vms.csv"), []byte(text), 0o600))
	out, err := i.home.Command(i.Context(), readImportBlock("sh")).CombinedOutput()
	if err != nil {
		i.Fatalf("%v:\n%s", err, out)
	}
	stored, err := i.home.Command(i.Context(), "kubectl get ipreservations.ipam.allod.io imported --ignore-not-found -o 'jsonpath={.spec.hosts}'").Output()
	i.must(err)
	if len(stored) > 0 {
		i.must(json.Unmarshal(stored, &hosts))
	}
	return string(out), hosts
}

func (i importer) deleteReservation() {
	i.Helper()
	i.must(i.home.Command(i.Context(), "kubectl delete ipreservations.ipam.allod.io imported --ignore-not-found").Run())
}

// listManyHosts returns 2,000 hosts that have every other IP of the pool, and their rows as a spreadsheet saves them.
func listManyHosts() (hosts []importedHost, file string) {
	rows := []string{"\ufeffName;MAC-Adresse;IP-Adresse", ";;"}
	for n := range 2000 {
		ip := netip.AddrFrom4([4]byte{10, 140, byte(n >> 7), byte(2*n + 1)}).String()
		h := importedHost{fmt.Sprintf("Büro; Kasse, %d", n), fmt.Sprintf("00:50:56:aa:%02x:%02x", n>>8, n&255), []string{ip}}
		hosts, rows = append(hosts, h), append(rows, fmt.Sprintf(`"%s";%s;%s`, h.Name, strings.ToUpper(h.MAC), ip))
	}
	return hosts, strings.Join(rows, "\r\n") + "\r\n;;\r\n"
}

// TestImport follows docs/vm-import.md with 2,000 rows. TestHosts measures the time of ADDs beside so many hosts.
func TestImport(t *testing.T) {
	i := newImporter(t)
	defer i.deleteReservation()
	i.deletePods()
	i.startCollector(programs.Bin)
	i.must(server.Apply(t.Context(), []byte(importPool)))
	i.awaitActive("import")
	hosts, file := listManyHosts()
	if out, got := i.importFile(file); !cmp.Equal(got, hosts) {
		t.Fatalf("the API server has %d hosts, which are not the file's %d:\n%s", len(got), len(hosts), out)
	}

	node := i.allod("import", "import", "allod-agent")
	node.config = node.ipam(object{"ipv4Pools": []string{"import"}, "routes": []string{}})
	i.reportReady(node.node)
	node.start()
	for n, sandbox := range i.pods(node.node, "import", 10) {
		pod := member{node: &node.contender, sandbox: sandbox}
		spent := node.spent(t, func() { i.must(pod.add(t.Context())) })
		i.reportRunning(pod)
		if slices.ContainsFunc(hosts, func(h importedHost) bool { return h.Addresses[0] == pod.addr.String() }) {
			t.Errorf("%s has got %s, the IP of a host", sandbox.Pod, pod.addr)
		}
		// The first ADD claims the node's block.
		if requests := countRequests(spent.byKind); n > 0 && requests > 1 {
			t.Errorf("an ADD has a budget of 1 request, and has made %d: %v", requests, spent.byKind)
		}
	}

	last := hosts[len(hosts)-1]
	notes := map[string]string{"k8s.v1.cni.cncf.io/networks": fmt.Sprintf(`[{"name": "lan", "mac": %q}]`, last.MAC)}
	pod := member{node: &node.contender, sandbox: i.pod(node.node, metav1.ObjectMeta{Name: "imported", Annotations: notes})}
	pod.sandbox.IfName = "net1"
	i.must(pod.add(t.Context()))
	if pod.addr.String() != last.Addresses[0] {
		t.Errorf("the interface of %v has got %s", last, pod.addr)
	}
}

func TestImportReadsWhatSpreadsheetsSave(t *testing.T) {
	const db, web = "00:50:56:aa:bb:01", "00:50:56:aa:bb:02"
	both := func(first, second string) []importedHost {
		return []importedHost{{first, db, []string{"192.168.10.31"}}, {second, web, []string{"192.168.10.32"}}}
	}
	const yamlName = `x"}], reservedCIDRs: [0.0.0.0/0] # \ 🙂`
	i := newImporter(t)
	defer i.deleteReservation()
	for _, tt := range []struct {
		name, file string
		want       []importedHost
	}{
		{"the manual's example", readImportBlock("csv"), both("db", "web, old")},
		{"a BOM without a header or a last line break", "\ufeffdb," + db + ",192.168.10.31\r\nweb," + web + ",192.168.10.32", both("db", "web")},
		{"tabs, and other spellings", "db\t0050.56aa.bb01\t192.168.10.31/24\n\n\t\t\n\t005056AABB02\t192.168.10.32\n", both("db", "")},
		{"quotes, spaces and empty columns", `"db"; "` + db + `"; " 192.168.10.31 ";;` + "\nweb, a, b ; " + web + " ; 192.168.10.32;;\n", both("db", "web, a, b")},
		{"names that look like YAML", "007," + db + ",192.168.10.31\n\"" + strings.ReplaceAll(yamlName, `"`, `""`) + `",` + web + ",192.168.10.32\n", both("007", yamlName)},
		{"other titles", "Nom;Adresse MAC;IP-Adr.\ndb;" + db + ";192.168.10.31\nweb;" + web + ";192.168.10.32\n", both("db", "web")},
		{"several IPs", "name,mac,ipv4,ipv6\ndb," + db + `,"192.168.10.31, 192.168.11.31",FD00::31`, []importedHost{{"db", db, []string{"192.168.10.31", "192.168.11.31", "fd00::31"}}}},
	} {
		i.deleteReservation()
		if out, got := i.importFile(tt.file); !cmp.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q\n%s", tt.name, got, tt.want, out)
		}
	}
}

func TestImportRefusesABadRow(t *testing.T) {
	const good = "db,00:50:56:aa:bb:01,192.168.10.31\n"
	i := newImporter(t)
	defer i.deleteReservation()
	_, before := i.importFile(readImportBlock("csv"))
	for _, tt := range []struct{ name, file, says string }{
		{"a short MAC address in the first row", "web,00:50:56:aa:bb,192.168.10.32\n" + good, "line 1:"},
		{"a MAC address that has become a number", good + "web,5.056E+09,192.168.10.32\n", "line 2:"},
		{"a remark in place of a MAC address in the first row", "web,MAC unknown,192.168.10.32\n" + good, "line 1:"},
		{"only a name", good + "\nweb\n", "line 3:"},
		{"no IP", good + "web,00:50:56:aa:bb:02,\n", "line 2:"},
		{"a wrong IP", good + "web,00:50:56:aa:bb:02,192.168.10.320\n", "192.168.10.320"},
		{"another separator", good + "web;00:50:56:aa:bb:02;192.168.10.32\n", "line 2:"},
		{"quotes that swallow a row", `"` + good + `rack 19",00:50:56:aa:bb:02,192.168.10.32`, "line 2:"},
		{"an open quote", good + `"web,00:50:56:aa:bb:02,192.168.10.32`, "line 2:"},
		{"an IP twice", good + "web,00:50:56:aa:bb:02,192.168.10.31\n", "192.168.10.31 is listed twice"},
		{"a MAC address twice", good + "web,0050.56AA.BB01,192.168.10.32\n", "00:50:56:aa:bb:01 is listed twice"},
		{"only a header", "name,mac,ip\n", "no MAC address"},
		{"Windows-1252", "B\xfcro" + good, "UTF-8"},
	} {
		if out, got := i.importFile(tt.file); !strings.Contains(out, tt.says) || len(got) == 0 || !cmp.Equal(got, before) {
			t.Errorf("%s: want %q in the output and the hosts unchanged, got %q:\n%s", tt.name, tt.says, got, out)
		}
	}
}
