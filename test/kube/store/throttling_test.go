// SPDX-License-Identifier: Apache-2.0

//go:build integration

package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// oneSeat lets the account "throttled" make one request at a time, and rejects its other ones.
const oneSeat = `
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: { name: one-seat }
spec: { type: Limited, limited: { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: { type: Reject } } }
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: { name: one-seat }
spec:
  matchingPrecedence: 500
  priorityLevelConfiguration: { name: one-seat }
  rules:
    - subjects: [{ kind: ServiceAccount, serviceAccount: { namespace: kube-system, name: throttled } }]
      resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"], clusterScope: true }]
`

// takeSeat starts a request that keeps the account's seat until leave. It fails unless the API server rejects another one meanwhile.
func takeSeat(ctx context.Context, cfg *rest.Config) (leave func(), _ error) {
	client, err := rest.HTTPClientFor(cfg)
	if err != nil {
		return nil, err
	}
	put := func(ctx context.Context, body io.Reader) (status int) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodPut, cfg.Host+"/apis/"+v1alpha1.APIVersion+"/ipamhandles/none", body)
		request.Header = http.Header{"Content-Type": {"application/json"}, "Expect": {"100-continue"}}
		answer, err := client.Do(request)
		if err != nil {
			return 0
		}
		defer answer.Body.Close()
		return answer.StatusCode
	}
	body, sender := io.Pipe()
	isSeated, hasLeft := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(hasLeft)
		put(httptrace.WithClientTrace(context.WithoutCancel(ctx), &httptrace.ClientTrace{Got100Continue: func() { close(isSeated) }}), body)
	}()
	leave = func() { _ = sender.Close(); <-hasLeft }
	select {
	case <-isSeated:
	case <-hasLeft:
		return nil, errors.New("the request has got no seat")
	}
	if status := put(ctx, http.NoBody); status != http.StatusTooManyRequests {
		leave()
		return nil, fmt.Errorf("another request has got the status %d", status)
	}
	return leave, nil
}

// afterThrottling calls do after each answer with the status 429.
type afterThrottling struct {
	next http.RoundTripper
	do   func()
}

func (a afterThrottling) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := a.next.RoundTrip(r)
	if err == nil && answer.StatusCode == http.StatusTooManyRequests {
		a.do()
	}
	return answer, err
}

func TestWriteOutlastsFlowControl(t *testing.T) {
	empty(t)
	ctx := t.Context()
	rules := []rbacv1.PolicyRule{{APIGroups: []string{v1alpha1.Group}, Resources: []string{"ipamhandles"}, Verbs: []string{"create", "update"}}}
	errSetUp := errors.Join(server.GrantRules(ctx, metav1.NamespaceSystem, "throttled", rules), server.Apply(ctx, []byte(oneSeat)))
	token, err := server.Token(ctx, metav1.NamespaceSystem, "throttled")
	if err := errors.Join(errSetUp, err); err != nil {
		t.Fatal(err)
	}
	cfg := server.ConfigFor(token)
	var leave func()
	if err := fixture.Retry(ctx, func(ctx context.Context) (err error) { leave, err = takeSeat(ctx, cfg); return err }); err != nil {
		t.Fatal(err)
	}
	defer leave()

	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return afterThrottling{next, leave} })
	s, calls := client(t, cfg, kubestore.Options{})
	_, err = s.Store().Handles.Create(ctx, "h", datastore.Handle{})
	if err != nil || calls.answered(http.StatusTooManyRequests) == 0 || calls.answered(http.StatusCreated) != 1 {
		t.Errorf("got %v after %q", err, calls.take())
	}
}
