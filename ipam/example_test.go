// SPDX-License-Identifier: Apache-2.0

package ipam_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// A program gives its virtual machines addresses, and keeps the records in one file.
func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := open(ctx, filepath.Join(dir, "ipam.db"))
	if err != nil {
		log.Fatal(err)
	}
	client := ipam.New(store, ipam.Options{SoleHost: true})

	for _, vm := range []string{"web", "db", "web", "cache", "mail"} {
		got, err := client.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: 1, Use: pool.UseWorkload, Host: pool.Node{Name: "host-1"}, Owner: nic(vm),
		}})
		if errors.Is(err, ipam.ErrExhausted) {
			fmt.Println(vm, "gets nothing: no address is left")
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(vm, "has", got.V4[0].Addr)
	}

	released, err := client.Detach(ctx, ipam.DetachRequest{Attachment: nic("web").Attachment()})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("web gave back", released)

	// Output:
	// web has 192.0.2.9
	// db has 192.0.2.10
	// web has 192.0.2.9
	// cache has 192.0.2.11
	// mail gets nothing: no address is left
	// web gave back [192.0.2.9]
}

// nic identifies the first interface of a machine. The same identity gets the same address.
func nic(vm string) block.Owner {
	return block.Owner{Network: "machines", ContainerID: vm, IfName: "eth0"}
}

// open creates the file and a pool of four addresses when they do not exist yet.
func open(ctx context.Context, path string) (datastore.Store, error) {
	if err := boltstore.Create(ctx, path); err != nil && !errors.Is(err, boltstore.ErrExists) {
		return datastore.Store{}, err
	}
	store, err := boltstore.OpenStore(ctx, path, boltstore.Options{}, kv.Options{})
	if err != nil {
		return datastore.Store{}, err
	}
	machines := pool.Pool{Name: "machines", Spec: pool.Spec{
		CIDR:    netip.MustParsePrefix("192.0.2.8/30"),
		Gateway: pool.Gateway{Addr: netip.MustParseAddr("192.0.2.8")},
	}.WithDefaults()}
	_, err = store.Pools.Create(ctx, machines.Name, machines)
	if errors.Is(err, datastore.ErrExists) {
		err = nil
	}
	return store, err
}
