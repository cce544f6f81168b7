package admin

import (
	"fmt"
	"strings"

	"millrace/internal/base/topicname"
	"millrace/node/access"
)

// CheckTopicNames rejects new ACLs for a name or prefix that no topic can have. Brokers accept them, as Kafka does, so listing and
// removing must not call it.
func CheckTopicNames(entries []access.Entry) error {
	for _, e := range entries {
		everyTopic := e.Pattern == access.Literal && e.Name == access.Anything
		if e.Resource != access.Topic || everyTopic || access.IsSubject(e.Resource, e.Name) {
			continue
		}
		if !topicname.ValidPrefix(e.Name) {
			return &Error{Kind: Invalid, Message: fmt.Sprintf("the ACL of %q for topic %q would never match", e.Principal, e.Name),
				Hint: "a topic's name has at most 249 ASCII letters, digits, '.', '_' and '-'"}
		}
	}
	return nil
}

// CheckNewACLs rejects ACLs that a user has typed, and that would never match because of their topic or principal.
func CheckNewACLs(entries []access.Entry) error {
	for _, e := range entries {
		if err := CheckPrincipal(e.Principal); err != nil {
			return err
		}
	}
	return CheckTopicNames(entries)
}

// CheckPrincipal rejects the principal of a new ACL if it is a mistyped form of another. Brokers compare principals
// exactly, so a DENY for it would leave the intended user allowed. Imports and removals must not call it.
func CheckPrincipal(principal string) error {
	why := principalProblem(principal)
	if why == "" {
		return nil
	}
	return &Error{Kind: Invalid, Message: fmt.Sprintf("the ACL of %q would never match: %s", principal, why),
		Hint: "write User:NAME, Group:NAME or User:*; `millrace acl import` takes any principal"}
}

// principalProblem returns what is wrong with the name in a principal, or "".
func principalProblem(principal string) string {
	_, name, _ := strings.Cut(principal, ":")
	prefix, _, prefixed := strings.Cut(name, ":")
	prefix = strings.TrimSpace(prefix)
	switch {
	case name == "":
		return "the name is missing"
	case name != strings.TrimSpace(name):
		return "the name begins or ends with a space"
	case strings.ContainsAny(name, "\u200b\ufeff"): // copying from a web page or a file adds them
		return "the name has a space of zero width"
	case prefixed && (strings.EqualFold(prefix, "User") || strings.EqualFold(prefix, "Group")):
		return "the type is repeated or misspelled"
	case strings.HasSuffix(name, "*") && principal != access.Everybody:
		return "the only pattern for principals is " + access.Everybody
	}
	return ""
}
