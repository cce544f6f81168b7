package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
)

// numberedRecords are records of one partition, with their lines or their positions among the arguments.
type numberedRecords struct {
	records []*kgo.Record
	numbers []int
	bytes   int
}

func (n *numberedRecords) add(number int, r *kgo.Record) {
	n.records, n.numbers, n.bytes = append(n.records, r), append(n.numbers, number), n.bytes+sizeOf(r)
}

// sizeOf is an upper bound of a record's size in a batch.
func sizeOf(r *kgo.Record) int {
	const perRecord, perHeader = 64, 10
	size := perRecord + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += perHeader + len(h.Key) + len(h.Value)
	}
	return size
}

// keepRefused keeps the first records that have failed with INVALID_RECORD. They begin with the refused batch.
func (t *tally) keepRefused(line int, r *kgo.Record, err error) {
	kept := &t.refused
	if errors.Is(err, kerr.InvalidRecord) && kept.bytes < lineBytesMax && (kept.records == nil || kept.records[0].Partition == r.Partition) {
		kept.add(line, r)
	}
}

// askReason finds out why the broker has refused records, which the client library does not report. It sends them again with an
// expected offset that no partition reaches, so the broker validates them but cannot append them. It returns nil if that tells nothing.
func (n *numberedRecords) askReason(ctx context.Context, s *cli.Session, topic string, input *recordInput, largest int32) error {
	if n.records == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	c, err := s.Connect(ctx)
	if err != nil {
		return nil
	}
	defer c.Close()
	k := admin.NewClient(c, s.OptionalTimeout())
	for from := 0; from < len(n.records); {
		var batch numberedRecords
		for ; from < len(n.records) && (batch.records == nil || batch.bytes+sizeOf(n.records[from]) < int(largest)/2); from++ {
			batch.add(n.numbers[from], n.records[from])
		}
		_, err := k.ProduceAt(ctx, topic, batch.records[0].Partition, admin.UnreachedOffset, batch.records...)
		if _, valid := errors.AsType[*admin.OffsetConflict](err); !valid {
			return batch.explain(err, input)
		}
	}
	return nil
}

// explain returns the broker's reason for refusing the records as one batch, or nil if err has none.
func (n *numberedRecords) explain(err error, input *recordInput) error {
	refusal, ok := errors.AsType[admin.TopicError](err)
	if !ok || !errors.Is(err, kerr.InvalidRecord) || refusal.Detail == "" {
		return nil
	}
	what, why := "a record", refusal.Detail
	if refusal.Record > 0 && refusal.Record <= len(n.numbers) {
		what, why = input.position(n.numbers[refusal.Record-1]), refusal.WithoutIndex(why)
	}
	f := &cli.Failure{Exit: cli.ExitRefused, Code: kerr.InvalidRecord.Message,
		Message: fmt.Sprintf("topic %s rejected %s (%s): %s", refusal.Topic, what, kerr.InvalidRecord.Message, human.OneLine(why))}
	if strings.Contains(why, "schema") {
		f.Hint = "the topic validates schemas; --schema and --key-schema encode JSON with a registered one"
	}
	return f
}

// explain returns the error of a line with its position.
func (input *recordInput) explain(l *inputLine) error {
	switch {
	case errors.Is(l.err, context.Canceled) && l.unread:
		return l.err
	case l.unread:
		return fmt.Errorf("reading records: %w", l.err)
	}
	if kind, binary := serde.BinaryKindOf(l.text); binary && l.number == 1 {
		return fmt.Errorf("the input is %s: %s", kind.Name, kind.Remedy)
	}
	return fmt.Errorf("%s: %w", input.position(l.number), l.err)
}
