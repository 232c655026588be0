// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	authorization "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
)

// Access is a set of verbs on one resource that a mode of the agent needs.
type Access struct {
	Group, Resource string
	Verbs           []string
	Namespace       string // "": the whole cluster
	Name            string // of one object; "": all objects
	Optional        bool   // the mode works without this permission. An upgrade of the image alone can leave it missing
	IsForPodNetwork bool
}

// ForPodNetwork marks a permission that only Allod's own pod network uses.
func (a Access) ForPodNetwork() Access {
	a.IsForPodNetwork = true
	return a
}

// SelectAccess returns the permissions that an installation with or without a pod network needs.
func SelectAccess(all []Access, withoutPodNetwork bool) []Access {
	return slices.DeleteFunc(slices.Clone(all), func(a Access) bool { return a.IsForPodNetwork && withoutPodNetwork })
}

// String returns the text for messages: "get, list on ippools.ipam.allod.io".
func (a Access) String() string {
	text := strings.Join(a.Verbs, ", ") + " on " + a.Resource
	if a.Group != "" {
		text += "." + a.Group
	}
	if a.Name != "" {
		text += " " + a.Name
	}
	if a.Namespace != "" {
		text += " in namespace " + a.Namespace
	}
	return text
}

// maxParallelReviews limits the SelfSubjectAccessReviews that run at the same time.
const maxParallelReviews = 4

// Missing returns the permissions in need that the account of cfg lacks. It asks the API server for the
// account's rules: one SelfSubjectRulesReview for each namespace in need. Some authorizers cannot
// list their rules (Node, a webhook). Then each verb that no rule grants costs one more call, a
// SelfSubjectAccessReview.
func Missing(ctx context.Context, cfg *rest.Config, need []Access) ([]Access, error) {
	client, err := apiclient.Authorization(cfg)
	if err != nil {
		return nil, err
	}
	reviews := map[string]authorizationv1.SubjectRulesReviewStatus{} // by namespace
	incomplete := false
	for _, a := range need {
		if _, done := reviews[a.Namespace]; done {
			continue
		}
		review, err := client.SelfSubjectRulesReviews().Create(ctx, &authorizationv1.SelfSubjectRulesReview{
			Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: cmp.Or(a.Namespace, metav1.NamespaceDefault)},
		}, metav1.CreateOptions{})
		if err != nil {
			return nil, reviewError(cfg, err)
		}
		reviews[a.Namespace] = review.Status
		incomplete = incomplete || review.Status.Incomplete
	}
	missing := missingOf(need, func(a Access, verb string) bool { return isGranted(reviews[a.Namespace].ResourceRules, a, verb) })
	if !incomplete || len(missing) == 0 {
		return missing, nil
	}
	allowed, err := reviewEachVerb(ctx, client.SelfSubjectAccessReviews(), missing)
	if err != nil {
		return nil, reviewError(cfg, err)
	}
	return missingOf(missing, func(a Access, verb string) bool { return allowed[permissionOf(a, verb)] }), nil
}

func reviewError(cfg *rest.Config, err error) error {
	return fmt.Errorf("ask the API server %s for this account's permissions: %w", apiclient.Redact(cfg.Host), kubewatch.Advised(err, "the verb create on selfsubjectrulesreviews and selfsubjectaccessreviews"))
}

// Reach makes one call. It returns an error if the API server does not answer or refuses the
// credential of cfg. A missing permission is no error.
func Reach(ctx context.Context, cfg *rest.Config) error {
	noVerbs := []Access{{}} // costs one review, in which nothing can be missing
	_, err := Missing(ctx, cfg, noVerbs)
	return err
}

// missingOf returns the entries of need, reduced to the verbs for which isAllowed is false.
func missingOf(need []Access, isAllowed func(a Access, verb string) bool) []Access {
	var out []Access
	for _, n := range need {
		missing := n
		missing.Verbs = nil
		for _, verb := range n.Verbs {
			if !isAllowed(n, verb) {
				missing.Verbs = append(missing.Verbs, verb)
			}
		}
		if len(missing.Verbs) > 0 {
			out = append(out, missing)
		}
	}
	return out
}

// isGranted reports whether rules grant the verb on the object a.Name, or on all objects of the
// resource.
func isGranted(rules []authorizationv1.ResourceRule, a Access, verb string) bool {
	return slices.ContainsFunc(rules, func(r authorizationv1.ResourceRule) bool {
		coversName := len(r.ResourceNames) == 0 || (a.Name != "" && slices.Contains(r.ResourceNames, a.Name))
		coversResource := containsOrWildcard(r.APIGroups, a.Group) && containsOrWildcard(r.Resources, a.Resource)
		return coversName && coversResource && containsOrWildcard(r.Verbs, verb)
	})
}

// permission is one verb on one resource.
type permission authorizationv1.ResourceAttributes

func permissionOf(a Access, verb string) permission {
	resource, part, _ := strings.Cut(a.Resource, "/")
	return permission{Group: a.Group, Resource: resource, Subresource: part, Verb: verb, Namespace: a.Namespace, Name: a.Name}
}

// reviewEachVerb makes one SelfSubjectAccessReview for each verb of what.
func reviewEachVerb(ctx context.Context, client authorization.SelfSubjectAccessReviewInterface, what []Access) (map[permission]bool, error) {
	var (
		g       errgroup.Group
		mu      sync.Mutex // guards allowed
		allowed = map[permission]bool{}
	)
	g.SetLimit(maxParallelReviews)
	for _, a := range what {
		for _, verb := range a.Verbs {
			g.Go(func() error {
				about := permissionOf(a, verb)
				review, err := client.Create(ctx, &authorizationv1.SelfSubjectAccessReview{
					Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: (*authorizationv1.ResourceAttributes)(&about)},
				}, metav1.CreateOptions{})
				if err != nil {
					one := a
					one.Verbs = []string{verb}
					return fmt.Errorf("%s: %w", one, err)
				}
				mu.Lock()
				defer mu.Unlock()
				allowed[about] = review.Status.Allowed
				return nil
			})
		}
	}
	return allowed, g.Wait()
}

func containsOrWildcard(list []string, s string) bool {
	return slices.Contains(list, s) || slices.Contains(list, "*")
}
