// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// ControlPlanes runs API server and collector for labs in a virtual machine, one lab at a time.
// Both programs are too slow under emulation.
//
// A POST starts a control plane, which runs until the client closes the connection. A GET returns
// the log of the latest collector.
type ControlPlanes struct {
	Address string // of this machine's loopback, in the virtual machine

	running   sync.Mutex
	collector atomic.Pointer[Daemon]
}

func (c *ControlPlanes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		if err := c.run(r.Context(), w); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	} else if d := c.collector.Load(); d != nil {
		fmt.Fprint(w, d.Log())
	}
}

func (c *ControlPlanes) run(ctx context.Context, w http.ResponseWriter) error {
	c.running.Lock()
	defer c.running.Unlock()
	programs, remove, err := fixture.FindPrograms(ctx, "test-kernel")
	defer remove()
	if err != nil {
		return err
	}
	l := &Lab{Options: Options{Programs: programs}}
	if l.work, err = fixture.OpenWorkspace(); err != nil {
		return err
	}
	defer l.Close()
	if err := l.startControlPlane(ctx, "--advertise-address="+c.Address); err != nil {
		return err
	}
	c.collector.Store(l.Collector)
	if err := json.NewEncoder(w).Encode(l.Server.AccessAt(c.Address)); err != nil {
		return err
	}
	if err := http.NewResponseController(w).Flush(); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// requestControlPlane gets a control plane from Options.Remote.
func (l *Lab) requestControlPlane(ctx context.Context) error {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l.atClose(cancel) // closes the connection
	defer context.AfterFunc(ctx, cancel)()
	answer, err := l.callRemote(lasting, http.MethodPost)
	if err != nil {
		return err
	}
	var access apiserver.Access
	if err := json.NewDecoder(answer).Decode(&access); err != nil {
		return fmt.Errorf("control plane at %s: %w", l.Remote, err)
	}
	l.Server = apiserver.Remote(access, l.work.Dir)
	return l.connect(ctx)
}

func (l *Lab) collectorLog(ctx context.Context) (string, error) {
	if l.Remote == "" {
		return l.Collector.Log(), nil
	}
	answer, err := l.callRemote(ctx, http.MethodGet)
	if err != nil {
		return "", err
	}
	defer answer.Close()
	text, err := io.ReadAll(answer)
	return string(text), err
}

func (l *Lab) callRemote(ctx context.Context, method string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, l.Remote, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("control plane: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // a part of the message helps too
		return nil, fmt.Errorf("control plane at %s: %s", l.Remote, text)
	}
	return response.Body, nil
}
