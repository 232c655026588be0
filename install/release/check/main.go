// SPDX-License-Identifier: Apache-2.0

// Command check refuses an invalid version or image name. It compiles in a second, so `make
// release` runs it before it builds anything.
//
//	check VERSION IMAGE
package main

import (
	"fmt"
	"os"

	"github.com/allod/allod/install/release/edition"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: check VERSION IMAGE")
		os.Exit(2)
	}
	if _, err := edition.Parse(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}
