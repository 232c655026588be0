// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

var (
	codeBlock   = regexp.MustCompile("(?ms)^ *```\\w+\n(.*?)^ *```$")
	heading     = regexp.MustCompile(`(?m)^##+ `)
	helmPool    = regexp.MustCompile(`pools\.([\w-]+)\.cidr=([\d./]+)`)
	helmPodCIDR = regexp.MustCompile(`podCIDR=([\d./]+)(?:,podPool=([\w-]+))?`)
	deletedPool = regexp.MustCompile(`delete ippool/([\w-]+)`)
)

// reader has the pools of somebody who follows the examples of a page from top to bottom.
type reader map[string]pool.Spec

// follow applies the manifests and the commands in a block of code.
func (r reader) follow(code string) error {
	for object := range strings.SplitSeq(code, "\n---\n") {
		if !strings.Contains(object, "\nkind: IPPool\n") || !strings.Contains(object, v1alpha1.Group) {
			continue
		}
		objects, _, err := manifest.Read(strings.NewReader(object), nil)
		if err != nil {
			return err
		}
		p, err := objects[0].(*v1alpha1.IPPool).Pool()
		if err != nil {
			return err
		}
		r[p.Name] = p.Spec
	}
	for _, m := range helmPool.FindAllStringSubmatch(code, -1) {
		r[m[1]] = pool.Spec{CIDR: netip.MustParsePrefix(m[2])}
	}
	for _, m := range helmPodCIDR.FindAllStringSubmatch(code, -1) {
		r[cmp.Or(m[2], "default-v4")] = pool.Spec{CIDR: netip.MustParsePrefix(m[1])}
	}
	for _, m := range deletedPool.FindAllStringSubmatch(code, -1) {
		delete(r, m[1])
	}
	return nil
}

// findContradictions follows the examples of a page. It returns the pools that are inactive at the end of a section.
func findContradictions(page string) (found []string, err error) {
	r := reader{}
	for _, section := range heading.Split(page, -1) {
		for _, m := range codeBlock.FindAllStringSubmatch(section, -1) {
			if err := r.follow(m[1]); err != nil {
				return nil, err
			}
		}
		var pools []pool.Pool
		for _, name := range slices.Sorted(maps.Keys(r)) {
			pools = append(pools, pool.Pool{Name: name, UID: name, Generation: 1, Spec: r[name].WithDefaults()})
		}
		for _, p := range pool.DecideStatus(pools, nil) {
			if !p.Status.Allocatable {
				found = append(found, fmt.Sprintf("pool %s: %s", p.Name, p.Status.Message))
				delete(r, p.Name)
			}
		}
	}
	return found, nil
}

func TestExamplesOfAPageWorkTogether(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, "../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if found, err := findContradictions(string(text)); err != nil || found != nil {
			t.Errorf("%s: %q, %v", page, found, err)
		}
	}
}

func TestContradictingExamplesAreFound(t *testing.T) {
	const more = "```yaml\napiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: { name: more }\nspec: { cidr: 10.65.0.0/16 }\n```\n"
	for page, want := range map[string]int{
		more + "## B\n```sh\nhelm upgrade --set pools.blue.cidr=10.65.0.0/24\n```\n":                             1,
		more + "## B\n```sh\nhelm upgrade --set podCIDR=10.64.0.0/15\n```\n":                                     1,
		more + "```sh\nhelm upgrade --set pools.blue.cidr=10.65.0.0/16\nkubectl allod delete ippool/more\n```\n": 0,
	} {
		if found, err := findContradictions(page); err != nil || len(found) != want {
			t.Errorf("got %q, %v for\n%s", found, err, page)
		}
	}
}
