// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/report"
)

func TestServicesFailOnlyWhereTheyShouldWork(t *testing.T) {
	kubeProxy := kube.PodState{Namespace: "kube-system", Meta: kube.Meta{Labels: map[string]string{"k8s-app": "kube-proxy"}}}
	forged := kubeProxy
	forged.Namespace = "shop"
	for name, tt := range map[string]struct {
		pod     kube.PodState
		answers []probe.Answer
		fails   bool
	}{
		"no kube-proxy":       {answers: []probe.Answer{probe.Silent}},
		"a user's kube-proxy": {pod: forged, answers: []probe.Answer{probe.Silent}},
		"kube-proxy":          {pod: kubeProxy, answers: []probe.Answer{probe.Refused}, fails: true},
		"has worked":          {answers: []probe.Answer{probe.Echoed, probe.Silent}, fails: true},
	} {
		s := Services{Target: netip.MustParseAddrPort("10.96.0.1:443"), Pods: func() []kube.PodState { return []kube.PodState{tt.pod} }}
		var err error
		for _, answer := range tt.answers {
			s.Connect = func(context.Context, netip.AddrPort, time.Duration) probe.Answer { return answer }
			if err = s.Check(t.Context()); (err == nil) != (answer == probe.Echoed) {
				t.Errorf("%s: %v after %s", name, err, answer)
			}
		}
		if errors.Is(err, report.ErrNoEvidence) == tt.fails {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := new(Services).Check(t.Context()); !errors.Is(err, report.ErrNoEvidence) {
		t.Errorf("outside a pod: %v", err)
	}
}

func TestConntrack(t *testing.T) {
	dir := t.TempDir()
	expectError(t, Conntrack(dir), "")
	for count, want := range map[string]string{"0": "", "250000": "", "262139": "262139 of 262144", "262144": "262144 of 262144"} {
		if err := errors.Join(
			os.MkdirAll(dir+"/netfilter", 0o700),
			os.WriteFile(dir+"/netfilter/nf_conntrack_max", []byte("262144\n"), 0o600),
			os.WriteFile(dir+"/netfilter/nf_conntrack_count", []byte(count+"\n"), 0o600),
		); err != nil {
			t.Fatal(err)
		}
		expectError(t, Conntrack(dir), want)
	}
}

func TestWhenADiskIsFull(t *testing.T) {
	for s, want := range map[unix.Statfs_t]bool{
		{}:                                      false,
		{Bsize: 4096, Blocks: 1000, Bfree: 100}: false,
		{Bsize: 4096, Blocks: 1000, Bfree: 3}:   true,
		{Bsize: 4096, Blocks: 1000, Bfree: 100, Files: 9}:           true,
		{Bsize: 4096, Blocks: 1000, Bfree: 100, Files: 9, Ffree: 1}: false,
	} {
		if isFull(s) != want {
			t.Errorf("%+v: want %t", s, want)
		}
	}
	expectError(t, Disks([]Dir{{Path: t.TempDir()}, {Path: t.TempDir() + "/missing"}}), "")
}

func TestClock(t *testing.T) {
	now := time.Now()
	for offset, want := range map[time.Duration]string{
		0: "", -20 * time.Second: "", -10*time.Minute + time.Second: "10m behind", -10*time.Minute - time.Second: "10m behind", 2 * time.Hour: "2h ahead",
	} {
		expectError(t, Clock(now.Add(offset), now), want)
	}
}

func FuzzFindAttribute(f *testing.F) {
	f.Add([]byte{0, 0, 0, 0, 8, 0, 1, 0, 10, 64, 0, 5})
	f.Fuzz(func(t *testing.T, data []byte) {
		if value := findAttribute(netlink.Message{Data: data}, 4, 1); !bytes.Contains(data, value) {
			t.Errorf("%x is no part of %x", value, data)
		}
	})
}
