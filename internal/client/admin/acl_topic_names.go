package admin

import (
	"fmt"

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
