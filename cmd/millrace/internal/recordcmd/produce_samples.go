package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// maxSampleKinds limits the requests for a file's samples. Binary keys can look like any number of schema ids.
const maxSampleKinds = 32

// samples are the records of a file that a topic's rules are most likely to treat differently: one of each kind, the
// largest, and those with the extreme timestamps. The broker judges them before anything is written, so that the
// command needs neither those rules nor the permission to read the topic's configs.
type samples struct {
	kinds map[recordKind]sample
	// lastKind spares most records the map.
	lastKind                  recordKind
	largest, earliest, latest sample
	largestBytes              int
	// position names a sample for the user.
	position func(number int) string
}

type sample struct {
	number int
	record kgo.Record
}

// recordKind is what compaction and the validation of schemas look at.
type recordKind struct {
	keyless, tombstone, violates bool
	keySchema, valueSchema       schemas.Ref
}

func (s *samples) add(l *inputLine) {
	r := l.record
	kind := recordKind{keyless: r.Key == nil, tombstone: r.Value == nil, violates: l.violates,
		keySchema: schemaOf(r, serde.Key), valueSchema: schemaOf(r, serde.Value)}
	first := s.kinds == nil
	if first {
		s.kinds = map[recordKind]sample{}
	}
	if first || kind != s.lastKind {
		s.lastKind = kind
		if _, known := s.kinds[kind]; !known && len(s.kinds) < maxSampleKinds {
			s.kinds[kind] = sample{l.number, *r}
		}
	}
	if size := sizeOf(r); size > s.largestBytes {
		s.largest, s.largestBytes = sample{l.number, *r}, size
	}
	if r.Timestamp.IsZero() {
		return
	}
	if s.earliest.number == 0 || r.Timestamp.Before(s.earliest.record.Timestamp) {
		s.earliest = sample{l.number, *r}
	}
	if r.Timestamp.After(s.latest.record.Timestamp) {
		s.latest = sample{l.number, *r}
	}
}

// schemaOf returns the schema that a key or value names, or zero.
func schemaOf(r *kgo.Record, p serde.Part) schemas.Ref {
	if data := p.Of(r); len(r.Headers) == 0 && (len(data) == 0 || data[0] > 1) { // it has no magic byte
		return schemas.Ref{}
	}
	if frame, ok := p.Frame(r); ok {
		return frame.Ref
	}
	return schemas.Ref{}
}

// doubtful returns the samples that may be refused after other records were written, in the order of the file.
func (s *samples) doubtful(limit batchLimit) (list []sample) {
	if len(s.kinds) > 1 {
		list = slices.Collect(maps.Values(s.kinds))
	}
	if limit.unknown && s.largestBytes > unansweredBatchBytes {
		list = append(list, s.largest)
	}
	if s.earliest.number != 0 {
		list = append(list, s.earliest, s.latest)
	}
	slices.SortFunc(list, func(a, b sample) int { return cmp.Compare(a.number, b.number) })
	return slices.CompactFunc(list, func(a, b sample) bool { return a.number == b.number })
}

// trySamples has the broker validate the samples of a file without appending them. It fails only if one is refused,
// and leaves any other obstacle to the writing, which explains it.
func (o *produceOptions) trySamples(ctx context.Context, s *cli.Session, input *recordInput, c *kgo.Client) error {
	if input.samples == nil || input.records < 2 || o.hasExpect { // one batch is written whole anyway
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	k := admin.NewClient(c, s.OptionalTimeout())
	for _, tried := range input.samples.doubtful(o.limit) {
		_, err := k.ProduceAt(ctx, o.topic, max(tried.record.Partition, 0), admin.UnreachedOffset, &tried.record)
		if _, valid := errors.AsType[*admin.OffsetConflict](err); !valid {
			return o.refuseSample(input.samples.position(tried.number), err)
		}
	}
	return nil
}

// refuseSample returns the failure for a broker's refusal of a record, or nil for any other error.
func (o *produceOptions) refuseSample(position string, err error) error {
	refusal, _ := errors.AsType[admin.TopicError](err)
	code, _ := errors.AsType[*kerr.Error](refusal.Err)
	if !slices.Contains([]*kerr.Error{kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge}, code) {
		return nil
	}
	why := cmp.Or(refusal.WithoutIndex(refusal.Detail), code.Description)
	if code == kerr.MessageTooLarge {
		why = "it exceeds the topic's max.message.bytes"
	}
	return &cli.Failure{Exit: cli.ExitRefused, Code: code.Message, Hint: nothingWritten,
		Message: fmt.Sprintf("topic %s rejected %s of %s (%s): %s",
			o.topic, position, o.inputName(), code.Message, human.OneLine(why))}
}
