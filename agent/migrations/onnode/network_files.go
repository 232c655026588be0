// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/flannel"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// copySuffix ends the name of the copy of the old network configuration. Runtimes ignore such a file.
const copySuffix = ".before-allod"

// networkFiles has the paths and the content of the network configuration that a task works on.
type networkFiles struct {
	oldPath string // the old network configuration; it may no longer exist
	// movedPath is the configuration that calls Allod. It is a second file whose name sorts right before the
	// old one. So a runtime always finds a network (case X15), and Flannel may rewrite its own file.
	movedPath string
	oldText   []byte
	network   hostlocal.Network
	plugin    flannel.Plugin // only with Flannel
	envErr    error          // why subnet.env does not describe the node
	hasMultus bool
	// otherNetworks and neighbours are set by findNeighbours.
	otherNetworks []string
	neighbours    []Neighbour
}

func (f networkFiles) leaseDir() string { return filepath.Join(f.network.DataDir, f.network.Name) }

// errNative means that the pods' network is Allod's, and no move has made it or remembers the old one.
var errNative = errors.New("the node has Allod's own network")

// findNetwork chooses the network to move, sets the paths of its old and its moved configuration, and parses the
// old one. It returns errNative if the network is Allod's own and there is no old configuration to go back to.
func (w *taskRun) findNetwork() error {
	c, err := w.chooseConf()
	if err != nil {
		return err
	}
	stem, isMoved := strings.CutSuffix(filepath.Join(w.ConfDir, c.File), install.MovedSuffix)
	w.oldPath = stem
	if isMoved {
		w.oldPath = oldFileOf(stem)
	}
	hasWayBack := isMoved && w.oldPath != ""
	switch {
	case c.Allod && !hasWayBack:
		return errNative
	case !isMoved && !c.HostLocal:
		return w.newObstacle("remove that file if it is a leftover; else Allod cannot take this network over",
			"the pods' network %s takes its addresses neither from Flannel nor from host-local", w.oldPath)
	}
	w.movedPath = strings.TrimSuffix(w.oldPath, filepath.Ext(w.oldPath)) + install.MovedSuffix
	w.oldText, err = plaintext.ReadFile(w.oldPath)
	if errors.Is(err, fs.ErrNotExist) {
		w.oldText, err = plaintext.ReadFile(w.oldPath + copySuffix)
	}
	if err != nil {
		return err
	}
	if err := w.parseOldConf(); err != nil {
		return err
	}
	return w.findNeighbours()
}

// oldFileOf returns the path of the old configuration of a moved network, or "" if not even its copy exists.
func oldFileOf(stem string) string {
	for _, ext := range []string{".conflist", ".conf", ".json"} {
		if exists(stem+ext) || exists(stem+ext+copySuffix) {
			return stem + ext
		}
	}
	return ""
}

// Networks returns the names of the networks that have or had host-local; none if they cannot be read.
func (r *Runner) Networks() (names []string) {
	confs, _ := install.Dirs{ConfDir: r.ConfDir}.Confs() // a task reports the error
	for _, c := range confs {
		isOrWasHostLocal := c.HostLocal || strings.HasSuffix(c.File, install.MovedSuffix)
		if isOrWasHostLocal && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	return names
}

// chooseConf returns the configuration file of the network to move. That is the network that the operator has
// named. Without a name it is the first one on a cluster's node, and the only one of host-local on a single host.
// The file of Multus never counts.
func (w *taskRun) chooseConf() (install.Conf, error) {
	confs, err := install.Dirs{ConfDir: w.ConfDir}.Confs()
	if err != nil {
		return install.Conf{}, err
	}
	w.hasMultus = len(confs) > 0 && confs[0].Multus
	name, movable := w.Network, w.Networks()
	if name == "" && !w.Cluster {
		name = strings.Join(movable, ", ") // several names match no network
	}
	takeFirst := name == "" && w.Cluster // as the runtime of a node does
	i := slices.IndexFunc(confs, func(c install.Conf) bool { return !c.Multus && (takeFirst || c.Name == name) })
	switch {
	case i >= 0:
		return confs[i], nil
	case movable == nil:
		return install.Conf{}, w.newObstacle("check the setting cni-conf-dir; on a new node, wait until its network is installed", "%s has no network configuration to move", w.ConfDir)
	case w.Network == "":
		return install.Conf{}, w.newObstacle("choose one with --network", "%s has several networks of host-local: %s", w.ConfDir, name)
	}
	return install.Conf{}, w.newObstacle("choose one of "+strings.Join(movable, ", "), "%s has no network %q", w.ConfDir, name)
}

// parseOldConf sets w.network, and with Flannel w.plugin, from the old network configuration.
func (w *taskRun) parseOldConf() error {
	invalid := func(err error) error {
		return w.newObstacle("correct the file, or leave the node with its present network", "network configuration %s: %v", w.oldPath, err)
	}
	list, err := conflist.Parse(w.oldText)
	if err != nil {
		return invalid(err)
	}
	w.plugin, err = flannel.PluginOf(list)
	isFlannel := err == nil
	switch {
	case w.Task.Flannel == nil && isFlannel:
		return w.newObstacle(fmt.Sprintf(`run "%s migrate flannel"`, problem.ProgramOf(w.Cluster)), "the pods' network %s is Flannel's", w.oldPath)
	case w.Task.Flannel == nil:
		w.network, err = hostlocal.NetworkOf(list)
	case isFlannel:
		w.network, err = w.plugin.Network(w.readEnv())
	}
	if err != nil {
		return invalid(err)
	}
	return nil
}

// readEnv returns the content of Flannel's subnet.env, which does not survive a reboot. If the file is not
// usable, readEnv sets w.envErr and returns the ranges of the task. These are enough for everything except
// writing the moved network configuration.
func (w *taskRun) readEnv() flannel.Env {
	known := flannel.Env{Networks: w.Task.Flannel.Networks, Subnets: w.Task.Flannel.Subnets, Masquerades: true}
	text, err := plaintext.ReadFile(w.plugin.SubnetFile)
	var e flannel.Env
	if err == nil {
		e, err = flannel.ParseEnv(text)
	}
	switch {
	case err != nil:
		w.envErr = w.newObstacle("look at the log of Flannel's pod on the node: flanneld writes the file when it starts", "%s: %v", w.plugin.SubnetFile, err)
	case !slices.Equal(e.Subnets, known.Subnets):
		w.envErr = w.newObstacle("drain the node, and restart it", "%s has the ranges %v, and the Node has %v", w.plugin.SubnetFile, e.Subnets, known.Subnets)
	default:
		return e
	}
	return known
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
