// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kernel/guest"
)

//go:embed init.sh
var initScript string

// tools are the machine's programs that the guest has in /bin.
var tools = strings.Fields(`
	sh bash awk grep sed cat chmod cp cut date env false head ln ls mkdir mv rm seq sleep sort stat stty tail
	tee timeout touch tr true uname wc dmesg mount umount nsenter unshare modprobe rmmod
	ip bridge ss tc nft iptables-nft ip6tables-nft ethtool wg ping`)

// toolData are files that the tools read. A machine may lack some of them.
var toolData = []string{"/etc/protocols", "/etc/iproute2", "/usr/share/iproute2", "/usr/lib/x86_64-linux-gnu/xtables"}

// writeImage writes the guest's root file system.
func (m machine) writeImage(ctx context.Context, w io.Writer) error {
	a := newArchive(w)
	var programs []string
	for _, name := range append([]string{m.command[0]}, tools...) {
		path, err := findProgram(name)
		if err != nil {
			return err
		}
		programs = append(programs, path)
		a.copy("/bin/"+filepath.Base(name), path)
	}
	root, err := fixture.ModuleRoot(ctx)
	if err != nil {
		return err
	}
	files := slices.Concat(m.files, libraries(ctx, append(programs, m.files...)))
	// The subdirectories of ALLOD_BIN hold releases, which do not fit into the guest's memory.
	built, _ := os.ReadDir(os.Getenv("ALLOD_BIN")) // some tests need no built programs
	for _, entry := range built {
		if !entry.IsDir() {
			files = append(files, filepath.Join(os.Getenv("ALLOD_BIN"), entry.Name()))
		}
	}
	for _, path := range append([]string{os.Getenv("CNI_PATH"), os.Getenv("KUBE_PROXY"), filepath.Join(root, "manifests", "enforcer"), "testdata"}, toolData...) {
		if _, err := os.Stat(path); err == nil {
			files = append(files, path)
		}
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	for _, path := range files {
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		a.copy(path, path)
	}
	a.copy("/lib/modules", filepath.Join(m.kernel, "lib/modules"))
	a.dir(dir)
	a.file("/init", []byte(initScript))
	a.file("/command", []byte(m.script(root, dir)))
	a.file(guest.Marker, nil)
	return a.close()
}

func findProgram(name string) (string, error) {
	for _, dir := range []string{"", "/usr/sbin/", "/sbin/"} {
		if path, err := exec.LookPath(dir + name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("the program %s is missing: `make test-kernel` installs the guest's tools", name)
}

var library = regexp.MustCompile(`(/\S+) \(0x`)

// libraries returns the shared libraries of programs.
func libraries(ctx context.Context, programs []string) (paths []string) {
	out, _ := exec.CommandContext(ctx, "ldd", programs...).Output() // ldd fails for a static program, but lists the others
	for _, found := range library.FindAllStringSubmatch(string(out), -1) {
		paths = append(paths, found[1])
	}
	return paths
}

// script returns a shell script that runs the command in dir, with the tests' variables.
func (m machine) script(root, dir string) string {
	words := []string{"env", "-C", dir, "ALLOD_ROOT=" + root}
	for _, v := range os.Environ() {
		if strings.HasPrefix(v, "ALLOD_") || strings.HasPrefix(v, "CNI_PATH=") || strings.HasPrefix(v, "KUBE_PROXY=") {
			words = append(words, v)
		}
	}
	words = slices.Concat(words, []string{"/bin/" + filepath.Base(m.command[0])}, m.command[1:])
	for i, word := range words {
		words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return "exec " + strings.Join(words, " ") + "\n"
}
