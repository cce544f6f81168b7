package registry

import (
	"fmt"
	"strings"

	"millrace/node/access"
	"millrace/node/schemas"
)

// Authorizer is the user of a request, as in endpoint.User.
type Authorizer interface {
	Allowed(to access.Operation, on access.Resource, name string) bool
	Authorize(to access.Operation, on access.Resource, name string) bool
	AuditChange(to access.Operation, on access.Resource, name, change string)
}

type permission struct {
	to   access.Operation
	on   access.Resource
	name string
}

func onCluster(to access.Operation) permission {
	return permission{to, access.Cluster, access.ClusterName}
}

// TopicOf returns the topic T of the subjects T-key and T-value, and "" for any other subject.
func TopicOf(subject string) string {
	_, name := schemas.Split(subject)
	for _, suffix := range []string{"-value", "-key"} {
		if topic, ok := strings.CutSuffix(name, suffix); ok {
			return topic
		}
	}
	return ""
}

// WritePermission returns the ACL that registering in a subject, and soft-deleting, needs.
func WritePermission(subject string) (to access.Operation, on access.Resource, name string) {
	p := onSubject(access.Write, schemas.Canonical(subject))
	return p.to, p.on, p.name
}

// onSubject returns the permission to describe or write a subject.
func onSubject(to access.Operation, subject string) permission {
	if topic := TopicOf(subject); topic != "" {
		return permission{to, access.Topic, topic}
	}
	if to == access.Write {
		return onCluster(access.Alter)
	}
	return onCluster(to)
}

func (p permission) allowed(a Authorizer) bool { return a.Allowed(p.to, p.on, p.name) }

func (p permission) require(a Authorizer) error {
	if a.Authorize(p.to, p.on, p.name) {
		return nil
	}
	return refuse(codeForbidden, "User is denied operation %v on %v %s", p.to, p.on, p.name)
}

func (p permission) audit(a Authorizer, format string, args ...any) {
	a.AuditChange(p.to, p.on, p.name, fmt.Sprintf(format, args...))
}

func visible(a Authorizer, subject string) bool {
	return onSubject(access.Describe, subject).allowed(a)
}

// readable reports whether the user may describe the subject of a version, or of one that refers to it directly or indirectly.
// Deserializers fetch references by subject and version, so a topic's consumers must be able to read them.
func readable(a Authorizer, m *schemas.Image, v *schemas.Version) bool {
	seen := map[*schemas.Version]bool{}
	for queue := []*schemas.Version{v}; len(queue) > 0; queue = queue[1:] {
		if visible(a, queue[0].Subject) {
			return true
		}
		for referrer := range m.Referrers(queue[0]) {
			if !seen[referrer] {
				seen[referrer], queue = true, append(queue, referrer)
			}
		}
	}
	return false
}
