// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"errors"
	"io/fs"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// ListOtherDefaultRoutes returns the destinations of the default routes that the pod has from its other links. It leaves
// out a family for which the link itself has been given one, so that a repeated ADD has the result of the first. The link
// need not exist, and a path that is no network namespace has no routes.
func (l *Link) ListOtherDefaultRoutes() (others []netip.Prefix, _ error) {
	var isEntered bool
	err := l.runInPod(func() error {
		isEntered = true
		routes, err := rtnl.ListDefaultRoutes()
		if err != nil || len(routes) == 0 {
			return err
		}
		pod, err := openRouteSocket()
		if err != nil {
			return err
		}
		defer pod.Close()
		index, err := pod.findIndex(l.name)
		if err != nil && !errors.Is(err, unix.ENODEV) {
			return err
		}
		others = selectOfOtherLinks(routes, index)
		return nil
	})
	if !isEntered && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.EINVAL)) {
		return nil, nil
	}
	return others, err
}

// selectOfOtherLinks is ListOtherDefaultRoutes for the link with this index, which is 0 if it does not exist.
func selectOfOtherLinks(routes []rtnl.DefaultRoute, index int) (others []netip.Prefix) {
	isOnLink := func(r rtnl.DefaultRoute) bool { return index != 0 && r.Link == index }
	for _, r := range routes {
		wasGiven := func(own rtnl.DefaultRoute) bool { return isOnLink(own) && own.Dst == r.Dst && !own.IsAdvertised }
		if !isOnLink(r) && !slices.ContainsFunc(routes, wasGiven) {
			others = append(others, r.Dst)
		}
	}
	return others
}
