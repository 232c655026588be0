// SPDX-License-Identifier: Apache-2.0

package onnode

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPodOf(t *testing.T) {
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{UID: "of-the-object"}}
	if got := podOf(p); got.UID != "of-the-object" || got.HasEnded || got.IsTerminating {
		t.Errorf("a new pod: %+v", got)
	}
	p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "of-the-kubelet"}
	p.DeletionTimestamp, p.Status.Phase = &metav1.Time{}, corev1.PodSucceeded
	if got := podOf(p); got.UID != "of-the-kubelet" || !got.HasEnded || !got.IsTerminating {
		t.Errorf("a static pod at its end: %+v", got)
	}
}
