// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/spf13/cobra"
)

// NoArgs refuses arguments. instead tells the operator what to write.
func NoArgs(instead string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return fmt.Errorf("argument %q is not expected: %s", args[0], instead)
		}
		return nil
	}
}

// SomeArgs refuses a command without arguments. want tells the operator what to write.
func SomeArgs(want string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return errors.New(want)
		}
		return nil
	}
}

// ParseIP parses an IP address without a zone. An IPv4-mapped address becomes an IPv4 address.
func ParseIP(s string) (netip.Addr, error) {
	ip, err := netip.ParseAddr(s)
	if err != nil || ip.Zone() != "" {
		return netip.Addr{}, fmt.Errorf("%q is not an address", s)
	}
	return ip.Unmap(), nil
}

// ParseIPs parses each argument with ParseIP.
func ParseIPs(args []string) ([]netip.Addr, error) {
	var addrs []netip.Addr
	for _, arg := range args {
		a, err := ParseIP(arg)
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, a)
	}
	return addrs, nil
}
