// SPDX-License-Identifier: Apache-2.0

package poolmap

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

var now = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

func newSnapshot(cidr string, blockSize int) snapshot.Snapshot {
	spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr), BlockSize: blockSize}.WithDefaults()
	return snapshot.Snapshot{At: now, Pools: pool.DecideStatus([]pool.Pool{{Name: "p", UID: "u", Generation: 1, Spec: spec}}, nil)}
}

// addBlock adds a block of node, whose first addresses are allocated to pods of namespace.
func addBlock(t rapid.TB, s *snapshot.Snapshot, cidr netip.Prefix, node, namespace string, allocated int) {
	w := block.Wire{Format: 1, CIDR: cidr.String(), Affinity: "host:" + node, ClaimedAt: output.Time(now), Sequence: "1000"}
	var queue []string
	for i := range 1 << (cidr.Addr().BitLen() - cidr.Bits()) {
		if i >= allocated {
			queue = append(queue, fmt.Sprint(i))
			continue
		}
		w.Slots = append(w.Slots, fmt.Sprintf("%d allocated net.c%[1]d %d type=workload net=net pod=%s/web uid=u cid=c%[1]d if=eth0 node=%[4]s", i, i+1, namespace, node))
	}
	w.Queue = strings.Join(queue, ",")
	b, err := block.Decode(w)
	if err != nil {
		t.Fatal(err)
	}
	b.Pool = "p"
	s.Blocks = append(s.Blocks, snapshot.Block{Block: b})
	s.Sort()
}

func TestPicture(t *testing.T) {
	s := newSnapshot("10.0.0.0/26", 29)
	s.Reservations = []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.56/29"), netip.MustParsePrefix("10.0.0.48/30")}}}
	for i, allocated := range []int{0, 2, 5, 7, 8} {
		addBlock(t, &s, netip.MustParsePrefix(fmt.Sprintf("10.0.0.%d/29", 8*i)), fmt.Sprint("node-", i/2), []string{"shop", "till"}[i%2], allocated)
	}
	got := summarizePools(s, view.Surroundings{})[0].text(output.Terminal{Width: 80}, "allod-agent")
	for _, want := range []string{"22 of 51", "\n10.0.0.0 _░▒▓█··x\n", "shop (13), till (9)", "node-1 (12), node-2 (8), node-0 (2)", "2 of 8 blocks", "1 more node", "Unknown"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
}

// Any node gets any IP of a LAN, so its blocks limit nothing.
func TestBlocksDoNotShowOnALAN(t *testing.T) {
	onSegment := view.Surroundings{ListNetworks: func() []v1alpha1.NetworkReport {
		return []v1alpha1.NetworkReport{{Pools: []string{"p"}, Segment: true}}
	}}
	setRanges := func(s *snapshot.Snapshot) {
		spec := &s.Pools[0].Spec
		spec.AssignmentMode = pool.Manual
		spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"192.168.8.0-192.168.8.99"}}, {Name: "static", Addresses: []pool.Interval{"192.168.8.120-192.168.8.169"}}}
		*spec = spec.WithDefaults()
	}
	keep := func(*snapshot.Snapshot) {}
	for name, tt := range map[string]struct {
		cidr   string
		change func(*snapshot.Snapshot)
		around view.Surroundings
		want   []string // nil if the blocks matter
	}{
		"ranges":              {"192.168.8.0/24", setRanges, view.Surroundings{}, []string{"147 IPs free", "\n192.168.8.0   ███·", "\n192.168.8.192 ---"}},
		"a segment":           {"192.168.8.0/22", keep, onSegment, []string{"1020 IPs free", "1 cell = 1 IP", "\n192.168.11.192 ·"}},
		"a large segment":     {"192.168.0.0/16", keep, onSegment, []string{"65531 IPs free", "1 cell = 64 IPs", "61440 IPs"}},
		"a routed pool":       {"192.168.8.0/24", keep, view.Surroundings{}, nil},
		"a tunnel":            {"192.168.8.0/24", func(s *snapshot.Snapshot) { s.Pools[0].Spec.VXLANMode = pool.Always }, onSegment, nil},
		"subnets of nodes":    {"192.168.8.0/24", func(s *snapshot.Snapshot) { s.Pools[0].Spec.NodeSubnets = true }, onSegment, nil},
		"a gateway per block": {"192.168.8.0/24", func(s *snapshot.Snapshot) { s.Pools[0].Spec.Gateway.Second = true }, onSegment, nil},
		"strict affinity":     {"192.168.8.0/24", func(s *snapshot.Snapshot) { s.Config = &datastore.Config{StrictAffinity: true} }, onSegment, nil},
	} {
		s := newSnapshot(tt.cidr, 26)
		tt.change(&s)
		addBlock(t, &s, netip.MustParsePrefix("192.168.8.0/26"), "node-a", "shop", 3)
		addBlock(t, &s, netip.MustParsePrefix("192.168.8.64/26"), "node-b", "shop", 0)
		p := summarizePools(s, tt.around)[0]
		got := p.text(output.Terminal{Width: 80}, "allod-agent")
		if blocksMatter := tt.want == nil; regexp.MustCompile("block|claimed").MatchString(got) != blocksMatter || (p.RoomForNodes != "") != blocksMatter {
			t.Errorf("%s: room for %q nodes, and\n%s", name, p.RoomForNodes, got)
		}
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is missing in\n%s", name, want, got)
			}
		}
	}
}

// Whatever the size of a pool and wherever its blocks are, the picture is short, fits the terminal, and shows each block.
func TestPictureOfAnyPool(t *testing.T) {
	colors := regexp.MustCompile("\x1b\\[[0-9]+m")
	rapid.Check(t, func(t *rapid.T) {
		whole := netip.MustParsePrefix(rapid.SampledFrom([]string{
			"10.0.0.1/32", "10.0.0.0/29", "192.168.100.0/24", "172.128.0.0/16", "10.0.0.0/8", "fd00:64::/48", "fd00::/8", "fd00:1111:2222:3333:4444:5555:6666:7700/120",
		}).Draw(t, "pool"))
		length := whole.Addr().BitLen()
		blockSize := rapid.IntRange(max(whole.Bits(), length-8), length).Draw(t, "block size")
		s := newSnapshot(whole.String(), blockSize)
		chance := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		isClaimed := map[netip.Prefix]bool{}
		for i := range rapid.IntRange(0, 60).Draw(t, "blocks") {
			bytes := whole.Addr().AsSlice()
			for bit := whole.Bits(); bit < blockSize; bit++ {
				bytes[bit/8] |= byte(chance.IntN(2)) << (7 - bit%8)
			}
			addr, _ := netip.AddrFromSlice(bytes)
			if cidr := netip.PrefixFrom(addr, blockSize); !isClaimed[cidr] {
				isClaimed[cidr] = true
				addBlock(t, &s, cidr, strings.Repeat("n", 1+i*4), "shop", 1+chance.IntN(1<<min(length-blockSize, 3)))
			}
		}
		p := summarizePools(s, view.Surroundings{})[0]
		if want := new(big.Int).Sub(powerOfTwo(blockSize-whole.Bits()), big.NewInt(int64(len(isClaimed)))); p.FreeBlocks != want.String() {
			t.Fatalf("%s free blocks; want %s", p.FreeBlocks, want)
		}
		terminal := output.Terminal{Width: rapid.SampledFrom([]int{60, 80, 120}).Draw(t, "width")}
		text := p.text(terminal, "kubectl allod")
		lines := strings.Split(text, "\n")
		isTooWide := func(line string) bool { return utf8.RuneCountInString(line) > terminal.Width }
		if len(lines) > 60 || slices.ContainsFunc(lines, isTooWide) {
			t.Fatalf("too long, or wider than %d:\n%s", terminal.Width, text)
		}
		l := p.chooseLayout(terminal.Width)
		for cidr := range isClaimed {
			row := prefixOf(cidr.Addr(), l.rowBits)
			i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, row.Addr().String()+" ") })
			column := slices.Index(splitPrefix(row, l.cellBits), prefixOf(cidr.Addr(), l.cellBits))
			if i < 0 || !strings.ContainsRune("░▒▓█", []rune(strings.Fields(lines[i])[1])[column]) {
				t.Fatalf("block %s is not drawn:\n%s", cidr, text)
			}
		}
		terminal.Colored = true
		if colored := p.text(terminal, "kubectl allod"); colors.ReplaceAllString(colored, "") != text {
			t.Fatalf("colours change the text:\n%s", colored)
		}
	})
}

// spread returns n times, evenly spread between from and to days ago.
func spread(n int, from, to float64) (times []time.Time) {
	for i := range n {
		daysAgo := from + (to-from)*(float64(i)+0.5)/float64(n)
		times = append(times, now.Add(-time.Duration(daysAgo*float64(day))))
	}
	return times
}

func TestForecast(t *testing.T) {
	for name, tt := range map[string]struct {
		taken   []time.Time
		left    int64
		poolAge time.Duration
		want    string
		days    int
	}{
		"steady growth":               {spread(400, 40, 0), 300, 40 * day, resultGrowing, 30},
		"migration, then growth":      {append(spread(5000, 40, 39.9), spread(400, 40, 0)...), 300, 40 * day, resultGrowing, 30},
		"growth in a restored pool":   {spread(400, 40, 0), 300, time.Hour, resultGrowing, 30},
		"huge pool":                   {spread(400, 40, 0), 1 << 62, 40 * day, resultDistant, 0},
		"full":                        {spread(400, 40, 0), 0, 40 * day, resultExhausted, 0},
		"new pool":                    {spread(400, 1, 0), 300, day, resultTooLittleHistory, 0},
		"unused pool":                 {nil, 300, 40 * day, resultTooLittleHistory, 0},
		"burst an hour ago":           {append(spread(40, 40, 0), spread(200, 0.05, 0.04)...), 300, 40 * day, resultUneven, 0},
		"burst two weeks ago":         {append(spread(40, 40, 0), spread(200, 14, 13.9)...), 300, 40 * day, resultUneven, 0},
		"pods replaced within a week": {spread(400, 7, 0), 300, 40 * day, resultUneven, 0},
		"growth has stopped":          {spread(400, 40, 15), 300, 40 * day, resultUneven, 0},
		"no times are recorded":       {make([]time.Time, 400), 300, 40 * day, resultUneven, 0},
	} {
		got := forecast(tt.taken, big.NewInt(tt.left), now.Add(-tt.poolAge), now)
		if got.Result != tt.want || got.DaysLeft != tt.days {
			t.Errorf("%s: %+v; want %s and %d days", name, got, tt.want, tt.days)
		}
	}
}

// A constant number of pods that are replaced at random is no growth.
func TestChurnIsNoGrowth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		chance := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		poolAge := time.Duration(rapid.IntRange(4, 1000).Draw(t, "days")) * day
		meanLife := float64(poolAge) / rapid.Float64Range(4, 1000).Draw(t, "generations")
		taken := make([]time.Time, rapid.IntRange(200, 2000).Draw(t, "pods"))
		for i := range taken {
			taken[i] = now.Add(-min(time.Duration(chance.ExpFloat64()*meanLife), poolAge))
		}
		if got := forecast(taken, big.NewInt(100), now.Add(-poolAge), now); got.Result != resultUneven {
			t.Fatalf("%+v", got)
		}
	})
}
