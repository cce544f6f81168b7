package tables

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/api/schemaaccess"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/net/wire"
	"millrace/node/internal/core"
	"millrace/node/internal/schemalog"
	"millrace/node/schemas"
)

// subjectsProperty is the table property that holds adoptedSubjects. A rebuild keeps it, because the metadata
// still has the former columns.
const subjectsProperty = "millrace.subjects"

// adoptedSubjects has the ids of the schemas from which a table has taken columns, by subject. An id alone does not
// identify a schema: ids repeat between contexts, and a schema can be deleted.
type adoptedSubjects map[string][]int32

func subjectsOf(m *iceberg.Metadata) (adoptedSubjects, error) {
	var stored adoptedSubjects
	if err := json.Unmarshal([]byte(cmp.Or(m.Properties[subjectsProperty], "{}")), &stored); err != nil {
		return nil, fmt.Errorf("the table property %s is corrupt: %w", subjectsProperty, err)
	}
	if stored == nil {
		stored = adoptedSubjects{}
	}
	return stored, nil
}

func (a adoptedSubjects) add(s tabledata.Registered) {
	if s.Subject != "" && !slices.Contains(a[s.Subject], s.ID) {
		a[s.Subject] = append(a[s.Subject], s.ID)
	}
}

func (a adoptedSubjects) String() string {
	text, _ := json.Marshal(map[string][]int32(a)) // strings and numbers cannot fail
	return string(text)
}

// adoptedSchema is a schema from which a table has taken columns. It has no subject if release 0.7.0 or an earlier one
// has adopted it.
type adoptedSchema struct {
	id      int32
	subject string
}

func adoptedSchemas(m *iceberg.Metadata) (all []adoptedSchema, _ error) {
	subjects, err := subjectsOf(m)
	if err != nil {
		return nil, err
	}
	recorded := map[int32]bool{}
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		for _, id := range subjects[subject] {
			all, recorded[id] = append(all, adoptedSchema{id, subject}), true
		}
	}
	ids, err := tabledata.Layout{
		Columns: m.Properties[tabledata.ColumnsProperty], Fields: m.Properties[tabledata.FieldsProperty],
	}.SchemaIDs()
	for _, id := range ids {
		if !recorded[id] {
			all = append(all, adoptedSchema{id: id})
		}
	}
	return all, err
}

// rebuiltColumns is baseColumns, and keeps the ids that only the history of the columns has, under the subject "".
func rebuiltColumns(m *iceberg.Metadata) (iceberg.Schema, map[string]string) {
	schema, properties := baseColumns(m)
	adopted, _ := adoptedSchemas(m) // a rebuild is the remedy for a corrupt property
	subjects := adoptedSubjects{}
	for _, a := range adopted {
		subjects[a.subject] = append(subjects[a.subject], a.id)
	}
	properties[subjectsProperty] = subjects.String()
	return schema, properties
}

// permission returns what decides whether a user may see the schema's columns. known is false if the image lacks a
// schema without a subject.
func (a adoptedSchema) permission(u schemaaccess.User, m *schemas.Image, topic string,
) (_ schemaaccess.Permission, allowed, known bool) {
	subject, stored := a.subject, m.Schema(schemas.ContextOf(a.subject), a.id)
	if subject == "" {
		stored = m.Find(topic+"-value", a.id)
		if key := m.VersionOf(topic+"-key", schemas.Ref{ID: a.id}); key != nil {
			stored = key.Schema
		}
		if stored == nil {
			return schemaaccess.Permission{}, false, false
		}
		subject = schemaaccess.LikelySubject(m, stored, "")
	}
	p := schemaaccess.ToRead(u, m, subject)
	return p, p.Allowed(u) || (stored != nil && schemaaccess.SchemaReadable(u, m, stored)), true
}

// columnGuard decides which tables' columns the client of one request may see. Any producer can name any schema in a
// record, so the permissions on a topic do not cover them. Its methods may wait.
type columnGuard struct {
	*Service
	request *core.Request
	viewer  schemalog.Viewer
	// confirm is the registry's Latest, and latest its image once it has succeeded.
	confirm func(time.Duration) (*schemas.Image, error)
	latest  *schemas.Image
	// failure is the first error of the catalog or the registry, after which no other table waits for them.
	failure error
}

func (s *Service) guardFor(c *core.Request) *columnGuard {
	return &columnGuard{Service: s, request: c, viewer: s.registry.ViewerOf(c), confirm: s.registry.Latest}
}

func (g *columnGuard) latestSchemas() (*schemas.Image, error) {
	if g.latest == nil && g.failure == nil {
		// The image that comes with an error may lack a schema that the client must not see.
		if m, err := g.confirm(registryTimeout); err == nil {
			g.latest = m
		} else {
			g.failure = err
		}
	}
	if g.latest == nil {
		return nil, g.failure
	}
	return g.latest, nil
}

// check returns nil if the client may read every schema of a table. The audit log gets a missing permission if audit
// is set, but the error names no subject.
func (g *columnGuard) check(topic string, table *iceberg.Metadata, audit bool) error {
	if g.viewer.Unrestricted() {
		return nil
	}
	adopted, err := adoptedSchemas(table)
	if err != nil {
		return err
	}
	for _, a := range adopted {
		// The broker's own image is enough to allow, so readers do not depend on the registry's leader.
		if _, allowed, _ := a.permission(g.viewer, g.registry.Local(), topic); allowed {
			continue
		}
		m, err := g.latestSchemas()
		if err != nil {
			return err
		}
		if p, allowed, known := a.permission(g.viewer, m, topic); known && !allowed {
			if audit {
				g.request.AuditDenial(core.Permission{Operation: p.To, Resource: p.On, Name: p.Name})
			}
			return adminapi.Errorf(wire.ErrTopicAuthorizationFailed,
				"the table has columns of schema %d, which needs DESCRIBE on one of its subjects", a.id)
		}
	}
	return nil
}

// checkCurrent is check for a table that has not been loaded. If that fails, only a client that may read all
// schemas passes.
func (g *columnGuard) checkCurrent(topic string, audit bool) error {
	if g.viewer.Unrestricted() {
		return nil
	}
	if g.failure == nil {
		g.loads.Acquire()
		table, err := g.loadForStatus(topic)
		g.loads.Release()
		if err == nil {
			return g.check(topic, table.Metadata, audit)
		} else if errors.Is(err, iceberg.ErrNotFound) {
			return nil
		}
		_, _ = g.latestSchemas() // for readsAll
		g.failure = err
	}
	if g.readsAll() {
		return nil
	}
	return fmt.Errorf("cannot check the permissions on the table's schemas: %w", g.failure)
}

func (g *columnGuard) readsAll() bool {
	if g.latest == nil {
		return false
	}
	for s := range g.latest.Schemas {
		if !g.viewer.MayRead(g.latest, s) {
			return false
		}
	}
	return true
}

func withheld(cause error) string {
	return "columns and the texts that may name them are not shown: " + cause.Error()
}

// filterStatus removes what may name a column, unless the client may see them. table is nil if it has not been loaded.
func (g *columnGuard) filterStatus(status *adminapi.TableStatus, table *iceberg.Metadata) {
	// A table retries after errors of the storage and the brokers, which name no column.
	quotes := status.Reason != "" && status.State != adminapi.TableRetrying
	var err error
	if table != nil {
		err = g.check(status.Topic, table, true)
	} else if quotes || len(status.Warnings) > 0 {
		err = g.checkCurrent(status.Topic, false)
	}
	if err == nil {
		return
	}
	if quotes {
		status.Reason = "the reason is not shown"
	}
	status.Columns, status.SplitColumns, status.PartitionedBy = nil, nil, nil
	status.Warnings = []string{withheld(err)}
}

// FilterProblems removes the names of columns from the problems of tables whose schemas the client may not read.
func (s *Service) FilterProblems(c *core.Request, problems []health.Problem) {
	g := s.guardFor(c)
	for i := range problems {
		p := &problems[i]
		namesColumns := p.Kind == health.TableMissingColumns.Name
		if !namesColumns && p.Kind != health.TablePaused.Name {
			continue
		}
		if err := g.checkCurrent(p.Subject.Topic, false); err != nil {
			p.Cause = withheld(err)
			if namesColumns {
				p.Message = "rows of the table of " + p.Subject.Topic + " lack the values of some columns"
			}
		}
	}
}

// checkText is check for the text of a metadata file.
func (g *columnGuard) checkText(topic string, text []byte) error {
	if g.viewer.Unrestricted() {
		return nil
	}
	var table struct{ Properties map[string]string }
	if err := json.Unmarshal(text, &table); err != nil {
		return err
	}
	return g.check(topic, &iceberg.Metadata{Properties: table.Properties}, true)
}
