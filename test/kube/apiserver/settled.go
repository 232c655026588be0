// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// An API server answers many calls from caches. They follow the store a moment later, or
// seconds later on a busy machine. The functions in this file wait for them.

// await calls is until fault is nil. If err is not nil, await returns it at once.
func await(ctx context.Context, what string, is func(context.Context) (fault, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	var last error
	err := wait.PollUntilContextCancel(ctx, 5*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		fault, err := is(ctx)
		if ctx.Err() == nil {
			last = fault
		}
		return fault == nil && err == nil, err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, errors.Join(err, last))
	}
	return nil
}

// mark is a role, or a cluster role, for a user who does not exist.
const mark = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: %[1]s}
rules: [{apiGroups: [test.allod.io], resources: [%[1]s], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %[1]s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: %[1]s}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: %[1]s, namespace: default}
rules: [{apiGroups: [test.allod.io], resources: [%[1]s-here], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: %[1]s, namespace: default}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: %[1]s}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: %[1]s}]
`

// AwaitRoles returns when the API server uses the roles and bindings in the store. The server
// gets the changes of each kind in order. So AwaitRoles writes a role and waits until the
// server uses it; the server then uses all earlier ones too. Apply calls AwaitRoles for its
// manifest.
func (s *Server) AwaitRoles(ctx context.Context) error {
	name := "mark-" + strings.ToLower(rand.Text())
	objects, err := Decode(fmt.Appendf(nil, mark, name))
	if err != nil {
		return err
	}
	a, err := s.applier()
	if err != nil {
		return err
	}
	for _, o := range objects {
		if err := a.apply(ctx, o); err != nil {
			return fmt.Errorf("apply %s %s: %w", o.GetKind(), o.GetName(), err)
		}
	}
	for _, about := range []authorizationv1.ResourceAttributes{
		{Verb: "get", Group: "test.allod.io", Resource: name},
		{Verb: "get", Group: "test.allod.io", Resource: name + "-here", Namespace: metav1.NamespaceDefault},
	} {
		err := await(ctx, "the API server goes by its roles", func(ctx context.Context) (fault, err error) {
			r, err := s.Core().AuthorizationV1().SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{
				Spec: authorizationv1.SubjectAccessReviewSpec{User: name, ResourceAttributes: &about},
			}, metav1.CreateOptions{})
			if err == nil && !r.Status.Allowed {
				fault = fmt.Errorf("%s may not %s %s", name, about.Verb, about.Resource)
			}
			return fault, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// AwaitCaches returns when stale lists contain the present state of the store. It waits for all
// resources at once, because an idle cache learns the store's revision only every 100 ms.
func (s *Server) AwaitCaches(ctx context.Context, resources ...schema.GroupVersionResource) error {
	config := s.Config()
	config.WarningHandler = rest.NoWarnings{} // Some resources are deprecated.
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	var group errgroup.Group
	for _, r := range resources {
		group.Go(func() error {
			// Nothing matches the selector, so the answers have only a revision.
			all, options := client.Resource(r), metav1.ListOptions{LabelSelector: "test.allod.io/none"}
			return await(ctx, "the API server's cache of "+r.Resource, func(ctx context.Context) (fault, err error) {
				list, err := all.List(ctx, options)
				if err == nil {
					options.ResourceVersion, options.ResourceVersionMatch = list.GetResourceVersion(), metav1.ResourceVersionMatchNotOlderThan
					_, err = all.List(ctx, options)
				}
				if apierrors.IsTimeout(err) || apierrors.IsTooManyRequests(err) { // the server has waited for its cache
					return err, nil
				}
				return nil, err
			})
		})
	}
	return group.Wait()
}

// AwaitToken returns when the API server accepts the token, or, if taken is false, when it
// refuses the token. The server looks up the token's node in a cache, which may still have an
// earlier node of that name. It also remembers an accepted token for ten seconds.
func (s *Server) AwaitToken(ctx context.Context, token string, taken bool) error {
	client, err := kubernetes.NewForConfig(s.ConfigFor(token))
	if err != nil {
		return err
	}
	return await(ctx, fmt.Sprintf("the API server takes the token: %v", taken), func(ctx context.Context) (fault, err error) {
		_, err = client.AuthenticationV1().SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
		switch {
		case err != nil && !apierrors.IsUnauthorized(err):
			return nil, err
		case (err == nil) != taken:
			return errors.Join(errors.New("not so"), err), nil
		}
		return nil, nil
	})
}

// kindsAreServed returns an error while a defined kind is not served. After a start some kinds
// are served later than /readyz reports.
func (s *Server) kindsAreServed(ctx context.Context) error {
	client, err := dynamic.NewForConfig(s.Config())
	if err != nil {
		return err
	}
	crds, err := client.Resource(schema.GroupVersionResource{
		Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions",
	}).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for i := range crds.Items {
		resources, err := servedResources(&crds.Items[i])
		if err != nil {
			return err
		}
		for _, r := range resources {
			if _, err := client.Resource(r).List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
				return fmt.Errorf("%s is not served: %w", r, err)
			}
		}
	}
	return nil
}
