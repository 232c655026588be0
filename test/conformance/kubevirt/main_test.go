// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"testing"
	"time"

	"github.com/allod/allod/test/fixture/suite"
)

func TestWholeKubeVirt(t *testing.T) {
	suite.BePatient(500 * time.Millisecond)
	suite.Run(t, "kubevirt")
}
