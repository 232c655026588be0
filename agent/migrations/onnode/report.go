// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/tunnel/kernel"
)

// readState finds out from the files which allocator serves the node (case X3).
//
// Until the finish, the moved network configuration names itself as its readyFile. The plugin checks for that
// file again after it has its addresses, so removing the file stops every ADD, also one that is under way.
// The finish replaces that setting, which tells Finished from Moved.
func (w *taskRun) readState() (migrations.State, error) {
	list, err := w.readMovedConf()
	_, ipam := list.IPAM(install.Plugin)
	switch {
	case errors.Is(err, fs.ErrNotExist) && w.isHostLocalClosed():
		return migrations.Closed, nil
	case errors.Is(err, fs.ErrNotExist):
		return migrations.Waiting, nil
	case err != nil:
		return migrations.Unknown, err
	case strings.HasSuffix(fmt.Sprint(ipam["readyFile"]), install.MovedSuffix):
		return migrations.Moved, nil
	}
	return migrations.Finished, nil
}

func (w *taskRun) readMovedConf() (conflist.List, error) {
	text, err := plaintext.ReadFile(w.movedPath)
	if err != nil {
		return conflist.List{}, err
	}
	list, err := conflist.Parse(text)
	if i, _ := list.IPAM(install.Plugin); err == nil && i < 0 {
		err = errors.New("it does not call allod")
	}
	if err != nil {
		return list, fmt.Errorf("%s: %w; remove the file, and repeat the migration, which writes it again", w.movedPath, err)
	}
	return list, nil
}

func (w *taskRun) lastFile() string { return filepath.Join(w.leaseDir(), hostlocal.LastFile) }

// isHostLocalClosed reports whether host-local refuses every ADD.
func (w *taskRun) isHostLocalClosed() bool { return isClosed(w.network) }

func isClosed(n hostlocal.Network) bool {
	info, err := os.Lstat(filepath.Join(n.DataDir, n.Name, hostlocal.LastFile))
	return err == nil && info.IsDir()
}

// readFacts reads host-local's leases, Allod's allocations, and last their owners. See [hostlocal.NetworkFacts] for why.
func (w *taskRun) readFacts(ctx context.Context) (f hostlocal.NetworkFacts, err error) {
	f = hostlocal.NetworkFacts{Node: w.Node.Name, NodeUID: w.NodeUID, Network: w.network, HasCRIO: w.HasCRIO, Now: time.Now()}
	f.OtherNetworks, f.SharesSubnet = w.otherNetworks, len(w.neighbours) > 0
	if f.State, err = w.readState(); err != nil {
		return f, err
	}
	if f.Leases, err = readLeases(w.network); err != nil {
		return f, err
	}
	if f.Held, err = w.Allocations(ctx); err != nil {
		return f, err
	}
	err = w.Owners(ctx, &f)
	return f, err
}

// readLeases reads host-local's leases from the directories of all networks, because n may have had another name.
// It ignores files that disappear meanwhile.
func readLeases(n hostlocal.Network) (leases []hostlocal.Lease, err error) {
	dirs, err := os.ReadDir(n.DataDir)
	for _, dir := range dirs {
		if !dir.IsDir() && dir.Name() != n.Name { // the network's own directory may be a symbolic link
			continue
		}
		entries, errDir := os.ReadDir(filepath.Join(n.DataDir, dir.Name()))
		err = errors.Join(err, ignoreNotExist(errDir))
		for _, e := range entries {
			if _, isLease := hostlocal.ParseLease(e.Name(), nil); !isLease || !e.Type().IsRegular() {
				continue
			}
			text, errText := plaintext.ReadFile(filepath.Join(n.DataDir, dir.Name(), e.Name()))
			info, errInfo := e.Info()
			if errText == nil && errInfo == nil {
				l, _ := hostlocal.ParseLease(e.Name(), text)
				l.Network, l.Written = dir.Name(), info.ModTime()
				leases = append(leases, l)
			}
			err = errors.Join(err, ignoreNotExist(errText), ignoreNotExist(errInfo))
		}
	}
	return leases, ignoreNotExist(err)
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// buildReport reads both sides again, and returns the node's state with its differences and obstacles.
func (w *taskRun) buildReport(ctx context.Context) (Report, error) {
	f, err := w.readFacts(ctx)
	if err != nil {
		return Report{}, err
	}
	c := f.Compare()
	r := Report{State: f.State, Multus: w.hasMultus, Network: w.network.Name, Ranges: w.network.Ranges, InUse: len(c.Uses), Booked: c.Booked, Guessed: c.Guessed}
	r.Neighbours = w.neighbours
	var conflicts, harmless []migrations.Difference
	for _, d := range c.Differences {
		if d.Conflict {
			conflicts = append(conflicts, d)
		} else {
			harmless = append(harmless, d)
		}
	}
	r.Differences = slices.Concat(conflicts, harmless)
	switch f.State {
	case migrations.Waiting:
		_, ended := f.ToHostLocal()
		r.Settled = f.Abandoned() == nil && ended == nil && !exists(w.oldPath+copySuffix)
	case migrations.Moved:
		book, release := f.ToAllod()
		r.Settled = w.isHostLocalClosed() && len(book)+len(release) == 0
	case migrations.Finished:
		r.Settled = true
		return r, nil
	}
	found, err := w.findObstacles(f.State)
	for _, o := range found {
		r.Obstacles = append(r.Obstacles, migrations.Obstacle(o))
	}
	return r, err
}

// findObstacles returns the faults of the node that a move would carry over, or make worse.
func (w *taskRun) findObstacles(state migrations.State) (found []obstacle, err error) {
	if o, ok := errors.AsType[obstacle](w.envErr); ok && state != migrations.Moved {
		found = append(found, o)
	}
	if w.Plugin != "" && !exists(w.Plugin) {
		found = append(found, w.newObstacle(`run "allod-agent install --conflist none", or set --cni-bin-dir`, "the plugin %s does not exist", w.Plugin))
	}
	// A migration that has begun can go on, because repeating it is what repairs a node after a reboot.
	if state == migrations.Waiting && w.isInMemory(w.ConfDir) && !w.isInMemory(w.leaseDir()) {
		found = append(found, w.newObstacle("replace the plugin instead, which restarts the pods (docs/install.md#replace-another-cni-plugin)",
			"%s is in memory, so a reboot would delete the migrated network and leave host-local closed", w.ConfDir))
	}
	found = append(found, w.checkNeighbours()...)
	k, err := kernel.Open(kernel.SysctlDir)
	if err != nil {
		return nil, err
	}
	defer k.Close()
	main := w.network.Plugins[w.network.Main]
	isGateway := main["isGateway"] == true || main["isDefaultGateway"] == true
	if main["type"] == "bridge" && isGateway {
		name, _ := main["bridge"].(string)
		name = cmp.Or(name, "cni0")
		bridge, err := k.ForeignLink(name)
		if err != nil {
			return nil, err
		}
		if a, ok := w.strayAddress(bridge); ok && main["forceAddress"] != true { // case X13
			found = append(found, w.newObstacle(fmt.Sprintf(`drain the node, and run "ip link delete %s" on it`, name),
				"bridge %s has the address %s, which is not a gateway of the network, so every ADD fails", name, a))
		}
	}
	if f := w.Task.Flannel; f != nil && f.Links() != nil {
		link, err := k.ForeignLink(f.Links()[0])
		if err != nil {
			return nil, err
		}
		if link != nil && link.MAC != w.Runner.Flannel.MAC { // case X12
			found = append(found, w.newObstacle("restart Flannel's pod on the node, so that link and annotation agree",
				"link %s has the MAC address %s, and the Node's annotation has %s, so other nodes do not reach its pods", f.Links()[0], link.MAC, w.Runner.Flannel.MAC))
		}
	}
	return found, nil
}

// strayAddress returns an address of the bridge that conflicts with a gateway of the network. The bridge plugin
// fails every ADD while the bridge has such an address, unless forceAddress is set.
func (w *taskRun) strayAddress(bridge *kernel.ForeignLink) (netip.Prefix, bool) {
	if bridge == nil {
		return netip.Prefix{}, false
	}
	for _, r := range w.network.Ranges {
		for _, a := range bridge.Addresses {
			// The bridge plugin allows one IPv4 address in all, and one IPv6 address in each subnet.
			competes := (a.Addr().Is4() && r.Gateway.Is4()) || a.Overlaps(r.Subnet)
			isGateway := slices.ContainsFunc(w.network.Ranges, func(other hostlocal.Range) bool { return a == netip.PrefixFrom(other.Gateway, other.Subnet.Bits()) })
			if competes && !isGateway {
				return a, true
			}
		}
	}
	return netip.Prefix{}, false
}
