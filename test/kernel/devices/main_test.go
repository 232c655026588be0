// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kernel/guest"
)

func TestDevices(t *testing.T) { suite.Run(t, "devices") }

var _ = BeforeSuite(func(ctx context.Context) {
	suite.BePatient(50 * time.Millisecond)
	Expect(guest.Check(ctx)).To(Succeed())
})

// linkToPeer returns the link through which node 0 sends to the IPv4 pod of node 1.
func linkToPeer(m *machine.Machine) string {
	GinkgoHelper()
	_, rest, _ := strings.Cut(m.Sh("ip route get 10.64.1.9"), " dev ")
	return strings.Fields(rest)[0]
}

// publicKey returns the first key of node i.
func publicKey(i int) string { return tunneltest.Node(i).Key.Public().String() }
