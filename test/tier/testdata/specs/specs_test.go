// SPDX-License-Identifier: Apache-2.0

// Package specs is a suite for the tests of test/tier. ALLOD_TIER_CASE chooses its faults.
package specs

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

func TestSpecs(t *testing.T) { suite.Run(t, "a (small) suite") }

func TestPlain(*testing.T) {}

var fault = os.Getenv("ALLOD_TIER_CASE")

// failOnce fails in the first run only.
func failOnce() {
	if os.Mkdir(filepath.Join(os.Getenv("ALLOD_TIER_MARKS"), "failed"), 0o700) == nil {
		Fail("out of luck")
	}
}

var _ = BeforeSuite(func() {
	switch fault {
	case "BeforeSuite fails":
		Fail("no cluster")
	case "BeforeSuite skips":
		Skip("no root")
	case "AfterSuite fails":
		DeferCleanup(func() { Fail("a namespace is left") })
	}
})

var _ = Describe("pod", func() {
	It("a+b (c)/d", FlakeAttempts(3), func() {
		switch fault {
		case "flaky", "AfterSuite fails":
			failOnce()
		case "invariant":
			DeferCleanup(func() { Fail("breaks INV-3") })
			failOnce()
		case "panic":
			panic("boom")
		case "exit":
			os.Exit(3)
		case "skip":
			Skip("no kernel")
		case "race":
			n := 0
			var wg sync.WaitGroup
			wg.Go(func() { n++ })
			n++
			wg.Wait()
		}
	})

	It("a+b (c)/d too", func() { AddReportEntry("figures", "3 of 4") })

	Describe("life", Ordered, func() {
		started := false
		It("starts", func() { started = true })
		Context("then", func() {
			It("runs", func() {
				Expect(started).To(BeTrue())
				if fault == "ordered" {
					failOnce()
				}
			})
		})
		It("ends", func() {})
	})

	switch fault {
	case "pending":
		PIt("waits")
	case "focus":
		FIt("has focus", func() {})
	}
})
