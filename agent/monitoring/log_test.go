// SPDX-License-Identifier: Apache-2.0

package monitoring

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"k8s.io/klog/v2"

	"github.com/allod/allod/agent/config"
)

func TestNewLogger(t *testing.T) {
	for format, want := range map[string]string{
		config.FormatText: `level=WARN msg=b addr=10.0.0.1` + "\n",
		config.FormatJSON: `"level":"WARN","msg":"b","addr":"10.0.0.1"}` + "\n",
	} {
		var b bytes.Buffer
		log := NewLogger(&b, slog.LevelWarn, format)
		log.Info("a")
		log.Warn("b", "addr", "10.0.0.1")
		if !strings.HasSuffix(b.String(), want) || strings.Count(b.String(), "\n") != 1 {
			t.Errorf("%s: %s", format, b.String())
		}
	}
}

func TestTakeKlog(t *testing.T) {
	defer klog.ClearLogger()
	var b bytes.Buffer
	TakeKlog(NewLogger(&b, slog.LevelInfo, config.FormatText))
	klog.ErrorS(errors.New("scripted"), "watch ended")
	klog.Warning("slow")
	klog.V(4).Info("chatter")
	for _, want := range []string{`level=ERROR msg="watch ended" component=client-go err=scripted`, "msg=slow component=client-go"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
	if strings.Contains(b.String(), "chatter") {
		t.Errorf("too much:\n%s", b.String())
	}
}

func TestLoggedValuesStayText(t *testing.T) {
	name := "a\x1b[2J\u009b\u202e\n" + strings.Repeat("b", 100_000)
	for _, format := range []string{config.FormatText, config.FormatJSON} {
		var b bytes.Buffer
		NewLogger(&b, slog.LevelInfo, format).With("pod", name).Warn(name, "err", errors.New(name), "pools", []string{name})
		if got := b.String(); strings.Count(got, "a?[2J??; b") != 4 || len(got) > 20_000 {
			t.Errorf("%s: %d bytes: %.200q", format, len(got), got)
		}
	}
}
