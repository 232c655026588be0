// SPDX-License-Identifier: Apache-2.0

// The examples use every name that the package's comment shows. These names are promised, so a program that was copied
// from an example must keep working. Add examples freely, but do not adapt one to a change of the library.

package ipam_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// newOffice returns a client whose store is in memory, and has the pool "office" with two blocks of eight addresses.
func newOffice(ctx context.Context) *ipam.Client {
	store := memstore.New(memstore.Options{}).Store()
	office := pool.Pool{Name: "office", Spec: pool.Spec{
		CIDR: netip.MustParsePrefix("192.0.2.16/28"), BlockSize: 29,
		AllowedUses: []pool.Use{pool.UseWorkload, pool.UseTunnel},
	}.WithDefaults()}
	if _, err := store.Pools.Create(ctx, office.Name, office); err != nil {
		log.Fatal(err)
	}
	return ipam.New(store, ipam.Options{})
}

// forPrinter asks for one address for an owner that the program has made up.
func forPrinter(name string) ipam.AutoAssignRequest {
	return ipam.AutoAssignRequest{Num4: 1, Type: "printer", Handle: block.HandleID("printer." + name), Host: pool.Node{Name: "host-1"}}
}

// An interface gets a static address, and gives it back.
func ExampleClient_Attach() {
	ctx := context.Background()
	client := newOffice(ctx)
	eth0 := block.Owner{Network: "office", ContainerID: "3f9c", IfName: "eth0"}

	got, err := client.Attach(ctx, ipam.AttachRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{Owner: eth0, Host: pool.Node{Name: "host-1"}, Pools4: []string{"office"}},
		Addrs:             []netip.Addr{netip.MustParseAddr("192.0.2.20")},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, a := range got.All() {
		fmt.Println(a.Addr, "of block", a.Block, "in pool", a.Pool.Name)
	}

	released, err := client.Detach(ctx, ipam.DetachRequest{Attachment: eth0.Attachment()})
	fmt.Println(released, err)

	// Output:
	// 192.0.2.20 of block 192.0.2.16/29 in pool office
	// [192.0.2.20] <nil>
}

// An owner changes its address. The earlier one stays allocated until the program releases it.
func ExampleClient_Assign() {
	ctx := context.Background()
	client := newOffice(ctx)

	for _, addr := range []string{"192.0.2.20", "192.0.2.21"} {
		got, err := client.Assign(ctx, ipam.AssignRequest{AutoAssignRequest: forPrinter("hall"), Addrs: []netip.Addr{netip.MustParseAddr(addr)}})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("assigned", got.V4[0].Addr)

		released, err := client.ReleaseIPs(ctx, got.Surplus)
		if err != nil {
			log.Fatal(err)
		}
		for i, outcome := range released.Outcomes {
			if outcome == block.Released {
				fmt.Println("released", got.Surplus[i].Addr)
			}
		}
	}

	// Output:
	// assigned 192.0.2.20
	// assigned 192.0.2.21
	// released 192.0.2.20
}

// An owner without a node has a virtual home.
func ExampleClient_Assign_withoutNode() {
	ctx := context.Background()
	client := newOffice(ctx)

	got, err := client.Assign(ctx, ipam.AssignRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{Type: "printer", Handle: "printer.hall"},
		Addrs:             []netip.Addr{netip.MustParseAddr("192.0.2.20")},
		Home:              block.Affinity{Type: block.VirtualAffinity, Name: "printers"},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(got.V4[0].Addr)

	// Output: 192.0.2.20
}

// Each call takes new addresses, and the handle releases them all.
func ExampleClient_AutoAssign() {
	ctx := context.Background()
	client := newOffice(ctx)
	request := forPrinter("hall")

	for range 3 {
		if _, err := client.AutoAssign(ctx, request); err != nil {
			log.Fatal(err)
		}
	}
	released, err := client.ReleaseByHandle(ctx, request.Handle, request.Host.Name)
	fmt.Println(len(released), err)

	// Output: 3 <nil>
}

func ExampleClient_AssignIP() {
	ctx := context.Background()
	client := newOffice(ctx)

	for _, wish := range []struct{ printer, addr string }{{"hall", "192.0.2.20"}, {"lab", "192.0.2.20"}, {"lab", "198.51.100.1"}} {
		got, err := client.AssignIP(ctx, ipam.AssignIPRequest{AutoAssignRequest: forPrinter(wish.printer), Addr: netip.MustParseAddr(wish.addr)})
		if err != nil {
			fmt.Println(wish.printer, "does not get", wish.addr+":", advise(err))
			continue
		}
		fmt.Println(wish.printer, "has", got.Addr)
	}

	// Output:
	// hall has 192.0.2.20
	// lab does not get 192.0.2.20: choose another address
	// lab does not get 198.51.100.1: correct the request or the pools
}

// advise sorts the errors of the library by what a program can do about them.
func advise(err error) string {
	for _, class := range []struct {
		advice string
		errs   []error
	}{
		{"choose another address", []error{ipam.ErrAddressInUse, ipam.ErrAddressCooling, ipam.ErrReserved}},
		{"correct the request or the pools", []error{ipam.ErrInvalid, ipam.ErrNoPool, ipam.ErrNotInPool, ipam.ErrConfiguration, ipam.ErrCannotStay, ipam.ErrCannotMove}},
		{"make room", []error{ipam.ErrExhausted, ipam.ErrBlockLimit, ipam.ErrStrictAffinity}},
		{"read the records again", []error{ipam.ErrNotAllocated, ipam.ErrBlockNotEmpty, ipam.ErrBlockHeld, ipam.ErrStale}},
		{"repeat the call", []error{ipam.ErrContention, ipam.ErrUnknownOutcome}},
	} {
		for _, target := range class.errs {
			if errors.Is(err, target) {
				return class.advice
			}
		}
	}
	return "check the store"
}

// A program records the addresses that another product has given to a pod, a tunnel and a printer.
func ExampleClient_Book() {
	ctx := context.Background()
	client := newOffice(ctx)
	web := block.Owner{Network: "office", ContainerID: "3f9c", IfName: "eth0", Namespace: "shop", Pod: "web"}
	db := block.Owner{Namespace: "shop", Pod: "db"} // its sandbox is unknown

	bookings := []ipam.Booking{
		{Addr: netip.MustParseAddr("192.0.2.20"), Type: block.Workload, Owner: web, Handle: ipam.SandboxHandle(web.Network, web.ContainerID)},
		{Addr: netip.MustParseAddr("192.0.2.21"), Type: block.Workload, Owner: db, Handle: ipam.WorkloadHandle(db.Namespace, db.Pod)},
		{Addr: netip.MustParseAddr("192.0.2.22"), Type: block.VXLANTunnel, Handle: ipam.TunnelHandle(block.VXLANTunnel, "host-1")},
		{Addr: netip.MustParseAddr("192.0.2.20"), Type: "printer", Handle: "printer.hall"},
	}
	for i, err := range client.Book(ctx, pool.Node{Name: "host-1"}, bookings) {
		if err != nil {
			fmt.Println(bookings[i].Handle, "is not recorded:", advise(err))
			continue
		}
		record, err := client.AssignmentAttributes(ctx, bookings[i].Addr)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(bookings[i].Addr, "belongs to", record.Handle)
	}

	// Output:
	// 192.0.2.20 belongs to office.3f9c
	// 192.0.2.21 belongs to shop.db
	// 192.0.2.22 belongs to vxlan-tunnel-addr-host-1
	// printer.hall is not recorded: choose another address
}

// A program records the address of a Service, which has no node.
func ExampleClient_BookVirtual() {
	ctx := context.Background()
	client := newOffice(ctx)
	addr := netip.MustParseAddr("192.0.2.30")
	web := block.Owner{Namespace: "shop", Service: "web", ServiceUID: "95f1"}

	errs := client.BookVirtual(ctx, "load-balancer", []ipam.Booking{{Addr: addr, Type: block.LoadBalancer, Owner: web, Handle: ipam.ServiceHandle(web)}})
	if err := errors.Join(errs...); err != nil {
		log.Fatal(err)
	}
	record, err := client.AssignmentAttributes(ctx, addr)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(record.Active.Namespace, record.Active.Service)

	// Output: shop web
}

func ExampleClient_Utilization() {
	ctx := context.Background()
	client := newOffice(ctx)
	if _, err := client.AutoAssign(ctx, forPrinter("hall")); err != nil {
		log.Fatal(err)
	}

	utilization, err := client.Utilization(ctx, "office")
	if err != nil {
		log.Fatal(err)
	}
	for _, p := range utilization.Pools {
		fmt.Println(p.Name, p.CIDR, "has", p.Allocated, "of", p.Capacity, "addresses in use")
	}

	// Output: office 192.0.2.16/28 has 1 of 16 addresses in use
}

// The second host asks for the whole pool, and gets the block that is left.
func ExampleClient_ClaimAffinity() {
	ctx := context.Background()
	client := newOffice(ctx)

	for _, claim := range []struct{ host, cidr string }{{"host-1", "192.0.2.24/29"}, {"host-2", "192.0.2.16/28"}} {
		acquired, failed, err := client.ClaimAffinity(ctx, pool.Node{Name: claim.host}, netip.MustParsePrefix(claim.cidr))
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(claim.host, "has", acquired, "and not", failed)
	}

	// Output:
	// host-1 has [192.0.2.24/29] and not []
	// host-2 has [192.0.2.16/29] and not [192.0.2.24/29]
}
