// SPDX-License-Identifier: Apache-2.0

package query

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/bugreport"
	"github.com/allod/allod/cni/journal"
)

// filesPerSeries limits a bug report to the newest files of a journal. The last file may have just been started.
const filesPerSeries = 2

func journalCommand() *cobra.Command {
	var settings config.NodeAgent
	cmd := &cobra.Command{
		Use:   bugreport.JournalQuery,
		Short: "Print the newest files of this node's journal",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := settings.Load(cmd); err != nil {
				return config.UsageError{Err: err}
			}
			return json.NewEncoder(cmd.OutOrStdout()).Encode(DescribeJournal(journal.OfNode(settings.StateDir, settings.LockFile)))
		},
	}
	settings.AddFlags(cmd)
	return cmd
}

// DescribeJournal returns the newest files of j, as they are. A journal that does not exist has none.
func DescribeJournal(j journal.Journal) []bugreport.Part {
	files, err := os.ReadDir(j.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return []bugreport.Part{bugreport.NewPart("history", "", err)}
	}
	var parts []bugreport.Part
	taken := map[string]int{}
	for _, file := range slices.Backward(files) {
		series, _, _ := strings.Cut(file.Name(), "-") // A name is like changes-000012.jsonl.
		isJournal := file.Type().IsRegular() && filepath.Ext(file.Name()) == ".jsonl"
		if !isJournal || taken[series] == filesPerSeries {
			continue
		}
		taken[series]++
		text, err := os.ReadFile(filepath.Join(j.Dir, file.Name()))
		parts = append(parts, bugreport.NewPart("history-"+file.Name(), string(text), err))
	}
	return parts
}
