// SPDX-License-Identifier: Apache-2.0

package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/internal/plaintext"
)

// Flag and environment variable for the file of settings.
const (
	FlagConfig = "config"
	EnvConfig  = "ALLOD_CONFIG"
)

// setting is one setting of a mode. It has the same name everywhere: the flag --log-level, the
// variable ALLOD_LOG_LEVEL, and log-level in the file of --config. The first of these that exists
// wins, then the default.
type setting struct {
	name  string
	def   string
	value value
	usage string
}

// value is a field of a mode's configuration, set and printed as text.
type value interface {
	// Set parses text. It changes the field only if text is valid.
	Set(text string) error
	String() string
}

// field parses text with parse and stores the result in to. parse must accept the text that fmt
// prints for a T.
type field[T any] struct {
	to    *T
	parse func(text string) (T, error)
}

func (f field[T]) Set(text string) error {
	v, err := f.parse(text)
	if err != nil {
		return err
	}
	*f.to = v
	return nil
}

func (f field[T]) String() string { return fmt.Sprint(*f.to) }

func (s setting) envName() string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(s.name, "-", "_"))
}

// flagText stores the text of a flag. loadAll validates it, together with all other settings.
type flagText struct{ text, kind string }

func (f *flagText) Set(text string) error { f.text = text; return nil }
func (f *flagText) String() string        { return f.text }
func (f *flagText) Type() string          { return f.kind }

// addFlags gives cmd a flag for each setting, and --config.
func addFlags(cmd *cobra.Command, all []setting) {
	cmd.Flags().String(FlagConfig, "", "YAML file with settings, whose keys are the flag names (env "+EnvConfig+")")
	for _, s := range all {
		f := &flagText{s.def, "string"}
		added := cmd.Flags().VarPF(f, s.name, "", s.usage+" (env "+s.envName()+")")
		if _, isBool := s.value.(field[bool]); isBool {
			f.kind, added.NoOptDefVal = "bool", "true"
		}
	}
}

// sources has the flag, variable or line that set each setting, by the setting's name; "" for a
// default.
type sources map[string]string

// loadAll sets each setting from its flag, else from its variable, else from the file, else to its default. It
// returns where each value came from. The error has everything that is wrong.
func loadAll(cmd *cobra.Command, all []setting) (sources, error) {
	path, file, err := loadFile(cmd, all)
	errs := []error{err}
	origins := sources{}
	for _, s := range all {
		text := cmd.Flags().Lookup(s.name).Value.String()
		origin := loadFromEnv(cmd, &text, s.name, s.envName())
		if line, ok := file[s.name]; ok && origin == "" {
			text, origin = line.text, fmt.Sprintf("%s:%d: %s", path, line.number, s.name)
		}
		origins[s.name] = origin
		if err := s.value.Set(text); err != nil {
			errs = append(errs, origins.wrapError(s.name, err))
		}
	}
	return origins, errors.Join(errs...)
}

// loadFile reads the file of --config. Without --config it returns nothing.
func loadFile(cmd *cobra.Command, all []setting) (path string, file map[string]fileSetting, err error) {
	if path, err = cmd.Flags().GetString(FlagConfig); err != nil {
		return "", nil, err
	}
	by := loadFromEnv(cmd, &path, FlagConfig, EnvConfig)
	if path == "" {
		return "", nil, nil
	}
	raw, err := plaintext.ReadFile(path)
	if err != nil {
		return path, nil, fmt.Errorf("%s: %w", describeSource(by, FlagConfig), err)
	}
	file, err = parseFile(path, raw, all)
	return path, file, err
}

// wrapError adds to err the flag, variable or line that set the setting.
func (s sources) wrapError(name string, err error) error {
	return fmt.Errorf("%s: %w", describeSource(s[name], name), err)
}

// fileSetting is a setting in a file.
type fileSetting struct {
	number int
	text   string
}

// parseFile parses the file at path and returns its settings by name. It leaves out unknown
// settings, repeated settings, and values of the wrong shape. The error lists all of these.
func parseFile(path string, raw []byte, all []setting) (map[string]fileSetting, error) {
	var doc, next yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(raw))
	switch err := d.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, nil // only comments
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if err := d.Decode(&next); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: the file has more than one YAML document; keep only one", path)
	}
	if err := manifest.CheckYAML(raw, textSettings(all)...); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	top := doc.Content[0]
	switch {
	case top.Tag == "!!null":
		return nil, nil
	case top.Kind != yaml.MappingNode:
		return nil, fmt.Errorf("%s:%d: the file is not a YAML map; write lines like \"log-level: debug\"", path, top.Line)
	}
	known := map[string]value{}
	for _, s := range all {
		known[s.name] = s.value
	}
	lines := map[string]fileSetting{}
	var errs []error
	// The content of a YAML mapping alternates between keys and values.
	for i := 0; i+1 < len(top.Content); i += 2 {
		key, value := top.Content[i], top.Content[i+1]
		list, isList := decodeList(known[key.Value], value)
		problem := ""
		switch first, isRepeated := lines[key.Value]; {
		case known[key.Value] == nil:
			problem = "unknown setting"
		case isRepeated:
			problem = fmt.Sprintf("it is already set in line %d", first.number)
		case isList:
			lines[key.Value] = fileSetting{key.Line, list.String()}
			continue
		case value.Kind != yaml.ScalarNode || value.Tag == "!!null":
			problem = "expected a single value"
		default:
			lines[key.Value] = fileSetting{key.Line, value.Value}
			continue
		}
		errs = append(errs, fmt.Errorf("%s:%d: %s: %s", path, key.Line, key.Value, problem))
	}
	return lines, errors.Join(errs...)
}

// decodeList returns the entries of node, if target takes a list and node is a YAML list of strings.
func decodeList(target value, node *yaml.Node) (list Classes, ok bool) {
	if !takesList(target) || node.Kind != yaml.SequenceNode {
		return nil, false
	}
	if err := node.Decode(&list); err != nil {
		return nil, false
	}
	return list, len(list) == len(node.Content) // Decode drops null entries.
}

func takesList(v value) bool {
	switch v.(type) {
	case field[Classes], field[SourceGrants]:
		return true
	}
	return false
}

// textSettings returns the names of the settings whose value is text, even if it looks like a number.
func textSettings(all []setting) []string {
	var names []string
	for _, s := range all {
		if _, isText := s.value.(field[string]); isText || takesList(s.value) {
			names = append(names, s.name)
		}
	}
	return names
}

// logValue returns every setting, and for values other than the default the flag, variable or line
// that set them.
func (s sources) logValue(all []setting) slog.Value {
	var attrs []slog.Attr
	for _, each := range all {
		text := each.value.String()
		if by := s[each.name]; by != "" {
			text += " (" + by + ")"
		}
		attrs = append(attrs, slog.String(each.name, text))
	}
	return slog.GroupValue(attrs...)
}
