// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// call is a command line of allod-agent with its correct result.
type call struct {
	name   string // "" if the arguments are the same at each size
	args   string
	output string // a part of the correct output
	exit   int
}

// run measures commands in a place. All of them get the flags common, and their names begin with label.
func (s *site) run(place fixture.Place, label, common string, calls ...call) {
	for _, c := range calls {
		name := label + cmp.Or(c.name, c.args)
		if !isSelected(name) {
			continue
		}
		var output strings.Builder
		child := exec.CommandContext(s.Context(), filepath.Join(programs.Bin, "allod-agent"), strings.Fields(c.args+" "+common)...)
		child.Dir, child.Env, child.Stdout, child.Stderr = s.work.Dir, []string{}, &output, &output
		cost := s.measureProcess(place, child)
		s.note(name, cost)
		if exit := child.ProcessState.ExitCode(); !cost.isCutOff && (exit != c.exit || !strings.Contains(output.String(), c.output)) {
			s.Errorf("%s must print %q and exit with %d, not %d:\n%.2000s", c.args, c.output, c.exit, exit, output.String())
		}
		if *profiles != "" {
			s.must(os.WriteFile(filepath.Join(*profiles, notInFileName.ReplaceAllString(s.Name()+" "+name, "-")+".txt"), []byte(output.String()), 0o644))
		}
	}
}

// measureProcess runs a process until it ends, has used the CPU time of -cutoff, or has taken ten times as long.
func (s *site) measureProcess(place fixture.Place, child *exec.Cmd) (cost spent) {
	s.must(place.Do(child.Start))
	ended, deadline := make(chan error), time.Now().Add(10**cutoff)
	go func() { ended <- child.Wait() }()
	for {
		select {
		case <-ended: // the caller judges the exit code
			cost.cpu = child.ProcessState.UserTime() + child.ProcessState.SystemTime()
			return cost
		case <-time.After(100 * time.Millisecond):
			if used, _ := fixture.CPUTime(child.Process.Pid); used > *cutoff || time.Now().After(deadline) {
				cost.isCutOff = child.Process.Kill() == nil || cost.isCutOff
			}
		}
	}
}

// runOnCluster measures commands of the cluster's administrator.
func (s *site) runOnCluster(calls ...call) {
	s.must(s.server.Kubeconfig(filepath.Join(s.work.Dir, "admin"), s.server.AdminToken()))
	s.run(fixture.Here, "", "--kubeconfig admin", calls...)
}

// writeManifest writes a file for "apply".
func (s *site) writeManifest(name string, objects ...apiserver.Object) {
	s.writeFile(name, `{"apiVersion": "v1", "kind": "List", "items": `+s.formatManifest(objects...)+"}")
}

// listStoreCalls returns the commands that only read, and that work on either kind of store.
func (s *site) listStoreCalls() []call {
	lastPool, host := lan(s.pools/2-1).pool(pool.V4), s.hosts[len(s.hosts)-1]
	free := lan(0).addr(pool.V4, firstNamed-1).String()
	return []call{
		{"", "show", lastPool, 0},
		{"", "show pools -o json", lastPool, 0},
		{"", "show addresses --free", free, 0},
		{"", "show addresses --free --pool lan-0-v4", free, 0},
		{"", "show reservations", "small-0", 0},
		{"", "show configuration", "", 0},
		{"", "map", lastPool, 0},
		{"who-has FREE-IP", "who-has " + free, "free", 0},
		{"who-has RESERVED-IP", "who-has " + host.Addrs[0].String(), s.small[len(s.small)-1].Name, 0},
		{"", "explain pool lan-0-v4", "10.0.0.0/19", 0},
		{"", "check", "", 0},
		{"", "configure --ip-cooldown=1s --dry-run", "0 -> 1", 0},
	}
}

// measureInspections measures the commands that change nothing. Neither the agent nor the collector runs.
func (s *site) measureInspections() {
	const running, stopped = 6, 4
	ip, team := s.vmIPs[running][0].String(), s.namespaceOf(running)
	lastVM, node := fmt.Sprint("vm-", s.vms-1), nodeNumber(1)
	s.runOnCluster(s.listStoreCalls()...)
	s.runOnCluster([]call{
		{"", "show addresses -A", lastVM, 0},
		{"", "show addresses -A -o json", lastVM, 0},
		{"", "show addresses -A -o csv", lastVM, 0},
		{"", "show addresses -A -o netbox", lastVM, 0},
		{"", "show addresses -n " + team, ip, 0},
		{"", "show addresses -A --pool services", "web-1", 0},
		{"show addresses -A --node NODE", "show addresses -A --node " + node.name(), ip, 0},
		{"", "show blocks", "lan-0-v6", 0},
		{"", "show borrowed", "", 0},
		{"", "show tunnels", node.underlayIP().String(), 0},
		{"who-has VM-IP", "who-has " + ip, "vm-6", 0},
		{"who-has VM-MAC", "who-has " + s.hosts[running].MAC, "vm-6", 0},
		{"who-has UNUSED-MAC", "who-has " + s.hosts[1].MAC, s.hosts[1].Addrs[0].String(), 0},
		{"who-has SERVICE-IP", "who-has " + s.balancer.service.Status.LoadBalancer.Ingress[0].IP, s.balancer.service.Name, 0},
		{"explain pod POD", "explain pod -n " + namespace + " " + node.podName(0), podPool, 0},
		{"explain pod LAUNCHER", "explain pod virt-launcher-vm-6 -n " + team, ip, 0},
		{"explain vm RUNNING", "explain vm vm-6 -n " + team, ip, 0},
		{"explain vm STOPPED", "explain vm vm-4 -n " + s.namespaceOf(stopped), s.vmIPs[stopped][0].String(), 0},
		{"explain node NODE", "explain node " + node.name(), node.underlayIP().String(), 0},
		{"explain service SERVICE", "explain service web-1 -n " + namespace, "100.64.", 0},
		{"", "explain pool pods", podRange.String(), 0},
		{"", "explain pool services", serviceRange.String(), 0},
		{"", "status", "allod-gc", 3}, // the collector has no pod
		{"", "bugreport -f report.tar.gz", "report.tar.gz", 0},
		{"ping POD POD", "ping -n " + namespace + " " + node.podName(0) + " " + nodeNumber(2).podName(0), "", 3}, // no kubelet answers
		{"", "preflight", "", 0},
		{"", "migrate status", "", 0},
		{"", "migrate whereabouts --dry-run", "192.168.0.0/24", 0},
		{"", "migrate flannel --dry-run", "no DaemonSet runs flanneld", 1},
		{"", "migrate host-local --dry-run", "obstacle", 1},
		{"migrate rename-node --dry-run", "migrate rename-node --dry-run --force " + node.name() + " renamed", "renamed", 0},
		{"", "uninstall-cluster --dry-run", "addresses are in use", 1},
	}...)

	list := "VM,Mac Address,IPv4 Address\n"
	for _, host := range s.hosts[:s.reservations/10] { // an IPReservation has at most 4,096
		list += fmt.Sprintf("%s,%s,%s\n", host.Name, host.MAC, host.Addrs[0])
	}
	s.writeFile("vms.csv", list)
	s.run(fixture.Here, "", "", call{"", "import -f vms.csv", s.hosts[s.reservations/10-1].MAC, 0})
}

// listChanges returns commands that create, split and delete a pool, and that apply all objects again.
func (s *site) listChanges(reserve func(pool.Reservation) apiserver.Object) []call {
	const extra lan = 255
	all := slices.Clone(s.lanPools)
	for _, r := range slices.Concat(s.large, s.small) {
		all = append(all, reserve(r))
	}
	s.writeManifest("all.json", all...)
	hosts := []pool.MACReservation{{MAC: makeMAC(2 << 20), Addrs: []netip.Addr{extra.addr(pool.V4, firstReserved)}}}
	spec := s.makeSpec(extra, pool.V4)
	s.writeManifest("pool.json", v1alpha1.FromPool(pool.Pool{Name: "extra", Spec: spec}))
	s.writeManifest("plain.json", v1alpha1.FromPool(pool.Pool{Name: "plain", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.64.0.0/16"), AssignmentMode: pool.Manual}}))
	s.writeManifest("reservation.json", reserve(pool.Reservation{Name: "extra", Hosts: hosts}))
	return []call{
		{"", "apply -f all.json", "unchanged", 0},
		{"", "apply -f pool.json", "created", 0},
		{"", "apply -f reservation.json", "created", 0},
		{"", "delete ipreservation/extra", "deleted", 0},
		{"", "delete ippool/extra", "deleted", 0},
		{"", "apply -f plain.json", "created", 0},
		{"", "split ippool/plain --into 2", "10.64.128.0/17", 0},
		{"", "configure --ip-cooldown=1s", "0 -> 1", 0},
	}
}

// measureChanges measures the commands that write. Some of them wait for the collector.
func (s *site) measureChanges() {
	defer s.startCollector().stop()
	s.runOnCluster(s.listChanges(reserveForMACs)...)
	kept := s.vmIPs[4][0].String() // of a stopped VM
	// A chart's values must fit into a ConfigMap, so they have only a tenth of the small IPReservations.
	values := slices.Clone(s.lanPools)
	for _, r := range s.small[:len(s.small)/10] {
		values = append(values, reserveForMACs(r))
	}
	s.writeFile("values.yaml", s.formatManifest(values...))
	s.runOnCluster([]call{
		{"release --dry-run IP", "release --dry-run --force " + kept, kept, 0},
		{"release IP", "release --force " + kept, kept, 0},
		{"the chart's hook", "install objects values.yaml", "IPReservation small-0 is applied", 0},
	}...)
}

// measureEmbeddedStore measures a host without Kubernetes that has the site's pools. It cannot have MAC reservations, so
// it reserves their IPs as CIDRs.
func (s *site) measureEmbeddedStore() {
	const label = "embedded: "
	path := filepath.Join(s.TempDir(), "ipam.db")
	store := "--datastore bolt --datastore-path " + path
	changes := s.listChanges(func(r pool.Reservation) apiserver.Object {
		return v1alpha1.FromReservation(pool.Reservation{Name: r.Name, CIDRs: r.Prefixes()})
	})
	s.run(s.host, label, store, call{"the first apply", "apply -f all.json", "created", 0})
	if first, isMeasured := s.spent[label+"the first apply"]; !isMeasured || first.isCutOff {
		return
	}
	ofIPAM := fmt.Sprintf(`"nodeName": "host", "lockFile": "%s.host", "datastore": {"type": "bolt", "path": %[1]q},`, path)
	s.measureSandbox(label, arrival{kind: "automatic"}, ofIPAM, func(event func()) float64 { event(); return 0 })
	s.run(s.host, label, store, s.listStoreCalls()...)
	s.run(s.host, label, store, call{"", "status", "", 0})
	s.run(s.host, label, store, changes...)
}

// measureCollector measures the collector's start, a pool's activation and a Service's IP.
func (s *site) measureCollector() {
	collector := s.startCollector()
	defer collector.stop()
	s.balancer.collector = collector
	awaitProfile := collector.startCPUProfile(s.Name() + " collector's start")
	collector.await("the collector has seen all Services and pools", time.Second, func() bool {
		var last v1alpha1.IPPool
		s.must(s.read(v1alpha1.KindPool, lan(s.pools/2-1).pool(pool.V6), &last))
		return last.Status.Capacity != "" && collector.sumMetric("ipam_services{") == float64(len(s.balancer.ips))
	})
	collector.awaitQuiet(2 * time.Second)
	s.note("collector: its start", spent{cpu: collector.readCPU()})
	awaitProfile()
	if leaks := collector.sumMetric("ipam_allocations_gc_candidates"); leaks != 0 {
		s.Errorf("the collector takes %.0f IPs for leaked:\n%.2000s", leaks, collector.Log())
	}
	measure := func(name string, event func(i int)) {
		defer collector.startCPUProfile(s.Name() + " " + name)()
		var found costs
		for i := range 3 {
			found = append(found, collector.measureCPU(serviceWindow, func() { event(i) }))
		}
		s.note(name, found.spent())
	}
	measure("collector: a Service's IP", func(int) { s.balancer.createService() })
	measure("collector: a pool's activation", func(i int) {
		l := lan(250 + i)
		s.create(v1alpha1.FromPool(pool.Pool{Name: l.pool(pool.V4), Spec: s.makeSpec(l, pool.V4)}))
		s.awaitActivePool(collector, l.pool(pool.V4))
	})
}

func (c costs) spent() spent {
	return spent{cpu: time.Duration(c.median() * float64(time.Millisecond))}
}

// arrival is a pod of the real node that asks for IPs.
type arrival struct {
	kind    string
	network int
	pod     *corev1.Pod // nil for a container without Kubernetes
	link    string
	want    netip.Addr // the zero value stands for any IP of the LAN
}

// listArrivals returns a pod for each way in which an interface gets its IP, and the objects that they need.
func (s *site) listArrivals() (arrivals []arrival, needed []apiserver.Object) {
	add := func(kind string, network int, mac string, want netip.Addr) *corev1.Pod {
		pod := realNode.makePod(100 + len(arrivals))
		pod.Namespace = s.namespaceOf(network)
		pod.Annotations = map[string]string{multus.NetworksKey: fmt.Sprintf(`[{"name": "net-%d", "interface": "net1", "mac": %q}]`, network, mac)}
		arrivals = append(arrivals, arrival{kind, network, pod, "net1", want})
		return pod
	}
	add("automatic", 0, makeMAC(3<<20), netip.Addr{})
	static := lan(1).addr(pool.V4, firstNamed-1)
	add("static", 1, makeMAC(3<<20+1), static).Annotations["ipam.allod.io/ipAddrs"] = static.String()
	sticky := add("sticky", 2, makeMAC(3<<20+2), netip.Addr{})
	sticky.Name, sticky.GenerateName, sticky.Annotations["ipam.allod.io/sticky"] = "db-0", "db-", "Retain"
	sticky.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", UID: makeUID("db"), Controller: new(true)}}
	add("by MAC reservation", 3, s.hosts[3].MAC, s.hosts[3].Addrs[0])
	vm, instance, launcher := s.makeGuest(guest{name: "new", mac: s.hosts[5].MAC, network: 5, node: realNode})
	return append(arrivals, arrival{"for a VM", 5, launcher, guestLink, s.hosts[5].Addrs[0]}), []apiserver.Object{vm, instance}
}

// measureVerbs measures the CNI verbs. The CPU time is that of the plugin and the agent together.
func (s *site) measureVerbs() {
	s.startAgent()
	defer s.agent.stop()
	s.agent.awaitQuiet(time.Second)
	s.note("agent: its start", spent{cpu: s.agent.readCPU()})
	defer s.agent.startCPUProfile(s.Name() + " verbs")()
	ofIPAM := fmt.Sprintf(`"socket": "%s/agent.sock", "lockFile": "%[1]s/host.lock", "stateDir": %q,`, s.work.Dir, s.stateDir)
	arrivals, _ := s.listArrivals()
	for _, a := range arrivals {
		s.measureSandbox("", a, ofIPAM, func(event func()) float64 { return s.agent.measureCPU(agentWindow, event) })
	}
}

// measureSandbox measures the verbs for three sandboxes of a pod, one after the other.
func (s *site) measureSandbox(label string, a arrival, ofIPAM string, measureAgent func(event func()) float64) {
	netns, err := s.work.NewNetns(fmt.Sprint("pod-", sandboxes.Add(1)))
	s.must(err)
	found := map[string]costs{}
	for round := range 3 {
		sandbox := fixture.Sandbox{ContainerID: fixture.Digest(fmt.Sprint(sandboxes.Add(1))), Netns: netns.Path, IfName: a.link}
		if a.pod != nil {
			sandbox.Namespace, sandbox.Pod, sandbox.UID = a.pod.Namespace, a.pod.Name, string(a.pod.UID)
		}
		send := func(verb, name, ofPlugin string, sandbox fixture.Sandbox) fixture.Answer {
			var stdout, stderr bytes.Buffer
			var plugin spent
			child := fixture.Plugin{Binary: filepath.Join(programs.Bin, "allod")}.Command(s.Context(),
				fixture.Call{Verb: verb, Sandbox: sandbox, Config: []byte(s.makeConfig(a.network, ofPlugin, ofIPAM))})
			child.Stdout, child.Stderr = &stdout, &stderr
			agent := measureAgent(func() { plugin = s.measureProcess(s.host, child) })
			found[name] = append(found[name], agent+plugin.cpu.Seconds()*1000)
			answer := fixture.Answer{Exit: child.ProcessState.ExitCode(), Stdout: stdout.Bytes(), Stderr: stderr.Bytes()}
			if err := answer.Err(); err != nil {
				s.Errorf("%s%s: %v", label, name, err)
			}
			return answer
		}
		added := send("ADD", "ADD "+a.kind, "", sandbox)
		result, err := added.Result()
		if err != nil {
			return
		}
		ips := result.Addrs()
		if len(ips) == 0 || !s.makeSpec(s.lanOf(a.network), pool.V4).CIDR.Contains(ips[0]) || (a.want.IsValid() && ips[0] != a.want) {
			s.Errorf("%sADD %s: got %v", label, a.kind, ips)
		}
		if round == 0 {
			found["first ADD "+a.kind] = found["ADD "+a.kind][:1:1]
		}
		if a.kind == "automatic" {
			send("CHECK", "CHECK", fmt.Sprintf(`"prevResult": %s,`, added.Stdout), sandbox)
			send("STATUS", "STATUS", "", fixture.Sandbox{})
			send("GC", "GC", fmt.Sprintf(`"cni.dev/valid-attachments": [{"containerID": %q, "ifname": %q}],`, sandbox.ContainerID, cmp.Or(a.link, "eth0")), fixture.Sandbox{})
		}
		send("DEL", "DEL "+a.kind, "", sandbox)
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		s.note(label+name, found[name].spent())
	}
}
