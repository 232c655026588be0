// SPDX-License-Identifier: Apache-2.0

package block

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// The grammar of a slot line. Tokens are separated by one space and hold
// printable ASCII only; every other byte, and "%", is percent-encoded:
//
//	line    = ordinal SP state SP handle SP sequence *(SP field)
//	ordinal = decimal                    ; no sign, no leading zero
//	state   = "allocated" / "cooling"
//	handle  = "-" / 1*char               ; "-": none (a cooling slot, an unknown owner)
//	field   = key "=" *char              ; a known key at most once
//
// The known keys, in the order they are written: type, since (allocated),
// released and last (cooling), then the active owner (net, pod as
// namespace/name, uid, cid, if, node, vm, vmi, nodeuid, vmuid, migration, svc,
// svcuid, sharing, keeper, retention, named, replaces, mac, seenfrom, claim), then
// the alternate owner with "alt-" before each of those keys. Fields with other keys
// are kept verbatim, after the known ones.

const altPrefix = "alt-"

// formatLine writes one slot. A slot that did not parse is written back verbatim.
func formatLine(ordinal int, s *Slot) string {
	if s.Raw != "" {
		return s.Raw
	}
	var w lineWriter
	w.sb.Grow(384) // enough for a pod with names of ordinary length
	w.sb.WriteString(strconv.Itoa(ordinal))
	w.sb.WriteByte(' ')
	w.sb.WriteString(s.State.String())
	w.sb.WriteByte(' ')
	w.sb.WriteString(escapeHandle(s.Handle))
	w.sb.WriteByte(' ')
	w.sb.WriteString(strconv.FormatUint(s.Seq, 10))
	w.writeField("type", string(s.Type))
	w.writeTime("since", s.Since)
	w.writeTime("released", s.Released)
	w.writeField("last", string(s.LastHandle))
	w.writeOwner("", s.Active)
	w.writeOwner(altPrefix, s.Alternate)
	if s.Extra != "" {
		w.sb.WriteByte(' ')
		w.sb.WriteString(s.Extra)
	}
	return w.sb.String()
}

type lineWriter struct{ sb strings.Builder }

func (w *lineWriter) writeEscaped(key, escaped string) {
	w.sb.WriteByte(' ')
	w.sb.WriteString(key)
	w.sb.WriteByte('=')
	w.sb.WriteString(escaped)
}

func (w *lineWriter) writeField(key, value string) {
	if value != "" {
		w.writeEscaped(key, escape(value, keepSlash))
	}
}

func (w *lineWriter) writeTime(key string, t time.Time) {
	if !t.IsZero() {
		w.writeEscaped(key, t.UTC().Format(time.RFC3339Nano))
	}
}

func (w *lineWriter) writeOwner(prefix string, o Owner) {
	w.writeField(prefix+"net", o.Network)
	if o.Namespace != "" || o.Pod != "" {
		w.writeEscaped(prefix+"pod", escape(o.Namespace, escapeSlash)+"/"+escape(o.Pod, escapeSlash))
	}
	w.writeField(prefix+"uid", o.PodUID)
	w.writeField(prefix+"cid", o.ContainerID)
	w.writeField(prefix+"if", o.IfName)
	w.writeField(prefix+"node", o.Node)
	w.writeField(prefix+"vm", o.VM)
	w.writeField(prefix+"vmi", o.VMIUID)
	w.writeField(prefix+"nodeuid", o.NodeUID)
	w.writeField(prefix+"vmuid", o.VMUID)
	w.writeField(prefix+"migration", o.MigrationUID)
	w.writeField(prefix+"svc", o.Service)
	w.writeField(prefix+"svcuid", o.ServiceUID)
	w.writeField(prefix+"sharing", o.SharingKey)
	w.writeField(prefix+"keeper", string(o.Keeper))
	w.writeField(prefix+"retention", string(o.Retention))
	w.writeField(prefix+"named", o.Named)
	w.writeField(prefix+"replaces", o.Replaces)
	w.writeField(prefix+"mac", o.MAC)
	w.writeField(prefix+"seenfrom", o.SeenFrom)
	w.writeField(prefix+"claim", o.Claim)
}

var errLine = errors.New("slot line")

func lineError(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{errLine}, args...)...)
}

// lineOrdinal reads the ordinal of a line, even if the rest does not parse.
func lineOrdinal(line string) (int, error) {
	token, _, _ := strings.Cut(line, " ")
	n, err := parseDecimal(token, 16)
	return int(n), err
}

// parseLine reads one slot line.
func parseLine(line string) (ordinal int, s Slot, err error) {
	for i := range len(line) {
		if line[i] < ' ' || line[i] > '~' {
			return 0, Slot{}, lineError("byte 0x%02x at %d is not printable ASCII", line[i], i)
		}
	}
	tokens := strings.Split(line, " ")
	if len(tokens) < 4 {
		return 0, Slot{}, lineError("%d tokens; want ordinal, state, handle, sequence", len(tokens))
	}
	if ordinal, err = lineOrdinal(line); err != nil {
		return 0, Slot{}, lineError("ordinal: %w", err)
	}
	switch tokens[1] {
	case Allocated.String():
		s.State = Allocated
	case Cooling.String():
		s.State = Cooling
	default:
		return 0, Slot{}, lineError("state %q is neither allocated nor cooling", tokens[1])
	}
	if tokens[2] != "-" {
		h, err := url.PathUnescape(tokens[2])
		if err != nil || h == "" {
			return 0, Slot{}, lineError("handle %q is empty or badly escaped", tokens[2])
		}
		s.Handle = HandleID(h)
	}
	if s.Seq, err = parseSequence(tokens[3]); err != nil {
		return 0, Slot{}, lineError("sequence: %w", err)
	}
	if err := parseFields(tokens[4:], &s); err != nil {
		return 0, Slot{}, err
	}
	return ordinal, s, s.checkFields()
}

// checkFields refuses fields that contradict the state.
func (s Slot) checkFields() error {
	switch {
	case s.State == Cooling && s.Handle != "":
		return lineError("a cooling slot has handle %q; want - and last=", s.Handle)
	case s.State == Cooling && s.Released.IsZero():
		return lineError("a cooling slot has no released=")
	case s.State == Allocated && (!s.Released.IsZero() || s.LastHandle != ""):
		return lineError("an allocated slot has released= or last=")
	}
	return nil
}

// parseFields sets the fields of s from the key=value tokens of a line. Tokens with an unknown key are kept
// in s.Extra.
func parseFields(tokens []string, s *Slot) error {
	known := s.fieldSetters()
	seen := make(map[string]bool, len(tokens))
	var extra []string
	for _, t := range tokens {
		key, value, ok := strings.Cut(t, "=")
		if !ok || key == "" {
			return lineError("token %q is not key=value", t)
		}
		set, isKnown := known(key)
		if !isKnown {
			extra = append(extra, t)
			continue
		}
		if seen[key] {
			return lineError("field %s is there twice", key)
		}
		seen[key] = true
		if err := set(value); err != nil {
			return lineError("field %s=%s: %w", key, value, err)
		}
	}
	s.Extra = strings.Join(extra, " ")
	return nil
}

type setter = func(value string) error

// fieldSetters returns a function that finds the setter of a key. That function returns false for an unknown key.
func (s *Slot) fieldSetters() func(key string) (setter, bool) {
	return func(key string) (setter, bool) {
		switch key {
		case "type":
			return textSetter((*string)(&s.Type)), true
		case "since":
			return timeSetter(&s.Since), true
		case "released":
			return timeSetter(&s.Released), true
		case "last":
			return textSetter((*string)(&s.LastHandle)), true
		}
		if rest, ok := strings.CutPrefix(key, altPrefix); ok {
			return ownerFieldSetter(&s.Alternate, rest)
		}
		return ownerFieldSetter(&s.Active, key)
	}
}

func ownerFieldSetter(o *Owner, key string) (setter, bool) {
	switch key {
	case "net":
		return textSetter(&o.Network), true
	case "pod":
		return func(v string) error {
			ns, name, ok := strings.Cut(v, "/")
			if !ok || strings.Contains(name, "/") {
				return errors.New("want namespace/name")
			}
			return errors.Join(textSetter(&o.Namespace)(ns), textSetter(&o.Pod)(name))
		}, true
	case "uid":
		return textSetter(&o.PodUID), true
	case "cid":
		return textSetter(&o.ContainerID), true
	case "if":
		return textSetter(&o.IfName), true
	case "node":
		return textSetter(&o.Node), true
	case "vm":
		return textSetter(&o.VM), true
	case "vmi":
		return textSetter(&o.VMIUID), true
	case "nodeuid":
		return textSetter(&o.NodeUID), true
	case "vmuid":
		return textSetter(&o.VMUID), true
	case "migration":
		return textSetter(&o.MigrationUID), true
	case "svc":
		return textSetter(&o.Service), true
	case "svcuid":
		return textSetter(&o.ServiceUID), true
	case "sharing":
		return textSetter(&o.SharingKey), true
	case "keeper":
		return textSetter((*string)(&o.Keeper)), true
	case "retention":
		return textSetter((*string)(&o.Retention)), true
	case "named":
		return textSetter(&o.Named), true
	case "replaces":
		return textSetter(&o.Replaces), true
	case "mac":
		return textSetter(&o.MAC), true
	case "seenfrom":
		return textSetter(&o.SeenFrom), true
	case "claim":
		return textSetter(&o.Claim), true
	}
	return nil, false
}

func textSetter(p *string) setter {
	return func(v string) (err error) {
		*p, err = url.PathUnescape(v)
		return err
	}
}

func timeSetter(p *time.Time) setter {
	return func(v string) error {
		t, err := time.Parse(time.RFC3339Nano, v)
		if err != nil {
			return errors.New("want an RFC 3339 time")
		}
		if t = t.UTC(); !storedTime(t).Equal(t) {
			return errors.New("year is out of range")
		}
		*p = t
		return nil
	}
}

// parseDecimal reads a canonical decimal: digits only, no leading zero.
func parseDecimal(s string, bits int) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, bits)
	if err != nil || strconv.FormatUint(n, 10) != s {
		return 0, fmt.Errorf("%q is not a canonical decimal of %d bits", s, bits)
	}
	return n, nil
}

// maxSeq bounds the sequences that are read. Clocks give up to 1<<63 (in 2262). A larger sequence
// is damage: the next one could wrap (INV-15).
const maxSeq = 1<<63 + 1<<62

func parseSequence(s string) (uint64, error) {
	n, err := parseDecimal(s, 64)
	if err == nil && n > maxSeq {
		return 0, fmt.Errorf("%d is out of range", n)
	}
	return n, err
}

// escapeHandle returns the token for a handle. "-" stands for no handle, so a handle "-" is percent-encoded.
func escapeHandle(h HandleID) string {
	switch h {
	case "":
		return "-"
	case "-":
		return "%2D"
	}
	return escape(string(h), keepSlash)
}

// Names for the argument escapesSlash of escape.
const (
	escapeSlash = true
	keepSlash   = false
)

// escape percent-encodes spaces, "%" and the bytes that are not printable ASCII. With escapesSlash it also
// encodes "/".
func escape(s string, escapesSlash bool) string {
	plain := func(c byte) bool {
		isSeparator := escapesSlash && c == '/'
		return c > ' ' && c <= '~' && c != '%' && !isSeparator
	}
	n := 0
	for i := range len(s) {
		if !plain(s[i]) {
			n++
		}
	}
	if n == 0 {
		return s
	}
	const hex = "0123456789ABCDEF"
	out := make([]byte, 0, len(s)+2*n)
	for i := range len(s) {
		if c := s[i]; plain(c) {
			out = append(out, c)
		} else {
			out = append(out, '%', hex[c>>4], hex[c&15])
		}
	}
	return string(out)
}
