package recopy

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/node/schemas"
)

// schemaCopy brings the schemas of a diverged range of _schemas into a cluster's registry.
type schemaCopy struct {
	to       admin.Client
	diverged []schemas.Record
	// continues is the end of the destination's topic at which diverged follows on it, or -1.
	continues int64
	// merge was decided when the destination's topic ended at end.
	merge schemas.Merge
	end   int64
	// needed means that a record to be copied has one of the added schemas.
	needed bool
	row    Range
}

func readSchemaRecords(ctx context.Context, x logRange) (records []schemas.Record, _ error) {
	_, err := x.eachCommitted(ctx, func(r *kgo.Record) { records = append(records, schemas.Record{Key: r.Key, Value: r.Value}) })
	return records, err
}

func imageOf(records []schemas.Record) *schemas.Image {
	image := new(schemas.Image)
	for i, r := range records {
		image = image.Apply(int64(i), r)
	}
	return image
}

func readSchemaImage(ctx context.Context, x logRange) (*schemas.Image, error) {
	records, err := readSchemaRecords(ctx, x)
	return imageOf(records), err
}

func planSchemaCopy(ctx context.Context, read logRange, to admin.Client, continues int64) (*schemaCopy, error) {
	diverged, err := readSchemaRecords(ctx, read)
	if err != nil {
		return nil, err
	}
	c := &schemaCopy{to: to, diverged: diverged, continues: continues}
	c.row = Range{Topic: schemas.Topic, Start: read.start, End: read.end}
	if err := c.decide(ctx); err != nil {
		return nil, err
	}
	c.row.Records = int64(len(c.merge.Records))
	return c, nil
}

func (c *schemaCopy) decide(ctx context.Context) error {
	bounds, err := boundsOf(ctx, c.to, schemas.Topic)
	if err != nil {
		return err
	}
	b := bounds[admin.TopicPartition{Topic: schemas.Topic}]
	image, err := readSchemaImage(ctx, logRange{c.to, schemas.Topic, 0, b.start, b.end})
	if err != nil {
		return err
	}
	c.merge, c.end = image.Merge(c.diverged), b.end
	if b.end == c.continues && len(c.merge.Conflicts) == 0 { // there is only one history, so its deletions and settings apply too
		c.merge.Records, c.merge.LeftOut = c.diverged, nil
	}
	return nil
}

// run appends the records of the plan, and then confirms that the registry has every schema.
func (c *schemaCopy) run(ctx context.Context) error {
	planned := c.merge
	for attempt := 0; len(c.merge.Records) > 0; attempt++ {
		err := c.write(ctx)
		if _, lostRace := errors.AsType[*admin.OffsetConflict](err); err != nil && !lostRace {
			return err
		}
		if err := c.decide(ctx); err != nil {
			return err
		}
		unsettled := attempt == 3 && len(c.merge.Records) > 0
		if unsettled || len(c.merge.Conflicts) > len(planned.Conflicts) {
			return refusef("stop its clients, and repeat the command", "the Schema Registry was changed meanwhile")
		}
	}
	c.merge.Added = planned.Added
	return nil
}

func (c *schemaCopy) write(ctx context.Context) error {
	var records []*kgo.Record
	for _, r := range c.merge.Records {
		records = append(records, &kgo.Record{Key: r.Key, Value: r.Value})
	}
	next := c.end
	for _, batch := range splitBatches(records, 256<<10) {
		_, err := c.to.ProduceAt(ctx, schemas.Topic, 0, next, batch...)
		if _, unconditionalOnly := errors.AsType[*admin.Error](err); unconditionalOnly { // Kafka
			_, err = c.to.ProduceBatch(ctx, schemas.Topic, 0, batch...)
		}
		if err != nil {
			return err
		}
		next += int64(len(batch))
	}
	return nil
}

func (c *schemaCopy) describe(r *Report) {
	r.Partitions = append(r.Partitions, c.row)
	for _, v := range c.merge.Added {
		r.Schemas = append(r.Schemas, MergedSchema{v.Subject, v.ID, v.Number, v.Former, v.Deleted})
	}
	for _, change := range c.merge.LeftOut {
		addOnce(&r.LeftOut, "Schema Registry: %s", change)
	}
	for _, v := range c.merge.Conflicts {
		addOnce(&r.Problems, "version %d of subject %q, with id %d, cannot be copied: %s", v.Number, v.Subject, v.ID, v.Reason)
	}
}

// schemaRefs returns the schemas that a record names.
func schemaRefs(r *kgo.Record) (refs []schemas.Ref) {
	var keyHeader, valueHeader []byte
	for _, h := range r.Headers {
		switch h.Key {
		case schemas.KeyHeader:
			keyHeader = h.Value
		case schemas.ValueHeader:
			valueHeader = h.Value
		}
	}
	if f, ok := schemas.Unframe(r.Key, keyHeader); ok {
		refs = append(refs, f.Ref)
	}
	if f, ok := schemas.Unframe(r.Value, valueHeader); ok {
		refs = append(refs, f.Ref)
	}
	return refs
}

// checkRecord refuses a record whose copy the destination would reject or misread. It marks the schema copies that it needs.
func checkRecord(r *kgo.Record, offset int64, into *destination, registry []*schemaCopy) error {
	at := func() string { return fmt.Sprintf("%s:%d: the record at offset %d", r.Topic, r.Partition, offset) }
	if into.tooLarge(r) {
		return refusef("nothing was changed: raise the topic's max.message.bytes there", "%s exceeds the destination's limit of %d bytes", at(), into.limit)
	}
	for _, c := range registry {
		for _, ref := range schemaRefs(r) {
			if c.merge.Rejects(ref) {
				return refusef("nothing was changed: leave the topic out with --topics, and produce its records again with another schema id",
					"%s has schema id %v, which cannot be given the same meaning at the destination", at(), ref)
			}
			c.needed = c.needed || c.merge.Adds(ref)
		}
	}
	return nil
}
