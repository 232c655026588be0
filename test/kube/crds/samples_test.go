// SPDX-License-Identifier: Apache-2.0

//go:build integration

package crds

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// sample is one file of manifests/samples. In an invalid sample the last document must be
// refused. The documents before it are stored first.
type sample struct {
	name    string
	docs    []*unstructured.Unstructured
	server  string // invalid: a part of the API server's message
	library string // invalid: a part of the library's message, "" if the library accepts the object
}

func samples(t *testing.T, dir string) []sample {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(manifests, "samples", dir, "*.yaml"))
	if err != nil || len(files) < 10 {
		t.Fatalf("%d samples in %s, error %v", len(files), dir, err)
	}
	var all []sample
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s := sample{name: strings.TrimSuffix(filepath.Base(file), ".yaml")}
		if s.docs, err = apiserver.Decode(text); err != nil || len(s.docs) == 0 {
			t.Fatalf("%s: %d documents, error %v", file, len(s.docs), err)
		}
		if dir == "invalid" {
			if s.server, s.library, err = header(string(text)); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
		}
		all = append(all, s)
	}
	return all
}

// header reads the comment at the beginning of an invalid sample: the rule, the API server's
// message, and the library's message if that differs. "-" and a reason mean that the library
// accepts the object.
func header(text string) (server, library string, err error) {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		comment, ok := strings.CutPrefix(strings.TrimSpace(line), "# ")
		if !ok {
			break
		}
		key, value, _ := strings.Cut(comment, ": ")
		fields[key] = value
	}
	if fields["Rule"] == "" || fields["API server"] == "" {
		return "", "", errors.New("the header names no rule or no text of the API server")
	}
	library, ok := fields["Library"]
	switch reason, lenient := strings.CutPrefix(library, "- "); {
	case !ok:
		library = fields["API server"]
	case lenient && reason != "":
		library = ""
	}
	return fields["API server"], library, nil
}

// resource returns the client for objects of o's kind.
func resource(t *testing.T, o *unstructured.Unstructured) dynamic.ResourceInterface {
	t.Helper()
	c, err := dynamic.NewForConfig(server.Config())
	if err != nil {
		t.Fatal(err)
	}
	r := v1alpha1.Resource(o.GetKind())
	if r.Empty() {
		t.Fatalf("kind %q is not ours", o.GetKind())
	}
	return c.Resource(r)
}

func create(t *testing.T, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	t.Helper()
	return resource(t, o).Create(t.Context(), o, metav1.CreateOptions{FieldValidation: metav1.FieldValidationStrict})
}

// store creates o until the end of the test.
func store(t *testing.T, o *unstructured.Unstructured) *unstructured.Unstructured {
	t.Helper()
	got, err := create(t, o)
	if err != nil {
		t.Fatalf("%s %s: %v", o.GetKind(), o.GetName(), err)
	}
	r := resource(t, o)
	t.Cleanup(func() {
		// The test's own context has already ended.
		if err := r.Delete(context.WithoutCancel(t.Context()), o.GetName(), metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
	return got
}

// typed decodes o strictly, as the library does.
func typed(o *unstructured.Unstructured) (runtime.Object, error) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	text, err := o.MarshalJSON()
	if err != nil {
		return nil, err
	}
	obj, err := scheme.New(o.GroupVersionKind())
	if err != nil {
		return nil, err
	}
	strict, err := kjson.UnmarshalStrict(text, obj)
	return obj, errors.Join(append(strict, err)...)
}

// libraryRefuses returns the error of the library for o, nil if the library accepts o. For the
// kinds of operators it decodes like `allod-agent apply`.
func libraryRefuses(o *unstructured.Unstructured) error {
	obj, err := typed(o)
	if err != nil {
		return err
	}
	switch obj := obj.(type) {
	case v1alpha1.Object:
		text, err := yaml.Marshal(o.Object)
		if err != nil {
			return err
		}
		_, _, err = manifest.Read(bytes.NewReader(text), nil)
		return err
	case *v1alpha1.IPAMBlock:
		b, err := obj.Block()
		if err != nil {
			return err
		}
		return b.Check()
	case *v1alpha1.BlockAffinity:
		_, _, err := obj.Affinity()
		return err
	case *v1alpha1.IPAMHandle:
		_, _, err := obj.Handle()
		return err
	case *v1alpha1.AddressSpaceBlock, *v1alpha1.AddressSpaceAffinity, *v1alpha1.AddressSpaceHandle:
		return nil // They have the specs of the kinds above.
	case *v1alpha1.TunnelEndpoint:
		return obj.Validate()
	case *v1alpha1.NodeReport:
		return nil // Its readers accept any values.
	}
	return fmt.Errorf("%T: nobody reads it", obj)
}

// changeRefused returns the error of the library for a change from old to o.
func changeRefused(old, o *unstructured.Unstructured) error {
	before, err := typed(old)
	if err != nil {
		return err
	}
	after, err := typed(o)
	if err != nil {
		return err
	}
	switch from := before.(type) {
	case *v1alpha1.IPPool:
		p, errP := from.Pool()
		q, errQ := after.(*v1alpha1.IPPool).Pool()
		return errors.Join(errP, errQ, q.ValidateChange(p))
	case *v1alpha1.IPReservation:
		p, errP := from.Reservation()
		q, errQ := after.(*v1alpha1.IPReservation).Reservation()
		return errors.Join(errP, errQ, q.ValidateChange(p))
	}
	return nil
}

// The API server and the library accept every valid sample. The API server returns it
// unchanged, so the CRD knows all its fields.
func TestValidSamples(t *testing.T) {
	kinds := map[string]bool{}
	for _, s := range samples(t, "valid") {
		t.Run(s.name, func(t *testing.T) {
			for _, o := range s.docs {
				kinds[o.GetKind()] = true
				if err := libraryRefuses(o); err != nil && s.name != "block-newer" {
					t.Errorf("the library refuses %s %s: %v", o.GetKind(), o.GetName(), err)
				}
				sent, err := typed(o)
				if err != nil {
					t.Fatal(err)
				}
				got, err := typed(store(t, o))
				if err != nil {
					t.Fatal(err)
				}
				if d := cmp.Diff(sent, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(metav1.ObjectMeta{}, "UID", "ResourceVersion", "Generation", "CreationTimestamp", "ManagedFields")); d != "" {
					t.Errorf("%s %s (-sent +got):\n%s", o.GetKind(), o.GetName(), d)
				}
			}
		})
	}
	for _, kind := range []string{
		v1alpha1.KindPool, v1alpha1.KindReservation, v1alpha1.KindConfiguration, v1alpha1.KindBlock,
		v1alpha1.KindAffinity, v1alpha1.KindHandle, v1alpha1.KindTunnelEndpoint, v1alpha1.KindNodeReport,
		v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity, v1alpha1.KindSpaceHandle,
	} {
		if !kinds[kind] {
			t.Errorf("no valid sample of %s", kind)
		}
	}
}

// The API server and the library refuse every invalid sample, with the messages in its header.
func TestInvalidSamples(t *testing.T) {
	for _, s := range samples(t, "invalid") {
		t.Run(s.name, func(t *testing.T) {
			last := len(s.docs) - 1
			o := s.docs[last]
			var server, library error
			if last == 0 {
				_, server = create(t, o)
				library = libraryRefuses(o)
			} else {
				old := s.docs[0]
				o.SetResourceVersion(store(t, old).GetResourceVersion())
				_, server = resource(t, o).Update(t.Context(), o, metav1.UpdateOptions{FieldValidation: metav1.FieldValidationStrict})
				library = errors.Join(libraryRefuses(o), changeRefused(old, o))
			}
			refusal(t, "the API server", server, s.server)
			if s.library != "" {
				refusal(t, "the library", library, s.library)
			}
		})
	}
}

func refusal(t *testing.T, who string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "evaluation") {
		t.Errorf("%s says: %v\nwant a refusal with: %s", who, err, want)
	}
}

// An invalid sample breaks only one rule.
func TestInvalidSamplesBreakOneRule(t *testing.T) {
	for _, s := range samples(t, "invalid") {
		if len(s.docs) > 1 {
			continue
		}
		_, err := create(t, s.docs[0])
		var status interface{ Status() metav1.Status }
		if !errors.As(err, &status) {
			t.Errorf("%s: %v", s.name, err)
			continue
		}
		var broken []string
		details := status.Status().Details
		if details == nil { // the API server refuses the form before it checks any rule
			continue
		}
		for _, c := range details.Causes {
			if !strings.Contains(c.Message, "some validation rules were not checked") {
				broken = append(broken, c.Field+": "+c.Message)
			}
		}
		if len(broken) > 1 {
			t.Errorf("%s breaks %d rules:\n%s", s.name, len(broken), strings.Join(broken, "\n"))
		}
	}
}
