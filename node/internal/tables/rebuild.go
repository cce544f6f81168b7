package tables

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/tables/commit"
)

const (
	rebuildDocuments  = "tables/rebuild/"
	divergedDocuments = "tables/diverged/"
)

// divergence keeps a table paused after retention has removed the evidence from the log. It applies for as long as the
// table is at the cursor, so a rollback ends it.
type divergence struct {
	TableUUID string `json:"table"`
	At        cursor `json:"at"`
	Reason    string `json:"reason"`
}

func (r *round) checkDivergence(partitions []partitionSurvey) error {
	var d divergence
	key, position := divergedDocuments+r.name, r.state.Position
	version := r.broker.Store.Catalog().Document(key, &d)
	if d.TableUUID != r.state.Metadata.UUID || position.Of(d.At.Partition) != d.At.Offset {
		i := int32(slices.IndexFunc(partitions, func(p partitionSurvey) bool { return p.Diverged }))
		if i < 0 {
			return r.deleteDocument(key, version)
		}
		d = divergence{r.state.Metadata.UUID, cursor{i, position.Of(i)}, partitions[i].Error}
		if err := r.broker.Change(catalog.NewDocument(key, version, d)); err != nil {
			return err
		}
	}
	return pausef(logDiverged, "partition %d: %s", d.At.Partition, d.Reason)
}

func (s *Service) deleteDocument(key string, version uint64) error {
	if version == 0 {
		return nil
	}
	return s.broker.Change(catalog.SetDocument{Key: key, Version: version})
}

// rebuildRequest is void once the topic or the owner has changed.
type rebuildRequest struct {
	ID       string `json:"id"`
	TopicID  string `json:"topicId"`
	Owner    string `json:"owner"`
	TakeOver bool   `json:"takeOver,omitempty"`
	// OldRules is hasOldRules, for a table that the rebuild has to replace. It is recorded from feature level 9 on.
	OldRules bool `json:"oldRules,omitempty"`
}

// requestRebuild records a rebuild, unless it is known that the committer would refuse it.
func (s *Service) requestRebuild(q *adminapi.TableRebuildRequest) error {
	image, err := s.broker.Latest()
	if err != nil {
		return err
	}
	t, exists := image.Topic(q.Topic)
	if !exists || !config.TableEnabled(t.Configs) {
		return adminapi.Errorf(wire.ErrUnknownTopicOrPartition, "there is no topic %q with %s=true", q.Topic, config.TableEnable)
	}
	if q.KeepRows {
		s.takingOver.Do(func() { err = s.takeOver(t) })
		return err
	}
	if err := s.admitRebuild(q); err != nil {
		return errors.New(s.explain(q.Topic, err))
	}
	if err := s.checkRebuildHelps(image, t); err != nil {
		return errors.New(s.explain(q.Topic, err))
	}
	if image, err = s.broker.Latest(); err != nil {
		return err
	}
	recorded, _ := recordedHeartbeat(image)
	request := rebuildRequest{TopicID: t.ID.String(), Owner: recorded.Owner, TakeOver: q.TakeOver}
	if request.ID, err = s.newUUID(); err != nil {
		return err
	}
	if s.backend.Catalog == nil {
		p := pointerOf(image, q.Topic)
		request.OldRules = p.version != 0 && !p.NewRules
	}
	key := rebuildDocuments + q.Topic
	return s.broker.Change(catalog.NewDocument(key, image.Document(key, new(rebuildRequest)), request))
}

func (s *Service) admitRebuild(q *adminapi.TableRebuildRequest) error {
	if err := s.checkWritable(); err != nil {
		return err
	}
	var err error
	if q.TakeOver {
		err = s.owner.separateIfCopy()
	} else {
		_, _, _, err = s.owner.compare()
	}
	if err != nil || s.backend.Catalog == nil {
		return err
	}
	_, _, err = s.loadTable(q.Topic)
	if reason := pauseReason(err); reason == commit.ForeignTable || reason == commit.OutsideBucket || (reason == commit.OtherOwner && !q.TakeOver) {
		return err
	}
	return nil
}

func (r *round) rebuildIfRequested() error {
	var q rebuildRequest
	image, key := r.broker.Store.Catalog(), rebuildDocuments+r.name
	version := image.Document(key, &q)
	if version == 0 || r.deletion != nil { // the request may be for a new topic of that name
		return nil
	}
	recorded, _ := recordedHeartbeat(image)
	if t, exists := image.Topic(r.name); !exists || t.ID != r.topicID || recorded.Owner != r.ownerID {
		return errors.New("the topic or the owner has changed during the round")
	}
	if q.TopicID == r.topicID.String() && q.Owner == r.ownerID {
		if err := r.rebuild(image, q); err != nil {
			return fmt.Errorf("rebuild the table: %w", err)
		}
		// Once the request is gone, the status must not describe the old table.
		r.progress.status, r.progress.position = adminapi.TableStatus{Topic: r.name, State: adminapi.TableStarting}, nil
		r.publish()
	}
	return r.deleteDocument(key, version)
}

// rebuild empties the table. If the built-in catalog points to one that this cluster cannot or must not write, it
// drops only the pointer, and the round creates a new table.
func (r *round) rebuild(image *catalog.Image, q rebuildRequest) error {
	builtin := r.backend.Catalog == nil
	start, err := r.rebuildStart()
	if err != nil {
		return err
	}
	err = r.table.Rebuild(commit.Rebuild{ID: q.ID, TakeOver: q.TakeOver && !builtin, Columns: rebuiltColumns, Start: start})
	if errors.Is(err, iceberg.ErrNotFound) {
		return r.keepOldRules(q)
	}
	if !builtin || pauseReason(err) == "" {
		return err
	}
	old := pointerOf(image, r.name)
	r.broker.Host.Log.Info("replacing a table; its files are kept", "topic", r.name, "metadata", old.Location)
	if err := r.deleteDocument(pointerDocuments+r.name, old.version); err != nil {
		return err
	}
	return r.keepOldRules(q)
}

// keepOldRules creates a table's replacement while the request still says which rules it must have.
func (r *round) keepOldRules(q rebuildRequest) error {
	if !q.OldRules {
		return nil
	}
	return r.create(true)
}

// baseColumns drops the typed columns, whose types may be the reason for the rebuild, and restores altered base columns.
// The columns of the sort order and of partition specs stay.
func baseColumns(m *iceberg.Metadata) (iceberg.Schema, map[string]string) {
	lastID := m.LastColumnID
	var renumber func(*iceberg.Field)
	renumber = func(f *iceberg.Field) {
		lastID++
		f.ID = lastID
		for i := range f.Type.Fields {
			renumber(&f.Type.Fields[i])
		}
	}
	schema := tabledata.BaseSchema()
	for i, want := range schema.Fields {
		if got, ok := m.CurrentSchema().Column(want.Name); ok && got.Type.String() == want.Type.String() {
			got.Required = got.Required && want.Required
			schema.Fields[i] = got
		} else {
			renumber(&schema.Fields[i])
		}
	}
	kept, properties := layoutOf(m).Keep(m.SourceIDs())
	schema.Fields = append(schema.Fields, kept...)
	return schema, properties
}
