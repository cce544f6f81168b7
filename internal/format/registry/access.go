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
	inherited := cluster
	if topic, byRecord := onTopic(to, scope); topic.name != "" && !byRecord && (to == access.Describe || to == access.Write) {
		inherited = topic
	}
	if !inherited.allowed(a) && own.allowed(a) {
		return own
	}
	return inherited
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

func visible(a Authorizer, subject string) bool {
	return onSubject(a, access.Describe, subject).allowed(a)
}

// readable reports whether the user may describe the subject of a version, or of one that refers to it directly or indirectly.
// Deserializers fetch references by subject and version, so a topic's consumers must be able to read them.
func readable(a Authorizer, m *schemas.Image, v *schemas.Version) bool {
	if a.Denied(access.Describe, access.Topic, access.SubjectPrefix+v.Subject) {
		return false
	}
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

// requireVersion checks that the user may read a version, and does not reveal whether it exists.
func requireVersion(a Authorizer, m *schemas.Image, subject string, number int32) error {
	if v, err := m.Version(subject, number, true); err == nil && number != Latest && readable(a, m, v) {
		return nil
	}
	return onSubject(a, access.Describe, subject).require(a)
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

// requireSchema implements Options.AuthorizeIDs. Its error names no subject.
func (s *Service) requireSchema(a Authorizer, m *schemas.Image, found *schemas.Schema) error {
	if !s.options.AuthorizeIDs || anyUseReadable(a, m, found) {
		return nil
	}
	for v := range m.Uses(found) {
		if onSubject(a, access.Describe, v.Subject).require(a) != nil { // audits the denial
			break
		}
	}
	return refuse(codeForbidden, "User is denied operation DESCRIBE on the subjects of schema %d", found.ID)
}

func anyUseReadable(a Authorizer, m *schemas.Image, s *schemas.Schema) bool {
	for v := range m.Uses(s) {
		if readable(a, m, v) {
			return true
		}
	}
	return false
}
