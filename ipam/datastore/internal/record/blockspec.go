// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/allod/allod/ipam/block"
)

// BlockSpec is [block.Wire] with its field names in JSON. Unknown fields stay as they were
// read, so that an update by an older version keeps the fields of a newer version.
type BlockSpec block.Wire

// MarshalJSON writes the known fields in a fixed order, and then the unknown fields as they
// were read.
func (s BlockSpec) MarshalJSON() ([]byte, error) {
	var w objectWriter
	w.writeValue("format", s.Format)
	w.writeValue("cidr", s.CIDR)
	if s.Affinity != "" {
		w.writeValue("affinity", s.Affinity)
	}
	if s.ClaimedAt != "" {
		w.writeValue("claimedAt", s.ClaimedAt)
	}
	// The sequence is written as a number, unless that would change its text.
	if n, err := strconv.ParseUint(s.Sequence, 10, 64); err == nil && strconv.FormatUint(n, 10) == s.Sequence {
		w.writeValue("sequence", n)
	} else if s.Sequence != "" {
		w.writeValue("sequence", s.Sequence)
	}
	w.writeValue("queue", s.Queue)
	if len(s.Slots) > 0 {
		w.writeValue("slots", s.Slots)
	}
	for _, e := range s.Extra {
		w.writeRaw(e.Key, e.JSON)
	}
	return w.finish()
}

// UnmarshalJSON reads the output of MarshalJSON. A missing field reads as empty, and a missing
// format as the first format. Unknown fields go to Extra.
func (s *BlockSpec) UnmarshalJSON(data []byte) error {
	out := BlockSpec{Format: 1}
	dec := json.NewDecoder(bytes.NewReader(data))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return fmt.Errorf("spec: not an object")
	}
	for dec.More() {
		t, err := dec.Token()
		if err != nil {
			return fmt.Errorf("spec: %w", err)
		}
		key, _ := t.(string) // a key of an object is always a string
		if err := out.decodeField(key, dec); err != nil {
			return fmt.Errorf("spec.%s: %w", key, err)
		}
	}
	*s = out
	return nil
}

// decodeField reads the value of one field of the spec from dec. It keeps an unknown field in Extra.
func (s *BlockSpec) decodeField(key string, dec *json.Decoder) error {
	if key == "slots" { // They are nearly all of the text, and a RawMessage would have them parsed twice.
		s.Slots = nil
		return dec.Decode(&s.Slots)
	}
	var raw json.RawMessage
	if err := dec.Decode(&raw); err != nil {
		return err
	}
	switch key {
	case "format":
		return json.Unmarshal(raw, &s.Format)
	case "cidr":
		return json.Unmarshal(raw, &s.CIDR)
	case "affinity":
		return json.Unmarshal(raw, &s.Affinity)
	case "claimedAt":
		return json.Unmarshal(raw, &s.ClaimedAt)
	case "sequence":
		if raw[0] == '"' || string(raw) == "null" {
			return json.Unmarshal(raw, &s.Sequence)
		}
		var n json.Number
		if err := json.Unmarshal(raw, &n); err != nil {
			return err
		}
		s.Sequence = n.String()
	case "queue":
		return json.Unmarshal(raw, &s.Queue)
	default:
		var b bytes.Buffer
		if err := json.Compact(&b, raw); err != nil {
			return err
		}
		s.Extra = append(s.Extra, block.Extra{Key: key, JSON: b.Bytes()})
	}
	return nil
}

// objectWriter writes a JSON object with its keys in call order. It keeps the first error, which
// finish returns.
type objectWriter struct {
	buf bytes.Buffer
	err error
}

func (w *objectWriter) writeValue(key string, v any) {
	j, err := json.Marshal(v)
	if err != nil && w.err == nil {
		w.err = fmt.Errorf("spec.%s: %w", key, err)
	}
	w.writeMember(key, j)
}

// writeRaw writes a value that must already be JSON, byte for byte.
func (w *objectWriter) writeRaw(key string, j []byte) {
	if w.err == nil && !json.Valid(j) {
		w.err = fmt.Errorf("spec.%s: not JSON", key)
	}
	w.writeMember(key, j)
}

func (w *objectWriter) writeMember(key string, j []byte) {
	k, err := json.Marshal(key)
	if w.err == nil {
		w.err = err
	}
	if w.buf.Len() == 0 {
		w.buf.WriteByte('{')
	} else {
		w.buf.WriteByte(',')
	}
	w.buf.Write(k)
	w.buf.WriteByte(':')
	w.buf.Write(j)
}

func (w *objectWriter) finish() ([]byte, error) {
	if w.err != nil {
		return nil, w.err
	}
	w.buf.WriteByte('}')
	return w.buf.Bytes(), nil
}
