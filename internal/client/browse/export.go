package browse

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/system/ctxtime"
)

// Export writes every match as a line of serde.JSONRecord, in each partition's order. The query must read forward.
// There is no Budget, so every export takes a slot. It holds one Fetch response of each broker at a time. mayExist
// reports whether a schema may exist although its lookup has failed.
//
// Unlike Run, it skips nothing: it returns nil only if every offset of the search was read, and every record judged. It
// leaves out aborted records, since a copy would commit them. The query must not be Committed, which would hide the
// offsets after an open transaction. A partition in which one stays open is read only up to it, which HeldBack reports.
func (s *Search) Export(ctx context.Context, mayExist func(error) bool, write func(lines []byte) error) error {
	if len(s.unlisted) > 0 {
		return s.unreadable(s.unlisted[0])
	}
	if err := s.endAtTransactions(ctx); err != nil {
		return err
	}
	s.source.Committed = true
	if err := s.slots.take(ctx); err != nil {
		return err
	}
	defer s.slots.release()
	for _, c := range s.scans {
		c.next, c.to = c.low, c.high
	}
	printer := &Printer{Query: &s.Query, Decoder: s.decoder, Write: write, Workers: maxWorkers}
	printer.Render = func(b []byte, r *kgo.Record, reader *serde.Reader) ([]byte, func(), error) {
		if err := checkExportable(r); err != nil {
			return b, nil, err
		}
		key, value := s.exported(ctx, reader, r, serde.Key, mayExist), s.exported(ctx, reader, r, serde.Value, mayExist)
		return append(serde.AppendJSONRecord(b, r, &key, &value), '\n'), nil, nil
	}
	advanced := time.Now()
	for open := unfinished(s.scans); len(open) > 0; open = unfinished(open) {
		responses, retry := s.source.fetch(ctx, open, logread.PartitionBytes), false
		for _, c := range open {
			before := c.next
			err := s.exportResponse(ctx, c, responses[c.partition], printer)
			if err != nil && !kerr.IsRetriable(err) {
				return err
			}
			retry = retry || err != nil
			if c.next > before {
				advanced = time.Now()
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if time.Since(advanced) > logread.Patience {
			return s.unreadable(open[0].partition)
		}
		if !retry {
			continue
		}
		if err := s.relocate(ctx); err != nil {
			return err
		}
	}
	if printer.Unjudged > 0 {
		return &admin.Error{Kind: admin.Rejected, Message: printer.Warning(&s.Query, printer.Matched),
			Hint: "change the search so that it can judge them, or export without conditions"}
	}
	return nil
}

// exportedLine matches the fields that serde.AppendJSONRecord always writes.
var exportedLine = regexp.MustCompile(`^\{"topic":"[^"]*","partition":\d+,"offset":\d+,"timestamp":"[^"]+",` +
	`"key":(?:null|"(?:[^"\\]|\\.)*")(?:,"keyBase64":"[^"]*")?,"value":`)

// IsExported reports whether a line has exactly the fields and types of an export, or of `millrace consume --json`.
// Applications describe records with similar fields, for example in their dead letters.
func IsExported(line []byte) bool {
	if !bytes.HasPrefix(line, []byte(`{"topic":"`)) || !exportedLine.Match(line) || !json.Valid(line) {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	return decoder.Decode(new(serde.JSONRecord)) == nil
}

// endAtTransactions gives open transactions time to finish, and ends each scan at one that stays open.
func (s *Search) endAtTransactions(ctx context.Context) (err error) {
	ends := map[int32]int64{}
	for _, c := range s.scans {
		if c.low < c.high {
			ends[c.partition] = c.high
		}
	}
	s.heldBack, err = AwaitTransactions(ctx, s.source.Client, s.Topic, ends, time.Now().Add(TransactionWait))
	for _, c := range s.scans {
		if stable, open := s.heldBack[c.partition]; open {
			c.high = max(stable, c.low)
		}
	}
	return err
}

// HeldBack returns the last stable offsets at which open transactions end an export. It is valid from the export's
// first write on.
func (s *Search) HeldBack() map[int32]int64 { return s.heldBack }

// OpenTransactions returns the last stable offset of each of the search's partitions that has an open transaction now.
func (s *Search) OpenTransactions(ctx context.Context) (map[int32]int64, error) {
	var partitions []int32
	for _, c := range s.scans {
		partitions = append(partitions, c.partition)
	}
	reader := s.source
	reader.Committed = false
	ends, err := reader.offsets(ctx, partitions, logread.LogEnd)
	if err != nil {
		return nil, err
	}
	reader.Committed = true
	stable, err := reader.offsets(ctx, partitions, logread.LogEnd)
	maps.DeleteFunc(stable, func(partition int32, offset int64) bool { return offset >= ends[partition] })
	return stable, err
}

// unfinished returns the scans whose windows have not been read to their ends.
func unfinished(scans []*scan) []*scan {
	return slices.DeleteFunc(slices.Clone(scans), func(c *scan) bool { return c.next >= c.to })
}

// exportResponse writes the matches of one partition's part of a response.
func (s *Search) exportResponse(ctx context.Context, c *scan, f fetched, printer *Printer) error {
	if f.Stalled() {
		return kerr.LeaderNotAvailable
	}
	d := s.source.newDecoder(ctx)
	defer d.Release()
	records, next, err := s.source.records(d, f, c.next)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return &admin.Error{Kind: admin.Rejected, Hint: "export from a later offset or time",
			Message: fmt.Sprintf("offset %d of partition %d was deleted during the export", c.next, c.partition)}
	}
	if err != nil {
		return admin.TopicError{Topic: s.Topic, Err: err}
	}
	records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= c.to })
	if _, err := printer.Print(ctx, records); err != nil {
		return err
	}
	c.next = max(c.next, next)
	return nil
}

// relocate looks for new leaders after a pause.
func (s *Search) relocate(ctx context.Context) error {
	if err := ctxtime.Sleep(ctx, retryPause); err != nil {
		return err
	}
	return s.source.locate(ctx)
}

func (s *Search) unreadable(partition int32) error {
	return admin.PartitionUnavailable(s.Topic, partition, "try again, or export the other partitions one by one")
}

// checkExportable refuses a record whose line a broker has no memory for.
func checkExportable(r *kgo.Record) error {
	if size(r) < logread.PartitionBytes {
		return nil
	}
	var texts [][]byte
	add := func(data []byte) {
		if utf8.Valid(data) { // the rest is written in base64
			texts = append(texts, data)
		}
	}
	add(r.Key)
	add(r.Value)
	for _, h := range r.Headers {
		add([]byte(h.Key))
		add(h.Value)
	}
	if schema.FitsAsStrings(texts...) {
		return nil
	}
	return &admin.Error{Kind: admin.Rejected, Hint: "export it with `millrace consume --json`",
		Message: fmt.Sprintf("offset %d of partition %d: %v", r.Offset, r.Partition, schema.ConversionTooLarge())}
}

// maxExportedText keeps a line with its decoded forms below the longest that produce reads.
const maxExportedText = 4 << 20

// exported returns the decoded form of a part, if it has one.
func (s *Search) exported(
	ctx context.Context, reader *serde.Reader, r *kgo.Record, part serde.Part, mayExist func(error) bool,
) serde.Decoded {
	if chosen := serde.Format(s.Formats.Of(part)); chosen.Known() {
		if decoded, err := chosen.Decode(r, part); err == nil && len(decoded.JSON) <= maxExportedText {
			return decoded
		}
		return serde.Decoded{}
	}
	switch read := reader.Read(ctx, r, part); {
	case read.Err == nil && len(read.JSON) <= maxExportedText:
		return read.Decoded
	case read.Err == nil || (read.Err != serde.ErrNoSchema && mayExist(read.Err)):
		if len(read.JSON) > maxExportedText { // the line may wait long for its turn
			read.Document.Reset()
			read.JSON = nil
		}
		return serde.Undecoded(read.Frame)
	}
	return serde.Decoded{}
}
