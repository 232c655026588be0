// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/allod/allod/test/fixture/suite"
)

// suiteTest is the Go test that runs the specs.
var suiteTest *testing.T

func TestKubelet(t *testing.T) {
	suiteTest = t
	suite.Run(t, "kubelet")
}

// specTB is the test for a cluster that several specs share. Ginkgo's own context ends with one
// spec, and its directories for artifacts ignore `go test -artifacts`.
type specTB struct{ testing.TB }

func newSpecTB() specTB { return specTB{ginkgo.GinkgoTB()} }

func (specTB) Context() context.Context { return suiteTest.Context() }
func (specTB) ArtifactDir() string      { return suiteTest.ArtifactDir() }
