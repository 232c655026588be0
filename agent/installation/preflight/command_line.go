// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"net/netip"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// commandLine has the words with which a component of the cluster was started.
type commandLine []string

// commandLineOf splits the command and its arguments at white space, because
// some distributions start a program through "sh -c".
func commandLineOf(c corev1.Container) commandLine {
	return strings.Fields(strings.Join(slices.Concat(c.Command, c.Args), " "))
}

// flagValues returns each value of a flag, written as "--flag value" or as "--flag=value".
func (l commandLine) flagValues(flag string) (all []string) {
	for i, word := range l {
		if value, found := strings.CutPrefix(word, flag+"="); found {
			all = append(all, strings.Trim(value, `"'`))
		}
		if word == flag && i+1 < len(l) {
			all = append(all, strings.Trim(l[i+1], `"'`))
		}
	}
	return all
}

// flagValue returns the last value of a flag, or "".
func (l commandLine) flagValue(flag string) string {
	all := l.flagValues(flag)
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1]
}

// isFlagOn reports whether a boolean flag is set. k3s and RKE2 report "--flag=false" as two words.
func (l commandLine) isFlagOn(flag string) bool {
	if value := l.flagValue(flag); value == "true" || value == "false" {
		return value == "true"
	}
	return slices.Contains(l, flag)
}

// findComponent returns the command line and the volumes of a DaemonSet or a static pod that runs a program. It
// looks only in Namespace, because a user can give a DaemonSet in their own namespace any command line.
func (f ClusterFacts) findComponent(program string) (line commandLine, volumes []corev1.Volume, found bool) {
	var specs []*corev1.PodSpec
	for i := range f.DaemonSets {
		if f.DaemonSets[i].Namespace == Namespace {
			specs = append(specs, &f.DaemonSets[i].Spec.Template.Spec)
		}
	}
	for i := range f.Pods {
		specs = append(specs, &f.Pods[i].Spec)
	}
	for _, spec := range specs {
		if line, found := findCommandLine(spec, program); found {
			return line, spec.Volumes, true
		}
	}
	return nil, nil, false
}

const controllerManager = "kube-controller-manager"

// findCommandLine returns the command line of the container that runs a program.
func findCommandLine(spec *corev1.PodSpec, program string) (line commandLine, found bool) {
	for _, c := range spec.Containers {
		startsProgram := len(c.Command) > 0 && path.Base(c.Command[0]) == program
		if startsProgram || c.Name == program {
			return commandLineOf(c), true
		}
	}
	return nil, false
}

// parseCIDRs parses lists that are separated by commas, as Kubernetes takes them, or by spaces, as Cilium does. It skips what is not a CIDR.
func parseCIDRs(lists ...string) (cidrs []netip.Prefix) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(lists, " "), ",", " ")) {
		if cidr, err := netip.ParsePrefix(word); err == nil {
			cidrs = append(cidrs, cidr.Masked())
		}
	}
	return cidrs
}
