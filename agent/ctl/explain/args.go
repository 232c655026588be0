// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/vmipam"
)

// kind is a kind of object that explain knows.
type kind string

const (
	kindPod     kind = "pod"
	kindNode    kind = "node"
	kindPool    kind = "pool"
	kindService kind = "service"
	kindVM      kind = "vm"
)

// kinds has the API resource of each kind, and the other names that kubectl accepts for it.
var kinds = map[kind]struct {
	resource     schema.GroupVersionResource
	isNamespaced bool
	aliases      string
}{
	kindPod:     {corev1.SchemeGroupVersion.WithResource("pods"), true, "pods po"},
	kindNode:    {corev1.SchemeGroupVersion.WithResource("nodes"), false, "nodes no"},
	kindPool:    {v1alpha1.Resource(v1alpha1.KindPool), false, "pools ippool ippools ipp"},
	kindService: {corev1.SchemeGroupVersion.WithResource("services"), true, "services svc"},
	kindVM:      {ownerlookup.VMResource, true, "vms virtualmachine virtualmachines vmi vmis virtualmachineinstance virtualmachineinstances"},
}

// parseKind returns the kind with this name, or "". Like kubectl it ignores case, and accepts an API group.
func parseKind(name string) kind {
	name = strings.TrimSuffix(strings.ToLower(name), "."+vmipam.Group)
	name = strings.TrimSuffix(name, "."+v1alpha1.Group)
	for k, info := range kinds {
		if name == string(k) || slices.Contains(strings.Fields(info.aliases), name) {
			return k
		}
	}
	return ""
}

// target is the object to explain.
type target struct {
	kind            kind
	namespace, name string
}

// parseArgs accepts the form that Allod prints, "pod shop/web-0", and the forms of kubectl: "pod web-0",
// "pod/web-0" and "virtualmachine.kubevirt.io/db". The namespace is "" if the command line has none.
func parseArgs(args []string, namespaceFlag string) (target, error) {
	if len(args) == 1 {
		args = strings.SplitN(args[0], "/", 2)
	}
	if len(args) != 2 {
		return target{}, errors.New("explain needs one kind and one name, for example: explain pod web-0 -n shop, explain node node1, explain pool default-v4")
	}
	t := target{kind: parseKind(args[0]), namespace: namespaceFlag, name: args[1]}
	if t.kind == "" {
		return target{}, fmt.Errorf("unknown kind %q: use pod, node, pool, service or vm", args[0])
	}
	if namespace, name, hasNamespace := strings.Cut(t.name, "/"); hasNamespace && kinds[t.kind].isNamespaced {
		if namespaceFlag != "" && namespaceFlag != namespace {
			return target{}, fmt.Errorf("the namespaces %q and %q contradict each other: use either NAMESPACE/NAME or -n", namespace, namespaceFlag)
		}
		t.namespace, t.name = namespace, name
	}
	if t.kind == kindPool {
		t.name, _, _ = strings.Cut(t.name, "/") // The explanation of a pool covers its ranges.
	}
	if t.name == "" || strings.Contains(t.name, "/") {
		return target{}, fmt.Errorf("%q is not the name of a %s", args[1], t.kind)
	}
	return t, nil
}

// completeArgs offers the kinds, and then the names of a kind.
func completeArgs(ds *store.Opener, namespaceFlag *string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		before, _, hasSlash := strings.Cut(typed, "/")
		var words []string
		switch {
		case len(args) == 0 && hasSlash: // KIND/NAME
			return ds.Complete(listNames(parseKind(before), *namespaceFlag, before+"/"))(cmd, nil, typed)
		case len(args) == 1 && hasSlash: // KIND NAMESPACE/NAME
			return ds.Complete(listNames(parseKind(args[0]), before, before+"/"))(cmd, nil, typed)
		case len(args) == 1:
			return ds.Complete(listNames(parseKind(args[0]), *namespaceFlag, ""))(cmd, nil, typed)
		case len(args) == 0:
			for _, k := range slices.Sorted(maps.Keys(kinds)) {
				if strings.HasPrefix(string(k), typed) {
					words = append(words, string(k))
				}
			}
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	}
}

// listNames lists the objects of a kind, each name behind prefix.
func listNames(k kind, namespace, prefix string) store.Names {
	return func(ctx context.Context, st store.Store) (names []string, err error) {
		c, isCluster := st.Cluster()
		switch {
		case k == kindPool:
			names, err = store.PoolNames(ctx, st)
		case k == kindNode:
			names, err = store.NodeNames(ctx, st)
		case k != "" && isCluster:
			var objects []metav1.ObjectMeta
			objects, err = listMetadata(ctx, c, kinds[k].resource, cmp.Or(namespace, c.Namespace))
			for _, o := range objects {
				names = append(names, o.Name)
			}
		}
		for i := range names {
			names[i] = prefix + names[i]
		}
		return names, err
	}
}

// listMetadata returns the names and labels of all objects of a resource, by name.
func listMetadata(ctx context.Context, c *store.Cluster, resource schema.GroupVersionResource, namespace string) ([]metav1.ObjectMeta, error) {
	var all []metav1.ObjectMeta
	err := kubewatch.ForEach(ctx, c.API.Metadata.Resource(resource).Namespace(namespace).List, metav1.ListOptions{}, func(m *metav1.PartialObjectMetadata) {
		all = append(all, metav1.ObjectMeta{Name: m.Name, Labels: m.Labels})
	})
	return all, err
}
