// SPDX-License-Identifier: Apache-2.0

// Package suite links the network specs of Kubernetes' e2e suite, unchanged, into a program for
// test/conformance/kubernetes. It adds two flags, through which that command learns which specs
// exist and how each of them ends.
package suite

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"
	"k8s.io/kubernetes/test/e2e"
	"k8s.io/kubernetes/test/e2e/framework"
	"k8s.io/kubernetes/test/e2e/framework/config"
	_ "k8s.io/kubernetes/test/e2e/framework/debug/init" // logs the events and pods of a failed spec
	_ "k8s.io/kubernetes/test/e2e/framework/node/init"  // checks after each spec that the nodes are ready
	"k8s.io/kubernetes/test/e2e/framework/testfiles"
	_ "k8s.io/kubernetes/test/e2e/network"
	manifests "k8s.io/kubernetes/test/e2e/testing-manifests"
	"k8s.io/kubernetes/test/utils/image"
)

var (
	inventoryFile = flag.String("inventory-file", "", "write the names of the network specs and their images to this file as JSON, and run nothing")
	resultFile    = flag.String("result-file", "", "append a line of JSON to this file when a spec ends")
)

func TestMain(m *testing.M) {
	config.CopyFlags(config.Flags, flag.CommandLine)
	framework.RegisterCommonFlags(flag.CommandLine)
	framework.RegisterClusterFlags(flag.CommandLine)
	flag.Parse()
	testfiles.AddFileSource(manifests.GetE2ETestingManifestsFS())
	framework.AfterReadingAllFlags(&framework.TestContext)
	if *inventoryFile == "" {
		os.Exit(m.Run())
	}
	if err := writeInventory(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func TestE2E(t *testing.T) {
	// The framework previews the specs after it has read the flags, and Ginkgo then forgets the
	// top-level reporters. So this one cannot be registered earlier.
	ginkgo.ReportAfterEach(writeResult)
	e2e.RunE2ETests(t)
}

func writeInventory() error {
	var inventory struct{ Specs, Images []string }
	for _, spec := range ginkgo.PreviewSpecs("").SpecReports {
		if name := spec.FullText(); strings.Contains(name, "[sig-network]") {
			inventory.Specs = append(inventory.Specs, name)
		}
	}
	for _, id := range []image.ImageID{
		image.Agnhost, image.BusyBox, image.DistrolessIptables, image.GlibcDnsTesting, image.Nginx, image.Pause, image.RegressionIssue74839,
	} {
		inventory.Images = append(inventory.Images, image.GetE2EImage(id))
	}
	return appendJSON(*inventoryFile, inventory)
}

func writeResult(spec ginkgo.SpecReport) {
	// Ginkgo also reports the specs that were not selected. They have no attempt.
	if *resultFile == "" || spec.NumAttempts == 0 {
		return
	}
	framework.ExpectNoError(appendJSON(*resultFile, map[string]any{
		"Name": spec.FullText(), "State": spec.State.String(), "Duration": spec.RunTime, "Message": spec.Failure.Message,
	}))
}

// appendJSON adds the line with a single write, so that parallel processes can share the file.
func appendJSON(path string, value any) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(value), file.Close())
}
