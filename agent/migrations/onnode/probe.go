// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
)

// ProbeCommand returns "allod-agent migrate probe". It runs in a new pod on a node that has just changed,
// and proves that the pod exchanges packets with older pods (case X7).
func ProbeCommand() *cobra.Command {
	patience := 20 * time.Second
	cmd := &cobra.Command{
		Use:    "probe [ADDRESS,... ...]",
		Short:  "Succeed if one address of each list answers (run by migrate, in a pod)",
		Hidden: true,
		RunE: func(cmd *cobra.Command, lists []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), patience)
			defer cancel()
			for _, list := range lists {
				err := wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
					return canReachAny(ctx, strings.Split(list, ",")), nil
				})
				if err != nil {
					return fmt.Errorf("no answer from %s", list)
				}
			}
			return nil
		},
	}
	cmd.Flags().DurationVar(&patience, "timeout", patience, "time for all answers")
	return cmd
}

// canReachAny reports whether one of the addresses accepts or refuses a connection. That needs no privilege,
// and no server in the other pod.
func canReachAny(ctx context.Context, addrs []string) bool {
	const discardPort = 9
	dialer := net.Dialer{Timeout: time.Second}
	for _, text := range addrs {
		a, _ := netip.ParseAddr(text) // the dial fails for the zero Addr
		conn, err := dialer.DialTCP(ctx, "tcp", netip.AddrPort{}, netip.AddrPortFrom(a, discardPort))
		if err == nil {
			return conn.Close() == nil
		}
		if errors.Is(err, syscall.ECONNREFUSED) && a.IsValid() {
			return true
		}
	}
	return false
}
