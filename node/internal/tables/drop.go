package tables

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
)

const droppedDocuments = core.DroppedTables

// droppedTable is the decision to delete the files of a table. It replaces the table's pointer in one command.
type droppedTable struct {
	Topic    string `json:"topic"`
	UUID     string `json:"uuid"`
	Location string `json:"location"`
	// Owner is the cluster's id at the time. A copy that has become another owner deletes nothing.
	Owner string `json:"owner"`
	AtMs  int64  `json:"at"`
}

func (s *Service) serveDrop(c *core.Request, q *adminapi.TableDropRequest) (*adminapi.TableDropped, error) {
	needed := core.OnTopic(access.Delete, q.Topic)
	if err := c.Authorize(needed).Err(); err != nil {
		return nil, err
	}
	c.AuditChange(needed, fmt.Sprintf("table drop, keep files: %t", q.KeepFiles))
	defer c.EndWait(c.BeginWait())
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	if err := s.admitDrop(image, q.Topic); err != nil {
		return nil, err
	}
	p := pointerOf(image, q.Topic)
	commands := []catalog.Command{catalog.SetDocument{Key: pointerDocuments + q.Topic, Version: p.version}}
	prefixes := []string{rebuildDocuments, divergedDocuments, acceptedDocuments, warningDocuments, completeDocuments}
	for _, prefix := range prefixes {
		if d, exists := image.Documents.Get(ordered.String(prefix + q.Topic)); exists {
			commands = append(commands, catalog.SetDocument{Key: prefix + q.Topic, Version: d.Version})
		}
	}
	if !q.KeepFiles {
		decision, err := s.decideDeletion(q.Topic)
		if err != nil {
			return nil, fmt.Errorf("%w; --keep-files drops the table without deleting its files", err)
		}
		commands = append(commands, catalog.NewDocument(droppedDocuments+decision.UUID, 0, decision))
	}
	if err := s.broker.Change(catalog.Atomic{Commands: commands}); err != nil {
		return nil, err
	}
	return &adminapi.TableDropped{MetadataLocation: p.Location}, nil
}

func (s *Service) admitDrop(image *catalog.Image, topic string) error {
	t, exists := image.Topic(topic)
	_, finishing := withUnfinished(image, topicMap{}).Get(ordered.String(topic))
	switch {
	case s.backend.Catalog != nil:
		return adminapi.Errorf(wire.ErrInvalidRequest, "the tables are in the catalog that %s names: set %s=false, and drop the table there",
			config.TableCatalogURL, config.TableEnable)
	case !image.HasDocument(pointerDocuments + topic):
		return noTable(topic)
	case exists && config.TableEnabled(t.Configs):
		return adminapi.Errorf(wire.ErrInvalidRequest, "the table would be created again: first run `millrace config alter topic %s --set %s=false`",
			topic, config.TableEnable)
	case finishing:
		return adminapi.Errorf(wire.ErrInvalidRequest, "the table is still taking the last records of its deleted topic: wait, or run `millrace topic purge %s`", topic)
	}
	return nil
}

// decideDeletion fails unless the table's files are this cluster's.
func (s *Service) decideDeletion(topic string) (none droppedTable, _ error) {
	if err := s.checkWritable(); err != nil {
		return none, err
	}
	_, recorded, _, err := s.owner.compare()
	if err != nil {
		return none, err
	}
	s.loads.Acquire()
	table, err := s.env().Catalog.Load(s.identifier(topic), requestTimeout)
	s.loads.Release()
	if err != nil {
		return none, err
	}
	m := table.Metadata
	if m.Properties[commit.OwnerKey] != recorded.Owner {
		return none, errors.New("the table belongs to another cluster")
	}
	return droppedTable{Topic: topic, UUID: m.UUID, Location: m.Location, Owner: recorded.Owner, AtMs: s.wall()}, nil
}

// deleteDropped carries out the recorded decisions. One that fails does not stop the others.
func (s *Service) deleteDropped(image *catalog.Image) (failures error) {
	for _, uuid := range documentNames(image, droppedDocuments) {
		var d droppedTable
		version := image.Document(droppedDocuments+uuid, &d)
		done, err := s.deleteFiles(d)
		if done {
			err = s.deleteDocument(droppedDocuments+uuid, version)
		}
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", d.Location, err))
		}
	}
	return failures
}

// deleteFiles is done only after a pass that no upload for the table can follow.
func (s *Service) deleteFiles(d droppedTable) (done bool, _ error) {
	if s.grace().Holds(0) { // this cluster may be a copy, whose original still has the table
		return false, nil
	}
	owner, err := s.owner.confirm(minHeartbeat)
	if err != nil {
		return false, err
	}
	if owner != d.Owner {
		return true, nil
	}
	dir, err := (&builtinCatalog{Service: s}).objectName(d.Location)
	if err != nil {
		return false, err
	}
	last := s.wall()-d.AtMs > convertTimeout.Milliseconds()
	err = s.bucket.Walk(dir+"/", func(page []host.Object) error {
		if s.tasks.Tasks().Stopped() {
			return tasks.ErrStopped
		}
		for _, o := range page {
			if !commit.OwnName(path.Base(o.Name)) && !strings.HasSuffix(o.Name, ".metadata.json") {
				continue
			}
			if err := s.bucket.Delete(o.Name); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, tasks.ErrStopped) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	err = s.bucket.Delete(s.indexObject(d.Topic, d.UUID))
	return last && err == nil, err
}
