// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"context"
	"errors"
	"fmt"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// WatchLinks calls changed with the name of each link that is created, changed or deleted, until
// ctx ends. The name is "" if events were lost (case T63).
func WatchLinks(ctx context.Context, changed func(name string)) error {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Groups: unix.RTMGRP_LINK})
	if err != nil {
		return fmt.Errorf("watch links: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for {
		messages, err := conn.Receive()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, unix.ENOBUFS):
			changed("")
		case err != nil:
			return fmt.Errorf("watch links: %w", err)
		}
		for _, m := range messages {
			changed(nameIn(m.Data))
		}
	}
}

// nameIn returns the name in a message about a link, or "".
func nameIn(message []byte) string {
	attrs, err := netlink.NewAttributeDecoder(message[min(len(message), unix.SizeofIfInfomsg):])
	for err == nil && attrs.Next() {
		if attrs.Type() == unix.IFLA_IFNAME {
			return attrs.String()
		}
	}
	return ""
}
