package changecheck

import (
	"strings"

	"millrace/node/access"
)

// principalProblem returns why a principal is a mistyped form of another, or "".
func principalProblem(principal string) string {
	if principal == access.Everybody {
		return ""
	}
	kind, name, _ := strings.Cut(principal, ":")
	switch {
	case kind != "User" && kind != "Group":
		return "its type is neither User nor Group"
	case hasType(name):
		return "the type is repeated or misspelled"
	case strings.HasSuffix(name, "*"):
		return "the only pattern for principals is " + access.Everybody
	}
	return spellingProblem(name)
}

// userProblem returns why a text is not the plain name of one user, or "".
func userProblem(name string) string {
	switch {
	case hasType(name):
		return "a user's name is written without User:, and cannot be a group"
	case strings.HasSuffix(name, "*"):
		return "a name is no pattern"
	}
	return spellingProblem(name)
}

// hasType reports whether a name begins with the type of a principal, in any spelling.
func hasType(name string) bool {
	prefix, _, prefixed := strings.Cut(name, ":")
	prefix = strings.TrimSpace(prefix)
	return prefixed && (strings.EqualFold(prefix, "User") || strings.EqualFold(prefix, "Group"))
}

func spellingProblem(name string) string {
	switch {
	case name == "":
		return "the name is missing"
	case name != strings.TrimSpace(name):
		return "the name begins or ends with a space"
	case strings.ContainsAny(name, "\u200b\ufeff"): // copying from a web page or a file adds them
		return "the name has a space of zero width"
	}
	return ""
}

// isList reports whether a name looks like several. Those from certificates and LDAP have commas too, and also "=".
func isList(name string) bool { return strings.ContainsAny(name, ",;") && !strings.Contains(name, "=") }

// oddName returns why a name that clients choose freely is unlikely to be that of any, or "".
func oddName(name string) string {
	switch {
	case name == "":
		return ""
	case isList(name):
		return "it is one name, and no list"
	}
	return spellingProblem(name)
}
