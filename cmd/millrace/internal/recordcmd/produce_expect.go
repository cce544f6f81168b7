package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// checkExpect validates the flags that go with --expect.
func (o *produceOptions) checkExpect() error {
	switch {
	case o.expect < 0:
		return fmt.Errorf("--expect %d: offsets are numbered from 0", o.expect)
	case o.acks == "0":
		return errors.New("--expect needs --acks all or 1")
	case !o.idempotent:
		return errors.New("--expect cannot be combined with --idempotent=false")
	}
	return nil
}

// produceExpecting writes the whole input as one batch, at the offset of --expect or not at all.
func produceExpecting(ctx context.Context, s *cli.Session, o *produceOptions, input *recordInput, c *kgo.Client) error {
	defer c.Close()
	batch, err := readBatch(ctx, o, input)
	if err != nil {
		return err
	}
	records := batch.records
	partition := max(o.partition, 0)
	if o.partition < 0 {
		if n := countPartitions(ctx, s, o.topic); n > 1 {
			return &cli.Failure{Exit: cli.ExitUsage, Message: fmt.Sprintf("--expect needs a partition, and topic %s has %d", o.topic, n),
				Hint: "name one, as in `millrace produce " + o.topic + ":0`"}
		}
	}
	base, err := admin.NewClient(c, o.timeout).ProduceAt(ctx, o.topic, partition, o.expect, records...)
	if conflict, ok := errors.AsType[*admin.OffsetConflict](err); ok {
		if s.JSON {
			printed := map[string]any{"topic": o.topic, "records": 0, "failed": len(records), "partitions": []producedPartition{}, "nextOffset": conflict.Actual}
			if err := s.PrintJSON(printed); err != nil {
				return err
			}
		}
		return &admin.Error{Kind: admin.Rejected, Code: "OFFSET_OUT_OF_RANGE",
			Message: fmt.Sprintf("nothing was written to %s-%d: %v", o.topic, partition, conflict)}
	}
	if errors.Is(err, admin.ErrOutcomeUnknown) {
		return &admin.Error{Kind: admin.Timeout, Message: err.Error(), Hint: "repeating the command cannot write them twice"}
	}
	if err != nil {
		if denied := s.ExplainProduceDenial(o.topic, err); denied != nil {
			return denied
		}
		cause := admin.NewClient(c, s.OptionalTimeout()).ExplainProduce(ctx, o.topic, err)
		return cmp.Or(batch.explain(err, input), cause, err)
	}
	for i, r := range records {
		o.expiry.noteWritten(partition, base+int64(i), r.Timestamp)
	}
	written := &producedPartition{Partition: partition, Records: len(records), FirstOffset: base, LastOffset: base + int64(len(records)) - 1}
	return printProduced(s, o.topic, &tally{partitions: map[int32]*producedPartition{partition: written}}, nil)
}

// readBatch reads all records. The broker applies the topic's limit, after compression; this one only bounds memory.
func readBatch(ctx context.Context, o *produceOptions, input *recordInput) (batch numberedRecords, _ error) {
	err := o.eachKeptLine(ctx, input, func(l *inputLine) error {
		switch {
		case l.err != nil:
			return input.explain(l)
		case l.record == nil:
			return nil
		case o.keepPartition && l.record.Partition > 0:
			return fmt.Errorf("a record is for partition %d; with --expect, name the partition with --partition",
				l.record.Partition)
		}
		batch.add(l.number, l.record)
		if batch.bytes > lineBytesMax {
			return &cli.Failure{Exit: cli.ExitUsage,
				Message: "--expect writes one batch, and the input is larger than " + human.Bytes(lineBytesMax)}
		}
		return nil
	})
	return batch, err
}
