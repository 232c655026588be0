// SPDX-License-Identifier: Apache-2.0

package memstore_test

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/storetest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

func TestConformance(t *testing.T) {
	storetest.Run(t, func(*testing.T) datastore.Store { return memstore.New(memstore.Options{}).Store() })
}

// The store of a client without planned faults passes the suite.
func TestClientConformance(t *testing.T) {
	storetest.Run(t, func(*testing.T) datastore.Store {
		s, _ := memstore.New(memstore.Options{}).Client("a")
		return s
	})
}
