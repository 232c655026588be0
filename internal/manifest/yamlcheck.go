// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v3"
	sigsyaml "sigs.k8s.io/yaml"
)

// CheckYAML returns an error for YAML that a decoder would not read as it was typed: an unknown
// tag, as in a selector "!gpu" without quotes, and a number with a leading zero. It also refuses
// invalid YAML, and a text that is larger than [MaxSize] once its aliases are expanded. Each
// error begins with its line. [Read] makes the same checks.
//
// textKeys are the keys whose values the caller reads as text, so that 007 stays 007.
func CheckYAML(data []byte, textKeys ...string) error {
	text, err := toUTF8(data)
	if err != nil {
		return err
	}
	checker := yamlChecker{expandedSize: len(text), textKeys: textKeys}
	var errs []error
	for _, d := range splitDocuments(text) {
		errs = append(errs, checker.checkDocument(d))
	}
	return errors.Join(errs...)
}

// yamlChecker checks the YAML documents of one file before they are decoded.
type yamlChecker struct {
	expandedSize int // of the file, with the aliases that were seen so far
	textKeys     []string
}

// nodeSize is added to the length of each value. Without it, millions of empty values would be free.
const nodeSize = 8

// The parser drops the tag "!", so that "! gpu" looks like "gpu". To find this tag, the checker
// parses a copy of the text in which it is replaced by bareTagMark. The replacement also happens
// inside strings and comments, where it does no harm.
const bareTagMark = "!-"

var (
	bareTag     = lazyRegexp(`!(?:<!>)?([\s\x{85}\x{2028}\x{2029}]|$)`)
	leadingZero = lazyRegexp(`^[-+]?_*0_*[0-9]`)
)

// knownTags are the tags of plain data, each with the kind of node that it fits.
var knownTags = map[string]yaml.Kind{
	"!!map": yaml.MappingNode, "!!seq": yaml.SequenceNode,
	"!!str": yaml.ScalarNode, "!!int": yaml.ScalarNode, "!!float": yaml.ScalarNode, "!!bool": yaml.ScalarNode,
	"!!null": yaml.ScalarNode, "!!timestamp": yaml.ScalarNode, "!!merge": yaml.ScalarNode,
}

var errLeadingZero = errors.New("has a leading zero, which YAML takes for the mark of an octal number: remove the zero, or put text in quotes")

// checkDocument parses d without expanding its aliases, and returns everything that is wrong.
func (c *yamlChecker) checkDocument(d *document) error {
	text := d.text
	if bytes.ContainsRune(text, '!') {
		text = bareTag().ReplaceAll(text, []byte(bareTagMark+"$1"))
	}
	var root yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	switch err := decoder.Decode(&root); {
	case errors.Is(err, io.EOF):
		return nil // The document has only comments.
	case err != nil:
		return d.syntaxError(err)
	}
	errs := c.checkValues(d, &root, false)
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		errs = append(errs, fmt.Errorf("line %d: more than one value: separate them by lines of \"---\"", d.line))
	}
	_, err := c.measureExpanded(d, &root, map[*yaml.Node]int{})
	return errors.Join(append(errs, err)...)
}

// syntaxError explains an error of the checker's parser. That parser names the line where the
// enclosing value begins, whereas the decoder names the line of the mistake. So the decoder is
// asked too, with a copy of the text that has no aliases to expand.
func (d *document) syntaxError(err error) error {
	_, decoderErr := sigsyaml.YAMLToJSON(bytes.ReplaceAll(d.text, []byte("*"), []byte("x")))
	if decoderErr != nil && yamlLine().MatchString(decoderErr.Error()) {
		err = decoderErr
	}
	return d.yamlError(err)
}

// checkValues returns an error for each unknown tag and each leading zero in n and below. isText means
// that n is the value of one of the textKeys, where a leading zero is allowed.
func (c *yamlChecker) checkValues(d *document, n *yaml.Node, isText bool) []error {
	var errs []error
	line := d.line + n.Line - 1
	isTagged := n.Style&yaml.TaggedStyle != 0
	isNumber := !isText && (n.Tag == "!!int" || n.Tag == "!!float")
	switch {
	case isTagged && knownTags[n.Tag] != n.Kind:
		tag := n.Tag
		if tag == bareTagMark {
			tag = "!"
		}
		errs = append(errs, fmt.Errorf("line %d: YAML reads %q as a tag, not as text: %s", line, tag, quoteAdvice))
	case isNumber && leadingZero().MatchString(n.Value):
		errs = append(errs, fmt.Errorf("line %d: the number %s %w", line, n.Value, errLeadingZero))
	}
	for i, child := range n.Content {
		isValue := n.Kind == yaml.MappingNode && i%2 == 1
		isChildText := isValue && slices.Contains(c.textKeys, n.Content[i-1].Value)
		errs = append(errs, c.checkValues(d, child, isChildText)...)
	}
	return errs
}

const quoteAdvice = `put a value that begins with ! in quotes, as in nodeSelector: "!gpu"`

// measureExpanded returns the size of n with its aliases expanded. It adds each alias to c.expandedSize,
// and fails if that exceeds MaxSize or an alias is inside its own anchor. anchors has the size of
// each anchored node that has been measured to its end.
func (c *yamlChecker) measureExpanded(d *document, n *yaml.Node, anchors map[*yaml.Node]int) (int, error) {
	if n.Kind == yaml.AliasNode {
		line := d.line + n.Line - 1
		size, isComplete := anchors[n.Alias]
		if !isComplete {
			return 0, fmt.Errorf("line %d: the alias *%s is inside its own anchor: write the value out", line, n.Value)
		}
		c.expandedSize += size
		if c.expandedSize > MaxSize {
			return 0, fmt.Errorf("line %d: the alias *%s expands the file to more than %d bytes: use fewer aliases, or split the file", line, n.Value, MaxSize)
		}
		return size, nil
	}
	size := nodeSize + len(n.Value)
	for _, child := range n.Content {
		childSize, err := c.measureExpanded(d, child, anchors)
		if err != nil {
			return 0, err
		}
		size += childSize
	}
	if n.Anchor != "" {
		anchors[n] = size
	}
	return size, nil
}
