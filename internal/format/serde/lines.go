package serde

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"slices"
)

// quotedKeys match a string at the start of a line, with the escapes of JSON and with those of CSV.
var quotedKeys = []*regexp.Regexp{regexp.MustCompile(`^"(?:[^"\\]|\\.)*"`), regexp.MustCompile(`^"(?:[^"]|"")*"`)}

// CutKey splits a line of a user's file at the first delimiter after its key. A key that is a JSON object or array may
// contain the delimiter. A quoted one may only with jsonKeys, since in CSV the quotes would be no part of it.
func CutKey(line, delimiter []byte, jsonKeys bool) (key, value []byte, _ error) {
	skipped := 0
	switch {
	case bytes.HasPrefix(line, delimiter):
	case jsonKeys, bytes.HasPrefix(line, []byte("{")), bytes.HasPrefix(line, []byte("[")):
		skipped = jsonPrefixLength(line)
	case quotesContain(line, delimiter):
		return nil, nil, fmt.Errorf("the quoted key of the record %.60q contains the key delimiter %q: "+
			"separate the keys with another character, such as a tab", line, delimiter)
	}
	i := bytes.Index(line[skipped:], delimiter)
	if i < 0 {
		return nil, nil, fmt.Errorf("no key delimiter %q after the key of the record %.60q", delimiter, line)
	}
	return line[:skipped+i], line[skipped+i+len(delimiter):], nil
}

// jsonPrefixLength returns the length of the JSON object, array or string with which a line begins, or 0.
func jsonPrefixLength(line []byte) int {
	d := jsontext.NewDecoder(bytes.NewBuffer(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if !slices.Contains([]jsontext.Kind{'{', '[', '"'}, d.PeekKind()) || d.SkipValue() != nil {
		return 0
	}
	return int(d.InputOffset())
}

// HasSeveralValues reports whether a text is a JSON object, array or string that something follows.
func HasSeveralValues(text []byte) bool {
	length := jsonPrefixLength(text)
	return length > 0 && len(bytes.TrimSpace(text[length:])) > 0
}

// quotesContain reports whether the first field of a line is in quotes, with the delimiter between them.
func quotesContain(line, delimiter []byte) bool {
	return slices.ContainsFunc(quotedKeys, func(pattern *regexp.Regexp) bool {
		quoted := pattern.Find(line)
		rest := line[len(quoted):]
		wholeField := len(rest) == 0 || bytes.HasPrefix(rest, delimiter)
		return wholeField && bytes.Contains(quoted, delimiter)
	})
}

// HasCRLines reports whether data is text with carriage returns that may separate lines.
func HasCRLines(data []byte) bool {
	return bytes.Contains(bytes.TrimRight(data, "\r"), []byte("\r")) && !HasControls(data)
}

// HasControls reports whether a line has control characters that text, even with a terminal's colours, does not.
func HasControls(line []byte) bool {
	return slices.ContainsFunc(line, func(b byte) bool { return b < ' ' && b != '\t' && b != '\r' && b != '\x1b' })
}
