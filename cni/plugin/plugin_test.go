// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/containernetworking/cni/pkg/types"
	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/cni/agentapi"
)

// recorder is a Backend that records its requests and returns fixed replies.
type recorder struct {
	got   []any
	reply agentapi.AddReply
	err   error
}

func (r *recorder) keep(q any) error { r.got = append(r.got, q); return r.err }

func (r *recorder) Add(ctx context.Context, q agentapi.AddRequest) (agentapi.AddReply, error) {
	if _, ok := ctx.Deadline(); !ok {
		return agentapi.AddReply{}, errors.New("no deadline")
	}
	return r.reply, r.keep(q)
}
func (r *recorder) Check(_ context.Context, q agentapi.CheckRequest) error { return r.keep(q) }
func (r *recorder) Del(_ context.Context, q agentapi.DelRequest) error     { return r.keep(q) }
func (r *recorder) GC(_ context.Context, q agentapi.GCRequest) error       { return r.keep(q) }
func (r *recorder) Status(context.Context) error                           { return r.keep("status") }

func over(r *recorder) Plugin {
	return Plugin{Version: "test", Backend: func(context.Context, Conf) (agentapi.Backend, error) { return r, nil }}
}

func TestAddAnswersInTheConfigurationsVersion(t *testing.T) {
	for _, v := range []string{"0.3.1", "0.4.0", "1.0.0", "1.1.0"} {
		r := &recorder{reply: agentapi.AddReply{Addresses: []agentapi.Address{given(t, "v4")}}}
		res, err := over(r).serveAdd(t.Context(), cmdArgs(strings.Replace(conf(""), "1.1.0", v, 1), ""))
		if err != nil {
			t.Fatalf("%s: %v", v, err)
		}
		if res.Version() != v {
			t.Errorf("result has version %s, want %s", res.Version(), v)
		}
	}
}

// INV-10, case R13: a DEL completes even if the fields that it does not need are invalid. An error
// of the backend is returned.
func TestDelCompletesWithLittle(t *testing.T) {
	for name, c := range map[string]struct {
		stdin, args string
		want        agentapi.Pod
	}{
		"name, cniVersion and type":       {`{"cniVersion":"1.1.0","name":"net","type":"ptp"}`, "", agentapi.Pod{}},
		"broken ipam":                     {`{"cniVersion":"1.1.0","name":"net","type":"ptp","ipam":"x"}`, "", agentapi.Pod{}},
		"broken fields":                   {conf(`"mask":7,"subnet":"x","nodeName":"_"`), "", agentapi.Pod{}},
		"broken CNI_ARGS":                 {conf(""), "K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web-0;K8S_POD_UID=95f1;FOO;IP=x", pod},
		"both static sources":             {strings.Replace(conf(""), `"ipam"`, `"runtimeConfig":{"ips":["10.0.0.5"]},"ipam"`, 1), "IP=10.0.0.5", agentapi.Pod{}},
		"a broken prevResult":             {strings.Replace(conf(""), `"ipam"`, `"prevResult":7,"ipam"`, 1), "", agentapi.Pod{}},
		"a mask that the main can't take": {strings.Replace(conf(`"mask":"host"`), "macvlan", "ptp", 1), "", agentapi.Pod{}},
	} {
		t.Run(name, func(t *testing.T) {
			r := &recorder{}
			args := cmdArgs(c.stdin, c.args)
			args.netns = "" // case R2
			if err := over(r).serveDel(t.Context(), args); err != nil {
				t.Fatal(err)
			}
			want := []any{agentapi.DelRequest{Attachment: eth0, Pod: c.want}}
			if diff := cmp.Diff(want, r.got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
	// A DEL that succeeds in the wrong store leaks the address forever.
	if err := over(&recorder{}).serveDel(t.Context(), cmdArgs(conf(`"datastore":{"path":"relative"}`), "")); err == nil {
		t.Error("DEL succeeded without knowing the store")
	}
	r := &recorder{err: &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "store"}}
	if err := over(r).serveDel(t.Context(), cmdArgs(conf(""), "")); agentapi.AsError(err).Code != agentapi.CodeTryAgain {
		t.Errorf("R13: DEL swallowed its backend's error: %v", err)
	}
}

// An invalid field that a GC does not use does not stop the GC.
func TestGCIsLenient(t *testing.T) {
	r := &recorder{}
	stdin := `{"cniVersion":"1.1.0","name":"net","type":"ptp","ipam":{"mask":7},"cni.dev/attachments":[]}`
	if err := over(r).serveGC(t.Context(), cmdArgs(stdin, "")); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]any{agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}}}, r.got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// ADD, CHECK and STATUS refuse an invalid configuration before they call the backend. GC
// refuses an invalid list (INV-2).
func TestBadConfigurationReachesNoBackend(t *testing.T) {
	bad := conf(`"mask":7`)
	for name, do := range map[string]func(Plugin) error{
		"ADD":          func(p Plugin) error { _, err := p.serveAdd(t.Context(), cmdArgs(bad, "")); return err },
		"ADD, args":    func(p Plugin) error { _, err := p.serveAdd(t.Context(), cmdArgs(conf(""), "FOO")); return err },
		"CHECK":        func(p Plugin) error { return p.serveCheck(t.Context(), cmdArgs(bad, "")) },
		"CHECK, prev":  func(p Plugin) error { return p.serveCheck(t.Context(), cmdArgs(conf(""), "")) },
		"STATUS":       func(p Plugin) error { return p.serveStatus(t.Context(), cmdArgs(bad, "")) },
		"INV-2: GC":    func(p Plugin) error { return p.serveGC(t.Context(), cmdArgs(conf(""), "")) },
		"DEL, no JSON": func(p Plugin) error { return p.serveDel(t.Context(), cmdArgs("{", "")) },
	} {
		t.Run(name, func(t *testing.T) {
			r := &recorder{}
			if err := do(over(r)); err == nil {
				t.Error("no error")
			}
			if r.got != nil {
				t.Errorf("backend got %v", r.got)
			}
		})
	}
}

// Case R11: CHECK sends the addresses of prevResult, and makes no other request.
func TestCheckOnlyChecks(t *testing.T) {
	r := &recorder{}
	stdin := strings.Replace(conf(""), `"ipam"`, `"prevResult":{"ips":[{"address":"10.0.0.5/16"}]},"ipam"`, 1)
	if err := over(r).serveCheck(t.Context(), cmdArgs(stdin, "")); err != nil {
		t.Fatal(err)
	}
	want := []any{agentapi.CheckRequest{Attachment: eth0, Addrs: addrs("10.0.0.5")}}
	if diff := cmp.Diff(want, r.got, byValue); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// CHECK fails only if the store answers that the addresses differ: the runtime then replaces the
// pod. STATUS fails only for a lasting fault of the node: all pods of the node are then evicted.
func TestWhatCheckAndStatusPassOn(t *testing.T) {
	checked := strings.Replace(conf(""), `"ipam"`, `"prevResult":{"ips":[{"address":"10.0.0.5/16"}]},"ipam"`, 1)
	for name, err := range map[string]error{
		"try again":     &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "x"},
		"configuration": &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "x"},
		"not available": &agentapi.Error{Code: agentapi.CodeNotAvailable, Msg: "x"},
		"mismatch":      &agentapi.Error{Code: agentapi.CodeMismatch, Msg: "x"},
		"internal":      errors.New("x"),
		"no agent":      fmt.Errorf("x: %w", agentapi.ErrNotConnected),
		"no time":       context.DeadlineExceeded,
	} {
		t.Run(name, func(t *testing.T) {
			none := Plugin{Backend: func(context.Context, Conf) (agentapi.Backend, error) { return nil, err }}
			for _, p := range []Plugin{over(&recorder{err: err}), none} {
				if got := p.serveCheck(t.Context(), cmdArgs(checked, "")); (got != nil) != (name == "mismatch") {
					t.Errorf("CHECK: %v", got)
				}
				if got := p.serveStatus(t.Context(), cmdArgs(conf(""), "")); (got != nil) != (name == "not available") {
					t.Errorf("STATUS: %v", got)
				}
			}
		})
	}
	for stdin, want := range map[string]uint{
		"{":              agentapi.CodeNotAvailable,
		conf(`"mask":7`): agentapi.CodeNotAvailable,
		strings.Replace(conf(""), "1.1.0", "1.0.0", 1): types.ErrIncompatibleCNIVersion,
	} {
		call := cmdArgs(stdin, "")
		call.verb = "STATUS"
		if e := agentapi.AsError(over(&recorder{}).serveStatus(t.Context(), call)); e == nil || e.Code != want || e.Msg == "" {
			t.Errorf("STATUS with %s: %v, want code %d", stdin, e, want)
		}
	}
}

func TestBackendThatCannotBeMade(t *testing.T) {
	p := Plugin{Backend: func(context.Context, Conf) (agentapi.Backend, error) {
		return nil, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "no store"}
	}}
	if err := p.serveDel(t.Context(), cmdArgs(conf(""), "")); agentapi.AsError(err).Code != agentapi.CodeTryAgain {
		t.Errorf("got %v", err)
	}
}
