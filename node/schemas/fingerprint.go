package schemas

import (
	"slices"
	"strings"
	"unicode/utf8"

	"millrace/internal/base/ordered"
)

// fingerprint hashes the set of words in a text. Spellings of one schema that differ in layout, order or the qualification of
// names have the same words, so it selects the stored schemas that are worth parsing. It never decides that two are the same.
func fingerprint(text string) int32 {
	hashes := make([]uint64, 0, 256)
	start := 0
	for i := 0; i <= len(text); i++ {
		if i < len(text) && isWordByte(text[i]) {
			continue
		}
		if word := text[start:i]; word != "" && !dependsOnSpelling(word) {
			hashes = append(hashes, ordered.String(word).Hash())
		}
		start = i + 1
	}
	slices.Sort(hashes)
	var sum uint64
	for _, h := range slices.Compact(hashes) {
		sum = ordered.Mix(sum + h)
	}
	return int32(sum)
}

func isWordByte(c byte) bool {
	return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || c == '_' || c >= utf8.RuneSelf
}

// dependsOnSpelling reports whether a word can be implicit, as those of a Protobuf map entry are.
func dependsOnSpelling(word string) bool {
	switch word {
	case "type", "namespace", "syntax", "proto2", "optional", "repeated", "map", "option", "map_entry", "true", "key", "value", "1", "2":
		return true
	}
	return strings.HasSuffix(word, "Entry")
}

func (s *Schema) fingerprintKey() key {
	return key{name: s.Context, number: s.fingerprint, otherNumber: s.ID}
}
