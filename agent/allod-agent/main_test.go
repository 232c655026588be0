// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/reference"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"allod-agent":   main,
		"kubectl-allod": main,
	})
}

func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

// runScripts runs the scripts in dir, which start the agent as a separate process.
func runScripts(t *testing.T, dir string) {
	// `status` does not call a host healthy unless it can enter the network namespaces, which needs root.
	statusIfHealthy := "0"
	if evidence, _ := containers.Look(t.Context(), nil); evidence.Unread != nil {
		statusIfHealthy = "3"
	}
	testscript.Run(t, testscript.Params{
		Dir: dir,
		Setup: func(env *testscript.Env) error {
			env.Setenv("STATUS_IF_HEALTHY", statusIfHealthy)
			return nil
		},
		UpdateScripts:       *reference.Update,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"attach":        attach,
			"code":          code,
			"plant":         plant,
			"scratch":       scratch,
			"leave-network": func(ts *testscript.TestScript, _ bool, _ []string) { ts.Check(fixture.LeaveNetwork()) },
		},
	})
}

// code runs a program and checks its exit code: code N program [args].
func code(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: code N program [args]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("%v", err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

var tables = map[string]string{
	v1alpha1.KindPool:          kv.Pools,
	v1alpha1.KindReservation:   kv.Reservations,
	v1alpha1.KindConfiguration: kv.Config,
	v1alpha1.KindBlock:         kv.Blocks,
	v1alpha1.KindAffinity:      kv.Affinities,
	v1alpha1.KindHandle:        kv.Handles,
}

// plant writes objects into a store without any check: plant STORE FILE.
func plant(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: plant STORE FILE")
	}
	ctx, path := context.Background(), ts.MkAbs(args[0])
	if err := boltstore.Create(ctx, path); err != nil && !errors.Is(err, boltstore.ErrExists) {
		ts.Check(err)
	}
	ts.Check(boltstore.New(path, boltstore.Options{}).Update(ctx, func(tx kv.Tx) error {
		for doc := range bytes.SplitSeq([]byte(ts.ReadFile(args[1])), []byte("---\n")) {
			j, err := yaml.YAMLToJSON(doc)
			if err != nil {
				return err
			}
			var o struct {
				Kind     string
				Metadata struct{ Name string }
			}
			if err := json.Unmarshal(j, &o); err != nil {
				return err
			}
			if err := tx.Put(tables[o.Kind], o.Metadata.Name, j); err != nil {
				return err
			}
		}
		return nil
	}))
}

// attach gives a container on node-a an IPv4 address, as an ADD does: attach STORE CONTAINER POOL [SPACE].
func attach(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 || len(args) > 4 {
		ts.Fatalf("usage: attach STORE CONTAINER POOL [SPACE]")
	}
	store := kv.New(boltstore.New(ts.MkAbs(args[0]), boltstore.Options{}), kv.Options{})
	if len(args) == 4 {
		store = store.Spaces.Open(args[3])
	}
	_, err := ipam.New(store, ipam.Options{SoleHost: true}).Attach(context.Background(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Pools4: []string{args[2]}, Host: pool.Node{Name: "node-a"},
		Owner: block.Owner{Network: "net", Pod: args[1], ContainerID: args[1], IfName: "eth0", Node: "node-a"},
	}})
	ts.Check(err)
}

// scratch stores an unreadable object: scratch STORE TABLE NAME TEXT.
func scratch(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: scratch STORE TABLE NAME TEXT")
	}
	db := boltstore.New(ts.MkAbs(args[0]), boltstore.Options{})
	ts.Check(db.Update(context.Background(), func(tx kv.Tx) error {
		return tx.Put(args[1], args[2], []byte(args[3]))
	}))
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
