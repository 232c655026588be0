// SPDX-License-Identifier: Apache-2.0

// Package plugin is the CNI side of Allod: it decodes the network configuration
// and CNI_ARGS, sends a request to a Backend, and prints the result. The small
// binary allod and direct mode (allod-agent cni) run this code with different
// backends. The package chooses the mask of an address and nothing else about
// addresses, and keeps that mask on a bridge's gateway when a pool is resized. It
// opens no store, and never logs or repeats its input.
package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/containernetworking/cni/pkg/types"
	"github.com/containernetworking/cni/pkg/version"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
	"github.com/allod/allod/internal/plaintext"
)

// The time limits of a whole request. They include the wait for other requests of
// the node, so each is a multiple of the backend's own limit. A runtime that gives
// up earlier kills the process.
const (
	requestTimeout = 90 * time.Second
	statusTimeout  = 10 * time.Second
)

// Plugin is one CNI IPAM plugin.
type Plugin struct {
	// Version of the program, for the about text.
	Version string
	// Backend returns the backend for one request with configuration c. VERSION needs
	// no backend. An error of Backend ends the request like an error of the backend.
	Backend func(ctx context.Context, c Conf) (agentapi.Backend, error)
}

// Main serves the one request in the environment and stdin, prints the result or the
// error to stdout, and returns the exit code. Without CNI_COMMAND it prints the about
// text to stderr.
//
// Main does not use skel of the CNI library: skel refuses a DEL with an unknown version,
// and checks the network namespace of an ADD only after the address is taken.
func (p Plugin) Main(ctx context.Context) int {
	// If the main plugin is killed, nobody reads stdout and stderr. Without this line, Go would
	// end the process at the next write to either, in the middle of a DEL.
	signal.Ignore(syscall.SIGPIPE)
	r, err := readCall(os.Stdin)
	if err != nil {
		return Refuse(err)
	}
	if err := p.serve(ctx, r); err != nil {
		return Refuse(err)
	}
	return 0
}

func (p Plugin) serve(ctx context.Context, r call) error {
	switch r.verb {
	case "":
		_, err := fmt.Fprintf(os.Stderr, "CNI IPAM plugin allod %s\nCNI protocol versions supported: %s\n", p.Version, strings.Join(supportedVersions(), ", "))
		return err
	case "VERSION":
		return version.All.Encode(os.Stdout)
	case "ADD":
		res, err := p.serveAdd(ctx, r)
		if err != nil {
			return err
		}
		return res.Print()
	case "CHECK":
		return p.serveCheck(ctx, r)
	case "DEL":
		return p.serveDel(ctx, r)
	case "GC":
		return p.serveGC(ctx, r)
	default: // STATUS: validate refuses all other verbs
		return p.serveStatus(ctx, r)
	}
}

// Refuse prints err to stdout as a CNI error and returns the exit code. Main calls it,
// and so does a program with an error before Main. The kubelet copies the error to an Event, and it
// may repeat text of the pod's author, so Refuse makes it one printable line.
func Refuse(err error) int {
	e := agentapi.AsError(err)
	if err := types.NewError(e.Code, plaintext.Message(e.Msg), plaintext.Message(e.Details)).Print(); err != nil {
		slog.Error("print CNI error", "err", err)
	}
	return 1
}

// serveAdd serves ADD. The result has the configuration's version. If the reader of stdout
// goes away, the backend's context ends with the cause ErrUnread.
func (p Plugin) serveAdd(ctx context.Context, call call) (_ types.Result, err error) {
	ctx, stop := cancelWhenUnread(ctx, os.Stdout)
	defer stop()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err := call.checkNetns(); err != nil {
		return nil, err
	}
	conf, args, err := parseCall(call, strict)
	if err != nil {
		return nil, err
	}
	r, err := buildAddRequest(call, conf, args)
	if err != nil {
		return nil, err
	}
	r.Netns, _ = identifyNetns(conf.Netns) // the main plugin reports a path that is no namespace
	takenRoutes, err := conf.readTakenRoutes(r)
	if err != nil {
		return nil, err
	}
	if err := conf.checkReady(); err != nil {
		return nil, err
	}
	link := probe.NewLink(conf.Netns, r.IfName)
	defer func() {
		if closeErr := link.Close(); err == nil && closeErr != nil {
			err = tryAgainError(closeErr.Error(), "check the interface and its network")
		}
	}()
	var reply agentapi.AddReply
	err = p.withBackend(ctx, conf, requestTimeout, func(ctx context.Context, b agentapi.Backend) error {
		var err error
		reply, err = conf.addAndResizeGateway(ctx, func() (agentapi.AddReply, error) { return conf.allocate(ctx, b, r, link) })
		if err != nil {
			return err
		}
		// No network is subject to both checks: one is for those with isGateway, and the other for those without.
		if err := cmp.Or(conf.checkGatewaysAreFree(ctx, r.IfName, link, reply, listHostAddrs), conf.checkTargetHasUplink(r.IfName, link, reply)); err != nil {
			releaseRefused(ctx, b, r, "")
			return err
		}
		return conf.releaseUnlessReady(ctx, b, r)
	})
	if err != nil {
		return nil, err
	}
	if err := checkReply(r, reply); err != nil {
		return nil, err
	}
	if reply.Asked != nil {
		if err := conf.checkCount(reply.Asked.Num4, reply.Asked.Num6); err != nil {
			return nil, err
		}
	}
	res, err := buildResult(conf, r.Pod, reply, takenRoutes)
	if err != nil {
		return nil, err
	}
	conf.silenceTarget(r.IfName, reply)
	conf.announce(ctx, r.IfName, link, reply)
	return res.GetAsVersion(conf.CNIVersion)
}

// serveCheck serves CHECK. CRI-O replaces every pod whose CHECK fails. So it fails only if the
// request is invalid, or if the interface has other addresses in the store. If the store does not
// answer, the CHECK succeeds.
func (p Plugin) serveCheck(ctx context.Context, call call) error {
	c, a, err := parseCall(call, strict)
	if err != nil {
		return err
	}
	r, err := buildCheckRequest(call, c, a)
	if err != nil {
		return err
	}
	err = p.withBackend(ctx, c, requestTimeout, func(ctx context.Context, b agentapi.Backend) error { return b.Check(ctx, r) })
	if err == nil {
		return nil
	}
	if agentapi.AsError(err).Code != agentapi.CodeMismatch {
		slog.Warn("CHECK succeeds without an answer from the store", "err", plaintext.Message(err.Error()))
		return nil
	}
	return err
}

// serveDel releases the interface's addresses. If the configuration has several network names, the
// ADD may have used any of them, so serveDel releases under each.
func (p Plugin) serveDel(ctx context.Context, call call) error {
	c, a, err := parseCall(call, lenient)
	if err = cmp.Or(err, c.forbiddenStoreErr); err != nil && call.isConfined() { // INV-10; the sweep releases what the cluster has
		slog.Warn("DEL succeeds, and releases nothing", "err", plaintext.Message(err.Error()))
		return nil
	}
	if err != nil {
		return err
	}
	c.deleteGuestLink(a.pod, call.ifName)
	return p.withBackend(ctx, c, requestTimeout, func(ctx context.Context, b agentapi.Backend) error {
		var errs []error
		for _, name := range c.names {
			at := attachmentOf(call, c)
			at.Network = name
			err := b.Del(ctx, agentapi.DelRequest{Attachment: at, Pod: a.pod, AddressSpace: c.AddressSpace, Netns: c.Netns})
			if err == nil && c.Probe {
				c.probeMarkerOf(at, a.pod).removeAfterDel(at.ContainerID)
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// serveGC serves GC. It tolerates invalid fields of the configuration, except for those that decide which addresses
// are released.
func (p Plugin) serveGC(ctx context.Context, call call) error {
	c, err := call.readConf(lenient)
	if err != nil {
		return err
	}
	if err := cmp.Or(c.nodeNameErr, c.gcScopeErr); err != nil {
		return badConf(fmt.Errorf("%w; nothing was released, because the addresses might be in use", err))
	}
	r, err := buildGCRequest(c)
	if err != nil {
		return err
	}
	return p.withBackend(ctx, c, requestTimeout, func(ctx context.Context, b agentapi.Backend) error { return b.GC(ctx, r) })
}

// serveStatus serves STATUS. If STATUS fails, the node becomes NotReady, and its pods are evicted. So
// it fails only for a lasting fault of this node: an invalid configuration, or an error of the
// backend with CodeNotAvailable. A backend that does not answer may answer again soon.
func (p Plugin) serveStatus(ctx context.Context, call call) error {
	c, err := call.readConf(strict)
	if err != nil {
		e := *agentapi.AsError(err)
		if e.Code != types.ErrIncompatibleCNIVersion {
			e.Code = agentapi.CodeNotAvailable
		}
		return &e
	}
	err = p.withBackend(ctx, c, statusTimeout, func(ctx context.Context, b agentapi.Backend) error { return b.Status(ctx) })
	if err != nil && agentapi.AsError(err).Code != agentapi.CodeNotAvailable {
		return nil
	}
	return err
}

// parseCall decodes the network configuration and CNI_ARGS.
func parseCall(call call, how strictness) (Conf, cniArgs, error) {
	c, err := call.readConf(how)
	if err != nil {
		return Conf{}, cniArgs{}, err
	}
	a, err := parseArgs(call.args, how)
	return c, a, err
}

// readConf decodes the request's configuration. The configuration must name the network. Except
// for a DEL, its version must have the verb.
func (c call) readConf(how strictness) (Conf, error) {
	conf, err := parseConf(c.stdin, how)
	if err != nil {
		return Conf{}, err
	}
	conf.PluginPath, conf.Netns = c.pluginPath, c.netns
	if err := conf.checkNames(); err != nil {
		return Conf{}, err
	}
	if c.isConfined() {
		conf.confinePaths(*c.node)
	}
	if c.verb != "DEL" {
		if err := checkVersion(c.verb, conf.CNIVersion); err != nil {
			return conf, err
		}
	}
	if how == strict {
		return conf, conf.checkRoutes()
	}
	return conf, nil
}

// withBackend gets the configuration's backend and calls do with it. The time limit covers both steps.
func (p Plugin) withBackend(ctx context.Context, c Conf, limit time.Duration, do func(context.Context, agentapi.Backend) error) error {
	if c.forbiddenStoreErr != nil {
		return c.forbiddenStoreErr
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	b, err := p.Backend(ctx, c)
	if err != nil {
		return err
	}
	return do(ctx, b)
}
