package registry

import (
	"fmt"

	"millrace/internal/api/schemaaccess"
	"millrace/node/access"
	"millrace/node/schemas"
)

// Authorizer is the user of a request, as in endpoint.User.
type Authorizer interface {
	schemaaccess.User
	Authorize(to access.Operation, on access.Resource, name string) bool
	AuditChange(to access.Operation, on access.Resource, name, change string)
}

// permission adds the registry's errors and audit records to a permission.
type permission struct {
	schemaaccess.Permission
	// subject is the one that the permission is for, or "".
	subject string
}

func onCluster(to access.Operation) permission { return permission{schemaaccess.OnCluster(to), ""} }

func onTopic(to access.Operation, name string) permission {
	return permission{schemaaccess.Permission{To: to, On: access.Topic, Name: name}, ""}
}

func onSubject(a Authorizer, to access.Operation, scope string) permission {
	return permission{schemaaccess.OnSubject(a, to, scope), scope}
}

func toRead(a Authorizer, m *schemas.Image, subject string) permission {
	return permission{schemaaccess.ToRead(a, m, subject), subject}
}

func visible(a Authorizer, m *schemas.Image, subject string) bool {
	return schemaaccess.Visible(a, m, subject)
}

// Permission returns the ACL that decides whether the user may apply an operation to a subject or context.
func Permission(a Authorizer, to access.Operation, scope string) (_ access.Operation, on access.Resource, name string) {
	p := onSubject(a, to, schemas.Canonical(scope))
	return p.To, p.On, p.Name
}

// PermissionToRead is Permission for DESCRIBE, with the rules that depend on the subject's schemas.
func PermissionToRead(a Authorizer, m *schemas.Image, subject string) (access.Operation, access.Resource, string) {
	p := toRead(a, m, schemas.Canonical(subject))
	return p.To, p.On, p.Name
}

// Image returns all schemas to a user who may read their topic.
func (s *Service) Image(a Authorizer) (*schemas.Image, error) {
	if err := onTopic(access.Read, schemas.Topic).require(a); err != nil {
		return nil, err
	}
	return s.store().Latest(readTimeout)
}

// onNewSubject reports whether the user may create a subject of TopicRecordNameStrategy as a producer of its topic.
// That gives no permission on a subject that exists.
func onNewSubject(a Authorizer, subject string) (p permission, ok bool) {
	its, byRecord := schemaaccess.OnTopic(access.Write, subject)
	topic := permission{its, subject}
	denied := a.Denied(access.Write, access.Topic, access.SubjectPrefix+subject)
	return topic, byRecord && topic.Name != "" && schemas.ContextOf(subject) == schemas.DefaultContext && !denied && topic.allowed(a)
}

// CreatesAsProducer reports whether the user may create a subject because of WRITE on its topic, and names that.
func CreatesAsProducer(a Authorizer, subject string) (topic string, ok bool) {
	p, ok := onNewSubject(a, schemas.Canonical(subject))
	return p.Name, ok
}

// ReadsAsConsumer returns a topic through which the user may read a subject if its schema declares a record, or "".
func ReadsAsConsumer(a Authorizer, subject string) (topic, record string) {
	subject = schemas.Canonical(subject)
	for topic, record := range schemaaccess.RecordSplits(subject) {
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

func (p permission) allowed(a Authorizer) bool { return a.Allowed(p.To, p.On, p.Name) }

func (p permission) require(a Authorizer) error {
	if a.Authorize(p.To, p.On, p.Name) {
		return nil
	}
	const denial = "User is denied operation %v on %v %s"
	if own := access.SubjectPrefix + p.subject; p.subject != "" && p.On == access.Topic && p.Name != own {
		return refuse(codeForbidden, denial+"; %[1]v on %[2]v %[4]s alone would do", p.To, p.On, p.Name, own)
	}
	return refuse(codeForbidden, denial, p.To, p.On, p.Name)
}

func (p permission) audit(a Authorizer, format string, args ...any) {
	a.AuditChange(p.To, p.On, p.Name, fmt.Sprintf(format, args...))
}

// requireVersion checks that the user may read a version, and does not reveal whether it exists.
func requireVersion(a Authorizer, m *schemas.Image, subject string, number int32) error {
	if v, err := m.Version(subject, number, true); err == nil && number != Latest && schemaaccess.VersionReadable(a, m, v) {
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
	if s.options.OpenIDs || schemaaccess.SchemaReadable(a, m, found) {
		return nil
	}
	_ = toRead(a, m, schemaaccess.LikelySubject(m, found, asked)).require(a) // only for the audit log
	return refuse(codeForbidden, "User is denied operation DESCRIBE on the subjects of schema %d", found.ID)
}
