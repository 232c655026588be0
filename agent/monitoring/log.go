// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"io"
	"log/slog"

	"github.com/spf13/cobra"
	"k8s.io/klog/v2"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/internal/plaintext"
)

// Begin loads the settings of a mode that runs until it is stopped, and starts its log. calls is
// the file of the log of API calls; "" for no log.
func Begin(cmd *cobra.Command, version string, settings config.Mode) (log *slog.Logger, calls string, err error) {
	if err := settings.Load(cmd); err != nil {
		config.WarnOfUnknownVariables(cmd) // a misspelt name may be the cause
		return nil, "", config.UsageError{Err: err}
	}
	if calls, err = config.CallLog(); err != nil {
		return nil, "", err
	}
	level, format := settings.Log()
	log = NewLogger(cmd.ErrOrStderr(), level, format)
	TakeKlog(log)
	log.Info("starting", "version", version, "settings", settings)
	for _, warning := range config.UnknownVariables() {
		log.Warn(warning)
	}
	return log, calls, nil
}

// NewLogger returns a log that writes records of this level and above to w. The format is
// config.FormatJSON, or else text.
func NewLogger(w io.Writer, level slog.Level, format string) *slog.Logger {
	o := &slog.HandlerOptions{Level: level, ReplaceAttr: plaintext.ReplaceAttr}
	if format == config.FormatJSON {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	return slog.New(slog.NewTextHandler(w, o))
}

// TakeKlog makes the libraries of Kubernetes write to log, with component=client-go. It affects the
// whole process. Call it once, before any Kubernetes client is made.
func TakeKlog(log *slog.Logger) { klog.SetSlogLogger(log.With("component", "client-go")) }
