package config

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"golang.org/x/text/encoding/charmap"
)

// ParseProperties parses a Java properties file, the format of Kafka's configuration. A file that is not UTF-8 is read
// as ISO 8859-1 throughout, as Java reads it. If a name is repeated, the last value wins. Errors quote no value.
func ParseProperties(text []byte) (map[string]string, error) {
	if !utf8.Valid(text) {
		text, _ = charmap.ISO8859_1.NewDecoder().Bytes(text) // every byte is a character
	}
	resolved, err := resolveJavaEscapes(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)) + "\n")
	if err != nil {
		return nil, err
	}
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	parsed, err := loader.LoadBytes([]byte(resolved))
	if err != nil {
		return nil, errors.New("a line has a value, but no name")
	}
	return parsed.Map(), nil
}

// commentOrEscape matches a comment, a continued line, a surrogate pair, or any other escape.
var commentOrEscape = regexp.MustCompile(`(?m)^[ \t\f]*[#!].*|\\\n[ \t\f]*[#!]?|` +
	`\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}|\\u[[:xdigit:]]{4}|\\.`)

// resolveJavaEscapes resolves what the library reads otherwise than Java: it continues no name on the next line, and
// turns each half of a surrogate pair into U+FFFD.
func resolveJavaEscapes(text string) (resolved string, err error) {
	resolved = commentOrEscape.ReplaceAllStringFunc(text, func(match string) string {
		if next, continued := strings.CutPrefix(match, "\\\n"); continued {
			return strings.TrimLeft(next, " \t\f")
		}
		if !strings.HasPrefix(match, `\u`) {
			return match
		}
		character, invalid := jsontext.AppendUnquote(nil, `"`+match+`"`)
		if invalid != nil && err == nil {
			line := strings.Count(text[:strings.Index(text, match)], "\n") + 1
			err = fmt.Errorf(`line %d: \u needs the four hexadecimal digits of a character; write a backslash as \\`, line)
		}
		if len(character) == utf8.UTFMax {
			return string(character)
		}
		return match
	})
	return resolved, err
}

// CheckProperties returns the known properties in canonical form, and the sorted names that Millrace does not
// use: Kafka's (see ForeignKey) and unknown ones, which may belong to a plugin. It is an error if a known
// name has an invalid value, or if CheckSetting refuses a setting.
func CheckProperties(values map[string]string) (known map[string]string, unknown []string, err error) {
	known = make(map[string]string)
	for _, name := range sortedNames(values) {
		k := BrokerKey(name)
		if k == nil {
			if err := CheckSetting(name, values[name], values); err != nil {
				return nil, nil, err
			}
			unknown = append(unknown, name)
			continue
		}
		if known[name], err = k.Canonical(values[name]); err != nil {
			return nil, nil, err
		}
	}
	return known, unknown, nil
}
