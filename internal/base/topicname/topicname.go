package topicname

import (
	"fmt"
	"strings"
)

// MaxLength is Kafka's limit: with partition and suffix, the name must fit in a file name.
const MaxLength = 249

// Problem returns why a name is invalid, in Kafka's words, or "".
func Problem(name string) string {
	switch {
	case name == "":
		return "Topic name is invalid: the empty string is not allowed"
	case name == ".", name == "..":
		return fmt.Sprintf("Topic name is invalid: '%s' is not allowed", name)
	case len(name) > MaxLength:
		return fmt.Sprintf("Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, MaxLength)
	case strings.ContainsFunc(name, illegal):
		return fmt.Sprintf("Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
	}
	return ""
}

// Valid reports whether a topic can have a name.
func Valid(name string) bool { return ValidPrefix(name) && name != "." && name != ".." }

// ValidPrefix reports whether a text is not empty, and a valid name can begin with it.
func ValidPrefix(text string) bool {
	return text != "" && len(text) <= MaxLength && !strings.ContainsFunc(text, illegal)
}

func illegal(r rune) bool {
	letter := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
	digit := r >= '0' && r <= '9'
	return !letter && !digit && !strings.ContainsRune("._-", r)
}
