// SPDX-License-Identifier: Apache-2.0

package main

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/allod/allod/test/fixture/containerd"
)

const coreDNSImage = "allod.test/coredns:1"

// standIns says how each image of the suite and of MetalLB starts, by the last element of its
// repository. The real images would have to be pulled. All stand-ins have the same files.
var standIns = map[string]containerd.Image{
	"agnhost":                {Entrypoint: []string{"/agnhost"}, Cmd: []string{"pause"}},
	"busybox":                {Cmd: []string{"sh"}},
	"distroless-iptables":    {Cmd: []string{"sh"}},
	"glibc-dns-testing":      {Cmd: []string{"sh"}},
	"nginx":                  {Cmd: []string{"/agnhost", "test-webserver"}},
	"pause":                  {Entrypoint: []string{"/agnhost", "pause"}},
	"regression-issue-74839": {Entrypoint: []string{"/regression-issue-74839"}},
	"coredns":                {Entrypoint: []string{"/coredns"}},
	"speaker":                {Entrypoint: []string{"/speaker"}},
	// MetalLB's controller is scaled to zero, but its pod may start before that. It must do nothing.
	"controller": {Entrypoint: []string{"/bin/true"}},
}

// machineTools are the programs of the machine that the specs run in pods, by their name there.
// busybox provides all others. Its shell is not used, because it prefers its own nc and ip.
var machineTools = map[string]string{
	"sh": "bash", "bash": "bash", "busybox": "busybox", "conntrack": "conntrack", "curl": "curl", "dig": "dig",
	"getent": "getent", "ip": "ip", "nc": "nc.openbsd", "ss": "ss", "wget": "wget",
}

var imageField = regexp.MustCompile(`(?m)^ *image: (\S+)$`)

func (p programs) readMetalLBManifest() (string, error) {
	text, err := os.ReadFile(filepath.Join(p.metalLB, "metallb-native.yaml"))
	return string(text), err
}

// buildImages returns an OCI archive with CoreDNS, MetalLB's images and the suite's images.
func buildImages(ctx context.Context, p programs, suiteImages []string) ([]byte, error) {
	manifest, err := p.readMetalLBManifest()
	if err != nil {
		return nil, err
	}
	names := slices.Clone(suiteImages)
	for _, match := range imageField.FindAllStringSubmatch(manifest, -1) {
		names = append(names, match[1])
	}
	var images []containerd.Image
	for _, name := range append(names, coreDNSImage) {
		repository, _, _ := strings.Cut(path.Base(name), ":")
		image, ok := standIns[repository]
		if !ok {
			return nil, fmt.Errorf("the image %s has no stand-in: add one to images.go", name)
		}
		image.Name = name
		images = append(images, image)
	}
	layer, err := buildLayer(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("build the images: %w", err)
	}
	return containerd.BuildArchive(layer, images...)
}

// readImageFiles returns the files of the machine that the images contain, by their path there.
func readImageFiles(ctx context.Context, p programs) (map[string][]byte, error) {
	sources := map[string]string{
		"/coredns": p.coreDNS, "/speaker": filepath.Join(p.metalLB, "speaker"),
		"/agnhost": p.locate("agnhost"), "/regression-issue-74839": p.locate("regression-issue-74839"),
	}
	for name, program := range machineTools {
		sources["/bin/"+name] = program
	}
	files, err := containerd.ReadPrograms(ctx, sources)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"localhost.crt", "localhost.key"} {
		if files["/"+name], err = os.ReadFile(p.locate(name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// buildLayer returns the root file system of the images as a tar file.
func buildLayer(ctx context.Context, p programs) ([]byte, error) {
	files, err := readImageFiles(ctx, p)
	if err != nil {
		return nil, err
	}
	maps.Copy(files, map[string][]byte{
		"/etc/passwd":        []byte("root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"),
		"/etc/group":         []byte("root:x:0:\nnogroup:x:65534:\n"),
		"/etc/nsswitch.conf": []byte("hosts: files dns\n"),
		// The specs expect the wget of busybox, which tries once. Debian's build of it crashes on -T.
		"/etc/wgetrc": []byte("tries = 1\n"),
	})
	applets, err := exec.CommandContext(ctx, "busybox", "--list").Output()
	if err != nil {
		return nil, fmt.Errorf("busybox --list: %w", err)
	}
	headers := []*tar.Header{
		{Typeflag: tar.TypeDir, Name: "/tmp", Mode: 0o1777},
		{Typeflag: tar.TypeSymlink, Name: "/usr/bin", Linkname: "/bin"},
	}
	for applet := range strings.FieldsSeq(string(applets)) {
		if machineTools[applet] == "" {
			headers = append(headers, &tar.Header{Typeflag: tar.TypeSymlink, Name: "/bin/" + applet, Linkname: "busybox"})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		headers = append(headers, &tar.Header{Name: name, Mode: 0o755, Size: int64(len(files[name]))})
	}

	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, header := range headers {
		content := files[header.Name]
		header.Name = strings.TrimPrefix(header.Name, "/")
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(content); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return layer.Bytes(), nil
}
