package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/schemas"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

// schemaUse is a schema of the backup whose id is in keys or values of the restored topic.
type schemaUse struct {
	schema *schemas.Schema
	// suffix ends the subject: "-key" or "-value".
	suffix string
}

// schemaCheck is how the registry of the cluster would decode a restored topic.
type schemaCheck struct {
	// conflicting ids stand for other schemas here, and absent ones for none.
	conflicting, absent []string
	// reserve is the highest absent id that the registry could still assign, or 0.
	reserve int32
}

func checkUses(uses []schemaUse, here *schemas.Image, topic string) (c schemaCheck) {
	for _, u := range uses {
		id := u.schema.ID
		switch s := here.Find(topic+u.suffix, id); {
		case s == nil:
			c.absent = append(c.absent, fmt.Sprint(id))
			if id > here.HighestID(u.schema.Context) {
				c.reserve = max(c.reserve, id)
			}
		case s.Digest != u.schema.Digest:
			c.conflicting = append(c.conflicting, fmt.Sprint(id))
		}
	}
	c.conflicting, c.absent = slices.Compact(c.conflicting), slices.Compact(c.absent)
	return c
}

func (c *schemaCheck) refusal() error {
	if len(c.conflicting) == 0 {
		return nil
	}
	return buckets.Refusef("the topic's records have schema ids that stand for other schemas in this cluster (%s), so consumers would "+
		"misread them: restore the backup into an empty cluster with --read-only, and copy the decoded records from there", summarize(c.conflicting))
}

// servesAll reports whether every id of one registry stands for the same schema in another.
func servesAll(here, saved *schemas.Image) bool {
	for s := range saved.Schemas {
		same := here.Schema(s.Context, s.ID)
		if same == nil || same.Digest != s.Digest {
			return false
		}
	}
	return true
}

// checkSchemas refuses to restore one topic if this cluster's registry would decode it with other schemas. It reads the
// topic's records only if the two registries differ.
func (r *restoration) checkSchemas() error {
	r.noteUncheckedIDs()
	if r.savedRegistry == nil {
		return nil
	}
	saved, err := r.readRegistry(r.m.Version, r.savedRegistry)
	if remote.Unreadable(err) {
		r.lose("the backup's schemas are unreadable, so it is unknown whether its ids stand for the same ones here: %v", err)
	} else if err != nil {
		return err
	}
	var here *schemas.Image
	if err := r.retry(func() (err error) {
		here, err = r.registry.Latest(registryTimeout)
		return err
	}); err != nil {
		return fmt.Errorf("the backup's schemas cannot be compared with this cluster's: %w", err)
	}
	if servesAll(here, saved) {
		return nil
	}
	if r.uses, err = r.findUses(saved); err != nil {
		return err
	}
	c := checkUses(r.uses, here, r.targetName())
	if len(c.absent) > 0 {
		r.leaveOut("the schemas with the ids %s, which the topic's records need and this cluster lacks; their ids stay reserved", summarize(c.absent))
	}
	return c.refusal()
}

// noteUncheckedIDs names the records of one topic that are newer than the backup, whose registry may lack their ids.
func (r *restoration) noteUncheckedIDs() {
	_, hasRegistry := r.broker.Store.Catalog().Topic(catalog.SchemasTopic)
	usesSchemas := hasRegistry || r.savedRegistry != nil
	if r.q.Topic == "" || !usesSchemas {
		return
	}
	t := r.m.Topics[0]
	var newer []string
	for index, p := range t.plans {
		if from := max(p.Start, t.stored(int32(index)).End); from < p.End {
			newer = append(newer, fmt.Sprintf("offsets %d to %d of %s-%d", from, p.End-1, t.Name, index))
		}
	}
	if len(newer) > 0 {
		r.warn("schema ids that were assigned after the backup are not checked, and may stand for other schemas here: %s", summarize(newer))
	}
}

// findUses returns the schemas that the topic's records name by id, in the order of their ids. A GUID names its content.
func (r *restoration) findUses(saved *schemas.Image) ([]schemaUse, error) {
	plans := r.m.Topics[0].plans
	found := make([][]schemaUse, len(plans))
	err := r.tasks.Each("backup.schemas", len(plans), parallel, func(i int) error {
		seen := map[schemaUse]bool{}
		note := func(data []byte, suffix string) {
			frame, framed := schemas.Unframe(data, nil)
			if !framed || frame.Ref.ByGUID {
				return
			}
			u := schemaUse{saved.Find(r.q.Topic+suffix, frame.Ref.ID), suffix}
			if u.schema != nil && !seen[u] {
				seen[u], found[i] = true, append(found[i], u)
			}
		}
		return r.retry(func() error {
			return r.eachRecord(plans[i], func(record *batch.Record) {
				note(framedPart(record, schemas.KeyHeader, record.Key), "-key")
				note(framedPart(record, schemas.ValueHeader, record.Value), "-value")
			})
		})
	})
	uses := slices.Concat(found...)
	slices.SortStableFunc(uses, func(a, b schemaUse) int { return cmp.Compare(a.schema.ID, b.schema.ID) })
	return uses, err
}

// framedPart returns the bytes that begin with the schema's id: the last header with a name, or else data.
func framedPart(r *batch.Record, header string, data []byte) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if string(h.Key) == header {
			return h.Value
		}
	}
	return data
}

// reserveSchemaIDs keeps the registry from assigning the ids that the restored topic uses.
func (r *restoration) reserveSchemaIDs() error {
	if len(r.uses) == 0 {
		return nil
	}
	_, err := r.registry.Change(registryTimeout, func(here *schemas.Image) ([]schemas.Record, error) {
		c := checkUses(r.uses, here, r.targetName())
		if err := c.refusal(); err != nil || c.reserve == 0 {
			return nil, err
		}
		return here.RaiseID(schemas.AllContexts, c.reserve), nil
	})
	if errors.Is(err, schemas.ErrReadOnly) {
		return buckets.Refusef("the schema ids in the topic's records cannot be reserved: %v", err)
	}
	return err
}
