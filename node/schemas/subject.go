package schemas

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// DefaultContext is the context of a subject without a prefix. The subject "orders" of context ".x" is named ":.x:orders".
const DefaultContext = "."

// GlobalScope is the context that has no subjects, and from which all contexts inherit their config and mode.
const GlobalScope = ":.__GLOBAL:"

// MaxSubjectBytes limits the name of a new subject.
const MaxSubjectBytes = 1000

// Split returns a subject's context and its name within it.
func Split(subject string) (context, name string) {
	if !strings.HasPrefix(subject, ":.") {
		return DefaultContext, subject
	}
	context, name, _ = strings.Cut(subject[1:], ":")
	return context, name
}

// Qualify is the inverse of Split. An empty name stands for the context itself, and in the default context for the whole registry.
func Qualify(context, name string) string {
	if context == DefaultContext {
		return name
	}
	return ":" + context + ":" + name
}

// Canonical returns the spelling of a subject that an image uses: ":.:orders" is "orders".
func Canonical(subject string) string { return Within(DefaultContext, subject) }

// Within returns the canonical subject for one that is in the given context unless it names its own.
func Within(context, subject string) string {
	if !strings.HasPrefix(subject, ":.") {
		return Qualify(context, subject)
	}
	for strings.HasPrefix(subject, ":.") {
		if context, subject = Split(subject); context != DefaultContext {
			break
		}
	}
	return Qualify(context, subject)
}

// ContextOf returns a subject's context.
func ContextOf(subject string) string {
	context, _ := Split(subject)
	return context
}

// checkScope validates a subject, a context, or "" for the whole registry.
func checkScope(scope string) error {
	switch {
	case len(scope) > MaxSubjectBytes:
		return refuse(InvalidSubject, "The subject has %d bytes; the limit is %d.", len(scope), MaxSubjectBytes)
	case !utf8.ValidString(scope) || strings.ContainsFunc(scope, unicode.IsControl):
		return refuse(InvalidSubject, "The specified subject %q is not valid: it has control characters or is not UTF-8.", scope)
	case strings.HasPrefix(scope, ":*:"):
		return refuse(InvalidSubject, "The specified subject '%s' is not valid: the wildcard context is for queries only.", scope)
	}
	return nil
}

// CheckSubject returns why no schema can be registered under a name. A blank subject is a mistake, unless it exists
// already or is imported.
func (m *Image) CheckSubject(subject string) error {
	_, name := Split(subject)
	switch {
	case name == "":
		return refuse(InvalidSubject, "The specified subject '%s' is not valid: its name is empty.", subject)
	case strings.TrimSpace(name) == "" && len(m.Versions(subject, true)) == 0 && m.Mode(subject) != Import:
		return refuse(InvalidSubject, "The specified subject %q is not valid: its name is blank.", subject)
	}
	return checkScope(subject)
}

// TopicOf returns the topic T of the subjects T-key and T-value, or with byRecord of one such as T-com.shop.Order, or else "".
// The record's name must have a namespace and a capital, which tells it from a word or a file name such as common-types.proto.
func TopicOf(subject string) (topic string, byRecord bool) {
	_, name := Split(subject)
	hyphen := strings.LastIndexByte(name, '-')
	if hyphen <= 0 {
		return "", false
	}
	topic, suffix := name[:hyphen], name[hyphen+1:]
	if suffix == "key" || suffix == "value" {
		return topic, false
	}
	dot := strings.LastIndexByte(suffix, '.')
	if initial, _ := utf8.DecodeRuneInString(suffix[dot+1:]); dot > 0 && unicode.IsUpper(initial) {
		return topic, true
	}
	return "", false
}
