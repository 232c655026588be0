// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/plaintext"
)

// objectsTimeout limits the wait for new CRDs and permissions, which take effect after a moment.
const objectsTimeout = 2 * time.Minute

// objectsCommand returns "allod-agent install objects", which the chart runs as a hook
// (docs/design/release.md#the-helm-chart). Unlike "allod-agent apply", it changes only the fields that the files name.
func objectsCommand(version string) *cobra.Command {
	var s config.Install
	var isBeforeUpgrade bool
	var values podNetworkValues
	cmd := &cobra.Command{
		Use:    "objects [FILE...]",
		Short:  "Apply the pools, reservations and configuration of the Helm chart (run by its Job)",
		Hidden: true,
		Args:   cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, files []string) error {
			objects, err := readChartObjects(files)
			if err != nil {
				return err
			}
			cfg, err := newRun(cmd, s).loadRESTConfig("allod-agent/" + version + " (install)")
			if err != nil {
				return err
			}
			client, err := apiclient.Dynamic(cfg)
			if err != nil {
				return err
			}
			services, err := kube.NewServices(cfg)
			if err != nil {
				return err
			}
			if err := retryUnlessInvalid(cmd.Context(), func(ctx context.Context) error { return values.check(ctx, client) }); err != nil {
				return err
			}
			apply := func(ctx context.Context) error {
				if err := checkPools(ctx, client, services, objects, cmd.OutOrStdout()); err != nil {
					return err
				}
				if err := checkReservations(ctx, client, objects); err != nil {
					return err
				}
				return applyChartObjects(ctx, client, objects, cmd.OutOrStdout())
			}
			if !isBeforeUpgrade {
				return retryUnlessInvalid(cmd.Context(), apply)
			}
			err = apply(cmd.Context())
			if err != nil && !isInvalidValue(err) {
				fmt.Fprintln(cmd.OutOrStdout(), "the objects will be applied after the CRDs:", err)
				return nil
			}
			return err
		},
	}
	cmd.Flags().StringVar(&s.Kubeconfig, config.FlagKubeconfig, "", "kubeconfig for the API server; default: the account of this process's pod")
	cmd.Flags().BoolVar(&isBeforeUpgrade, "before-upgrade", false, "fail only for an invalid object, because the CRDs may still be missing or lack a field")
	cmd.Flags().BoolVar(&values.isWithoutPodNetwork, "refuse-pod-network", false, "fail if Allod is the pod network")
	cmd.Flags().StringVar(&values.unusedIPv4Pool, "refuse-ipv4-pool", "", "fail if the pool of this name exists, because pods would get only IPv6 addresses")
	cmd.Flags().StringVar(&values.endpointsPolicyVersion, "refuse-endpoints-policy", "", "fail if the policy "+endpointsPolicyName+" exists in this API version, because the values leave it out")
	return cmd
}

// chartObject is an object with the field manager of its server-side apply. Each file has its own manager.
type chartObject struct {
	*unstructured.Unstructured
	manager string
}

// readChartObjects reads files that have a YAML list of objects each.
func readChartObjects(files []string) ([]chartObject, error) {
	var objects []chartObject
	for _, file := range files {
		text, err := plaintext.ReadFile(file)
		if err != nil {
			return nil, err
		}
		text, err = yaml.YAMLToJSON(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		var list []*unstructured.Unstructured
		if err := json.Unmarshal(text, &list); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		for _, o := range list {
			objects = append(objects, chartObject{o, "allod-chart-" + strings.TrimSuffix(filepath.Base(file), ".yaml")})
		}
	}
	return objects, nil
}

// applyChartObjects applies the objects in their order. A dry run comes first, so that one invalid object
// prevents all writes.
func applyChartObjects(ctx context.Context, client dynamic.Interface, objects []chartObject, out io.Writer) error {
	for _, dryRun := range [][]string{{metav1.DryRunAll}, nil} {
		for _, o := range objects {
			resource, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind()) // The guess is right for Allod's CRDs.
			options := metav1.ApplyOptions{FieldManager: o.manager, Force: true, DryRun: dryRun}
			if _, err := client.Resource(resource).Apply(ctx, o.GetName(), o.Unstructured, options); err != nil {
				return fmt.Errorf("apply %s %s: %w", o.GetKind(), o.GetName(), err)
			}
			if dryRun == nil {
				fmt.Fprintf(out, "%s %s is applied\n", o.GetKind(), o.GetName())
			}
		}
	}
	return nil
}

// isInvalidValue reports whether the error comes from an invalid chart value, so that a retry cannot help.
func isInvalidValue(err error) bool {
	return apierrors.IsInvalid(err) || errors.Is(err, errPoolRefused) || errors.Is(err, errValuesRefused)
}

// retryUnlessInvalid calls try every second until it succeeds, reports an invalid value, or objectsTimeout
// has passed.
func retryUnlessInvalid(ctx context.Context, try func(context.Context) error) error {
	var last error
	err := wait.PollUntilContextTimeout(ctx, time.Second, objectsTimeout, true, func(context.Context) (bool, error) {
		last = try(ctx) // Use the outer context, so that the timeout does not hide the real error.
		return last == nil || isInvalidValue(last), nil
	})
	return errors.Join(last, err)
}
