package recopy

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/node/schemas"
)

// topicRef is a schema that the records of a topic name.
type topicRef struct {
	topic string
	ref   schemas.Ref
}

// usedRefs are the schemas that the records to be copied name.
type usedRefs map[topicRef]bool

// add does nothing for a nil map.
func (u usedRefs) add(r *kgo.Record) {
	if u == nil {
		return
	}
	for _, ref := range schemaRefs(r) {
		u[topicRef{r.Topic, ref}] = true
	}
}

// ReadRegistry returns the schemas of a cluster. They are empty if it has no registry.
func ReadRegistry(ctx context.Context, k admin.Client) (*schemas.Image, error) {
	bounds, err := boundsOf(ctx, k, schemas.Topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return new(schemas.Image), nil
	}
	if err != nil {
		return nil, err
	}
	b := bounds[admin.TopicPartition{Topic: schemas.Topic}]
	return readSchemaImage(ctx, logRange{k, schemas.Topic, 0, b.start, b.end})
}

// compareRegistries is for a registry here that is no copy of the source's. It adds a risk for each topic whose records
// name a schema of this registry, unless the source gives the same meaning to that id.
func (b *copyBack) compareRegistries(ctx context.Context) {
	if len(b.used) == 0 {
		return
	}
	here, err := ReadRegistry(ctx, b.here)
	there := here
	if err == nil && here.Len() > 0 {
		there, err = ReadRegistry(ctx, b.source)
	}
	if err != nil {
		addOnce(&b.report.Risks, "the schema ids of the records cannot be checked (%v)", err)
		return
	}
	topics := map[string]bool{}
	for used := range b.used {
		subject := used.topic + "-value"
		ours, theirs := here.Resolve(subject, used.ref), there.Resolve(subject, used.ref)
		if ours != nil && (theirs == nil || theirs.Digest != ours.Digest) {
			topics[used.topic] = true
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		addOnce(&b.report.Risks, "the records of topic %s have schema ids that the source's %s lacks, "+
			"or has given to other schemas: `millrace schema import` copies schemas with their ids",
			topic, schemas.Topic)
	}
}
