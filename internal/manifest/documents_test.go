// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// exported is the output of kubectl get -o yaml, with the fields that an API server sets.
const exported = `apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"ipam.allod.io/v1alpha1","kind":"IPPool","metadata":{"name":"a"},"spec":{"cidr":"10.0.0.0/16"}}
    creationTimestamp: "2026-12-01T10:00:00Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: a
    resourceVersion: "7"
    uid: 0b2f
  spec:
    cidr: 10.0.0.0/16
  status:
    capacity: "65536"
    ofALaterVersion: true
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    name: r
  spec:
    reservedCIDRs:
    - 10.0.0.0/30
kind: List
metadata:
  resourceVersion: ""
`

func refs(objects []v1alpha1.Object) []string {
	var out []string
	for _, o := range objects {
		out = append(out, o.Ref())
	}
	return out
}

// The same two objects, as kubectl, jq, editors and Windows write them.
func TestManifestForms(t *testing.T) {
	j, err := yaml.YAMLToJSON([]byte(exported))
	if err != nil {
		t.Fatal(err)
	}
	var list struct{ Items []json.RawMessage }
	if err := json.Unmarshal(j, &list); err != nil {
		t.Fatal(err)
	}
	indent := func(v any, by string) string {
		text, err := json.MarshalIndent(v, "", by)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	encoded := func(e interface {
		String(s string) (string, error)
	},
	) string {
		text, err := e.String(exported)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	a, b := string(list.Items[0]), string(list.Items[1])
	for name, text := range map[string]string{
		"list":                      exported,
		"list as JSON":              string(j),
		"JSON, indented by tabs":    indent(json.RawMessage(j), "\t"),
		"values in a row":           indent(list.Items[0], "  ") + "\n" + indent(list.Items[1], "  ") + "\n",
		"a value a line":            a + "\n" + b + "\n",
		"values without a gap":      a + b,
		"bare list":                 indent(list.Items, "    "),
		"list in a list":            `{"apiVersion":"v1","kind":"List","items":[` + string(j) + `]}`,
		"JSON between markers":      "---\n" + a + "\n---\n" + b + "\n...\n",
		"with byte order mark":      "\ufeff" + exported,
		"JSON with byte order mark": "\ufeff" + string(j),
		"UTF-16":                    encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()),
		"UTF-16, big endian":        encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder()),
		"joined files with marks":   "\ufeff" + a + "\n\ufeff" + b,
		"marks behind markers":      "\ufeff---\n\ufeff" + a + "\n\ufeff---\n" + b + "\n\ufeff",
		"marks of YAML":             "\ufeff" + exported + "\ufeff---\n\ufeff\ufeff# nothing\n",
		"lines of Windows":          strings.ReplaceAll(exported, "\n", "\r\n"),
		"lines of an old Mac":       strings.ReplaceAll(exported, "\n", "\r"),
		"tabs behind keys":          strings.ReplaceAll(exported, ": ", ":\t"),
		"directive and comments":    "%YAML 1.2\n---\n# one\n" + exported + "---\n# nothing\n---\n---\n",
	} {
		objects, _, err := Read(strings.NewReader(text), nil)
		if got := refs(objects); err != nil || !slices.Equal(got, []string{"IPPool/a", "IPReservation/r"}) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// An API server names the kind only in the list, not in its items.
func TestTypedList(t *testing.T) {
	text := `{"kind":"IPPoolList","apiVersion":"ipam.allod.io/v1alpha1","metadata":{"resourceVersion":"1"},"items":[` +
		`{"metadata":{"name":"a"},"spec":{"cidr":"10.0.0.0/16"}},{"metadata":{"name":"b"},"spec":{"cidr":"10.1.0.0/16"}}]}`
	objects, _, err := Read(strings.NewReader(text), nil)
	if got := refs(objects); err != nil || !slices.Equal(got, []string{"IPPool/a", "IPPool/b"}) {
		t.Errorf("%v, %v", got, err)
	} else if p := objects[1].(*v1alpha1.IPPool); p.Kind != v1alpha1.KindPool || p.APIVersion != v1alpha1.APIVersion {
		t.Errorf("a pool of the list is a %+v", p.TypeMeta)
	}
	if objects, _, err := Read(strings.NewReader("apiVersion: v1\nkind: List\nitems: []\n"), nil); err != nil || len(objects) != 0 {
		t.Errorf("an empty list: %v, %v", refs(objects), err)
	}
}

// Each error has the line of the field in the file, after any text.
func TestLines(t *testing.T) {
	pool := "{\n  \"apiVersion\": \"ipam.allod.io/v1alpha1\",\n  \"kind\": \"IPPool\",\n  \"metadata\": {\"name\": \"a\"},\n  \"spec\": {\"cidr\": \"10.0.0.0/16\"}\n}\n"
	wrong := strings.NewReplacer(`"a"`, `"b"`, "/16", "/33").Replace(pool)
	utf32, err := utf32.UTF32(utf32.LittleEndian, utf32.UseBOM).NewEncoder().String(pool)
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct{ in, want string }{
		"field in a list":             {strings.Replace(exported, "10.0.0.0/30", "10.0.0.1/30", 1), "line 27: IPReservation/r: spec.reservedCIDRs[0]: 10.0.0.1/30 has host bits set"},
		"Pod in a list":               {strings.Replace(exported, "ipam.allod.io/v1alpha1\n  kind: IPPool", "v1\n  kind: Pod", 1), `line 3: apiVersion: "v1": Pod/a cannot be applied, because it is not Allod's`},
		"JSON value in a row":         {pool + wrong, `line 11: IPPool/b: spec.cidr: "10.0.0.0/33"`},
		"after a marker":              {pool + "---\n" + wrong, `line 12: IPPool/b: spec.cidr`},
		"syntax of JSON":              {pool + strings.Replace(wrong, `"kind":`, `"kind"`, 1), "line 9: not JSON: invalid character"},
		"JSON cut before empty lines": {pool + wrong[:1] + strings.Repeat("\n", 9), "line 7: not JSON: the value that begins here has no end"},
		"JSON cut short":              {pool + wrong[:40], "line 7: not JSON: the value that begins here has no end"},
		"syntax of YAML":              {goodPool + separator + head + "kind: IPPool\nmetadata: {name: q\nspec: {cidr: 10.0.0.0/16}\n", "line 9: not YAML"},
		"indented by a tab":           {goodPool + separator + head + "kind: IPPool\nmetadata:\n\tname: q\n", "line 9: not YAML: it is indented by a tab"},
		"YAML values in a row":        {"{kind: IPPool}\n{kind: IPPool}\n", "line 1: more than one value: separate them"},
		"Latin-1":                     {goodPool + "# f\xfcr uns\n", "line 5: a character that is not UTF-8; save the file as UTF-8"},
		"UTF-32":                      {utf32, "line 1: a zero byte"},
		"UTF-16 without a mark":       {"k\x00:\x00 \x00\xfc\x00", "line 1: a zero byte, as in UTF-16"},
		"null":                        {pool + "null\n", "line 7: null, not an object"},
		"other letters":               {strings.Replace(pool, `"cidr"`, `"CIDR"`, 1), `line 5: unknown field "spec.CIDR": write cidr; letter case counts`},
		"other letters on top":        {"Kind: IPPool\napiversion: v1\n", `line 2: unknown field "apiversion": write apiVersion`},
		"other letters in kind":       {strings.Replace(pool, "IPPool", "ippool", 1), `line 3: kind: "ippool": letter case counts, as for kubectl: write IPPool`},
		"hyphens":                     {strings.Replace(pool, `"cidr"`, `"block-size": 26, "cidr"`, 1), `unknown field "spec.block-size": write blockSize`},
		"no-break space":              {head + "kind: IPPool\nmetadata: {name: q}\nspec:\n\u00a0\u00a0cidr: 10.0.0.0/16\n", "line 5: unknown field \"\\u00a0\\u00a0cidr\": write cidr, with plain spaces"},
		"no-break space behind a key": {head + "kind: IPPool\nmetadata: {name: q}\nspec:\n  cidr:\u00a010.0.0.0/16\n  gateway: first\n", "line 5: not YAML: a character only looks like a space"},
		"invisible character":         {strings.Replace(pool, `"cidr"`, "\"\u200bcidr\"", 1), "write cidr, without the invisible character"},
		"joined inside a line":        {strings.TrimSpace(goodPool) + "\ufeff" + goodPool, "line 4: not YAML: a byte order mark inside a line: two files were joined here"},
		"JSON joined inside a line":   {strings.TrimSpace(pool) + "\ufeff" + wrong, "line 6: not JSON: a byte order mark inside a line"},
		"fraction":                    {strings.Replace(pool, `"cidr"`, `"blockSize": 26.0, "cidr"`, 1), "line 5: spec.blockSize: want a whole number, have a number 26.0"},
		"comment in JSON":             {strings.Replace(pool, "{", "{ // a", 1), "line 1: not JSON: invalid character '/'"},
		"comment of C":                {"// pools\n" + pool, "line 1: not YAML: a comment begins with #"},
		"fence of Markdown":           {"```yaml\n" + goodPool + "```\n", "line 1: not YAML: a line of ```"},
		"pool of a range":             {strings.Replace(pool, "10.0.0.0/16", "10.0.0.5-10.0.0.9", 1), `line 5: IPPool/a: spec.cidr: "10.0.0.5-10.0.0.9" is a range; set spec.cidr to the whole subnet, and add spec.ranges`},
		"surrogates":                  {strings.Replace(pool, `"name"`, `"labels": {"a": "\ud83d\ude00"}, "nam"`, 1), `line 4: unknown field "metadata.nam"`},
		"field of a list":             {"apiVersion: v1\nkind: List\nitem: []\n", `line 3: unknown field "item"`},
	} {
		objects, _, err := Read(strings.NewReader(tt.in), nil)
		if err == nil || !strings.Contains(err.Error(), tt.want) || objects != nil {
			t.Errorf("%s: %v, error %v; want %q", name, refs(objects), err, tt.want)
		}
	}
}

func TestReservedRanges(t *testing.T) {
	decode := func(item string) ([]string, error) {
		quoted, err := json.Marshal(item)
		if err != nil {
			t.Fatal(err)
		}
		objects, _, err := Read(strings.NewReader(head+"kind: IPReservation\nmetadata: {name: r}\nspec: {reservedCIDRs: [10.9.0.0/16, "+string(quoted)+"]}\n"), nil)
		if err != nil {
			return nil, err
		}
		return objects[0].(*v1alpha1.IPReservation).Spec.ReservedCIDRs[1:], nil
	}
	for item, want := range map[string]string{
		"192.0.2.21-192.0.2.139":  "192.0.2.21/32 192.0.2.22/31 192.0.2.24/29 192.0.2.32/27 192.0.2.64/26 192.0.2.128/29 192.0.2.136/30",
		" 192.0.2.4 - 192.0.2.7 ": "192.0.2.4/30",
		"192.0.2.4 – 192.0.2.5":   "192.0.2.4/31",
		"192.0.2.4-192.0.2.4":     "192.0.2.4/32",
		"0.0.0.0-255.255.255.255": "0.0.0.0/0",
		"fd00::10-fd00::1f":       "fd00::10/124",
		"192.0.2.7":               "192.0.2.7/32",
		"fd00::7":                 "fd00::7/128",
		"192.0.2.0/24":            "192.0.2.0/24",
		"FD00:0::/64":             "fd00::/64",
	} {
		if got, err := decode(item); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q: %v, %v; want %s", item, got, err, want)
		}
	}
	for item, want := range map[string]string{
		"192.0.2.21-139":                "is no CIDR, address or range", // "-24" may also be a mistyped "/24"
		"192.0.2.0-24":                  "is no CIDR, address or range",
		"192.0.2.0/28-192.0.2.64/28":    "is no CIDR, address or range",
		"192.0.2.9-192.0.2.1":           "runs backwards",
		"192.0.2.9-fd00::1":             "mixes IPv4 and IPv6",
		"192.0.2.1/24":                  "has host bits set",
		"192.0.2.*":                     "is no CIDR, address or range",
		"192.0.2.0/255.255.255.0":       "is no CIDR, address or range",
		"192.0.2.1, 192.0.2.2":          "is no CIDR, address or range",
		"::ffff:192.0.2.1":              "IPv4-mapped",
		"::ffff:1.1.1.1-::ffff:1.1.1.1": "IPv4-mapped",
		"":                              "is no CIDR, address or range",
	} {
		if got, err := decode(item); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line 4: IPReservation/r: spec.reservedCIDRs[1]: ") {
			t.Errorf("%q: %v, %v; want %q", item, got, err, want)
		}
	}
}
