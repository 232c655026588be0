// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
)

// opaque is an object of 13 kB without a structure, as large as a block of 64 pods. No write of
// that size to this API server can cost less.
type opaque struct {
	t      *testing.T
	client *kubernetes.Clientset
	path   string
	object object
	took   []time.Duration
}

// opaqueCRD defines a custom resource, like a block, without any rule.
const opaqueCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: opaques.bench.allod.io}
spec:
  group: bench.allod.io
  names: {kind: Opaque, plural: opaques}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {data: {type: object, properties: {text: {type: string}}}}}}
`

// newOpaques makes one object of a custom kind, like a block, and one of a built-in kind.
func newOpaques(t *testing.T) (custom, builtIn *opaque) {
	t.Helper()
	if err := server.Apply(t.Context(), []byte(opaqueCRD)); err != nil {
		t.Fatal(err)
	}
	return newOpaque(t, "bench.allod.io/v1", "Opaque", "/apis/bench.allod.io/v1/namespaces/"+namespace+"/opaques"),
		newOpaque(t, "v1", "ConfigMap", "/api/v1/namespaces/"+namespace+"/configmaps")
}

func newOpaque(t *testing.T, apiVersion, kind, path string) *opaque {
	t.Helper()
	client, err := kubernetes.NewForConfig(openLine(t).Config(server.AdminToken()))
	if err != nil {
		t.Fatal(err)
	}
	o := &opaque{t: t, client: client, path: path, object: object{
		"apiVersion": apiVersion, "kind": kind, "metadata": object{"name": "opaque"},
	}}
	o.keep(client.RESTClient().Post().AbsPath(path).Body(o.next()).Do(t.Context()).Raw())
	o.write()
	o.took = nil
	return o
}

func (o *opaque) next() []byte {
	text := fmt.Sprintf("%d ", time.Now().UnixNano()) + strings.Repeat(fixture.Digest("block"), 203)
	return encode(o.t, fixture.Merge(o.object, object{"data": object{"text": text}}))
}

// write replaces the object.
func (o *opaque) write() {
	o.t.Helper()
	body := o.next()
	began := time.Now()
	raw, err := o.client.RESTClient().Put().AbsPath(o.path, "opaque").Body(body).Do(o.t.Context()).Raw()
	o.took = append(o.took, time.Since(began))
	o.keep(raw, err)
}

// keep reads the revision, which the next write needs.
func (o *opaque) keep(answer []byte, err error) {
	o.t.Helper()
	var got struct {
		Metadata struct{ ResourceVersion string }
	}
	if err == nil {
		err = json.Unmarshal(answer, &got)
	}
	if err != nil {
		o.t.Fatalf("%v: %s", err, answer)
	}
	o.object["metadata"] = object{"name": "opaque", "resourceVersion": got.Metadata.ResourceVersion}
}
