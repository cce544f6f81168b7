package config

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ParseProperties parses a Java properties file, the format of Kafka's configuration. A line is name=value,
// name:value or "name value"; # and ! begin comments; a trailing backslash continues the line. The escapes
// are \n, \t, \r, \f, \\, \uXXXX, and a backslash before any other character. If a name is repeated, the last
// value wins.
func ParseProperties(text []byte) (map[string]string, error) { return parseProperties(text, false) }

// ParseBrokerProperties is ParseProperties for a broker's file. A property that is not UTF-8 is read as ISO 8859-1, as Kafka reads it.
func ParseBrokerProperties(text []byte) (map[string]string, error) {
	return parseProperties(text, true)
}

func parseProperties(text []byte, latin1 bool) (map[string]string, error) {
	values := make(map[string]string)
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
	for i := 0; i < len(lines); i++ {
		var line string
		if line, i = logicalLine(lines, i); line == "" {
			continue
		}
		if latin1 && !utf8.ValidString(line) {
			line = fromLatin1(line)
		}
		name, value := cutProperty(line)
		key, err := unescape(name)
		if err != nil {
			return nil, fmt.Errorf("property %q: %w", name, err)
		}
		if values[key], err = unescape(value); err != nil {
			return nil, fmt.Errorf("property %q: %w", name, err)
		}
		if !utf8.ValidString(line) {
			return nil, fmt.Errorf("property %q on line %d is not valid UTF-8 and its encoding is unknown: save the file as UTF-8", key, i+1)
		}
	}
	return values, nil
}

// logicalLine joins the line at index i with those that continue it, and returns the index of the last. A comment is empty.
func logicalLine(lines []string, i int) (string, int) {
	var joined strings.Builder
	for ; i < len(lines); i++ {
		line := strings.TrimLeft(lines[i], " \t\f")
		if joined.Len() == 0 && (strings.HasPrefix(line, "#") || strings.HasPrefix(line, "!")) {
			return "", i
		}
		if !continued(line) {
			return joined.String() + line, i
		}
		joined.WriteString(line[:len(line)-1])
	}
	return joined.String(), i - 1
}

func fromLatin1(text string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		b.WriteRune(rune(c))
	}
	return b.String()
}

// continued tells if a line ends in an odd number of backslashes.
func continued(line string) bool {
	n := len(line) - len(strings.TrimRight(line, `\`))
	return n%2 == 1
}

// cutProperty splits at the first =, : or space that is not escaped.
func cutProperty(line string) (name, value string) {
	end := len(line)
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' {
			i++
		} else if strings.IndexByte("=: \t\f", line[i]) >= 0 {
			end = i
			break
		}
	}
	value = strings.TrimLeft(line[end:], " \t\f")
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], " \t\f")
	}
	return line[:end], value
}

func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			b.WriteByte(s[i])
			continue
		}
		i++
		switch c := s[i]; c {
		case 'n':
			b.WriteByte('\n')
		case 't':
			b.WriteByte('\t')
		case 'r':
			b.WriteByte('\r')
		case 'f':
			b.WriteByte('\f')
		case 'u':
			if i+5 > len(s) {
				return "", fmt.Errorf(`\u needs four hexadecimal digits`)
			}
			n, err := strconv.ParseUint(s[i+1:i+5], 16, 16)
			if err != nil {
				return "", fmt.Errorf(`\u needs four hexadecimal digits`)
			}
			r := rune(n)
			i += 4
			if utf16.IsSurrogate(r) && i+7 <= len(s) && s[i+1:i+3] == `\u` { // a character in two halves
				if low, err := strconv.ParseUint(s[i+3:i+7], 16, 16); err == nil && utf16.DecodeRune(r, rune(low)) != utf8.RuneError {
					r = utf16.DecodeRune(r, rune(low))
					i += 6
				}
			}
			b.WriteRune(r)
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), nil
}

// CheckProperties returns the known properties in canonical form, and the sorted names that Millrace does not
// use: Kafka's (see ForeignKey) and unknown ones, which may belong to a plugin. It is an error if a known
// name has an invalid value, or if CheckMisnamed refuses a name.
func CheckProperties(values map[string]string) (known map[string]string, unknown []string, err error) {
	known = make(map[string]string)
	for _, name := range sortedNames(values) {
		k := BrokerKey(name)
		if k == nil {
			if err := CheckMisnamed(name); err != nil {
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
