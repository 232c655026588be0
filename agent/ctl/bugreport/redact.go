// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"regexp"
	"slices"
	"strings"
)

// redacted stands in the place of a value that may be secret.
const redacted = "REDACTED"

// sensitiveName matches the end of a name whose value is a credential.
const sensitiveName = `(?i:(?:token|secret|credentials?|passw(?:or)?d|passphrase|(?:private|preshared|api|access|secret|client|etcd)[ _-]?key)(?:[_-]data)?)`

// secretPatterns match credentials in free text. The first group stays, and the rest of a match is redacted.
var secretPatterns = []struct {
	// hints spares most texts the slow regular expression: a match contains one of them, in any case.
	hints   []string
	pattern *regexp.Regexp
	after   string // the end of a match that stays
}{
	{[]string{"private key-"}, regexp.MustCompile(`(?s)()-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|\z)`), ""},
	{[]string{"eyj"}, regexp.MustCompile(`()eyJ[\w-]{8,}\.[\w-]*(?:\.[\w-]*)?`), ""}, // a JWT, also one that was cut off
	{[]string{"bearer ", "basic "}, regexp.MustCompile(`(\bBearer |(?i:authorization\W{1,6}(?:basic|bearer) ))[\w.~+/=-]+`), ""},
	{[]string{"@"}, regexp.MustCompile(`(://)[^/\s"]*@`), "@"},
	// A password with a slash. The host and port of a URL without a password are followed by a slash at once.
	{[]string{"@"}, regexp.MustCompile(`(://)[^/:\s"\[]*:\d*[^\d/\s"][^\s"]*@`), "@"},
	// A block of YAML, whose line ends may be escaped. Its end is not known, so all indented lines are redacted.
	{namedSecretHints, regexp.MustCompile(`(` + sensitiveName + `:[ \t]*)[|>][+-]?(?:(?:\n|\\n)[ \t]+[^\n"\\]*)+`), ""},
	// Multus prints a network configuration as a list of bytes in its errors.
	{[]string{"stdindata"}, regexp.MustCompile(`(StdinData: ?\[)[\d ]+`), ""},
}

var (
	namedSecretHints = []string{"token", "secret", "credential", "pass", "key"}
	// namedSecret matches NAME=VALUE, NAME: VALUE and --NAME VALUE. The value is in escaped quotes, in double or
	// single quotes, or bare. The groups are the name with the separator, and the value.
	namedSecret = regexp.MustCompile(`(` + sensitiveName + `\\*["']?[ \t]*[:=][ \t]*|--[\w-]*` + sensitiveName + ` +)` +
		`(\\+".*?\\+"|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s"'\\{\[][^\s"\\]*)`)
	// errorChain matches the likes of "renew the token: connection refused", where the word is no value.
	errorChain = regexp.MustCompile(`^(?:token|secret|credentials?|\w+ key): [A-Za-z][a-z]{0,15}:?$`)
	// betweenStrings matches what lies between two strings in JSON. It looks like a value if the first ends in "token:".
	betweenStrings = regexp.MustCompile(`^"[]}]*[,:][[{]*"$`)
	secretFlag     = regexp.MustCompile(`^-[\w-]*` + sensitiveName + `$`)
	secretKey      = regexp.MustCompile(sensitiveName + `$`)
)

// redactText returns text without the tokens, passwords and keys that can be recognised.
func redactText(text string) string {
	lower := strings.ToLower(text)
	isInText := func(hint string) bool { return strings.Contains(lower, hint) }
	for _, p := range secretPatterns {
		if slices.ContainsFunc(p.hints, isInText) {
			text = p.pattern.ReplaceAllString(text, "${1}"+redacted+p.after)
		}
	}
	if !slices.ContainsFunc(namedSecretHints, isInText) {
		return text
	}
	return namedSecret.ReplaceAllStringFunc(text, func(match string) string {
		groups := namedSecret.FindStringSubmatch(match)
		name, value := groups[1], groups[2]
		if errorChain.MatchString(match) || betweenStrings.MatchString(value) {
			return match
		}
		// The quotes stay, so that JSON stays valid.
		quote := value[:len(value)-len(strings.TrimLeft(value, `\`))+1]
		if !strings.ContainsAny(quote, `"'`) {
			quote = ""
		}
		return name + quote + redacted + quote
	})
}

// Annotations, environment variables and ConfigMaps can hold anything, so only the values with these names stay.
var (
	knownAnnotation = regexp.MustCompile(`^([\w.-]+\.)?allod\.io/`)
	knownSetting    = regexp.MustCompile(`^(ALLOD_\w+|KUBERNETES_SERVICE_(HOST|PORT)|GOMAXPROCS|GOMEMLIMIT|GOGC)$`)
)

// redactObject removes from a Kubernetes object whatever may be secret, and bulk of no use. It returns o.
func redactObject(o map[string]any) map[string]any {
	for key, value := range o {
		switch key {
		case "managedFields", "images", "binaryData", "httpHeaders":
			delete(o, key)
			continue
		case "annotations":
			redactUnknown(value, knownAnnotation)
		case "data":
			redactUnknown(value, knownSetting)
		case "env":
			redactVariables(value)
		}
		if _, isText := value.(string); isText && secretKey.MatchString(key) {
			o[key] = redacted
			continue
		}
		o[key] = redactValue(value)
	}
	return o
}

func redactValue(value any) any {
	switch v := value.(type) {
	case string:
		return redactText(v)
	case map[string]any:
		return redactObject(v)
	case []any:
		followsSecretFlag := false
		for i, item := range v {
			v[i] = redactValue(item)
			if followsSecretFlag {
				v[i] = redacted
			}
			word, _ := item.(string)
			followsSecretFlag = strings.HasPrefix(word, "-") && secretFlag.MatchString(word)
		}
	}
	return value
}

// redactUnknown redacts the values of a map whose names are not known.
func redactUnknown(value any, known *regexp.Regexp) {
	entries, _ := value.(map[string]any)
	for name := range entries {
		if !known.MatchString(name) {
			entries[name] = redacted
		}
	}
}

// redactVariables redacts the values of a container's environment variables, except for Allod's settings.
func redactVariables(value any) {
	variables, _ := value.([]any)
	for _, each := range variables {
		variable, _ := each.(map[string]any)
		name, _ := variable["name"].(string)
		isSetting := knownSetting.MatchString(name) && !secretKey.MatchString(name)
		if _, hasValue := variable["value"]; hasValue && !isSetting {
			variable["value"] = redacted
		}
	}
}
