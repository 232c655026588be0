// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestChoose(t *testing.T) {
	node := func(name, system string, ready corev1.ConditionStatus) corev1.Node {
		return corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelOSStable: system}},
			Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}},
		}
	}
	nodes := []corev1.Node{
		node("ready", "linux", corev1.ConditionTrue), node("cleaned", "linux", corev1.ConditionFalse),
		node("off", "linux", corev1.ConditionUnknown), node("windows", "windows", corev1.ConditionTrue),
	}
	off := Options{SkipNodes: []string{"off"}}
	for name, tt := range map[string]struct {
		options Options
		sets    int
		want    []string
		err     string
	}{
		"a silent node":     {sets: 1, err: "cannot be cleaned: off;"},
		"a skipped node":    {options: off, sets: 1, want: []string{"ready", "cleaned"}},
		"a misspelt node":   {options: Options{SkipNodes: []string{"of"}}, sets: 1, err: `no node "of"`},
		"no DaemonSet":      {options: off, err: "no DaemonSet"},
		"two DaemonSets":    {options: off, sets: 2, err: "2 DaemonSets"},
		"all nodes by hand": {options: Options{SkipAllNodes: true}},
	} {
		in, err := tt.options.chooseNodes(make([]appsv1.DaemonSet, tt.sets), nodes)
		if (err == nil) != (tt.err == "") || !strings.Contains(fmt.Sprint(err), tt.err) || err == nil && !slices.Equal(in.nodes, tt.want) {
			t.Errorf("%s: %q, %v; want %q, %q", name, in.nodes, err, tt.want, tt.err)
		}
	}
}
