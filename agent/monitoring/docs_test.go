// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/node/network"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/reference"
)

// modes returns the metrics of each mode. Every metric has been used.
func modes(t *testing.T) map[string]*prometheus.Registry {
	t.Helper()
	_, node := used(t)
	network.NewMetrics(node)
	report.NewGauge(node)
	probe.NewGauge(node)
	collector, m := prometheus.NewRegistry(), metrics.New()
	p := NewProcess(collector, "v1")
	p.calls.WithLabelValues("get", "pods")
	m.PerNode = true
	collector.MustRegister(m)
	enforcement.NewGauge(collector)
	none := pool.UsageOf(netip.MustParsePrefix("10.0.0.0/24"), pool.Unassignable{}, nil, nil)
	m.Scanned(gc.Snapshot{Pools: []gc.PoolUse{{Usage: none, Ranges: []gc.RangeUse{{Usage: none}}}}, Nodes: []gc.NodeUse{{}}}, time.Second)
	m.Services(map[string]int{"Assigned": 1})
	return map[string]*prometheus.Registry{"metrics": node, "collector": collector}
}

// docs/metrics.md lists all metrics. The manual and manifests/monitoring use no other metric.
func TestReferenceOfMetrics(t *testing.T) {
	parts, tables := map[string]string{}, ""
	for mode, registry := range modes(t) {
		parts[mode] = table(t, registry)
		tables += parts[mode]
	}
	reference.Check(t, "../../docs/metrics.md", parts)
	files, err := filepath.Glob("../../manifests/monitoring/*")
	if err != nil || len(files) < 2 {
		t.Fatalf("files of manifests/monitoring: %q, %v", files, err)
	}
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range append(files, pages...) {
		onlyKnown(t, file, tables)
	}
}

// onlyKnown fails for each metric in file that is not in tables.
func onlyKnown(t *testing.T, file, tables string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range regexp.MustCompile(`\bipam_[a-z_]+`).FindAllString(string(text), -1) {
		whole := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(name, "_bucket"), "_count"), "_sum")
		if !strings.Contains(tables, "`"+whole+"`") {
			t.Errorf("%s names %s, which there is not", file, name)
		}
	}
}

func table(t *testing.T, registry *prometheus.Registry) string {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	rows := [][]string{{"Name", "Type", "Labels", "Meaning"}}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "ipam_") {
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		rows = append(rows, []string{reference.Code(f.GetName()), strings.ToLower(f.GetType().String()), reference.Code(labels...), f.GetHelp()})
	}
	text := reference.Table(rows)
	for _, name := range listRegistered(registry) {
		if !strings.Contains(text, reference.Code(name)) {
			t.Errorf("the metric %s has no value, so the reference would lack it: give it one in modes", name)
		}
	}
	return text
}

// listRegistered returns the names of Allod's metrics. Unlike Gather, it includes the vectors that have no value yet.
func listRegistered(registry *prometheus.Registry) (names []string) {
	descriptions, name := make(chan *prometheus.Desc), regexp.MustCompile(`fqName: "(ipam_\w+)"`)
	go func() {
		defer close(descriptions)
		registry.Describe(descriptions)
	}()
	for d := range descriptions {
		if m := name.FindStringSubmatch(d.String()); m != nil {
			names = append(names, m[1])
		}
	}
	return names
}

// checkJobFilter fails if a metric in expr is not limited to Allod's jobs.
func checkJobFilter(t *testing.T, name, expr string) {
	t.Helper()
	for _, selector := range regexp.MustCompile(`\bipam_[a-z_]+(\{job=~)?`).FindAllStringSubmatch(expr, -1) {
		if selector[1] == "" {
			t.Errorf("%s: %s has no job filter, and so may match Calico's metrics", name, selector[0])
		}
	}
}

// Each alert has a summary, advice, and a link to its section of docs/alerts.md. The dashboard is valid, and
// every panel has a query. All queries filter by job.
func TestMonitoring(t *testing.T) {
	read := func(path string, into any) string {
		t.Helper()
		text, err := os.ReadFile("../../" + path)
		if err == nil && into != nil {
			err = yaml.Unmarshal(text, into) // JSON is YAML
		}
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		return string(text)
	}
	var rules struct {
		Kind string
		Spec struct {
			Groups []struct {
				Name  string
				Rules []struct {
					Alert, Expr, For    string
					Labels, Annotations map[string]string
				}
			}
		}
	}
	read("manifests/monitoring/rules.yaml", &rules)
	docs, alerts := read("docs/alerts.md", nil), map[string]bool{}
	for _, g := range rules.Spec.Groups {
		for _, r := range g.Rules {
			if alerts[r.Alert] || r.Expr == "" || r.Labels["severity"] == "" || r.Annotations["summary"] == "" || r.Annotations["description"] == "" {
				t.Errorf("alert %+v", r)
			}
			if link := r.Annotations["runbook_url"]; link != "docs/alerts.md#"+strings.ToLower(r.Alert) {
				t.Errorf("%s links to %q", r.Alert, link)
			}
			checkJobFilter(t, r.Alert, r.Expr)
			alerts[r.Alert] = true
		}
	}
	for _, name := range regexp.MustCompile(`\b(Allod[A-Z][A-Za-z]+)`).FindAllStringSubmatch(docs, -1) {
		if !alerts[name[1]] {
			t.Errorf("docs/alerts.md names the alert %s, which there is not", name[1])
		}
	}
	for name := range alerts {
		if !strings.Contains(docs, "\n### "+name+"\n") {
			t.Errorf("docs/alerts.md lacks the alert %s", name)
		}
	}
	var dashboard struct {
		UID    string
		Panels []struct {
			Title, Type string
			Targets     []struct{ Expr string }
		}
	}
	read("manifests/monitoring/dashboard.json", &dashboard)
	for _, p := range dashboard.Panels {
		if (p.Type == "row") != (len(p.Targets) == 0) || p.Title == "" {
			t.Errorf("panel %+v", p)
		}
		for _, target := range p.Targets {
			checkJobFilter(t, p.Title, target.Expr)
		}
	}
	if len(alerts) < 10 || len(dashboard.Panels) < 10 {
		t.Errorf("%d alerts, %d panels", len(alerts), len(dashboard.Panels))
	}
}
