// SPDX-License-Identifier: Apache-2.0

package edition

import (
	"strings"
	"testing"
)

func TestImageNames(t *testing.T) {
	for image, want := range map[string]string{
		"":                                     "localhost/allod:v0.1.0-rc.1",
		"registry.example.com/allod":           "registry.example.com/allod:v0.1.0-rc.1",
		"registry.example.com:5000/net/all-od": "registry.example.com:5000/net/all-od:v0.1.0-rc.1",
		"registry.example.com:5000/allod:1":    "registry.example.com:5000/allod:1",
		"[2001:db8::1]:5000/allod":             "[2001:db8::1]:5000/allod:v0.1.0-rc.1",
	} {
		e, err := Parse("v0.1.0-rc.1", image)
		if err != nil || e.Image() != want || e.Number() != "0.1.0-rc.1" {
			t.Errorf("IMAGE=%s gives %+v, %v; want %s", image, e, err, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	for _, tt := range []struct{ version, image, cause string }{
		{"", "", "not a semantic version"},
		{"0.1.0", "", "leading v"},
		{"5de715b-dirty", "", "not a semantic version"},
		{"v0.01.0", "", "not a semantic version"},
		{"v0.1.0 ", "", "not a semantic version"},
		{"v0.1", "", "three numbers"},
		{"v0.1.0+build", "", "build metadata"},
		{"v0.1.0-" + strings.Repeat("a", 128), "", "128 characters"},
		{"v0.1.0", "allod", "no registry"},
		{"v0.1.0", "allod:1", "no registry"},
		{"v0.1.0", "team/allod", "no registry"},
		{"v0.1.0", "https://registry.example.com/allod", "URL"},
		{"v0.1.0", "registry.example.com/allod@sha256:" + strings.Repeat("0", 64), "digest"},
		{"v0.1.0", "registry example.com/allod", "not a host"},
		{"v0.1.0", "registry.example.com/Allod", "small letters"},
		{"v0.1.0", "registry.example.com/", "small letters"},
		{"v0.1.0", "registry.example.com/" + strings.Repeat("a", 255), "255 characters"},
		{"v0.1.0", "registry.example.com/allod:", "the tag"},
		{"v0.1.0", "registry.example.com/allod:-1", "the tag"},
	} {
		if _, err := Parse(tt.version, tt.image); err == nil || !strings.Contains(err.Error(), tt.cause) {
			t.Errorf("VERSION=%s IMAGE=%s gives %v, want %q", tt.version, tt.image, err, tt.cause)
		}
	}
}
