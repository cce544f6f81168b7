package mirror

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

// schemaLoss is what this registry loses when it becomes a copy of another one.
type schemaLoss struct {
	// removed are the schemas whose ids the other one does not have, and conflicting those whose ids stand for others there.
	removed, conflicting []*schemas.Schema
	// reusable are those of removed whose ids it has yet to assign.
	reusable []*schemas.Schema
}

func compareSchemas(here, there *schemas.Image) (loss schemaLoss) {
	for s := range here.Schemas {
		switch other := there.Schema(s.Context, s.ID); {
		case other == nil:
			loss.removed = append(loss.removed, s)
			if s.ID > there.HighestID(s.Context) {
				loss.reusable = append(loss.reusable, s)
			}
		case other.Digest != s.Digest:
			loss.conflicting = append(loss.conflicting, s)
		}
	}
	return loss
}

// addSchemas lists the schemas that the registry loses by following the source's. It fails if an id would change its meaning,
// because records that stay here, or move to lost topics, would then decode wrongly.
func (p *preview) addSchemas(force bool) error {
	here, err := p.registry.Latest(10 * time.Second)
	if err != nil {
		return fmt.Errorf("read the schemas here: %w", err)
	}
	there, err := p.sourceSchemas()
	if err != nil {
		return fmt.Errorf("read the source's schemas: %w", err)
	}
	loss := compareSchemas(here, there)
	if len(loss.conflicting) > 0 {
		return fmt.Errorf("%s stands for another schema at the source, so records here would decode wrongly: "+
			"leave %s out, or see \"Schemas\" in docs/mirroring.md", describeSchema(here, loss.conflicting[0]), catalog.SchemasTopic)
	}
	for _, s := range loss.removed {
		p.result.Changes = append(p.result.Changes, describeSchema(here, s)+" is removed")
		p.link.RemovedSchemaID = max(p.link.RemovedSchemaID, s.ID)
	}
	if len(loss.reusable) > 0 && !force {
		p.result.Risks = append(p.result.Risks, fmt.Sprintf("the source can assign %s to another schema, under which the records "+
			"that carry it would decode wrongly: copy it there first with `millrace schema import`", describeSchema(here, loss.reusable[0])))
	}
	return nil
}

func describeSchema(m *schemas.Image, s *schemas.Schema) string {
	if uses := slices.Collect(m.Uses(s)); len(uses) > 0 {
		return fmt.Sprintf("schema id %d (%s, version %d)", s.ID, uses[0].Subject, uses[0].Number)
	}
	return fmt.Sprint("schema id ", s.ID)
}

// sourceSchemas replays the topic of the source's registry.
func (p *preview) sourceSchemas() (*schemas.Image, error) {
	partitions := p.at.Topic(catalog.SchemasTopic).Partitions
	if len(partitions) == 0 {
		return nil, source.ErrNoLeader
	}
	log := sourceLog{client: p.client, from: partitions[0]}
	start, err := log.offset(source.Earliest)
	if err != nil {
		return nil, err
	}
	end, err := log.offset(source.Latest)
	if err != nil {
		return nil, err
	}
	image, coders := new(schemas.Image), batch.NewCoders()
	err = log.scan(start, end, func(h *batch.Header, one []byte) error {
		if h.Control() {
			return nil
		}
		records, err := batch.Read(one, coders, 0)
		if err != nil {
			return err
		}
		for r := new(batch.Record); records.Next(r); {
			image = image.Apply(r.Offset, schemas.Record{Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)})
		}
		return records.Err()
	})
	return image, err
}
