// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// userAgent identifies these commands in the log of an API server.
const userAgent = "allod-agent-operator"

// Cluster is the store on an API server, and has the clients of all commands. It reads each kind by itself.
type Cluster struct {
	Name string // for people
	// Namespace is that of the command: by default that of the kubeconfig's context, as in kubectl.
	Namespace string
	Config    *rest.Config
	Records   *kubestore.Store // Allod's own objects
	API       apiclient.Set    // all other objects; package kubewatch reads their lists
	Reader    *kube.Reader     // single objects, as a node agent reads them
	api       *rest.RESTClient // for Search
	dryRun    *kubestore.Store // the API server checks writes to it, and does not store them
	log       *slog.Logger
	space     string // see InSpace
	client    *ipam.Client
	// occupied is the result of OccupiedAddresses; nil before its first call.
	occupied []pool.Occupied
	nodesErr error // see NodesError
}

// OpenCluster returns the cluster of the kubeconfig in ds. It does not connect. The cluster logs to warnings.
func OpenCluster(ds config.Datastore, warnings io.Writer) (*Cluster, error) {
	cfg, contextName, err := loadRESTConfig(ds)
	if err != nil {
		return nil, err
	}
	cfg.UserAgent = userAgent
	cfg.QPS = -1 // the API server limits the rate itself
	c := &Cluster{Name: apiclient.Redact(cfg.Host), Config: cfg}
	c.Namespace = contextNamespace(ds)
	if contextName != "" {
		c.Name += " (context " + contextName + ")"
	}
	cfg.Wrap(apiclient.WithTimeouts)
	log := slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: plaintext.ReplaceAttr}))
	o := kubestore.Options{UserAgent: userAgent, Log: log}
	if c.Records, err = kubestore.New(cfg, o); err != nil {
		return nil, err
	}
	if c.dryRun, err = kubestore.New(kubestore.DryRun(cfg), o); err != nil {
		return nil, err
	}
	if c.API, err = apiclient.NewSet(cfg); err != nil {
		return nil, err
	}
	if c.Reader, err = kube.NewReader(cfg); err != nil {
		return nil, err
	}
	forSearch := rest.CopyConfig(cfg)
	forSearch.NextProtos = []string{"http/1.1"} // The flow control of HTTP/2 would take a third of the CPU of a search.
	if c.api, err = apiclient.AllodREST(forSearch); err != nil {
		return nil, err
	}
	c.log = log
	c.client = c.newClient()
	return c, nil
}

// newClient returns the client for the address space of c.
func (c *Cluster) newClient() *ipam.Client {
	tables := reserve.BeforeActivation(c.Tables(), c.OccupiedAddresses)
	listFacts := func(ctx context.Context) (inuse.PodLookup, error) { return c.listFacts(ctx) }
	inUse := inuse.Finder{API: c.Config, Pods: listFacts, Spaces: c.Records.Store().Spaces}
	return ipam.New(tables, ipam.Options{Clock: c.Records, Log: c.log, InUse: inUse.Find})
}

// InSpace implements Store.
func (c *Cluster) InSpace(name string) Store { return c.In(name) }

// In returns the same cluster for another address space.
func (c *Cluster) In(space string) *Cluster {
	if space == c.space {
		return c
	}
	other := *c
	other.space = space
	other.client = other.newClient()
	return &other
}

// Tables returns the tables of the address space of c.
func (c *Cluster) Tables() datastore.Store { return c.Records.Store().Spaces.Open(c.space) }

// DryRunTables returns the tables of the default address space. The API server checks writes to them, and does not store them.
func (c *Cluster) DryRunTables() datastore.Store { return c.dryRun.Store() }

// ErrCannotReadPods is the reason why an account cannot activate a pool. The collector activates it instead.
var ErrCannotReadPods = errors.New("this account may not read pods and nodes")

func (c *Cluster) listFacts(ctx context.Context) (*ownerlookup.Cache, error) {
	cache, err := ownerlookup.List(ctx, c.Config, func(int) {})
	if IsForbidden(err) {
		return nil, fmt.Errorf("%w: %w", ErrCannotReadPods, err)
	}
	return cache, err
}

// String implements Store.
func (c *Cluster) String() string { return config.Kubernetes + " " + c.Name }

// Diagnose implements Store.
func (c *Cluster) Diagnose(err error) error {
	netErr, ok := errors.AsType[net.Error](err)
	if !ok || errors.Is(err, context.Canceled) {
		return err
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isConnectionError := errors.AsType[*net.OpError](err)
	var why string
	switch {
	case isUntrusted:
		why = "has a certificate that the kubeconfig does not trust; check the kubeconfig's certificate-authority"
	case netErr.Timeout():
		why = "does not answer"
	case isConnectionError || errors.Is(err, io.EOF):
		why = "cannot be reached; is it running, and is this the right kubeconfig and context?"
	default:
		why = "was not asked" // the credentials failed, not the connection
	}
	return fmt.Errorf("the API server %s %s: %w", c.Name, why, err)
}

// Snapshot implements Store. Each kind is one consistent list, see snapshot.Kinds for the order.
func (c *Cluster) Snapshot(ctx context.Context, p *output.Progress) (snapshot.Snapshot, error) {
	return c.readKinds(ctx, snapshot.Kinds, p, func(*snapshot.Snapshot) {})
}

// decodedAtOnce is far less than a page. The memory of decoded blocks has gaps after they have shrunk, and pods
// do not fit into these gaps.
const decodedAtOnce = 20

// readKinds lists the kinds one after the other. It calls shrink whenever it has decoded a few objects.
func (c *Cluster) readKinds(ctx context.Context, kinds []snapshot.Kind, p *output.Progress, shrink func(*snapshot.Snapshot)) (snapshot.Snapshot, error) {
	var s snapshot.Snapshot
	for _, kind := range kinds {
		before, count := s.Clone(), 0
		restart := func() { s, count = before.Clone(), 0 }
		err := c.Records.ScanRaw(ctx, kind.Resource, datastore.Query{}, restart, func(page []json.RawMessage) {
			for few := range slices.Chunk(page, decodedAtOnce) {
				for _, text := range few {
					kind.Add(&s, findName(text), text)
				}
				shrink(&s)
			}
			count += len(page)
			p.Count("reading %s: %d", kind.Table, count)
		})
		if err != nil {
			return snapshot.Snapshot{}, c.Diagnose(err)
		}
	}
	s.Sort()
	s.At = c.Records.Now()
	return s.In(c.space), nil
}

// Change implements Store. fn writes one object after the other. With rehearse the API server only
// judges the writes.
func (c *Cluster) Change(ctx context.Context, rehearse bool, fn func(context.Context, *ipam.Client) error) error {
	client := c.client
	if rehearse {
		client = ipam.New(c.dryRun.Store().Spaces.Open(c.space), ipam.Options{Clock: c.dryRun})
	}
	return c.Diagnose(fn(ctx, client))
}

// Clients implements Store.
func (c *Cluster) Clients() (*ipam.Client, *vmipam.Client) {
	return c.client, vmipam.New(c.client, c.Tables(), nil)
}

// Cluster implements Store.
func (c *Cluster) Cluster() (*Cluster, bool) { return c, true }

// Identity implements Store. The identity of a cluster contains the UID of the namespace kube-system, which
// never changes. If the account may not read this namespace, the UIDs of the blocks still tell clusters apart.
func (c *Cluster) Identity(ctx context.Context) string {
	namespace, err := c.Reader.Namespace(ctx, "kube-system")
	if err != nil {
		return config.Kubernetes
	}
	return config.Kubernetes + "/" + namespace.UID
}

// IsForbidden reports whether the API server refused a call because the account lacks a permission.
func IsForbidden(err error) bool {
	_, answered := errors.AsType[*apierrors.StatusError](err)
	return answered && apierrors.IsForbidden(err)
}
