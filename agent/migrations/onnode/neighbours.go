// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
)

// findNeighbours sets w.otherNetworks and w.neighbours. A cluster's node has none, because its runtime uses only one
// network.
func (w *taskRun) findNeighbours() error {
	if w.Cluster {
		return nil
	}
	confs, err := install.Dirs{ConfDir: w.ConfDir}.Confs()
	if err != nil {
		return err
	}
	for _, c := range confs {
		path := filepath.Join(w.ConfDir, c.File)
		isOwn := c.Name == w.network.Name || path == w.movedPath
		if isOwn || slices.Contains(w.otherNetworks, c.Name) { // a runtime uses the first file with a name
			continue
		}
		w.otherNetworks = append(w.otherNetworks, c.Name)
		text, err := readOriginalConf(path)
		if err != nil {
			return err
		}
		var other hostlocal.Network
		if list, err := conflist.Parse(text); err == nil {
			other, _ = hostlocal.NetworkOf(list) // a network of another IPAM plugin has no ranges
		}
		for _, r := range other.Ranges {
			if slices.ContainsFunc(w.network.Ranges, func(own hostlocal.Range) bool { return own.Subnet.Overlaps(r.Subnet) }) {
				w.neighbours = append(w.neighbours, Neighbour{Range: r, Network: c.Name, UsesHostLocal: !c.Allod && !isClosed(other)})
			}
		}
		for _, own := range w.network.Ranges {
			if bytes.Contains(text, []byte(migration.PoolName(migration.HostLocal, own.Subnet))) {
				w.neighbours = append(w.neighbours, Neighbour{Range: hostlocal.Range{Subnet: own.Subnet, Gateway: own.Gateway}, Network: c.Name})
			}
		}
	}
	return nil
}

// readOriginalConf reads a network configuration. For a moved one it reads the old configuration, if that still exists.
func readOriginalConf(path string) ([]byte, error) {
	if stem, isMoved := strings.CutSuffix(path, install.MovedSuffix); isMoved && oldFileOf(stem) != "" {
		path = oldFileOf(stem)
	}
	text, err := plaintext.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return plaintext.ReadFile(path + copySuffix)
	}
	return text, err
}

// checkNeighbours returns an obstacle for each neighbour that cannot have a range of its own in the network's pool.
func (w *taskRun) checkNeighbours() (found []obstacle) {
	for _, other := range w.neighbours {
		for _, own := range w.network.Ranges {
			switch {
			case !own.Subnet.Overlaps(other.Subnet):
				continue
			case own.Usable().Overlaps(other.Usable()):
				found = append(found, w.newObstacle("remove one of them, or separate them with rangeStart and rangeEnd",
					"the ranges of networks %s and %s overlap in %s", w.network.Name, other.Network, own.Subnet))
			case own.Subnet != other.Subnet:
				found = append(found, w.newObstacle("give both the same subnet, or subnets that do not overlap",
					"networks %s and %s cannot share a pool, because they have the subnets %s and %s", w.network.Name, other.Network, own.Subnet, other.Subnet))
			case own.Gateway != other.Gateway:
				found = append(found, w.newObstacle("give both the same gateway, or subnets that do not overlap",
					"networks %s and %s cannot share a pool, because they have the gateways %s and %s", w.network.Name, other.Network, own.Gateway, other.Gateway))
			}
		}
	}
	return found
}
