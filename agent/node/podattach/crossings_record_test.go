// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// The rules of crossings_test.go leave some freedom. This file shows every change within it, by comparing each crossing
// with its recorded result.

var update = flag.Bool("update", false, "rewrite "+recordPath+"; not with -short")

// recordPath has one line for each crossing: its description, a tab, and its result.
const recordPath = "testdata/crossings.txt.gz"

// describeOutcomes returns what the ADDs of a pod have answered, and which records they have changed.
func describeOutcomes(outcomes []outcome) string {
	var parts []string
	for _, o := range outcomes {
		text := fmt.Sprintf("%s had %v, and gets %v", o.nic.name, o.had, o.got)
		if o.probed != nil {
			text += fmt.Sprintf(", probes %v", o.probed)
		}
		if o.err != nil {
			text += ", " + classify(o.err)
		}
		all := maps.Clone(o.before)
		maps.Copy(all, o.after)
		for _, addr := range slices.SortedFunc(maps.Keys(all), netip.Addr.Compare) {
			if owners := o.after[addr]; owners != o.before[addr] {
				text += fmt.Sprintf(", %s becomes (%s) (%s)", addr, describeOwner(owners[0]), describeOwner(owners[1]))
			}
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}

func describeOwner(o block.Owner) string {
	fields := []string{o.PodUID, o.Network, o.IfName, o.VM, string(o.Keeper), o.MigrationUID, o.Named, o.Replaces}
	return strings.Join(slices.DeleteFunc(fields, func(field string) bool { return field == "" }), " ")
}

// classify names an error without its words.
func classify(err error) string {
	causes := map[string]error{
		"AddressInUse": ipam.ErrAddressInUse, "NoPool": ipam.ErrNoPool, "NotInPool": ipam.ErrNotInPool, "Reserved": ipam.ErrReserved,
		"Invalid": ipam.ErrInvalid, "CannotMove": ipam.ErrCannotMove, "OwnerRuns": vmipam.ErrOwnerRuns,
	}
	maps.DeleteFunc(causes, func(_ string, cause error) bool { return !errors.Is(err, cause) })
	return fmt.Sprintf("fails with code %d %v", agentapi.AsError(serve.Coded(err)).Code, slices.Sorted(maps.Keys(causes)))
}

// compareWithRecord compares the results of crossings, by their descriptions, with the recorded ones.
func compareWithRecord(t *testing.T, results map[string]string) {
	if *update {
		writeRecord(t, results)
	}
	const maxShown = 10
	recorded, changed := readRecord(t), 0
	for _, c := range slices.Sorted(maps.Keys(results)) {
		if results[c] == recorded[c] {
			continue
		}
		if changed++; changed <= maxShown {
			t.Errorf("%s\nrecorded: %s\nnow:      %s", c, recorded[c], results[c])
		}
	}
	if changed > 0 {
		t.Errorf("%d of %d crossings have another result; if that is meant, run the test with -update", changed, len(results))
	}
}

func readRecord(t *testing.T) map[string]string {
	packed, err := os.ReadFile(recordPath)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	results := map[string]string{}
	for line := range strings.Lines(string(text)) {
		c, result, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		results[c] = result
	}
	return results
}

func writeRecord(t *testing.T, results map[string]string) {
	var text, packed bytes.Buffer
	for _, c := range slices.Sorted(maps.Keys(results)) {
		fmt.Fprintf(&text, "%s\t%s\n", c, results[c])
	}
	w := gzip.NewWriter(&packed)
	_, err := text.WriteTo(w)
	if err := errors.Join(err, w.Close(), os.WriteFile(recordPath, packed.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
}
