// SPDX-License-Identifier: Apache-2.0

package hostlocal

import (
	"net/netip"
	"strings"
	"time"

	"github.com/containernetworking/cni/pkg/utils"
)

// The files of a network's directory that are no leases.
const (
	LockFile = "lock"
	// LastFile has the address that host-local has given last. Each ADD writes the file, and fails if a
	// directory has the name. A DEL does not look at it. So one mkdir closes host-local, whatever the size
	// of its ranges, and no DEL opens it again.
	LastFile = "last_reserved_ip.0"
)

// firstInterface is the interface of a lease in the old form, which names none.
const firstInterface = "eth0"

// Lease is host-local's file for one address.
type Lease struct {
	Network     string // the name of the directory
	Addr        netip.Addr
	ContainerID string // "": the file is empty or damaged, as after a power cut
	IfName      string
	Written     time.Time // by the clock of the host
	// Returned is set if a rollback has written the file. The DEL of its sandbox may still go to Allod and leave
	// the file behind, so a later rollback removes it. The mark is a final newline, which host-local never
	// writes and ignores when it reads.
	Returned bool
}

// ParseLease parses a file by its name and content. ok is false if the name is no address.
func ParseLease(name string, content []byte) (l Lease, ok bool) {
	addr, err := netip.ParseAddr(name)
	if err != nil || addr.String() != name || addr.Zone() != "" { // host-local would not find another spelling
		return Lease{}, false
	}
	l = Lease{Addr: addr}
	fields := strings.Fields(string(content))
	if len(fields) == 1 { // the old form has only the container ID
		fields = append(fields, firstInterface)
	}
	if len(fields) == 2 && utils.ValidateContainerID(fields[0]) == nil && utils.ValidateInterfaceName(fields[1]) == nil {
		l.ContainerID, l.IfName = fields[0], fields[1]
		l.Returned = strings.HasSuffix(string(content), "\r\n"+l.IfName+"\n")
	}
	return l, true
}

// Text returns the content of the file.
func (l Lease) Text() []byte {
	if l.Returned {
		return []byte(l.ContainerID + "\r\n" + l.IfName + "\n")
	}
	return []byte(l.ContainerID + "\r\n" + l.IfName)
}
