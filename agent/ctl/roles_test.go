// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestMissingPermissionNamesTheRole(t *testing.T) {
	forbid := func(why string) error {
		return fmt.Errorf("list IPPool: %w", apierrors.NewForbidden(schema.GroupResource{Resource: "ippools"}, "", errors.New(why)))
	}
	ofRBAC := forbid(`User "tenant" cannot list resource "ippools"`)
	for _, c := range []struct {
		command string
		err     error
		want    string
	}{
		{"explain pod", ofRBAC, "allod-tenant"},
		{"who-has", ofRBAC, "allod-tenant"},
		{"show", ofRBAC, "allod-tenant"},
		{"check", ofRBAC, "allod-viewer"},
		{"release", fmt.Errorf("10.0.0.1 is kept: %s", ofRBAC.Error()), "allod-operator"},
		{"ping", forbid(`User "tenant" cannot create resource "pods/exec"`), "allod-troubleshooter"},
		{"release", ofRBAC, "allod-operator"},
		{"release", forbid("a policy says that a block cannot be deleted"), ""},
		{"show", errors.New("no route to host"), ""},
	} {
		root := NewRoot(Program{Name: AgentProgram, Machine: Workstation{}})
		var said strings.Builder
		root.SetErr(&said)
		cmd, _, err := root.Find(strings.Fields(c.command))
		if err != nil {
			t.Fatal(err)
		}
		reportError(cmd, c.err)
		if got := regexp.MustCompile(`allod-(tenant|viewer|operator|troubleshooter)`).FindString(said.String()); got != c.want {
			t.Errorf("%s names the role %q, want %q: %s", c.command, got, c.want, &said)
		}
	}
}
