// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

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

// importer is an administrator who follows docs/vm-import.md.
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
	return importer{c, home}
}

func readImportCommand(heading string) string {
	return suite.ManualCommands(suite.ManualSection(programs.Root, "vm-import.md", heading))[0].Line
}

// importFile runs the manual's commands on a file. It returns their output, and the hosts that the API server then has.
func (i importer) importFile(text string) (output string, hosts []importedHost) {
	i.Helper()
	i.must(os.WriteFile(filepath.Join(string(i.home), "vms.csv"), []byte(text), 0o600))
	convert := strings.Replace(readImportCommand("VMs on another hypervisor"), "192.168.10.0/24", "10.140.0.0/20", 1)
	out, err := i.home.Command(i.Context(), convert+" && "+readImportCommand("2. Apply the MAC reservations")).CombinedOutput()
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

// TestImportCost measures import on an export of 30 columns, of which 4,096 rows are in the subnet.
func TestImportCost(t *testing.T) {
	const kept = 4096
	for _, rows := range []int{kept, 10 * kept} {
		var file strings.Builder
		file.WriteString("VM,Mac Address,IPv4 Address,IPv6 Address" + strings.Repeat(",Other column", 26) + "\r\n")
		for n := range rows {
			fmt.Fprintf(&file, `vm-%d,00:50:56:aa:%02x:%02x,10.140.%d.%d,"fe80::%x, fe80::1"%s`+"\r\n",
				n, n>>8, n&255, n>>8, n&255, n, strings.Repeat(",192.168.100.200", 26))
		}
		cmd := exec.CommandContext(t.Context(), filepath.Join(programs.Bin, "allod-agent"), "import", "-f", "-", "--cidr", "10.140.0.0/20")
		cmd.Stdin = strings.NewReader(file.String())
		manifest, err := cmd.Output()
		if got := strings.Count(string(manifest), " mac: "); err != nil || got != kept {
			t.Fatalf("%d rows give %d MAC reservations: %v", rows, got, err)
		}
		usage, _ := cmd.ProcessState.SysUsage().(*syscall.Rusage)
		t.Logf("import of %d rows, %d MiB: %v of CPU, at most %d MiB of memory", rows, file.Len()>>20,
			(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Round(time.Millisecond), usage.Maxrss>>10)
	}
}
