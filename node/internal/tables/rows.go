package tables

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/schemaaccess"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

const (
	registryTimeout = 3 * time.Second
	// maxIDsBehind separates the ids that a mirrored registry may still get from bytes that only resemble an id.
	maxIDsBehind = 10_000
)

// layoutOf has the legacy rules until the table has a history of its columns.
func layoutOf(m *iceberg.Metadata) tabledata.Layout {
	return tabledata.Layout{Schema: m.CurrentSchema(), LastColumnID: m.LastColumnID,
		Columns: m.Properties[tabledata.ColumnsProperty], Fields: m.Properties[tabledata.FieldsProperty]}
}

// layout is that for new rows.
func (r *round) layout() tabledata.Layout {
	l := layoutOf(r.state.Metadata)
	l.Upsert, l.Envelope = r.settings.Upsert, r.mode().Envelope()
	l.RecordsWarnings = true
	l.Fields = cmp.Or(l.Fields, tabledata.EmptyProperty)
	specs := slices.Clone(r.state.Metadata.Specs)
	if r.chosen != nil { // it may be committed together with new columns
		specs = append(specs, r.chosen.Spec)
	}
	for _, spec := range specs {
		for _, f := range spec.Fields {
			l.PartitionNames = append(l.PartitionNames, f.Name)
		}
	}
	return l
}

// setRecord points a record at the bytes of r, and reuses its headers.
func setRecord(into *tabledata.Record, partition int32, r *batch.Record) {
	headers := into.Headers[:0]
	for _, h := range r.Headers {
		headers = append(headers, tabledata.Header(h))
	}
	*into = tabledata.Record{Partition: partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: headers}
}

// rowOptions returns the options for converting the records that a topic has now. A later record may have a schema that
// they lack, so the caller must determine its end offsets first.
func (s *Service) rowOptions(topic string, raw bool) (tabledata.Options, error) {
	if raw {
		return tabledata.Options{}, nil
	}
	l := schemaLookup{decoder: s.broker.Config.SchemaDecoder, topic: topic, restricted: s.registry.Restricted()}
	metadata := s.broker.Store.Catalog()
	if t, ok := metadata.Topic(schemas.Topic); ok {
		l.mirrored = metadata.Importing(t.ID) != nil
	}
	var err error
	if l.image, err = s.registry.Latest(registryTimeout); err != nil {
		return tabledata.Options{}, err
	}
	var keys, values config.SubjectStrategy
	t, exists := metadata.Topic(topic)
	if former := metadata.FormerlyNamed(topic); !exists && len(former) > 0 {
		t, exists = former[0], true
	}
	if exists {
		settings := s.broker.TopicConfig(metadata, t)
		keys, values = settings.KeySchema.Strategy, settings.ValueSchema.Strategy
	}
	o := tabledata.Options{Key: l.part(topic+"-key", keys), Value: l.part(topic+"-value", values)}
	if !o.Key.HasSubject {
		// Integer keys resemble ids, and must not make the table wait for a mirror.
		l.mirrored = false
		o.Key = l.part(topic+"-key", keys)
	}
	o.Key.ParseConnect, o.Value.ParseConnect = s.backend.ParseConnect, s.backend.ParseConnect
	return o, nil
}

// schemaLookup finds the schemas of a topic's keys or values. It never waits, so it can run inside Tasks.Compute.
type schemaLookup struct {
	image    *schemas.Image
	topic    string
	subject  string
	strategy config.SubjectStrategy
	decoder  core.SchemaDecoder
	// mirrored means that a record can arrive before its schema.
	mirrored bool
	// restricted means that ACLs decide who may read a schema.
	restricted bool
}

func (l schemaLookup) part(subject string, strategy config.SubjectStrategy) tabledata.Part {
	l.subject, l.strategy = subject, strategy
	p := tabledata.Part{Lookup: l.find, JSONVersions: l.jsonVersions, HasSubject: len(l.image.Versions(subject, false)) > 0}
	latest, err := l.image.Version(l.image.Target(subject), schemas.Latest, false)
	// An alias can lead to another context, in which the id means another schema.
	if err == nil && latest.Type == "JSON" && schemas.ContextOf(latest.Subject) == schemas.DefaultContext {
		p.Latest = latest.ID
	}
	return p
}

// jsonVersions includes the soft-deleted ones.
func (l schemaLookup) jsonVersions() (ids []int32) {
	subject := l.image.Target(l.subject)
	for _, v := range l.image.Versions(subject, true) {
		if v.Type == "JSON" && schemas.ContextOf(v.Subject) == schemas.DefaultContext {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// subjectOf returns the subject under which the topic has a schema, or "".
func (l schemaLookup) subjectOf(s *schemas.Schema) string {
	uses := slices.Collect(l.image.Uses(s))
	// These are the subjects of TopicNameStrategy, TopicRecordNameStrategy and RecordNameStrategy.
	for _, matches := range []func(*schemas.Version) bool{
		func(v *schemas.Version) bool { return v.Subject == l.image.Target(l.subject) },
		func(v *schemas.Version) bool { return schemas.SubjectTies(l.subject, v.Subject) },
		func(v *schemas.Version) bool { return !strings.Contains(v.Subject, "-") },
	} {
		if at := slices.IndexFunc(uses, matches); at >= 0 {
			return uses[at].Subject
		}
	}
	return ""
}

// versions returns the ids in the subject under which the topic has a schema, including the soft-deleted ones.
func (l schemaLookup) versions(s *schemas.Schema) (ids []int32) {
	if subject := l.subjectOf(s); subject != "" {
		for _, v := range l.image.Versions(subject, true) {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// aliasedElsewhere returns the ids of the schemas with aliases in a schema's context that its subject lacks.
func (l schemaLookup) aliasedElsewhere(s *schemas.Schema) (ids []int32) {
	own := append(l.versions(s), s.ID)
	for other := range l.image.Schemas {
		if other.Context == s.Context && other.HasAliases() && !slices.Contains(own, other.ID) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

func (l schemaLookup) ties(s *schemas.Schema) bool {
	return l.image.Ties(l.subject, s) || (l.strategy == config.RecordName && l.image.HasRecordSubject(s))
}

func (l schemaLookup) find(ref schemas.Ref) (tabledata.Registered, error) {
	stored := l.image.Resolve(l.subject, ref)
	if stored == nil {
		ahead := int64(ref.ID) - int64(l.image.HighestID(schemas.DefaultContext))
		if l.mirrored && ahead > 0 && ahead <= maxIDsBehind {
			return tabledata.Registered{}, fmt.Errorf("the mirror has not copied schema %v yet; table.columns=raw continues without it", ref)
		}
		return tabledata.Registered{}, tabledata.ErrNotRegistered
	}
	r := tabledata.Registered{ID: stored.ID, Guessed: !l.ties(stored), MixedIndexes: l.image.MixedIndexes(stored)}
	r.Subject = cmp.Or(l.subjectOf(stored), schemaaccess.LikelySubject(l.image, stored, ""))
	r.Private = l.restricted && !schemaaccess.SchemaReadable(schemaaccess.ConsumerOf(l.topic), l.image, stored)
	r.Versions = func() []int32 { return l.versions(stored) }
	r.Version = func(id int32) tabledata.Source {
		source, _ := l.parse(l.image.Schema(stored.Context, id)) // the error shows once a record has that version
		return source
	}
	if stored.Type == schemas.Avro {
		r.AliasedElsewhere = func() []int32 { return l.aliasedElsewhere(stored) }
		r.DeletedAliases = func(other int32) bool {
			subject := l.subjectOf(stored)
			return subject != "" && l.image.MayHaveDeletedAliases(subject, stored.ID, other)
		}
	}
	r.Source, r.Invalid = l.parse(stored)
	return r, nil
}

var errNoDecoder = errors.New("this broker has no decoder for it")

func (l schemaLookup) parse(stored *schemas.Schema) (tabledata.Source, error) {
	if l.decoder == nil {
		return nil, errNoDecoder
	}
	imports, err := l.image.Imports(stored.Context, stored.References)
	if err != nil {
		return nil, err
	}
	text := core.SchemaSource{Type: stored.Type, Text: stored.Text}
	for _, i := range imports {
		text.Imports = append(text.Imports, core.SchemaImport{Name: i.Name, Text: i.Text, Fallback: i.Fallback})
	}
	parsed, err := l.decoder(text)
	if err != nil {
		return nil, err
	}
	source, ok := parsed.(tabledata.Source)
	if !ok {
		return nil, errNoDecoder
	}
	return source, nil
}
