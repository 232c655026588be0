// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/install/release/archive"
)

// promises has a directory for each released version. The package test/promises explains them.
const promises = "../../../test/promises/testdata"

var record = flag.String("record", "", "record the chart of this commit, whose checkout is in $ALLOD_RELEASED; see `make record-release`")

// probes has a sample for each value of the chart, for the next recording. A sample contains the word
// "probe" if it shows only in an object that the defaults do not have.
var probes = map[string]string{
	"podCIDR":                     "10.7.0.0/16",
	"podCIDRv6":                   "fd00:7::/104",
	"podPool":                     "probe",
	"podPoolv6":                   "probe",
	"podNetwork":                  "false",
	"encryption":                  "Required",
	"pools":                       "{probe: {cidr: 10.7.0.0/16}}",
	"reservations":                "{probe: [10.7.0.0/28]}",
	"configuration":               "{vxlanVNI: 7}",
	"natExcept":                   "[10.7.0.0/16]",
	"underlay":                    "[probe0]",
	"vmEndpointsPolicy":           "true",
	"vmDNS":                       "{networks: [probe], nameservers: [10.7.0.2], searches: [probe.example.com]}",
	"tunnelMode":                  "IPIP",
	"natOutgoing":                 "false",
	"apiServer":                   "{host: probe, port: 7}",
	"logLevel":                    "debug",
	"global.imageRegistry":        "probe.example.com",
	"commonLabels":                "{probe: a}",
	"extraObjects":                "[{apiVersion: v1, kind: ConfigMap, metadata: {name: probe}}]",
	"agent.affinity":              "{nodeAffinity: {probe: a}}",
	"agent.priorityClassName":     "probe",
	"agent.updateStrategy":        "{type: OnDelete}",
	"collector.affinity":          "{nodeAffinity: {probe: a}}",
	"collector.priorityClassName": "probe",
	"collector.updateStrategy":    "{type: Recreate}",
	"monitoring.kind":             "ServiceMonitor",
	"monitoring.interval":         "7s",
	"monitoring.alerts":           "{AllodPoolExhausted: false}",
	"image.repository":            "probe.example.com:5000/allod",
	"image.tag":                   "probe",
	"image.digest":                "sha256:" + strings.Repeat("a", 64),
	"image.pullPolicy":            "Never",
	"imagePullSecrets":            "[{name: probe}]",
	"crds.enabled":                "false",
	"agent.settings":              "{PROBE_TEXT: a, PROBE_NUMBER: 1000000, PROBE_BOOL: true}",
	"agent.networkConfig":         `'{"name": "probe"}'`,
	"agent.cniBinDir":             "/probe/bin",
	"agent.cniConfDir":            "/probe/net.d",
	"agent.resources":             "{requests: {cpu: 7}, limits: {memory: 7Gi}}",
	"agent.installResources":      "{requests: {cpu: 7}, limits: {memory: 7Gi}}",
	"agent.nodeSelector":          "{probe: a}",
	"agent.tolerations":           "[{key: probe, operator: Equal, value: a, effect: NoExecute, tolerationSeconds: 7}, {key: b}]",
	"agent.podLabels":             "{probe: a}",
	"agent.podAnnotations":        "{probe: a}",
	"agent.extraVolumes":          "[{name: probe, hostPath: {path: /probe}}]",
	"agent.extraVolumeMounts":     "[{name: probe, mountPath: /probe}]",
	"agent.dranet.enabled":        "true",
	"collector.settings":          "{PROBE_TEXT: a, PROBE_NUMBER: 1000000, PROBE_BOOL: true}",
	"collector.replicas":          "7",
	"collector.resources":         "{requests: {cpu: 7}, limits: {memory: 7Gi}}",
	"collector.nodeSelector":      "{probe: a}",
	"collector.tolerations":       "[{key: probe, operator: Exists}]",
	"collector.podLabels":         "{probe: a}",
	"collector.podAnnotations":    "{probe: a}",
	"monitoring.enabled":          "true",
	"monitoring.labels":           "{probe: a}",

	"networkPolicy.enabled":           "true",
	"networkPolicy.failOpen":          "false",
	"networkPolicy.sourceFilter":      "false",
	"networkPolicy.allowedSources":    "{probe: [10.7.0.0/16]}",
	"networkPolicy.nriDir":            "/probe/nri",
	"networkPolicy.settings":          "{PROBE_TEXT: a, PROBE_NUMBER: 1000000, PROBE_BOOL: true}",
	"networkPolicy.resources":         "{requests: {cpu: 7}, limits: {probe: 7}}",
	"networkPolicy.nodeSelector":      "{probe: a}",
	"networkPolicy.tolerations":       "[{key: probe, operator: Exists}]",
	"networkPolicy.affinity":          "{nodeAffinity: {probe: a}}",
	"networkPolicy.priorityClassName": "probe",
	"networkPolicy.updateStrategy":    "{type: probe}",
	"networkPolicy.podLabels":         "{probe: a}",
	"networkPolicy.podAnnotations":    "{probe: a}",
}

var gainedLines = regexp.MustCompile(`    podNetwork: true\\n|      ipam.allod.io/inherited: [\w,]+\\n`)

// effect is what one value changes in the rendered objects.
type effect struct {
	Values  map[string]any `json:"values"`
	Changes []string       `json:"changes"`
}

// Every value of a released chart is accepted by today's chart, and has the same effect.
func TestReleasedValues(t *testing.T) {
	if *record != "" {
		recordChart(t, os.Getenv("ALLOD_RELEASED"), filepath.Join(promises, *record, "chart"))
	}
	dirs := must[[]string](t)(filepath.Glob(promises + "/*/chart"))
	if len(dirs) == 0 {
		t.Fatalf("no chart is recorded in %s", promises)
	}
	chart := pack(t, realManifests(t))
	defaults := renderValues(t, chart, nil)
	for _, dir := range dirs {
		t.Run(filepath.Base(filepath.Dir(dir)), func(t *testing.T) {
			// Many users keep an edited copy of the whole file.
			values := must[[]byte](t)(os.ReadFile(dir + "/values.yaml"))
			upgraded := render(t, chart, "ipam", string(values))
			if upgraded[hookJob] != nil {
				t.Error("an upgrade with unchanged values would apply pools")
			}

			// With --reuse-values, the released values replace the chart's defaults.
			files := must[[]archive.File](t)(Files(testEdition, realManifests(t)))
			files[slices.IndexFunc(files, func(f archive.File) bool { return f.Path == "values.yaml" })].Data = values
			reusing := writeFiles(t, files...)
			reused := render(t, reusing, "ipam", "{podCIDR: 10.64.0.0/16, monitoring: {enabled: true}}")
			if upgraded[enforcer] != nil || reused[enforcer] != nil {
				t.Error("an upgrade that keeps the released networkPolicy.enabled=false would enforce NetworkPolicies")
			}
			const enforce = "{networkPolicy: {enabled: true}, image: {repository: allod, tag: any}}"
			fresh, late := render(t, chart, "ipam", enforce), render(t, reusing, "ipam", enforce)
			if diff := cmp.Diff(fresh[enforcer], late[enforcer]); diff != "" {
				t.Errorf("the enforcer (-new installation +with reused values):\n%s", diff)
			}

			effects := parseYAML[map[string]effect](t, must[[]byte](t)(os.ReadFile(dir+"/effects.yaml")))
			for name, want := range effects {
				got := listChanges(defaults, renderValues(t, chart, want.Values))
				for _, change := range want.Changes {
					// The pools of the pod network have gained a field and an annotation.
					isKept := func(now string) bool {
						return now == change || strings.ReplaceAll(gainedLines.ReplaceAllString(now, ""), `    annotations:\n    name:`, `    name:`) == change
					}
					if !slices.ContainsFunc(got, isKept) {
						t.Errorf("the value %s has lost this effect: %s", name, change)
					}
				}
			}
		})
	}
}

const dashboard = "ConfigMap/allod-dashboard"

func TestMonitoringInstallsTheDashboard(t *testing.T) {
	rendered := render(t, pack(t, realManifests(t)), "ipam", "{monitoring: {enabled: true}}")
	got, _ := at(rendered[dashboard], "data", "allod.json").(string)
	want := must[[]byte](t)(os.ReadFile("../../../manifests/monitoring/dashboard.json"))
	if diff := cmp.Diff(strings.TrimSpace(string(want)), strings.TrimSpace(got)); diff != "" {
		t.Errorf("(-file +chart):\n%s", diff)
	}
}

// recordChart renders the chart that `make release-native` has packed in the checkout.
func recordChart(t *testing.T, checkout, dir string) {
	charts := must[[]string](t)(filepath.Glob(checkout + "/bin/release-native/allod-*.tgz"))
	if len(charts) != 1 {
		t.Fatalf("the charts in %s/bin/release-native are %q, want one: run `make record-release`", checkout, charts)
	}
	values := must[[]byte](t)(tool(t, "HELM", "show", "values", charts[0]))
	defaults, effects := renderValues(t, charts[0], nil), map[string]effect{}
	for _, name := range listValues("", parseYAML[map[string]any](t, values)) {
		if probes[name] == "" {
			t.Fatalf("the value %s has no sample: add one to probes", name)
		}
		e := effect{Values: map[string]any{}}
		setValue(e.Values, name, parseYAML[any](t, []byte(probes[name])))
		if strings.HasPrefix(name, "monitoring.") {
			setValue(e.Values, "monitoring.enabled", true)
		}
		if strings.HasPrefix(name, "networkPolicy.") {
			setValue(e.Values, "networkPolicy.enabled", true)
		}
		if name == "tunnelMode" || name == "natOutgoing" || name == "podPool" {
			setValue(e.Values, "podCIDR", probes["podCIDR"])
		}
		if name == "podPoolv6" {
			setValue(e.Values, "podCIDRv6", probes["podCIDRv6"])
		}
		e.Changes = listChanges(defaults, renderValues(t, charts[0], e.Values))
		if len(e.Changes) == 0 {
			t.Fatalf("the sample of %s changes nothing: choose another one", name)
		}
		effects[name] = e
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string][]byte{"values.yaml": values, "effects.yaml": must[[]byte](t)(yaml.Marshal(effects))} {
		if err := os.WriteFile(filepath.Join(dir, file), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func parseYAML[T any](t *testing.T, text []byte) (parsed T) {
	t.Helper()
	if err := yaml.Unmarshal(text, &parsed); err != nil {
		t.Fatal(err)
	}
	return parsed
}

// listValues returns the dotted names in a values file. It does not look inside a value that has a sample.
func listValues(prefix string, values map[string]any) (names []string) {
	for key, value := range values {
		if group, _ := value.(map[string]any); len(group) > 0 && probes[prefix+key] == "" {
			names = append(names, listValues(prefix+key+".", group)...)
		} else {
			names = append(names, prefix+key)
		}
	}
	return names
}

func setValue(values map[string]any, name string, value any) {
	key, rest, isGroup := strings.Cut(name, ".")
	if !isGroup {
		values[key] = value
		return
	}
	if values[key] == nil {
		values[key] = map[string]any{}
	}
	setValue(values[key].(map[string]any), rest, value)
}

// renderValues gives every chart the same default image, because the real one changes with each release. Unless the
// values say otherwise, Allod is the pod network, which a cluster would show to an upgrade, and has no enforcer,
// so that the values that add one have an effect in every chart.
func renderValues(t *testing.T, chart string, values map[string]any) objects {
	t.Helper()
	image := map[string]any{"repository": testEdition.Repository, "tag": testEdition.Tag}
	given, _ := values["image"].(map[string]any)
	maps.Copy(image, given)
	all := map[string]any{"podNetwork": true, "networkPolicy": map[string]any{"enabled": false}}
	maps.Copy(all, values)
	all["image"] = image
	return render(t, chart, "ipam", string(must[[]byte](t)(json.Marshal(all))))
}

// listChanges describes the objects that are added or removed, and the fields that have a new value.
// The content of an added object may change between versions, so only its fields with a sample count.
func listChanges(before, after objects) (changes []string) {
	for name := range before {
		if after[name] == nil {
			changes = append(changes, name+" is removed")
		}
	}
	for name, o := range after {
		isAdded := before[name] == nil
		if isAdded {
			changes = append(changes, name+" is added")
		}
		old := listFields(name+" ", before[name])
		for _, field := range listFields(name+" ", o) {
			isDashboard := strings.HasPrefix(field, dashboard+" .data") // its text has the word "probe", but no sample
			hasSample := strings.Contains(strings.ToLower(field), "probe") && !isDashboard
			if !slices.Contains(old, field) && (hasSample || !isAdded) {
				changes = append(changes, field)
			}
		}
	}
	slices.Sort(changes)
	return slices.Compact(changes)
}

// listFields flattens an object. An entry of a list is identified by its name, or else by its index.
func listFields(path string, value any) (all []string) {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			if key == "checksum/settings" { // it must exist, but may be computed in any way
				field = "a checksum"
			}
			all = append(all, listFields(path+"."+key, field)...)
		}
	case []any:
		for i, entry := range value {
			var id any = i
			if name := at(entry, "name"); name != nil {
				id = name
			}
			all = append(all, listFields(fmt.Sprintf("%s[%v]", path, id), entry)...)
		}
	default:
		all = append(all, fmt.Sprintf("%s is %#v", path, value))
	}
	return all
}
