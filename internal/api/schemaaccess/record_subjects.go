package schemaaccess

import (
	"encoding/json"
	"iter"
	"regexp"
	"slices"
	"strings"

	"millrace/node/access"
	"millrace/node/schemas"
)

// A subject of TopicRecordNameStrategy is TOPIC-RECORD. schemas.TopicOf knows one by a namespace and a capital. Others,
// such as orders-Order, look like any name with a hyphen, so they count only if their schema declares that record.

// RecordSplits yields each topic and record name that a subject of no known topic may consist of. There can be several,
// because the title of a JSON Schema may have hyphens.
func RecordSplits(subject string) iter.Seq2[string, string] {
	return func(yield func(topic, record string) bool) {
		if topic, _ := schemas.TopicOf(subject); topic != "" {
			return
		}
		_, name := schemas.Split(subject)
		for i, r := range name {
			if r == ':' { // no topic has one, and ACLs on such names are those of subjects
				return
			}
			if r == '-' && i > 0 && !yield(name[:i], name[i+1:]) {
				return
			}
		}
	}
}

// hasRecord reports whether the first version of a subject declares a record. A serializer derives the subject from
// the record, so all versions do.
func hasRecord(m *schemas.Image, subject, record string) bool {
	for v := range m.WithPrefix(subject) {
		return v.Subject == subject && record != "" && declares(v.Type, v.Text, record)
	}
	return false
}

var (
	protobufPackage = regexp.MustCompile(`\bpackage\s+([\w.]+)\s*;`)
	protobufMessage = regexp.MustCompile(`\bmessage\s+(\w+)\s*\{`)
)

// declares reports whether serializers can take a record name from a schema. It does not compile the schema, because
// it runs during authorization.
func declares(t, text, record string) bool {
	simple := record[strings.LastIndexByte(record, '.')+1:]
	if !strings.Contains(text, simple) {
		return false
	}
	if t == "PROTOBUF" {
		if found := protobufPackage.FindStringSubmatch(text); found != nil {
			inPackage := false
			if record, inPackage = strings.CutPrefix(record, found[1]+"."); !inPackage {
				return false
			}
		}
		var messages []string
		for _, found := range protobufMessage.FindAllStringSubmatch(text, -1) {
			messages = append(messages, found[1])
		}
		return !slices.ContainsFunc(strings.Split(record, "."), func(part string) bool { return !slices.Contains(messages, part) })
	}
	var top struct{ Name, Namespace, Title string }
	_ = json.Unmarshal([]byte(text), &top) // a primitive type or a union has no name
	switch {
	case t != schemas.Avro:
		return top.Title == record
	case top.Namespace == "" || strings.Contains(top.Name, "."):
		return top.Name == record
	}
	return top.Namespace+"."+top.Name == record
}

// HasTopic reports whether the consumers of some topic may read a subject.
func HasTopic(m *schemas.Image, subject string) bool {
	if topic, _ := OnTopic(access.Describe, subject); topic.Name != "" {
		return true
	}
	for _, record := range RecordSplits(subject) {
		if hasRecord(m, subject, record) {
			return true
		}
	}
	return false
}
