// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"
)

// server lists pods. Its token is the index of the next pod, behind "old" if that expires, and behind "new" if not.
type server struct {
	pods        []corev1.Pod
	expiresAt   int // the index from which old tokens have expired
	offersToken bool
	largestPage int
}

func (s *server) list(_ context.Context, o metav1.ListOptions) (*corev1.PodList, error) {
	age, first := "old", 0
	if o.Continue != "" {
		age = o.Continue[:3]
		first, _ = strconv.Atoi(o.Continue[3:])
	}
	if o.Continue != "" && age == "old" && first >= s.expiresAt {
		err := apierrors.NewResourceExpired("the token is too old")
		if s.offersToken {
			err.ErrStatus.Continue = fmt.Sprint("new", first)
		}
		return nil, err
	}
	page := &corev1.PodList{Items: s.pods[first:]}
	if limit := int(o.Limit); limit > 0 && limit < len(page.Items) {
		page.Items, page.Continue = page.Items[:limit], fmt.Sprint(age, first+limit)
	}
	s.largestPage = max(s.largestPage, len(page.Items))
	return page, nil
}

func newPods(n int) (pods []corev1.Pod) {
	for i := range n { // Each name exists in two namespaces.
		pods = append(pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: fmt.Sprint(i % 2), Name: fmt.Sprint(i / 2)}})
	}
	return pods
}

func TestEachObjectIsListedOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := server{
			pods:      newPods(rapid.IntRange(0, 12).Draw(t, "pods")),
			expiresAt: rapid.IntRange(0, 12).Draw(t, "expiry"), offersToken: rapid.Bool().Draw(t, "offers a token"),
		}
		const limit = 3
		got, err := ListAll[corev1.Pod](t.Context(), s.list, metav1.ListOptions{Limit: limit})
		isSame := func(x, y corev1.Pod) bool { return x.Namespace == y.Namespace && x.Name == y.Name }
		if err != nil || !slices.EqualFunc(got, s.pods, isSame) || (s.offersToken && s.largestPage > limit) {
			t.Fatalf("got %d pods in pages of up to %d: %v", len(got), s.largestPage, err)
		}
	})
}

func TestListIsPagedByDefault(t *testing.T) {
	s := server{pods: newPods(PageSize + 1), expiresAt: 2 * PageSize}
	if got, err := ListAll[corev1.Pod](t.Context(), s.list, metav1.ListOptions{}); err != nil || len(got) != PageSize+1 || s.largestPage != PageSize {
		t.Errorf("got %d pods in pages of up to %d: %v", len(got), s.largestPage, err)
	}
}

func TestErrorsEndAList(t *testing.T) {
	s, visits, stop := server{pods: newPods(4)}, 0, errors.New("stop")
	if err := TryEach(t.Context(), s.list, metav1.ListOptions{}, func(*corev1.Pod) error { visits++; return stop }); !errors.Is(err, stop) || visits != 1 {
		t.Errorf("%d visits: %v", visits, err)
	}
	if _, err := ListAll[corev1.Node](t.Context(), s.list, metav1.ListOptions{}); err == nil {
		t.Error("pods were taken for nodes")
	}
	for token, err := range map[string]error{"": apierrors.NewResourceExpired("of a first page"), "token": apierrors.NewInternalError(stop)} {
		if _, ok := ResumeList(metav1.ListOptions{Continue: token}, err); ok {
			t.Errorf("the list goes on after %v", err)
		}
	}
}
