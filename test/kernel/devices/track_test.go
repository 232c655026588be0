// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/containernetworking/plugins/pkg/netlinksafe"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
)

// podMTU is the MTU that Allod gives pods in every mode.
const podMTU = 1440

// track is two nodes on one cable. Their pods use TCP over IPv4.
type track struct {
	*machine.Site
	listener net.Listener
	results
}

type results struct {
	rates sample // Mbit/s
	bytes int
	busy  time.Duration
}

// newTrack calls route to connect the pods.
func newTrack(ctx context.Context, mode tunneltest.Mode, route func(*machine.Site)) *track {
	GinkgoHelper()
	t := &track{Site: machine.Unplugged(mode, 2)}
	t.Pools = t.Pools[:1]
	Expect(fixture.Cable(t.Machines[0].Netns, "eth0", t.Machines[1].Netns, "eth0")).To(Succeed())
	for _, m := range t.Machines {
		Expect(m.AddAddr("eth0", netip.PrefixFrom(m.Node.Host.Addrs.V4, 24))).To(Succeed())
		// With offloads the cable would carry packets of 64 kB. Without GRO only tunnels would merge packets.
		m.Sh("exec ethtool -K eth0 tx off rx off gro on")
		Expect(m.Pod.Do(preparePod)).To(Succeed())
	}
	route(t.Site)
	to := t.Machines[1].Pod
	traffic.Between(t.Path().From, to.IPs[:1]).Works(ctx)
	Expect(to.Do(func() (err error) { t.listener, err = net.Listen("tcp", to.IPs[0].String()+":0"); return err })).To(Succeed())
	DeferCleanup(t.listener.Close)
	return t
}

// preparePod sets the MTU, and keeps TCP from adapting to the pauses of a busy machine.
func preparePod() error {
	err := netlink.LinkSetMTU(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "eth0"}}, podMTU)
	const buffer = "4096 262144 262144"
	for name, value := range map[string]string{"congestion_control": "reno", "no_metrics_save": "1", "rmem": buffer, "wmem": buffer} {
		err = errors.Join(err, os.WriteFile("/proc/sys/net/ipv4/tcp_"+name, []byte(value), 0))
	}
	return err
}

// measure sends the data to the other pod. Each round has a new connection: a lasting one carries its
// window from round to round, and then equal tracks differ by half in all rounds.
func (t *track) measure(data, received []byte) {
	var sender net.Conn
	Expect(t.Path().From.Do(func() (err error) { sender, err = net.Dial("tcp", t.listener.Addr().String()); return err })).To(Succeed())
	defer sender.Close()
	receiver := suite.Must(t.listener.Accept())
	defer receiver.Close()
	Expect(receiver.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())

	var writer errgroup.Group
	idle, began := idleTime(), time.Now()
	writer.Go(func() error { _, err := sender.Write(data); return err })
	_, err := io.ReadFull(receiver, received)
	took := time.Since(began)
	t.busy += took*time.Duration(runtime.NumCPU()) - (idleTime() - idle)
	Expect(err).NotTo(HaveOccurred())
	Expect(writer.Wait()).To(Succeed())
	t.bytes += len(data)
	t.rates = append(t.rates, float64(8*len(data))/1e6/took.Seconds())
}

// idleTime returns the sum for all processors of the guest, in steps of 10 ms.
func idleTime() time.Duration {
	return suite.Must(time.ParseDuration(strings.Fields(string(suite.Must(os.ReadFile("/proc/uptime"))))[1] + "s"))
}

func (r results) String() string {
	return fmt.Sprintf("%.0f Mbit/s, CPU %.1f ns/B", r.rates.quantile(0.5), float64(r.busy)/float64(r.bytes))
}

// onTheWire sends one full packet, and returns the bytes that node 0 has put on the cable meanwhile.
// They include any other packet of that moment, such as ARP.
func (t *track) onTheWire(ctx context.Context) int {
	sent := func() int {
		return int(machine.Inside(t.Machines[0], func() (netlink.Link, error) { return netlinksafe.LinkByName("eth0") }).Attrs().Statistics.TxBytes)
	}
	before := sent()
	suite.Must(fixture.Packet(podMTU).Reach(ctx, t.Path().From, fixture.EchoAt(t.Path().To[0])))
	return sent() - before
}

// tuning matches the attributes of a link that bear on its speed, and the features of ethtool.
var tuning = regexp.MustCompile(`\b(mtu|qdisc|qlen|num.xqueues|..o_max_\w+) \w+|\w*csum\w*|\S+: o(n|ff)`)

// features returns the tuning of a link of node 0.
func (t *track) features(link string) []string {
	return tuning.FindAllString(t.Machines[0].Sh("ip -details link show $1; ethtool -k $1", link), -1)
}
