// SPDX-License-Identifier: Apache-2.0

//go:build integration

package store

import (
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/storetest"
)

func TestConformance(t *testing.T) {
	storetest.Run(t, func(t *testing.T) datastore.Store {
		s, _ := open(t)
		return s.Store()
	}, storetest.WithoutAdmission(), storetest.Reencoding())
}

// The records of an address space are objects of other kinds, with other names. The suite's pools and
// reservations name no space, so they stay in the default one.
func TestConformanceInAddressSpace(t *testing.T) {
	storetest.Run(t, func(t *testing.T) datastore.Store {
		s, _ := open(t)
		tables := s.Store()
		blue := tables.Spaces.Open("blue")
		tables.Blocks, tables.Affinities, tables.Handles = blue.Blocks, blue.Affinities, blue.Handles
		tables.Spaces = nil // TestConformance checks that spaces are separate.
		return tables
	}, storetest.WithoutAdmission(), storetest.Reencoding())
}
