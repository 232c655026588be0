// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"path"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

// loadTimeout limits the start after Fill, in which the API server decodes every object.
const loadTimeout = 15 * time.Minute

// builtinDirs has the directory in etcd of each built-in kind that Fill can write.
var builtinDirs = map[string]string{"Namespace": "namespaces", "Node": "minions", "Pod": "pods", "Service": "services/specs", "IPAddress": "ipaddresses"}

// Object is an object with its apiVersion and kind.
type Object interface {
	metav1.Object
	runtime.Object
}

// Fill stops the API server, writes objects directly into etcd, and starts the API server again.
// That is far cheaper than a request for each object. Nothing is validated or defaulted, so each
// object needs its UID and creation time, and must have no resource version.
func (s *Server) Fill(ctx context.Context, objects iter.Seq[Object]) error {
	s.Kill()
	var puts []etcdOperation
	size := 0
	for o := range objects {
		put, err := encodeForEtcd(o)
		if err != nil {
			return fmt.Errorf("encode %s: %w", o.GetName(), err)
		}
		puts, size = append(puts, put), size+len(put.Put.Value)
		if len(puts) < maxOperations && size < maxPutBytes {
			continue
		}
		if err := s.commit(ctx, puts); err != nil {
			return err
		}
		puts, size = nil, 0
	}
	if err := s.commit(ctx, puts); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	if err := s.launchAPI(); err != nil {
		return err
	}
	return s.waitReady(ctx)
}

// encodeForEtcd encodes a built-in kind as protobuf and a custom resource as JSON, as the API server does.
func encodeForEtcd(o Object) (put etcdOperation, err error) {
	kind := o.GetObjectKind().GroupVersionKind()
	dir, isBuiltin := builtinDirs[kind.Kind]
	switch {
	case isBuiltin:
		put.Put.Value, err = runtime.Encode(protobuf.NewSerializer(scheme.Scheme, scheme.Scheme), o)
	case strings.Contains(kind.Group, "."):
		resource, _ := meta.UnsafeGuessKindToResource(kind)
		if kind.Kind == "NetworkAttachmentDefinition" {
			resource = Networks
		}
		dir = path.Join(kind.Group, resource.Resource)
		put.Put.Value, err = json.Marshal(o)
	default:
		err = fmt.Errorf("the folder of the kind %q is unknown: add it to builtinFolders", kind.Kind)
	}
	put.Put.Key = []byte(path.Join("/registry", dir, o.GetNamespace(), o.GetName()))
	return put, err
}
