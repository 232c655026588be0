// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"reflect"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Options are the settings of a Store. The zero value is ready to use.
type Options struct {
	// UserAgent appears in the log of the API server. "" means the UserAgent of the
	// configuration, or the default of client-go.
	UserAgent string
	// QPS and Burst limit the rate of calls. 0 means no limit, because the API server's
	// priority and fairness limits calls better.
	QPS   float32
	Burst int
	// PageSize is the number of objects in one page of a LIST. 0 means 500.
	PageSize int
	// Log gets a line for each unreadable object. nil discards the lines.
	Log *slog.Logger
	// ClaimsGoOn makes the watch of affinities resume after an interruption. It has nothing to do
	// with IPAMClaims. The watch then continues at the same revision, and starts again with a LIST
	// after a random delay that grows with their number. Node agents set it, because otherwise
	// thousands of them would list thousands of affinities at once. Every other watch starts again
	// at once.
	ClaimsGoOn bool
}

// Store has the tables on one API server, and its clock. Methods are safe for concurrent use.
type Store struct {
	tables datastore.Store
	pools  poolStatus
	base   base
	clock  serverClock
	http   *http.Client

	resumesAffinityWatch bool // see Options.ClaimsGoOn
}

var _ clock.PassiveClock = (*Store)(nil)

// New returns the store on the API server of cfg. It makes no call, so the first call returns
// any error of the configuration. A Timeout in cfg is ignored, because it would end watches:
// the context limits every method.
func New(cfg *rest.Config, o Options) (*Store, error) {
	s := &Store{clock: serverClock{start: time.Now()}}
	c := rest.CopyConfig(cfg)
	c.APIPath, c.GroupVersion = "/apis", &v1alpha1.GroupVersion
	c.ContentType, c.AcceptContentTypes = runtime.ContentTypeJSON, runtime.ContentTypeJSON
	c.NegotiatedSerializer = statusCodecs()
	c.UserAgent = cmp.Or(o.UserAgent, c.UserAgent, rest.DefaultKubernetesUserAgent())
	c.Timeout = 0
	c.QPS, c.Burst = o.QPS, o.Burst
	if c.QPS == 0 {
		c.QPS = -1 // For client-go, 0 means a default limit, and a negative value means none.
	}
	c.Wrap(s.clock.wrapTransport)
	var err error
	if s.http, err = rest.HTTPClientFor(c); err != nil {
		return nil, fmt.Errorf("client of the API server: %w", err)
	}
	api, err := rest.RESTClientForConfigAndClient(c, s.http)
	if err != nil {
		return nil, fmt.Errorf("client of the API server: %w", err)
	}
	b := base{api: api, page: cmp.Or(o.PageSize, defaultPage), log: o.Log, watchFor: watchFor}
	if b.log == nil {
		b.log = slog.New(slog.DiscardHandler)
	}
	s.base = b
	s.resumesAffinityWatch = o.ClaimsGoOn
	s.pools = poolStatus{newTable(b, v1alpha1.PoolCodec(), failOnUnreadable, reflect.TypeFor[v1alpha1.IPPoolSpec]()), s}
	s.pools.refusesUnknownFields = true
	s.tables = s.tablesOf("")
	return s, nil
}

// statusCodecs decode the Status of a failed call, the only type that client-go itself decodes.
func statusCodecs() runtime.NegotiatedSerializer {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	metav1.AddToGroupVersion(scheme, v1alpha1.GroupVersion)
	return serializer.NewCodecFactory(scheme).WithoutConversion()
}

// These lines show the types of the tables.
var (
	_ datastore.Table[netip.Prefix, block.Block] = (*table[netip.Prefix, block.Block])(nil)
	_ datastore.Table[string, pool.Pool]         = (*table[string, pool.Pool])(nil)
)

// Store returns the tables of the default address space.
func (s *Store) Store() datastore.Store { return s.tables }

// Now returns the API server's time: the Date of its answers, continued with this machine's
// monotonic clock. It is late by up to a second, the time that an answer takes, and the skew
// between API servers, and it may step back by as much. Before the first answer it is this
// machine's time.
func (s *Store) Now() time.Time { return s.clock.Now() }

// Since returns Now minus t.
func (s *Store) Since(t time.Time) time.Duration { return s.Now().Sub(t) }

// Close ends connections that no call is using.
func (s *Store) Close() { s.http.CloseIdleConnections() }
