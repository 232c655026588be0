// SPDX-License-Identifier: Apache-2.0

// Command check refuses an invalid version, image name or homepage. It compiles in a second, so `make
// release` runs it before it builds anything.
//
//	check VERSION IMAGE HOMEPAGE
package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/allod/allod/install/release/edition"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: check VERSION IMAGE HOMEPAGE")
		os.Exit(2)
	}
	_, err := edition.Parse(os.Args[1], os.Args[2])
	if err = errors.Join(err, edition.CheckHomepage(os.Args[3])); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}
