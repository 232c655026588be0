// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"archive/tar"
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestTarDependsOnlyOnFilesAndTime(t *testing.T) {
	files := []File{{Path: "a/b/tool", Data: []byte("x"), Executable: true}, {Path: "a/README"}}
	when := time.Unix(1700000000, 0)
	first, err := Tar(files, when.UTC())
	if err != nil {
		t.Fatal(err)
	}
	slices.Reverse(files)
	second, err := Tar(files, when.In(time.FixedZone("east", 9*3600)))
	if err != nil || !bytes.Equal(first, second) {
		t.Errorf("another order and time zone give other bytes (error: %v)", err)
	}
	var got []string
	r := tar.NewReader(bytes.NewReader(first))
	for h, err := r.Next(); err == nil; h, err = r.Next() {
		got = append(got, fmt.Sprintf("%s %o %d:%d %d", h.Name, h.Mode, h.Uid, h.Gid, h.ModTime.Unix()))
	}
	want := []string{"a/ 755 0:0 1700000000", "a/b/ 755 0:0 1700000000", "a/README 644 0:0 1700000000", "a/b/tool 755 0:0 1700000000"}
	if !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
}
