// SPDX-License-Identifier: Apache-2.0

// Package journal records which container had which IP address on one host. A Recorder writes each allocation,
// release and refusal to a log and to a Journal, and "who-has" reads the Journal.
//
// A journal is a directory of numbered files with one JSON object in each line. Many processes write to it
// without a lock: each appends a line in a single write to the file with the highest number. Whoever finds that file
// full creates the next one and deletes the oldest. Files are never renamed, so two writers that rotate at once
// do the same thing. Nothing is synced to disk.
//
// A writer that fails leaves an empty marker file, which needs no disk space. The next writer that succeeds turns
// the marker into an entry of the type Gap. A reader reports markers, such entries and damaged lines as gaps.
//
// The package also compiles for macOS and Windows, because the kubectl plugin uses its types.
package journal
