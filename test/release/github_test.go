// SPDX-License-Identifier: Apache-2.0

//go:build integration

package release

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

const (
	repository  = "allod/allod"
	gitHubToken = "token-of-the-test"
)

// gitHubRelease is a release as GitHub's REST API has it.
type gitHubRelease struct {
	Tag          string   `json:"tag_name"`
	IsDraft      bool     `json:"draft"`
	IsPrerelease bool     `json:"prerelease"`
	Sums         []string `json:"-"` // of the uploaded files, as sha256sum prints them
}

// gitHub answers the calls with which gh makes one release. Only the repository of the tests has tags.
type gitHub struct {
	mu      sync.Mutex
	release gitHubRelease
}

// startGitHub serves on the host's loopback address 127.0.0.2, with the certificate in dir.
func startGitHub(h *fixture.Host, dir string) *gitHub {
	GinkgoHelper()
	var listener net.Listener
	Expect(h.Do(func() (err error) {
		listener, err = net.Listen("tcp", "127.0.0.2:443")
		return err
	})).To(Succeed())
	g := &gitHub{}
	server := &http.Server{Handler: g, ReadHeaderTimeout: fixture.Patience}
	ended := make(chan error)
	go func() { ended <- server.ServeTLS(listener, dir+"/cert.pem", dir+"/key.pem") }()
	DeferCleanup(func() {
		Expect(server.Close()).To(Succeed())
		Expect(<-ended).To(MatchError(http.ErrServerClosed))
	})
	return g
}

func (g *gitHub) read() gitHubRelease {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.release
}

func (g *gitHub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The body comes before the lock, because gh uploads several files over one connection, where they wait for each other.
	body, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if r.Header.Get("Authorization") != "token "+gitHubToken {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	const releases, tags = "/repos/" + repository + "/releases", "/repos/" + repository + "/git/ref/tags/"
	w.Header().Set("Content-Type", "application/json")
	switch r.Method + " " + r.URL.Path {
	case "GET " + releases, "GET /repos/allod/untagged/releases":
		err = json.NewEncoder(w).Encode([]gitHubRelease{{Tag: version + "-rc.1"}, {Tag: version, IsDraft: true}, g.release})
	case "GET " + tags + version, "GET " + tags + version + "-rc.2":
		_, err = io.WriteString(w, "{}")
	case "POST " + releases, "PATCH " + releases + "/1":
		if err = json.Unmarshal(body, &g.release); err == nil {
			_, err = fmt.Fprintf(w, `{"url": "https://api.github.com%s/1", "upload_url": "https://uploads.github.com%[1]s/1/assets{?name,label}"}`, releases)
		}
	case "POST " + releases + "/1/assets":
		g.release.Sums = append(g.release.Sums, fmt.Sprintf("%x  %s", sha256.Sum256(body), r.URL.Query().Get("name")))
		_, err = io.WriteString(w, "{}")
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
}
