// SPDX-License-Identifier: Apache-2.0

package config

import (
	"log/slog"

	"github.com/spf13/cobra"
)

// Process has the settings of every mode that runs until it is stopped.
type Process struct {
	HTTPAddress string
	Pprof       bool
	LogLevel    slog.Level
	LogFormat   string // FormatText or FormatJSON
}

func (p *Process) settings(httpAddress string) []setting {
	return []setting{
		{"http-address", httpAddress, field[string]{&p.HTTPAddress, parseHostPort}, "host:port on which to serve /metrics, /healthz and /readyz"},
		{"pprof", "false", field[bool]{&p.Pprof, parseBool}, "also serve /debug/pprof on http-address, without authentication"},
		{"log-level", "info", field[slog.Level]{&p.LogLevel, parseLogLevel}, "log level: debug, info, warn or error"},
		{"log-format", FormatText, field[string]{&p.LogFormat, parseLogFormat}, "log format: " + FormatText + " or " + FormatJSON},
	}
}

// Log returns the settings of the log.
func (p *Process) Log() (level slog.Level, format string) { return p.LogLevel, p.LogFormat }

// Mode is implemented by the settings of a long-running mode: Node, GC and NetworkPolicy.
type Mode interface {
	slog.LogValuer
	Load(cmd *cobra.Command) error
	Log() (level slog.Level, format string)
}
