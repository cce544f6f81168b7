package jsonschema

import (
	"regexp"
	"testing"
	"unicode"
)

func TestSpacesAreThoseOfECMAScript(t *testing.T) {
	for pattern, matchesSpace := range map[string]bool{
		`^\s$`: true, `^[\s]$`: true, `^[^\S]$`: true, `^\S$`: false, `^[^\s]$`: false, `^[[:digit:]\S]$`: false,
	} {
		re := regexp.MustCompile(withUnicodeSpaces(pattern))
		for r := range rune(0x10100) {
			space := unicode.Is(unicode.Zs, r) || (r >= '\t' && r <= '\r') || r == 0x2028 || r == 0x2029 || r == 0xFEFF
			if got := re.MatchString(string(r)); got != (space == matchesSpace) {
				t.Fatalf("%s on %U: got %v, want %v", pattern, r, got, !got)
			}
		}
	}
	for pattern, text := range map[string]string{`^[\s-a]+$`: "-a\u00a0", `^\\s\[\s$`: "\\s[\u3000"} {
		if !regexp.MustCompile(withUnicodeSpaces(pattern)).MatchString(text) {
			t.Errorf("%s does not match %q, want a match", pattern, text)
		}
	}
}
