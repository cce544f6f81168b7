package schemaaccess

import (
	"millrace/node/access"
	"millrace/node/schemas"
)

// User evaluates the ACLs for one user.
type User interface {
	Allowed(to access.Operation, on access.Resource, name string) bool
	// Denied reports whether a deny ACL applies, as opposed to no ACL.
	Denied(to access.Operation, on access.Resource, name string) bool
}

// Permission is an operation on a resource.
type Permission struct {
	To   access.Operation
	On   access.Resource
	Name string
}

// Allowed reports whether a user has the permission.
func (p Permission) Allowed(a User) bool { return a.Allowed(p.To, p.On, p.Name) }

// OnCluster returns a permission on the cluster.
func OnCluster(to access.Operation) Permission {
	return Permission{to, access.Cluster, access.ClusterName}
}

// OnSubject returns the permission that decides an operation on a scope. An ACL on the subject itself comes first, whether it
// allows or denies. Without one, the subject's topic or the cluster decides.
func OnSubject(a User, to access.Operation, scope string) Permission {
	cluster := OnCluster(access.Alter)
	if to == access.Describe {
		cluster = OnCluster(to)
	}
	if scope == "" || scope == schemas.GlobalScope {
		return cluster
	}
	own := Permission{to, access.Topic, access.SubjectPrefix + scope}
	if a.Denied(own.To, own.On, own.Name) {
		return own
	}
	topic, byRecord := OnTopic(to, scope)
	byKeyOrValue := topic.Name != "" && !byRecord
	switch {
	case byKeyOrValue && (to == access.Describe || to == access.Write):
		return firstAllowed(a, topic, own)
	case to != access.Describe && cluster.Allowed(a):
		return cluster
	case to != access.Describe:
		// A denial names the result, and must not advise a grant on the whole cluster.
		return own
	case topic.Name != "":
		return firstAllowed(a, topic, own, cluster)
	}
	return firstAllowed(a, own, cluster)
}

// firstAllowed returns the first permission that the user has, or else the first, which a denial names as missing.
func firstAllowed(a User, choices ...Permission) Permission {
	for _, p := range choices {
		if p.Allowed(a) {
			return p
		}
	}
	return choices[0]
}

// ToRead returns the permission that decides reading a subject. Unlike OnSubject, it also knows the subjects of
// TopicRecordNameStrategy that only their schemas tell from other names.
func ToRead(a User, m *schemas.Image, subject string) Permission {
	p := OnSubject(a, access.Describe, subject)
	if p.Allowed(a) || a.Denied(access.Describe, access.Topic, access.SubjectPrefix+subject) {
		return p
	}
	for topic, record := range RecordSplits(subject) {
		// The ACL comes first, so that users without it cause no look at the schemas.
		if its := (Permission{access.Describe, access.Topic, topic}); its.Allowed(a) && hasRecord(m, subject, record) {
			return its
		}
	}
	return p
}

// OnTopic returns a permission without a name for a subject that belongs to no topic.
func OnTopic(to access.Operation, subject string) (p Permission, byRecord bool) {
	topic, byRecord := schemas.TopicOf(subject)
	if access.IsSubject(access.Topic, topic) {
		topic = ""
	}
	return Permission{to, access.Topic, topic}, byRecord
}

// Visible reports whether the user may read a subject.
func Visible(a User, m *schemas.Image, subject string) bool {
	return ToRead(a, m, subject).Allowed(a)
}

// VersionReadable reports whether the user may describe the subject of a version, or of one that refers to it
// directly or indirectly. Deserializers fetch references by subject and version, so a topic's consumers must be able to
// read them.
func VersionReadable(a User, m *schemas.Image, v *schemas.Version) bool {
	_, ok := ReadableThrough(a, m, v)
	return ok
}

// ReadableThrough returns the subject that makes a version readable: its own, or that of a version which refers to it.
func ReadableThrough(a User, m *schemas.Image, v *schemas.Version) (subject string, ok bool) {
	if a.Denied(access.Describe, access.Topic, access.SubjectPrefix+v.Subject) {
		return "", false
	}
	seen := map[*schemas.Version]bool{}
	for queue := []*schemas.Version{v}; len(queue) > 0; queue = queue[1:] {
		if Visible(a, m, queue[0].Subject) {
			return queue[0].Subject, true
		}
		for referrer := range m.Referrers(queue[0]) {
			if !seen[referrer] {
				seen[referrer], queue = true, append(queue, referrer)
			}
		}
	}
	return "", false
}

// SchemaReadable reports whether the user may read a schema by its id or GUID.
func SchemaReadable(a User, m *schemas.Image, s *schemas.Schema) bool {
	for v := range m.Uses(s) {
		if VersionReadable(a, m, v) {
			return true
		}
	}
	return false
}

// LikelySubject returns the subject through which a user most likely expects to read a schema: the one that it has
// asked for, or else one of no topic.
func LikelySubject(m *schemas.Image, s *schemas.Schema, asked string) (subject string) {
	for v := range m.Uses(s) {
		topic, _ := schemas.TopicOf(v.Subject)
		switch {
		case v.Subject == asked:
			return asked
		case subject == "" || topic == "":
			subject = v.Subject
		}
	}
	return subject
}

// ConsumerOf is a user with no other ACL than READ on a topic.
type ConsumerOf string

// Allowed implements User.
func (c ConsumerOf) Allowed(to access.Operation, on access.Resource, name string) bool {
	return (to == access.Read || to == access.Describe) && on == access.Topic && name == string(c)
}

// Denied implements User.
func (ConsumerOf) Denied(access.Operation, access.Resource, string) bool { return false }
