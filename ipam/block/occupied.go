// SPDX-License-Identifier: Apache-2.0

package block

import "net/netip"

// Hold is the hold of one pod or VM on an address.
type Hold struct {
	Addr netip.Addr
	By   Owner
	// IsReport says that the pod only reports the address. Otherwise the record names its sandbox, which has had no DEL.
	IsReport bool
	// IsOfVM says that the record names no sandbox, but a VM that is being deleted.
	IsOfVM bool
}

// OccupiedError is a refusal that ends with the Hold. It has the text of Err.
type OccupiedError struct {
	Hold
	Err error
}

// OccupiedByRecord returns err as the refusal of an address that is recorded for the sandbox of o.
func OccupiedByRecord(err error, addr netip.Addr, o Owner) error {
	return &OccupiedError{Hold{Addr: addr, By: o}, err}
}

// OccupiedByReport returns err as the refusal of an address that the pod of o reports.
func OccupiedByReport(err error, addr netip.Addr, o Owner) error {
	return &OccupiedError{Hold{Addr: addr, By: o, IsReport: true}, err}
}

// OccupiedByVM returns err as the refusal of an address that is recorded for the VM of o, which is being deleted.
func OccupiedByVM(err error, addr netip.Addr, o Owner) error {
	return &OccupiedError{Hold{Addr: addr, By: o, IsOfVM: true}, err}
}

func (e *OccupiedError) Error() string { return e.Err.Error() }

func (e *OccupiedError) Unwrap() error { return e.Err }
