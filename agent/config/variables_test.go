// SPDX-License-Identifier: Apache-2.0

package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAnUnknownVariableGetsTheNearestName(t *testing.T) {
	for unknown, nearest := range map[string]string{
		"ALLOD_MUT":                  "ALLOD_MTU",
		"ALLOD_LOGLEVEL":             "ALLOD_LOG_LEVEL",
		"ALLOD_log-level":            "ALLOD_LOG_LEVEL",
		"allod_mtu":                  "ALLOD_MTU",
		"ALLOD_FAMILY":               "ALLOD_FAMILIES",
		"ALLOD_BIN_DIR":              "ALLOD_CNI_BIN_DIR",
		"ALLOD_DATASTOR":             "ALLOD_DATASTORE",
		"ALLOD_RELEASE_WORKER":       "ALLOD_RELEASE_WORKERS",
		"ALLOD_LOADBALANCER_CLASS":   "ALLOD_LOAD_BALANCER_CLASSES",
		"ALLOD_KUBE_CONFIG":          "ALLOD_KUBECONFIG",
		"ALLOD_WIREGUARD_KEEPALIVES": "ALLOD_WIREGUARD_KEEPALIVE",
	} {
		got := unknownVariablesIn([]string{"PATH=/bin", unknown + "=secret", "ALLOD_MTU=1400"})
		if len(got) != 1 {
			t.Fatalf("%s: %q", unknown, got)
		}
		if !strings.Contains(got[0], unknown) || !strings.HasSuffix(got[0], " "+nearest+"?") {
			t.Errorf("%q, want %s and %s", got[0], unknown, nearest)
		}
		if strings.Contains(got[0], "secret") {
			t.Errorf("%q has the value", got[0])
		}
	}
}

func TestOtherVariablesGetNoWarning(t *testing.T) {
	if got := unknownVariablesIn([]string{"ALLOD_MUT=", "ALLODIAL=1", "MY_ALLOD_MUT=1", "ALLOD_BIN=/bin", "ALLOD_IN_USE=10.0.0.1", "nonsense"}); got != nil {
		t.Errorf("%q", got)
	}
}

func TestEveryVariableInTheHelpIsKnown(t *testing.T) {
	variable := regexp.MustCompile(`ALLOD_\w+`)
	for _, addFlags := range []func(*cobra.Command){
		new(NodeAgent).AddFlags, new(GC).AddFlags, new(NetworkPolicy).AddFlags, new(Install).AddFlags, new(Install).AddUninstallFlags, new(Datastore).AddFlags,
	} {
		var cmd cobra.Command
		addFlags(&cmd)
		names := variable.FindAllString(cmd.LocalFlags().FlagUsages(), -1)
		if len(names) == 0 {
			t.Error("a command has no variable; is the help still read?")
		}
		for _, name := range names {
			if !slices.Contains(knownVariables(), name) {
				t.Errorf("%s is unknown", name)
			}
		}
	}
}
