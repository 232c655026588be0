// SPDX-License-Identifier: Apache-2.0

package kubestore_test

import (
	"context"
	"fmt"
	"log"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/kubestore"
)

// A program in a pod reads the records of its cluster. The store is also the clock, so that all machines judge a
// cooldown by the time of the API server.
func Example() {
	config, err := rest.InClusterConfig()
	if err != nil {
		log.Fatal(err)
	}
	store, err := kubestore.New(config, kubestore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()
	client := ipam.New(store.Store(), ipam.Options{Clock: store})

	utilization, err := client.Utilization(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, p := range utilization.Pools {
		fmt.Println(p.Name, p.Available)
	}
}
