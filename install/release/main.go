// SPDX-License-Identifier: Apache-2.0

// Command release packages built binaries and the manifests as the files of a release
// (docs/design/release.md). `make release` runs it. It is a module of its own, so that its libraries stay
// out of Allod's go.mod.
//
// The files must depend only on the flags, the source and the version of Go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("release", flag.ContinueOnError)
	version := flags.String("version", "", "version of the release and of its binaries, such as v0.1.0")
	image := flags.String("image", "", "name of the image; default: "+edition.DefaultRepository+":VERSION")
	epoch := flags.Int64("time", 0, "time of all files, in seconds since 1970")
	root := flags.String("root", "", "root of the repository")
	binaries := flags.String("binaries", "", "folder with the output of `make build` in ARCH")
	arches := flags.String("arch", "amd64 arm64", "architectures, with blanks between them; this machine's must be among them")
	systems := flags.String("plugin-systems", "", "systems of kubectl-allod as OS/ARCH, with blanks between them; its binaries are in OS/ARCH")
	homepage := flags.String("homepage", "", "URL of the repository on GitHub, for links; default: no links")
	downloadURL := flags.String("download-url", "", "URL of the directory with the published files, for krew; default: the release at the homepage")
	out := flags.String("out", "", "folder to create for the release")
	onlyLicences := flags.Bool("only-licences", false, "write only the image's licences, for one architecture")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *onlyLicences {
		return writeLicences(ctx, *root, *arches, *out)
	}
	lacksPath := slices.Contains([]string{*root, *binaries, *out, *systems}, "")
	lacksFlag := lacksPath || *epoch <= 0
	if lacksFlag || flags.NArg() > 0 {
		return errors.New("give -version, -time, -root, -binaries, -plugin-systems and -out, and no other arguments; or run `make release`")
	}
	e, err := edition.Parse(*version, *image)
	if err != nil {
		return err
	}
	in, err := readInput(ctx, request{
		edition: e, created: time.Unix(*epoch, 0).UTC(), root: *root, binaries: *binaries,
		arches: strings.Fields(*arches), pluginSystems: strings.Fields(*systems), homepage: *homepage, downloadURL: *downloadURL,
	})
	if err != nil {
		return err
	}
	files, err := assemble(in)
	if err != nil {
		return err
	}
	if err := writeRelease(*out, files); err != nil {
		return fmt.Errorf("write the release: %w", err)
	}
	fmt.Printf("Allod %s with the image %s: %d files in %s\n", e.Version, e.Image(), len(files), *out)
	return nil
}

func writeLicences(ctx context.Context, root, arch, out string) error {
	modules, err := listShippedModules(ctx, root, arch)
	if err != nil {
		return err
	}
	files, err := readLicences(root, modules)
	if err != nil {
		return err
	}
	return writeRelease(out, files)
}

// writeRelease creates the directory out. The last file has the checksums, so an interrupted run leaves none.
func writeRelease(out string, files []archive.File) error {
	if err := os.Mkdir(out, 0o755); err != nil {
		return err
	}
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(out, f.Path), f.Data, f.Mode()); err != nil {
			return err
		}
	}
	return nil
}
