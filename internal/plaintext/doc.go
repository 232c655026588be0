// SPDX-License-Identifier: Apache-2.0

// Package plaintext handles text that others have written. It reads such text within a limit, and makes it safe and short
// enough for an error, a log or a table.
package plaintext
