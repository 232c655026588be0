// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/containernetworking/cni/libcni"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// example matches a block of JSON or YAML in a document, indented or not.
var example = regexp.MustCompile("(?ms)^ *```(json|yaml)\n(.*?)^ *```$")

// Users can copy every network configuration and every object of Allod from the documents.
func TestDocumentedExamples(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	networks, manifests := 0, 0
	for _, page := range append(pages, "../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range example.FindAllStringSubmatch(string(text), -1) {
			kind, code := m[1], m[2]
			if kind == "json" && strings.Contains(code, `"plugins"`) {
				networks++
				if _, err := checkNetwork([]byte(code)); err != nil {
					t.Errorf("%s: %v:\n%s", page, err, code)
				}
				if _, err := libcni.NetworkConfFromBytes([]byte(code)); err != nil {
					t.Errorf("%s: %v:\n%s", page, err, code)
				}
			}
			for object := range strings.SplitSeq(code, "\n---\n") {
				if kind == "yaml" && strings.Contains(object, "apiVersion: "+v1alpha1.Group+"/") {
					manifests++
					if _, _, err := manifest.Read(strings.NewReader(object), nil); err != nil {
						t.Errorf("%s: %v:\n%s", page, err, object)
					}
				}
			}
		}
	}
	if networks < 4 || manifests < 10 {
		t.Errorf("%d networks and %d objects found; are the examples still read?", networks, manifests)
	}
}
