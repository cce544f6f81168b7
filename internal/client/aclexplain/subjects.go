package aclexplain

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/api/schemaaccess"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/format/registry"
	"millrace/node/access"
	"millrace/node/schemas"
)

// SchemaReader returns the schemas of the registry. Their record names, references and aliases take part in decisions
// about subjects.
type SchemaReader func(context.Context, admin.Client) (*schemas.Image, error)

// subject returns the subject of the question, or "".
func (q *Question) subject() string {
	if e := q.asked[0]; access.IsSubject(e.Resource, e.Name) {
		return schemas.Canonical(strings.TrimPrefix(e.Name, access.SubjectPrefix))
	}
	return ""
}

// readSchemas sets the schemas, or why they are missing. asker is nil if the brokers do not disclose it.
func (j *evaluator) readSchemas(ctx context.Context, k admin.Client, asker *access.Who, read SchemaReader) {
	// A denied request would be audited.
	if asker != nil && !access.Decide(j.rules, j.acls, asker, access.Read, access.Topic, schemas.Topic).Allowed {
		j.unreadable = "you need READ on the topic " + schemas.Topic + " to find out"
		return
	}
	m, err := read(ctx, k)
	if err != nil {
		j.unreadable = "reading the schemas failed: " + err.Error()
		return
	}
	j.schemas = m
}

// subjectOperations are the Schema Registry's names for the operations that it does not tell apart.
var subjectOperations = map[access.Operation]access.Operation{
	access.Read: access.Describe, access.DescribeConfigs: access.Describe, access.Create: access.Write,
}

func (j *evaluator) decidingSubject(asked access.Entry) ruling {
	name, to := schemas.Canonical(strings.TrimPrefix(asked.Name, access.SubjectPrefix)), asked.Operation
	if same, ok := subjectOperations[to]; ok {
		to = same
	}
	subject := name
	onVersions := (to == access.Describe || to == access.Write) && asked.Operation != access.DescribeConfigs
	if j.schemas != nil && onVersions {
		subject = j.schemas.Target(name)
	}
	r := ruling{need: asked}
	r.need.Operation, r.need.Resource, r.need.Name = registry.Permission(j, to, subject)
	if r.need.Name != access.SubjectPrefix+subject {
		r.remark = fmt.Sprintf("no ACL of the subject decides, so %v on %s does", r.need.Operation,
			external(r.need).Argument)
	}
	switch {
	case j.allows(r.need) || j.Denied(to, access.Topic, access.SubjectPrefix+subject):
	case to == access.Write:
		j.writeAsProducer(&r, subject)
	case to == access.Describe && j.schemas == nil:
		j.readWithoutSchemas(&r, subject)
	case to == access.Describe:
		j.readAsConsumer(&r, subject)
		if onVersions && !j.allows(r.need) {
			j.readByReference(&r, subject)
		}
	}
	if subject != name {
		r.remark = strings.TrimSuffix("it is an alias of subject "+subject+"; "+r.remark, "; ")
	}
	r.remark = human.OneLine(r.remark)
	return r
}

func (j *evaluator) allows(need access.Entry) bool {
	return j.Allowed(need.Operation, need.Resource, need.Name)
}

// mayExist is false for a subject that is known to have no version.
func (j *evaluator) mayExist(subject string) bool {
	if j.schemas != nil {
		return len(j.schemas.Versions(subject, true)) > 0
	}
	return j.subjectExists == nil || *j.subjectExists
}

// writeAsProducer applies the rule for registering a subject of TopicRecordNameStrategy.
func (j *evaluator) writeAsProducer(r *ruling, subject string) {
	topic, creates := registry.CreatesAsProducer(j, subject)
	if !creates {
		return
	}
	r.need.Operation, r.need.Resource, r.need.Name = access.Write, access.Topic, topic
	r.remark = "WRITE on its topic lets a producer create this subject, and register that schema again; " +
		"later versions need WRITE on the subject"
	if j.mayExist(subject) {
		r.only = "to register a schema that the subject already has"
	}
}

// readAsConsumer applies the rule for a subject of TopicRecordNameStrategy that only its schema tells from other names.
func (j *evaluator) readAsConsumer(r *ruling, subject string) {
	need := r.need
	need.Operation, need.Resource, need.Name = registry.PermissionToRead(j, j.schemas, subject)
	if j.allows(need) {
		r.need = need
		r.remark = fmt.Sprintf("its schema is the record in its name, so DESCRIBE on topic %s covers it", need.Name)
	} else if topic, record := registry.ReadsAsConsumer(j, subject); topic != "" {
		r.remark = fmt.Sprintf("DESCRIBE on topic %s covers it only if its schema is the record %s", topic, record)
	}
}

// readByReference applies the rule for the versions that a readable schema refers to.
func (j *evaluator) readByReference(r *ruling, subject string) {
	var numbers []string
	for _, v := range j.schemas.Versions(subject, true) {
		if through, ok := schemaaccess.ReadableThrough(j, j.schemas, v); ok {
			numbers = append(numbers, strconv.Itoa(int(v.Number)))
			r.need.Operation, r.need.Resource, r.need.Name = registry.PermissionToRead(j, j.schemas, through)
			r.remark = fmt.Sprintf("the user may read subject %s, which refers to it", through)
		}
	}
	if len(numbers) > 0 {
		r.only = "to fetch version " + strings.Join(numbers, " or ") + " by its number or id"
	}
}

// readWithoutSchemas marks a denial as unknown if a record name or a reference could reverse it.
func (j *evaluator) readWithoutSchemas(r *ruling, subject string) {
	maySeeSubjects := func(e access.Entry) bool {
		applies := e.Principal == access.Everybody || slices.Contains(j.who.Principals, e.Principal)
		return e.Allow && applies && (e.Resource == access.Topic || e.Resource == access.Cluster)
	}
	switch {
	case !j.rules.Lenient && !slices.ContainsFunc(j.entries, maySeeSubjects):
	case !j.mayExist(subject):
		r.remark = strings.TrimSuffix("the subject has no version, and is assumed to be no alias; "+r.remark, "; ")
	default:
		r.unknown = true
		r.remark = "no ACL allows it directly, but the record that its schema declares, or a reference from another " +
			"schema, may; " + j.unreadable
	}
}
