// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"encoding/base64"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/util/cert"

	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/fixture/suite"
)

const policyEngine = `
apiVersion: v1
kind: Pod
metadata: { name: engine, namespace: kube-system, labels: { app: engine } }
spec:
  nodeName: node-b
  containers: [{ name: c, image: allod.test/engine:1, imagePullPolicy: Never, volumeMounts: [{ name: tls, mountPath: /tls }] }]
  volumes: [{ name: tls, secret: { secretName: engine } }]
---
apiVersion: v1
kind: Secret
metadata: { name: engine, namespace: kube-system }
data: { tls.crt: CERTIFICATE, tls.key: KEY }
---
apiVersion: v1
kind: Service
metadata: { name: engine, namespace: kube-system }
spec: { selector: { app: engine }, ports: [{ port: 443 }] }
`

const policyWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: policy-engine }
webhooks:
- name: validate.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 3
  clientConfig: { service: { namespace: kube-system, name: engine }, caBundle: CERTIFICATE }
  namespaceSelector: { matchExpressions: [{ key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, kube-node-lease] }] }
  rules: [{ apiGroups: ["*"], apiVersions: ["*"], resources: ["*"], operations: [CREATE, UPDATE] }]
`

// startPolicyEngine runs a webhook in a pod of the worker. It fails closed, and matches every resource.
func startPolicyEngine(ctx context.Context, admin, worker kubeadmHost) {
	GinkgoHelper()
	program := filepath.Join(GinkgoT().TempDir(), "webhook")
	out, err := exec.CommandContext(ctx, "go", "build", "-o", program, "./testdata/webhook").CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s", out)
	Expect(worker.runtime.LoadImage(ctx, "allod.test/engine:1", suite.Must(containerd.ReadPrograms(ctx, map[string]string{"webhook": program})), "/webhook")).To(Succeed())
	certificate, key, err := cert.GenerateSelfSignedCertKey("engine.kube-system.svc", nil, nil)
	Expect(err).NotTo(HaveOccurred())
	fill := strings.NewReplacer("CERTIFICATE", base64.StdEncoding.EncodeToString(certificate), "KEY", base64.StdEncoding.EncodeToString(key))
	admin.write("/var/lib/engine.yaml", fill.Replace(policyEngine))
	admin.write("/var/lib/webhook.yaml", fill.Replace(policyWebhook))
	admin.run(ctx, "kubectl apply -f /var/lib/engine.yaml")
	admin.await(ctx, "kubectl -n kube-system wait --for=condition=Ready pod/engine")
	admin.run(ctx, "kubectl apply -f /var/lib/webhook.yaml")
}
