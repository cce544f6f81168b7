package registry

import (
	"fmt"

	"millrace/node/access"
	"millrace/node/schemas"
)

// Authorizer is the user of a request, as in endpoint.User.
type Authorizer interface {
	Allowed(to access.Operation, on access.Resource, name string) bool
	Denied(to access.Operation, on access.Resource, name string) bool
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

// Permission returns the ACL that decides whether the user may apply an operation to a subject or context.
func Permission(a Authorizer, to access.Operation, scope string) (_ access.Operation, on access.Resource, name string) {
	p := onSubject(a, to, schemas.Canonical(scope))
	return p.to, p.on, p.name
}

// onSubject returns the permission that decides an operation on a scope. An ACL on the subject itself comes first, whether it
// allows or denies. Without one, the subject's topic or the cluster decides.
func onSubject(a Authorizer, to access.Operation, scope string) permission {
	cluster := onCluster(access.Alter)
	if to == access.Describe {
		cluster = onCluster(to)
	}
	if scope == "" || scope == schemas.GlobalScope {
		return cluster
	}
	own := permission{to, access.Topic, access.SubjectPrefix + scope}
	if a.Denied(own.to, own.on, own.name) {
		return own
	}
	topic, byRecord := onTopic(to, scope)
	byKeyOrValue := topic.name != "" && !byRecord
	switch {
	case byKeyOrValue && (to == access.Describe || to == access.Write):
		return firstAllowed(a, topic, own)
	case to != access.Describe:
		return firstAllowed(a, cluster, own)
	case topic.name != "":
		return firstAllowed(a, topic, own, cluster)
	}
	return firstAllowed(a, own, cluster)
}

// firstAllowed returns the first permission that the user has, or else the first, which a denial names as missing.
func firstAllowed(a Authorizer, choices ...permission) permission {
	for _, p := range choices {
		if p.allowed(a) {
			return p
		}
	}
	return choices[0]
}

// toRead returns the permission that decides reading a subject. Unlike onSubject, it also knows the subjects of
// TopicRecordNameStrategy that only their schemas tell from other names.
func toRead(a Authorizer, m *schemas.Image, subject string) permission {
	p := onSubject(a, access.Describe, subject)
	if p.allowed(a) || a.Denied(access.Describe, access.Topic, access.SubjectPrefix+subject) {
		return p
	}
	for topic, record := range recordSplits(subject) {
		// The ACL comes first, so that users without it cause no look at the schemas.
		if its := (permission{access.Describe, access.Topic, topic}); its.allowed(a) && hasRecord(m, subject, record) {
			return its
		}
	}
	return p
}

// PermissionToRead is Permission for DESCRIBE, with the rules that depend on the subject's schemas.
func PermissionToRead(a Authorizer, m *schemas.Image, subject string) (access.Operation, access.Resource, string) {
	p := toRead(a, m, schemas.Canonical(subject))
	return p.to, p.on, p.name
}

// Image returns all schemas to a user who may read their topic.
func (s *Service) Image(a Authorizer) (*schemas.Image, error) {
	if err := (permission{access.Read, access.Topic, schemas.Topic}).require(a); err != nil {
		return nil, err
	}
	return s.store().Latest(readTimeout)
}

// onTopic returns a permission without a name for a subject that belongs to no topic.
func onTopic(to access.Operation, subject string) (p permission, byRecord bool) {
	topic, byRecord := schemas.TopicOf(subject)
	if access.IsSubject(access.Topic, topic) {
		topic = ""
	}
	return permission{to, access.Topic, topic}, byRecord
}

// onNewSubject reports whether the user may create a subject of TopicRecordNameStrategy as a producer of its topic.
// That gives no permission on a subject that exists.
func onNewSubject(a Authorizer, subject string) (p permission, ok bool) {
	topic, byRecord := onTopic(access.Write, subject)
	denied := a.Denied(access.Write, access.Topic, access.SubjectPrefix+subject)
	return topic, byRecord && topic.name != "" && schemas.ContextOf(subject) == schemas.DefaultContext && !denied && topic.allowed(a)
}

// CreatesAsProducer reports whether the user may create a subject because of WRITE on its topic, and names that.
func CreatesAsProducer(a Authorizer, subject string) (topic string, ok bool) {
	p, ok := onNewSubject(a, schemas.Canonical(subject))
	return p.name, ok
}

// ReadsAsConsumer returns a topic through which the user may read a subject if its schema declares a record, or "".
func ReadsAsConsumer(a Authorizer, subject string) (topic, record string) {
	subject = schemas.Canonical(subject)
	for topic, record := range recordSplits(subject) {
		denied := a.Denied(access.Describe, access.Topic, access.SubjectPrefix+subject)
		if !denied && a.Allowed(access.Describe, access.Topic, topic) {
			return topic, record
		}
	}
	return "", ""
}

// onMode returns the permission to change a mode. IMPORT lets its users choose ids, which all subjects of a context share.
func onMode(a Authorizer, scope string, mode schemas.Mode) permission {
	if mode == schemas.Import {
		scope = schemas.Qualify(schemas.ContextOf(scope), "")
	}
	return onSubject(a, access.Alter, scope)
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

func visible(a Authorizer, m *schemas.Image, subject string) bool {
	return toRead(a, m, subject).allowed(a)
}

// readable reports whether the user may describe the subject of a version, or of one that refers to it directly or indirectly.
// Deserializers fetch references by subject and version, so a topic's consumers must be able to read them.
func readable(a Authorizer, m *schemas.Image, v *schemas.Version) bool {
	_, ok := ReadableThrough(a, m, v)
	return ok
}

// ReadableThrough returns the subject that makes a version readable: its own, or that of a version which refers to it.
func ReadableThrough(a Authorizer, m *schemas.Image, v *schemas.Version) (subject string, ok bool) {
	if a.Denied(access.Describe, access.Topic, access.SubjectPrefix+v.Subject) {
		return "", false
	}
	seen := map[*schemas.Version]bool{}
	for queue := []*schemas.Version{v}; len(queue) > 0; queue = queue[1:] {
		if visible(a, m, queue[0].Subject) {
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

// requireVersion checks that the user may read a version, and does not reveal whether it exists.
func requireVersion(a Authorizer, m *schemas.Image, subject string, number int32) error {
	if v, err := m.Version(subject, number, true); err == nil && number != Latest && readable(a, m, v) {
		return nil
	}
	return toRead(a, m, subject).require(a)
}

// requireReferences checks that the user may read what a schema refers to: a reference opens a version, and prevents its deletion.
func requireReferences(a Authorizer, m *schemas.Image, subject string, references []schemas.Reference) error {
	for _, r := range references {
		if err := requireVersion(a, m, schemas.Within(schemas.ContextOf(subject), r.Subject), r.Version); err != nil {
			return err
		}
	}
	return nil
}

// requireSchema checks that the user may read a schema by its id or GUID. The audit log gets the missing permission,
// but the error names no subject. asked is the subject of the request, or "".
func (s *Service) requireSchema(a Authorizer, m *schemas.Image, found *schemas.Schema, asked string) error {
	if s.options.OpenIDs || anyUseReadable(a, m, found) {
		return nil
	}
	_ = toRead(a, m, likelySubject(m, found, asked)).require(a) // only for the audit log
	return refuse(codeForbidden, "User is denied operation DESCRIBE on the subjects of schema %d", found.ID)
}

// likelySubject returns the subject through which a user most likely expects to read a schema: the one that it has
// asked for, or else one of no topic.
func likelySubject(m *schemas.Image, s *schemas.Schema, asked string) (subject string) {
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

func anyUseReadable(a Authorizer, m *schemas.Image, s *schemas.Schema) bool {
	for v := range m.Uses(s) {
		if readable(a, m, v) {
			return true
		}
	}
	return false
}
