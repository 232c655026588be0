// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// monitoringCRD is the least that the API server needs to store a kind of the Prometheus operator.
const monitoringCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: %[2]ss.monitoring.coreos.com }
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: { kind: %[1]s, plural: %[2]ss }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }]
`

// scrapeConfig is what the operator makes of a PodMonitor. The last argument has further relabelings.
const scrapeConfig = `
global: { scrape_interval: 5s, evaluation_interval: 5s }
rule_files: [rules.json]
scrape_configs:
- job_name: kube-system/allod
  kubernetes_sd_configs: [{ role: pod, kubeconfig_file: %s, namespaces: { names: [kube-system] } }]
  relabel_configs:
  - { source_labels: [__meta_kubernetes_pod_container_port_name], action: keep, regex: %s }
  - { source_labels: [__meta_kubernetes_namespace], target_label: namespace }
  - { source_labels: [__meta_kubernetes_pod_name], target_label: pod }
%s`

// prometheus is a server outside the cluster. It listens on the loopback of its own namespace.
type prometheus struct{ *fixture.Netns }

// startPrometheus turns the chart's monitoring on, and starts a server with its PodMonitor and its rules.
func startPrometheus(ctx context.Context, admin kubeadmHost, outside fixture.Station) prometheus {
	GinkgoHelper()
	admin.write("/var/lib/crds.yaml", fmt.Sprintf(monitoringCRD, "PodMonitor", "podmonitor")+fmt.Sprintf(monitoringCRD, "PrometheusRule", "prometheusrule"))
	admin.run(ctx, "kubectl apply -f /var/lib/crds.yaml", "kubectl wait --for=condition=Established -f /var/lib/crds.yaml",
		"helm upgrade allod allod-*.tgz -n kube-system --wait --reset-then-reuse-values --set monitoring.enabled=true")
	specOf := func(kind string) string {
		return admin.run(ctx, "kubectl -n kube-system get "+kind+" allod -o jsonpath={.spec}")
	}
	var monitor struct {
		Selector            metav1.LabelSelector
		PodMetricsEndpoints []struct {
			Port        string
			Relabelings []json.RawMessage
		}
	}
	Expect(yaml.Unmarshal([]byte(specOf("podmonitor")), &monitor)).To(Succeed())
	Expect(monitor.PodMetricsEndpoints).To(HaveLen(1))
	var more strings.Builder
	for key, value := range monitor.Selector.MatchLabels {
		fmt.Fprintf(&more, "  - { source_labels: [__meta_kubernetes_pod_label_%s], action: keep, regex: %s }\n", strings.NewReplacer(".", "_", "/", "_").Replace(key), value)
	}
	for _, r := range monitor.PodMetricsEndpoints[0].Relabelings {
		fmt.Fprintln(&more, "  -", strings.NewReplacer(`"sourceLabels":`, `"source_labels": `, `"targetLabel":`, `"target_label": `).Replace(string(r)))
	}
	dir := GinkgoT().TempDir()
	for name, text := range map[string]string{
		"rules.json":     specOf("prometheusrule"),
		"prometheus.yml": fmt.Sprintf(scrapeConfig, admin.path("/etc/kubernetes/admin.conf"), monitor.PodMetricsEndpoints[0].Port, &more),
	} {
		Expect(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)).To(Succeed())
	}
	cmd := exec.CommandContext(admin.t.Context(), os.Getenv("PROMETHEUS"), "--web.listen-address=127.0.0.1:9090")
	cmd.Dir = dir
	process := suite.Must(fixture.LaunchIn(outside.Netns, cmd, filepath.Join(dir, "log")))
	DeferCleanup(func() {
		GinkgoWriter.Println(process.LastLines(10))
		process.Kill()
	})
	return prometheus{outside.Netns}
}

// series has the labels of one result of a query.
type series struct{ Metric map[string]string }

// query returns the result of an expression now.
func (p prometheus) query(ctx context.Context, expression string) ([]series, error) {
	out, err := p.Run(ctx, `busybox wget -q -O - "$1"`, "http://127.0.0.1:9090/api/v1/query?query="+url.QueryEscape(expression))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", expression, err)
	}
	var answer struct{ Data struct{ Result []series } }
	err = json.Unmarshal([]byte(out), &answer)
	return answer.Data.Result, err
}

// listDashboardQueries returns the queries of the installed dashboard, as Grafana sends them with each variable at "All".
func listDashboardQueries(ctx context.Context, admin kubeadmHost) (queries []string) {
	GinkgoHelper()
	variables := strings.NewReplacer("$job", "kube-system/allod", "$node", ".*", "$ippool", ".*", "$__rate_interval", "1m")
	dashboard := admin.run(ctx, `kubectl -n kube-system get configmap allod-dashboard -o 'jsonpath={.data.allod\.json}'`)
	for _, match := range regexp.MustCompile(`"expr": *("(?:[^"\\]|\\.)*")`).FindAllStringSubmatch(dashboard, -1) {
		var query string
		Expect(json.Unmarshal([]byte(match[1]), &query)).To(Succeed())
		queries = append(queries, variables.Replace(query))
	}
	Expect(queries).NotTo(BeEmpty())
	return queries
}
