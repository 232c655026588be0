// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	sigsyaml "sigs.k8s.io/yaml"
)

// document is one value of a manifest.
type document struct {
	text []byte     // as it was written, in UTF-8
	line int        // line of the file at which text begins
	json []byte     // the same value
	root *yaml.Node // the same value with line numbers; nil until lineOf is called
}

// byteOrderMark is the byte order mark that some editors write at the beginning of a text.
const byteOrderMark = "\ufeff"

// joinedFilesMessage explains a byte order mark inside a line.
const joinedFilesMessage = "a byte order mark inside a line: two files were joined here; put a line break between them"

// toUTF8 removes a byte order mark, and converts the text to UTF-8 if the mark is that of UTF-16. If the result
// is no text in UTF-8, the error names the line.
func toUTF8(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, fmt.Errorf("manifest: %w; save the file as UTF-8", err)
	}
	for rest, line := text, 1; len(rest) > 0; line++ {
		var lineText []byte
		lineText, rest, _ = bytes.Cut(rest, []byte("\n"))
		if bytes.IndexByte(lineText, 0) >= 0 {
			return nil, fmt.Errorf("line %d: a zero byte, as in UTF-16 without a byte order mark; save the file as UTF-8", line)
		}
		if !utf8.Valid(lineText) {
			return nil, fmt.Errorf("line %d: a character that is not UTF-8; save the file as UTF-8", line)
		}
	}
	return text, nil
}

// splitDocuments cuts at the markers "---" and "..." of YAML, and drops blank documents. A YAML
// decoder reads one document and silently ignores the rest, so no marker may remain. No JSON
// value has a line that is a marker.
func splitDocuments(data []byte) []*document {
	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	var docs []*document
	doc := &document{line: 1}
	number := 0 // of the current line
	flush := func() {
		if len(bytes.TrimSpace(doc.text)) > 0 {
			docs = append(docs, doc)
		}
		doc = &document{line: number}
	}
	for line := range bytes.Lines(data) {
		number++
		line = bytes.TrimLeft(line, byteOrderMark) // some tools join files without removing the mark
		if tail, ok := cutDocumentMarker(line); ok {
			flush()
			line = tail // "--- {kind: …}" begins a document too
		} else if bytes.HasPrefix(line, []byte("%YAML")) {
			line = []byte("\n") // the line names the version of YAML, which does not matter here
		}
		doc.text = append(doc.text, line...)
	}
	flush()
	return docs
}

// cutDocumentMarker returns the rest of a line that begins with a document marker of YAML.
func cutDocumentMarker(line []byte) (tail []byte, ok bool) {
	for _, marker := range []string{"---", "..."} {
		tail, ok = bytes.CutPrefix(line, []byte(marker))
		endsWord := len(tail) == 0 || bytes.IndexByte([]byte(" \t\n"), tail[0]) >= 0
		if ok && endsWord {
			return tail, true
		}
	}
	return nil, false
}

// decodeValues reads the text between two markers: one YAML value, or any number of JSON values.
func (d *document) decodeValues(checker *yamlChecker) ([]*document, error) {
	start := bytes.TrimLeft(d.text, " \t\n")
	if start[0] != '{' && start[0] != '[' {
		return d.yamlValue(checker)
	}
	values, jsonErr := d.jsonValues()
	if jsonErr == nil {
		return values, nil
	}
	if len(values) > 0 {
		return nil, jsonErr
	}
	// Not even the first value is JSON, but the text may be YAML in flow style, such as {kind: IPPool}.
	values, yamlErr := d.yamlValue(checker)
	if yamlErr == nil {
		return values, nil
	}
	// The text is neither. Report the error of the language that its author has probably meant.
	next := bytes.TrimLeft(start[1:], " \t\n{[")
	looksLikeJSON := len(next) > 0 && (next[0] == '"' || next[0] == '/')
	if !looksLikeJSON || errors.Is(yamlErr, errLeadingZero) {
		return nil, yamlErr
	}
	return nil, jsonErr
}

// jsonValues returns the values of the text. After an error it returns the values before the
// error too.
func (d *document) jsonValues() ([]*document, error) {
	var values []*document
	counted := 0   // the offset up to which lines are counted
	line := d.line // the line at that offset
	dec := json.NewDecoder(bytes.NewReader(d.text))
	for {
		var raw json.RawMessage
		err := dec.Decode(&raw)
		end := int(dec.InputOffset()) // after an error: the beginning of the value, or the space before it
		if errors.Is(err, io.EOF) {
			return values, nil
		}
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			// The offset is that of the first or the last byte of the wrong character, depending on the version of Go.
			if d.characterAt(int(syntax.Offset)) == byteOrderMark {
				return values, fmt.Errorf("line %d: not JSON: %s", d.lineAt(int(syntax.Offset)), joinedFilesMessage)
			}
			return values, fmt.Errorf("line %d: not JSON: %w", d.lineAt(int(syntax.Offset)), err)
		}
		if err != nil {
			space := len(d.text[end:]) - len(bytes.TrimLeft(d.text[end:], " \t\r\n"))
			return values, fmt.Errorf("line %d: not JSON: the value that begins here has no end: %w", d.lineAt(end+space+1), err)
		}
		begin := end - len(raw)
		line += bytes.Count(d.text[counted:begin], []byte("\n"))
		counted = begin
		values = append(values, &document{text: raw, json: raw, line: line})
	}
}

// lineAt returns the line of the n-th byte of the text, from 1.
func (d *document) lineAt(n int) int {
	n = max(0, min(n-1, len(d.text)))
	return d.line + bytes.Count(d.text[:n], []byte("\n"))
}

// characterAt returns the character that has the n-th byte of the text, from 1.
func (d *document) characterAt(n int) string {
	start := max(0, min(n, len(d.text))-1)
	for start > 0 && !utf8.RuneStart(d.text[start]) {
		start--
	}
	character, _ := utf8.DecodeRune(d.text[start:])
	return string(character)
}

// yamlValue converts the text from YAML. It returns d with its JSON, or nothing if the value is null.
func (d *document) yamlValue(checker *yamlChecker) ([]*document, error) {
	if err := checker.checkDocument(d); err != nil {
		return nil, err
	}
	j, err := sigsyaml.YAMLToJSONStrict(d.text)
	if err != nil {
		return nil, d.yamlError(err)
	}
	d.json = j
	if string(bytes.TrimSpace(j)) == "null" {
		return nil, nil
	}
	return []*document{d}, nil
}

// lazyRegexp compiles a regular expression at its first use. Direct mode starts for every pod, needs
// none of these expressions, and should not pay for compiling them.
func lazyRegexp(text string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(text) })
}

var (
	yamlLine  = lazyRegexp(`line (\d+): (.+)`)
	surrogate = lazyRegexp(`\\u[dD][89a-fA-F][0-9a-fA-F]{2}`)
)

// yamlCauses are common mistakes for which a YAML decoder gives a misleading error. The first
// group of the expression is the place of the mistake.
var yamlCauses = []struct {
	found func() *regexp.Regexp
	text  string
}{
	{lazyRegexp(`(?m)^ *(\t)[ \t]*[^ \t\n#]`), "it is indented by a tab; use spaces"},
	{lazyRegexp(`(?m)^[^\n]*?(\x{feff})`), joinedFilesMessage},
	{lazyRegexp(`(?m)^[^#\n]*?([\x{00a0}\x{2000}-\x{200b}\x{202f}\x{3000}])`), "a character only looks like a space; write a plain one"},
	{lazyRegexp(`(?m)^[ \t]*(//|/\*)`), "a comment begins with #"},
	{lazyRegexp("(?m)^(```)"), "a line of ``` belongs to the text around the manifest; remove it"},
	{lazyRegexp(`(?m)^[^#\n]*?Selector"?: +(!)[^!]`), quoteAdvice},
}

// yamlError translates the error of a YAML decoder, with the line in the file. If the text has one of
// the yamlCauses, that mistake is reported instead of err.
func (d *document) yamlError(err error) error {
	for _, cause := range yamlCauses {
		if at := cause.found().FindSubmatchIndex(d.text); at != nil {
			mistakeOffset := at[2] // where the first group begins
			return fmt.Errorf("line %d: not YAML: %s", d.lineAt(mistakeOffset+1), cause.text)
		}
	}
	var errs []error
	for _, found := range yamlLine().FindAllStringSubmatch(err.Error(), -1) {
		line, _ := strconv.Atoi(found[1])
		message := found[2]
		if strings.HasPrefix(message, "did not find expected") {
			line++ // the decoder counts these from 0
		}
		lastLine := d.lineAt(len(d.text))
		errs = append(errs, fmt.Errorf("line %d: not YAML: %s", min(d.line+line-1, lastLine), message))
	}
	if errs == nil {
		return fmt.Errorf("line %d: not YAML: %s", d.line, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	return errors.Join(errs...)
}

// lineOf returns the line of a field, such as items[2].spec.cidr. If the field does not exist,
// it returns the line of the enclosing field.
func (d *document) lineOf(path string) int {
	if d.root == nil {
		d.root = new(yaml.Node)
		text := surrogate().ReplaceAll(d.text, []byte("......")) // surrogates are legal in JSON but not in YAML
		_ = yaml.Unmarshal(text, d.root)                         // after an error every field has the line of the document
	}
	if len(d.root.Content) == 0 {
		return d.line
	}
	at := d.root.Content[0]
	line := at.Line
	for _, step := range strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(".[]", r) }) {
		key, value := findChild(at, step)
		if value == nil {
			break
		}
		at = value
		line = key.Line
	}
	return d.line + line - 1
}

// findChild returns the key and the value of the field of n that step names. For an item of a list,
// both are the item. They are nil if there is no such child.
func findChild(n *yaml.Node, step string) (key, value *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value == step {
				return n.Content[i], n.Content[i+1]
			}
		}
	case yaml.SequenceNode:
		if i, err := strconv.Atoi(step); err == nil && i < len(n.Content) {
			return n.Content[i], n.Content[i]
		}
	}
	return nil, nil
}
