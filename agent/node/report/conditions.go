// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// reasonOK is the reason of a condition that is True and needs no explanation.
const reasonOK = "OK"

// newCondition returns a condition whose message is one line of printable text.
func newCondition(name string, status metav1.ConditionStatus, reason, message string) metav1.Condition {
	return metav1.Condition{Type: name, Status: status, Reason: reason, Message: plaintext.Message(message)}
}

// judgeSettings returns the condition SettingsValid.
func judgeSettings(ignored []string) metav1.Condition {
	if len(ignored) == 0 {
		return newCondition(v1alpha1.ConditionSettingsValid, metav1.ConditionTrue, reasonOK, "")
	}
	var message strings.Builder
	for _, warning := range ignored {
		message.WriteString(asSentence(warning) + " ")
	}
	message.WriteString("Correct or remove the setting in the ConfigMap allod (with Helm: agent.settings), then restart the agents.")
	return newCondition(v1alpha1.ConditionSettingsValid, metav1.ConditionFalse, "UnknownSetting", message.String())
}

// asSentence gives the text of an error a capital letter and a full stop.
func asSentence(text string) string {
	if text == "" {
		return ""
	}
	if first := text[0]; first >= 'a' && first <= 'z' {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}

func isBroken(p v1alpha1.PathProbe) bool {
	return p.Result != v1alpha1.PathOK && p.Result != v1alpha1.PathUnknown
}

func isUnknown(p v1alpha1.PathProbe) bool { return p.Result == v1alpha1.PathUnknown }

// judgePaths returns the condition PeersReachable. Its message describes the first path that is broken or unknown.
func judgePaths(paths []v1alpha1.PathProbe) metav1.Condition {
	const name = v1alpha1.ConditionPeersReachable
	if i := slices.IndexFunc(paths, isBroken); i >= 0 {
		return newCondition(name, metav1.ConditionFalse, string(paths[i].Result), describePath(paths[i], "is broken"))
	}
	if i := slices.IndexFunc(paths, isUnknown); i >= 0 {
		return newCondition(name, metav1.ConditionUnknown, string(paths[i].Result), describePath(paths[i], "could not be tested"))
	}
	if len(paths) == 0 {
		return newCondition(name, metav1.ConditionTrue, "NoPaths", "The agent has no path to another node to probe.")
	}
	return newCondition(name, metav1.ConditionTrue, reasonOK, "")
}

func describePath(p v1alpha1.PathProbe, verdict string) string {
	return strings.TrimSpace(fmt.Sprintf("The path to node %s (%s) %s. %s %s", p.Peer, p.Via, verdict, asSentence(p.Cause), asSentence(p.Remedy)))
}

// fitPaths returns paths within the limits of the CRD, because the API server would refuse the whole report.
func fitPaths(paths []v1alpha1.PathProbe) []v1alpha1.PathProbe {
	const maxText = 512
	fitted := slices.Clone(paths[:min(len(paths), maxPaths)])
	for i, p := range fitted {
		fitted[i].Cause, fitted[i].Remedy = plaintext.Shorten(p.Cause, maxText), plaintext.Shorten(p.Remedy, maxText)
	}
	return fitted
}
