// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
)

// Server is a running API server with its etcd. Its methods are safe for concurrent use.
type Server struct {
	dir        string
	url        string
	ca         []byte
	adminToken string
	ports      [3]*port
	etcd       *fixture.Process
	etcdBinary string
	etcdArgs   []string
	binary     string   // of the API server
	args       []string // the arguments of binary
	baseline   baseline // only of a Pool's server

	coreOnce sync.Once // sets core
	core     *kubernetes.Clientset

	mu  sync.Mutex // guards api
	api *fixture.Process
}

// noFsync saves tests the wait for the disk.
const noFsync = "--unsafe-no-fsync"

const startTimeout = 2 * time.Minute // a start takes 4 s; CI's machine may be busy

// Start runs etcd and kube-apiserver with their data and logs in dir, which must exist, and
// returns when the API server is ready. Each server has its own ports. The caller stops it; if
// the test is killed, the server ends too. flags replace or add to those of kube-apiserver.
func Start(ctx context.Context, dir string, flags ...string) (*Server, error) {
	etcd, err := Program("ETCD", "etcd")
	if err != nil {
		return nil, err
	}
	api, err := Program("KUBE_APISERVER", "kube-apiserver")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	run, err := os.MkdirTemp(dir, "apiserver-")
	if err != nil {
		return nil, err
	}
	s := &Server{dir: run, adminToken: rand.Text()}
	if err := s.start(ctx, etcd, api, flags); err != nil {
		s.Stop()
		return nil, fmt.Errorf("start an API server in %s: %w", run, err)
	}
	return s, nil
}

// Program returns the path of a program from the environment that the Makefile sets.
func Program(variable, target string) (string, error) {
	path := os.Getenv(variable)
	if path == "" {
		return "", fmt.Errorf("%s is not set to a built %s: run `make test-kube`, or build it with `make etcd kube-apiserver kubectl kube-proxy metallb` and set it", variable, target)
	}
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("%s: %w: run `make etcd kube-apiserver kubectl kube-proxy metallb`", variable, err)
	}
	return path, nil
}

func (s *Server) start(ctx context.Context, etcd, api string, flags []string) error {
	for i := range s.ports {
		var err error
		if s.ports[i], err = newPort(); err != nil {
			return err
		}
	}
	client, peer := "http://127.0.0.1:"+s.ports[0].number, "http://127.0.0.1:"+s.ports[1].number
	s.url = "https://127.0.0.1:" + s.ports[2].number
	if err := s.writeSecrets(); err != nil {
		return err
	}
	s.etcdBinary, s.etcdArgs = etcd, []string{
		"--name=test", "--data-dir=" + s.path("etcd"),
		"--listen-client-urls=" + client, "--advertise-client-urls=" + client,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=test=" + peer,
		noFsync, "--log-level=warn",
	}
	var err error
	if s.etcd, err = launch(s.dir, s.etcdBinary, s.etcdArgs...); err != nil {
		return err
	}
	s.binary, s.args = api, []string{
		"--etcd-servers=" + client,
		"--bind-address=127.0.0.1", "--secure-port=" + s.ports[2].number, "--cert-dir=" + s.path("certs"),
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=" + s.path("sa.key"), "--service-account-signing-key-file=" + s.path("sa.key"),
		"--token-auth-file=" + s.path("tokens.csv"), "--authorization-mode=Node,RBAC",
		"--enable-admission-plugins=NodeRestriction", "--service-cluster-ip-range=10.96.0.0/16",
		"--endpoint-reconciler-type=none", "--profiling=false",
	}
	s.args = append(s.args, flags...)
	if err := s.launchAPI(); err != nil {
		return err
	}
	return s.waitReady(ctx)
}

func (s *Server) launchAPI() error {
	p, err := launch(s.dir, s.binary, s.args...)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.api = p
	return nil
}

// process returns the process of the API server that was started last.
func (s *Server) process() *fixture.Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.api
}

// Kill ends the API server at once, as a power cut does. etcd and its data stay.
func (s *Server) Kill() { s.process().Kill() }

// Restart starts the API server again after Kill, at the same address with the same
// certificate and tokens, and returns when it is ready.
func (s *Server) Restart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := s.launchAPI(); err != nil {
		return err
	}
	return s.waitReady(ctx)
}

// Backup saves the state of etcd, and Restore restores it, revisions included. Both stop the
// API server and etcd, and start them again.
func (s *Server) Backup(ctx context.Context) error {
	return s.offline(ctx, func() error { return os.CopyFS(s.path("backup"), os.DirFS(s.path("etcd"))) })
}

// Restore restores the state of the last Backup.
func (s *Server) Restore(ctx context.Context) error {
	return s.offline(ctx, func() error {
		return errors.Join(os.RemoveAll(s.path("etcd")), os.Rename(s.path("backup"), s.path("etcd")))
	})
}

// RestoreAndCatchUp is Restore, followed by writes until etcd has its old revision again. Then no revision shows the restore.
func (s *Server) RestoreAndCatchUp(ctx context.Context) error {
	old, err := s.raiseRevision(ctx)
	if err != nil {
		return err
	}
	err = s.Restore(ctx)
	for revision := int64(0); err == nil && revision < old; {
		revision, err = s.raiseRevision(ctx)
	}
	return err
}

// SyncWrites makes etcd wait until each write is on the disk, as it does in a real cluster. It restarts both programs.
func (s *Server) SyncWrites(ctx context.Context) error {
	return s.offline(ctx, func() error {
		s.etcdArgs = slices.DeleteFunc(s.etcdArgs, func(arg string) bool { return arg == noFsync })
		return nil
	})
}

// offline calls do while neither the API server nor etcd runs.
func (s *Server) offline(ctx context.Context, do func() error) error {
	s.Kill()
	s.etcd.Kill()
	if err := do(); err != nil {
		return err
	}
	var err error
	if s.etcd, err = launch(s.dir, s.etcdBinary, s.etcdArgs...); err != nil {
		return err
	}
	return s.Restart(ctx)
}

func (s *Server) path(name string) string { return filepath.Join(s.dir, name) }

// writeSecrets writes the administrator's token and the key of service accounts. The API server
// itself makes its certificate.
func (s *Server) writeSecrets() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
	return errors.Join(
		os.WriteFile(s.path("sa.key"), text, 0o600),
		os.WriteFile(s.path("tokens.csv"), fmt.Appendf(nil, "%s,admin,admin,system:masters\n", s.adminToken), 0o600))
}

// waitReady waits until /readyz is ok, which includes the built-in RBAC roles, until the
// built-in namespaces exist, and until all kinds are served.
func (s *Server) waitReady(ctx context.Context) error {
	last := errors.New("it has not answered")
	err := wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		for _, p := range []*fixture.Process{s.etcd, s.process()} {
			if err := p.Ended(); err != nil {
				return false, err
			}
		}
		last = s.probe(ctx)
		return last == nil, nil
	})
	if ctx.Err() != nil {
		return fmt.Errorf("%s is not ready: %w (%w): %s", s.url, err, last, s.process().LastLines(15))
	}
	return err
}

func (s *Server) probe(ctx context.Context) error {
	if s.ca == nil { // a restart keeps it, because others may read it
		ca, err := os.ReadFile(s.path("certs/apiserver.crt"))
		if err != nil {
			return err
		}
		if bytes.Count(ca, []byte("-----END")) < 2 { // the server's certificate and its issuer's
			return errors.New("its certificate is not written completely")
		}
		s.ca = ca
	}
	client, err := kubernetes.NewForConfig(s.Config())
	if err != nil {
		return err
	}
	var code int
	if err := client.RESTClient().Get().AbsPath("/readyz").Do(ctx).StatusCode(&code).Error(); err != nil {
		return err
	}
	if code != http.StatusOK {
		return fmt.Errorf("/readyz answers %d", code)
	}
	for _, name := range []string{metav1.NamespaceDefault, metav1.NamespaceSystem} {
		if _, err := client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{}); err != nil {
			return err
		}
	}
	return s.kindsAreServed(ctx)
}

// Stop ends both programs at once and waits for their end. It does not remove their files.
func (s *Server) Stop() {
	s.process().Kill()
	s.etcd.Kill()
}

// CPUTime returns the CPU time of the API server so far, without etcd's.
func (s *Server) CPUTime() (time.Duration, error) { return fixture.CPUTime(s.process().PID) }

// LogFile returns the path of the API server's standard error.
func (s *Server) LogFile() string { return s.process().Log }
