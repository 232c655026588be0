// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/promises/recorded"
)

// lists has a function for each file of names in testdata/COMMIT. The function returns the names
// in a version, one name a line of the file. Users rely on these names.
var lists = map[string]struct {
	of     func(*testing.T, version) []string
	broken string // the users of the names, and advice to the developer
}{
	"flags.txt":    {flags, "Command lines and environments rely on them. Keep name and default; a better name comes beside the old one."},
	"outputs.txt":  {outputs, "Scripts and runtimes read these answers. Keep fields, exit codes and error codes."},
	"json.txt":     {answers, "Scripts read these fields of -o json. Keep them."},
	"objects.txt":  {objects, "Overlays, ConfigMaps and kubectl commands name these objects. Keep the names."},
	"strings.txt":  {wellKnown, "These are annotations, labels, variables and files that others write or read. Go on reading the old ones."},
	"metrics.txt":  {metrics, "Dashboards and alerts read these metrics. Keep name, type and labels."},
	"problems.txt": {problems, "Scripts look for these codes in the output of check. Keep them."},
	"alerts.txt":   {alerts, "Routes and silences name these alerts. Keep the names."},
	"files.txt":    {files, "These files are on nodes. Keep the names, or have install and uninstall know both."},
	"crds.txt":     {crds, "Manifests and stored objects have these fields. If all that was valid still is, add the line to knownMissing."},
	"values.txt":   {chartValues, "Values files of users have these values. If all that was valid still is, add the line to knownMissing."},
	"protocol.txt": {protocol, "Plugin and agent of different versions exchange these messages during an upgrade. Keep paths and fields."},
}

// knownMissing has recorded names that no longer exist, and the reason why nobody needs them or users gain.
var knownMissing = map[string]string{
	".reservations[].guardOf":                        "Allod deletes the reservations that had it",
	"values.networkPolicy.enabled has the limits []": "its enum has both booleans, and also auto",

	"Error.handover.inUse":      readsLedger,
	"Handover.inUse":            readsLedger,
	"StatusRequest.blockMask":   isUnread,
	"StatusRequest.needGateway": isUnread,
	"StatusRequest.num4":        isUnread,
	"StatusRequest.num6":        isUnread,
	"StatusRequest.pools4":      isUnread,
	"StatusRequest.pools6":      isUnread,
	"StatusRequest.segment":     isUnread,
	"Stranger.addr":             isRenamedType,
	"Stranger.mac":              isRenamedType,
}

// The reasons for fields of the protocol.
const (
	readsLedger   = "direct mode reads these addresses from the ledger, also that of 04ad5e65"
	isUnread      = "the agent of 04ad5e65 accepts a STATUS without it, and never reads it"
	isRenamedType = "only the Go type has another name; AddRequest.probe.found has the field on the wire"
)

// The names of the newest release still exist.
func TestNames(t *testing.T) {
	if err := build(); err != nil {
		t.Fatal(err)
	}
	v, missing := today, map[string]bool{}
	v.data = recorded.Newest()
	for file, list := range lists {
		names, broken := list.of(t, v), ""
		for name := range strings.Lines(string(read(t, v.data.Path(root, file)))) {
			name = strings.TrimSuffix(name, "\n")
			if slices.Contains(names, name) {
				continue
			}
			missing[name] = true
			if knownMissing[name] == "" {
				broken += "\n\t" + name
			}
		}
		if broken != "" {
			t.Errorf("%s/%s has these lines, and today's version has not:%s\n%s", v.data.Commit, file, broken, list.broken)
		}
	}
	for name := range knownMissing {
		if !missing[name] {
			t.Errorf("knownMissing has %q, which is not missing: remove the line", name)
		}
	}
}

func recordNames(t *testing.T, v version) {
	for file, list := range lists {
		names := list.of(t, v)
		if len(names) == 0 {
			t.Errorf("%s would be empty", file)
		}
		slices.Sort(names)
		write(t, v.data.Path(root, file), []byte(strings.Join(append(slices.Compact(names), ""), "\n")))
	}
}

// The lines of a help text.
var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]+) +\S`)
	flagLine    = regexp.MustCompile(`(?m)^ +(?:-(\w), )?--([\w-]+)( \S+)?   *(.*)$`)
	defaultText = regexp.MustCompile(`\(default "?([^")]+)"?\)$`)
	envText     = regexp.MustCompile(`\(env (\w+)\)`)
)

// commandSections returns the parts of a help text that list commands. Each group of commands has its own title.
func commandSections(help string) (all string) {
	_, afterUsage, _ := strings.Cut(help, "\nUsage:\n")
	for _, section := range strings.Split(afterUsage, "\n\n")[1:] {
		title, lines, _ := strings.Cut(section, "\n")
		isOther := slices.Contains([]string{"Aliases:", "Examples:", "Flags:", "Global Flags:"}, title)
		if strings.HasSuffix(title, ":") && !strings.HasPrefix(title, " ") && !isOther {
			all += lines + "\n"
		}
	}
	return all
}

// flags lists the commands with their flags, defaults and variables, from their help texts.
func flags(t *testing.T, v version) []string {
	var all []string
	var visit func(command ...string)
	visit = func(command ...string) {
		help, err := exec.CommandContext(t.Context(), v.bin+"/allod-agent", append(command, "--help")...).Output()
		if err != nil {
			t.Fatalf("allod-agent %q --help: %v", command, err)
		}
		name := strings.Join(append([]string{"allod-agent"}, command...), " ")
		all = append(all, name)
		for _, m := range commandLine.FindAllStringSubmatch(commandSections(string(help)), -1) {
			if m[1] != "help" {
				visit(append(slices.Clone(command), m[1])...)
			}
		}
		_, options, _ := strings.Cut(string(help), "\nFlags:\n")
		for _, m := range flagLine.FindAllStringSubmatch(options, -1) {
			flag := name + " --" + m[2]
			if m[3] == "" {
				all = append(all, flag)
			} else {
				all = append(all, flag+" VALUE")
			}
			if m[1] != "" {
				all = append(all, flag+" is -"+m[1])
			}
			if d := defaultText.FindStringSubmatch(m[4]); d != nil {
				all = append(all, flag+" is by default "+d[1])
			}
			if e := envText.FindStringSubmatch(m[4]); e != nil {
				all = append(all, flag+" is set by "+e[1])
			}
		}
	}
	visit()
	return all
}

var (
	metricPart = regexp.MustCompile(`(?s)<!-- generated: (\w+) -->\n(.*?)<!-- end -->`)
	metricRow  = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\w+) \\| ([^|]*) \\|")
)

// metrics lists the metrics in the generated tables of docs/metrics.md. A test of agent/monitoring
// compares these tables with the registries of the programs.
func metrics(t *testing.T, v version) []string {
	var all []string
	for _, part := range metricPart.FindAllStringSubmatch(string(read(t, v.dir+"/docs/metrics.md")), -1) {
		program := map[string]string{"metrics": "node"}[part[1]]
		if program == "" {
			program = part[1]
		}
		for _, row := range metricRow.FindAllStringSubmatch(part[2], -1) {
			all = append(all, fmt.Sprintf("%s: %s %s", program, row[2], row[1]))
			for _, label := range strings.FieldsFunc(row[3], func(r rune) bool { return r == '`' || r == ',' || r == ' ' }) {
				all = append(all, fmt.Sprintf("%s: %s{%s}", program, row[1], label))
			}
		}
	}
	return all
}

var problemRow = regexp.MustCompile("(?m)^\\| `([A-Z]\\w+)` \\|(?: `check` \\|)? (problem|notice) \\|")

// problems lists the codes of check from docs/findings.md. A test of agent/health/catalog compares this page with the code.
func problems(t *testing.T, v version) []string {
	page := string(read(t, v.dir+"/docs/findings.md"))
	var all []string
	for _, row := range problemRow.FindAllStringSubmatch(page, -1) {
		all = append(all, row[1])
	}
	return all
}

func alerts(t *testing.T, v version) []string {
	var rules struct {
		Spec struct {
			Groups []struct{ Rules []struct{ Alert string } }
		}
	}
	if err := yaml.Unmarshal(read(t, v.dir+"/manifests/monitoring/rules.yaml"), &rules); err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, g := range rules.Spec.Groups {
		for _, r := range g.Rules {
			if r.Alert != "" {
				all = append(all, r.Alert)
			}
		}
	}
	return all
}

// objects lists the objects of an installation from manifests. It adds their selectors, which an
// upgrade cannot change, their containers, and the ConfigMaps and Secrets that the containers read.
func objects(t *testing.T, v version) []string {
	files, err := filepath.Glob(v.dir + "/manifests/*.yaml")
	if rbac, _ := filepath.Glob(v.dir + "/manifests/rbac/*.yaml"); err == nil {
		files = append(files, rbac...)
	}
	var all []string
	for _, file := range files {
		for doc := range strings.SplitSeq(string(read(t, file)), "\n---\n") {
			var o struct {
				Kind     string
				Metadata struct{ Namespace, Name string }
				Spec     any
			}
			if err := yaml.Unmarshal([]byte(doc), &o); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			if o.Metadata.Name == "" {
				continue
			}
			name := fmt.Sprintf("%s %s/%s", o.Kind, o.Metadata.Namespace, o.Metadata.Name)
			all = append(all, name)
			for _, field := range fields("", o.Spec, true) {
				if namedPart.MatchString(field) {
					all = append(all, name+": "+field)
				}
			}
		}
	}
	return all
}

var namedPart = regexp.MustCompile(`(ontainers\[\]|configMapRef|configMap|secret|ports\[\])\.(name|secretName) is |^\.selector\.matchLabels\.`)
