// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// programs has the paths of everything that the Makefile builds for a run.
type programs struct {
	etcd, apiServer, kubelet, kubeProxy, kubectl string
	suite, coreDNS                               string
	// These are directories. kubernetes has the programs that only this command needs.
	kubernetes, containerd, plugins, metalLB, release string

	releaseImage string // the name of the image in the release
}

func findPrograms() (programs, error) {
	p := programs{releaseImage: os.Getenv("ALLOD_RELEASE_IMAGE")}
	if os.Geteuid() != 0 {
		return p, errors.New("namespaces need root: run `make conformance` as root")
	}
	for variable, path := range map[string]*string{
		"ETCD": &p.etcd, "KUBE_APISERVER": &p.apiServer, "KUBELET": &p.kubelet, "KUBE_PROXY": &p.kubeProxy, "KUBECTL": &p.kubectl,
		"KUBE_E2E": &p.suite, "COREDNS": &p.coreDNS, "KUBE_BIN": &p.kubernetes, "CONTAINERD_BIN": &p.containerd,
		"CNI_PATH": &p.plugins, "METALLB_BIN": &p.metalLB, "ALLOD_RELEASE": &p.release,
	} {
		*path = os.Getenv(variable)
		if _, err := os.Stat(*path); err != nil {
			return p, fmt.Errorf("%s does not name an existing file: run `make conformance`: %w", variable, err)
		}
	}
	return p, nil
}

// locate returns the path of a program in the directory p.kubernetes.
func (p programs) locate(name string) string { return filepath.Join(p.kubernetes, name) }

// listNodeDirs returns the directories of the programs that run on a node.
func (p programs) listNodeDirs() []string {
	return []string{
		p.kubernetes, p.containerd, filepath.Dir(p.etcd), filepath.Dir(p.apiServer), filepath.Dir(p.kubelet), filepath.Dir(p.kubeProxy),
	}
}
