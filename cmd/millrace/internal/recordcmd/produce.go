package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

// produceOptions are the flags of produce.
type produceOptions struct {
	topic       string
	key         string
	hasKey      bool
	delimiter   string
	headers     []string
	partition   int32
	compression string
	acks        string
	idempotent  bool
	file        string
	emptyNull   bool
	timeout     time.Duration
	format      string
	hasFormat   bool
	timestamp   int64
	delay       time.Duration
	whole       bool
	expect      int64
	hasExpect   bool
	schemas     encoders
	// recordHeaders are the parsed headers.
	recordHeaders []kgo.RecordHeader
	// keepPartition makes JSON records go to their own partition. partitions is then the topic's count, or 0 if unknown.
	keepPartition bool
	partitions    int
	// newTopic means that the topic does not exist, and that partitions is the count with which it would be created.
	newTopic bool
	// text is set for a validated file, and marked if that begins with a byte-order mark.
	text, marked  bool
	lineEnds      lineEnds
	expiry        *expiryGuard
	acceptExpired bool
	// newer is nil unless the records can replace newer values.
	newer        *recopy.NewerValues
	replaceNewer bool
	older        *olderLines
	limit        batchLimit
	floor        heapFloor
}

// lineBytesMax limits an input line, far above any broker's default record size.
const lineBytesMax = 64 << 20

const produceHelp = "Write records to a topic: one per VALUE, or else one per line of standard input or --file. The command exits when all " +
	"records are acknowledged, and fails if any is not.\n\n" +
	"A file is validated before anything is written, and is decoded if it begins with the byte-order mark of " +
	"UTF-8 or UTF-16; standard input from `< FILE` is a file too. A pipe keeps its bytes, unless --format or --schema " +
	"makes its lines text. " +
	"Lines end in LF or CRLF. Input whose lines end in CR alone is refused, and so is binary data that ends " +
	"in CR, unless all lines of a file do. --keep-cr makes every CR a part of its record, " +
	"and --whole keeps every byte. " +
	"A file that is compressed, a zip archive, an Avro container, Parquet or indented JSON is refused, " +
	"unless one of these two flags is given.\n\n" +
	"With --format json or --schema, the input is successive JSON values instead of lines, indented or not, " +
	"unless --key-delimiter is given. " +
	"Each element of a top-level array is a record, with --format json or if the schema accepts no array.\n\n" +
	"With --key-delimiter, empty lines are skipped. A key that is a JSON object or array may contain the " +
	"delimiter; one in quotes that contains it is refused, unless --key-schema is given.\n\n" +
	"--format json reads the records that consume --json and the HTTP API /t print. " +
	"A key or value may be any JSON, and {\"base64\":\"...\"} stands for bytes. " +
	"Other tools' exports are refused. " +
	"A record that names a partition goes to it. --partition overrides that; " +
	"--partition -1 distributes the records anew. " +
	"Each record needs a value, which is null for a tombstone. " +
	"A timestamp is a date with a time, or Unix milliseconds. A record is refused if the destination's " +
	"schema does not decode it to its keyDecoded and valueDecoded, " +
	"or if it breaks a JSON Schema without being marked so. " +
	"In a compacted topic or one with an upsert table, lines with timestamps are refused if they would replace " +
	"a newer value or tombstone of their key.\n\n" +
	"With --schema, each value is JSON, and is written in a schema's encoding with its id. Alone, the flag " +
	"means the latest version of the subject TOPIC-value. It can name a SUBJECT[:VERSION], an id, or a file, which is registered " +
	"under TOPIC-value."

// ProduceCommand returns `millrace produce`.
func ProduceCommand(s *cli.Session) *cobra.Command {
	var o produceOptions
	c := &cobra.Command{
		Use:        "produce TOPIC[:PARTITION] [VALUE...]",
		SuggestFor: []string{"write", "send", "publish", "producer"},
		Short:      "Write records from the arguments, or one per input line",
		Long:       produceHelp,
		Example: "  millrace produce orders 'first record'\n" +
			"  millrace produce orders --schema '{\"id\": 7}'\n" +
			"  millrace produce orders --key-delimiter : < lines\n" +
			"  millrace produce orders --compression zstd --header source=import --file lines",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			o.hasKey, args = c.Flags().Changed("key"), o.schemas.takeArguments(args)
			o.hasFormat = c.Flags().Changed("format")
			if err := o.setDestination(c, args[0]); err != nil {
				return cli.Usage(c, err)
			}
			opts, err := o.clientOptions(c.Flags().Changed("idempotent"))
			if o.hasExpect = c.Flags().Changed("expect"); err == nil && o.hasExpect {
				err = o.checkExpect()
			}
			if err = cmp.Or(err, o.checkSchemas()); err != nil {
				return cli.Usage(c, err)
			}
			if len(args) > 1 && o.file != "" {
				return cli.Usage(c, errors.New("records come from the arguments or from --file, not both"))
			}
			return produce(c.Context(), s, o, args[1:], opts)
		},
	}
	s.ClientFlags(c)
	f := c.Flags()
	f.StringVarP(&o.key, "key", "k", "", "key of every record")
	f.StringVar(&o.delimiter, "key-delimiter", "", "separator between key and value in each record (\\t is a tab)")
	f.StringArrayVarP(&o.headers, "header", "H", nil, "a header of every record, as `name=value`; may be repeated")
	f.Int32VarP(&o.partition, "partition", "p", -1, "partition to write to (-1: by key hash, or spread evenly)")
	f.StringVarP(&o.compression, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	f.StringVar(&o.acks, "acks", "all", "all (durable on a majority), 1 (durable on the leader) or 0 (not acknowledged)")
	f.BoolVar(&o.idempotent, "idempotent", true, "let the broker deduplicate retries (requires --acks all)")
	f.StringVar(&o.file, "file", "", "read lines from this file")
	f.BoolVar(&o.emptyNull, "empty-as-null", false, "write empty values as null: tombstones in a compacted topic")
	f.StringVarP(&o.format, "format", "f", "text", "text, hex or base64 (keys and values), or json as consume --json prints it")
	f.DurationVar(&o.delay, "delay", 0, "have share groups wait this long, by the records' timestamps; "+
		"the topic needs millrace.share.deliver.at=timestamp")
	f.Int64Var(&o.timestamp, "timestamp", 0, "timestamp of every record: Unix milliseconds, or another `time` "+
		"(0: now, or the one in the JSON)")
	cli.AcceptTime(f.Lookup("timestamp"))
	f.BoolVar(&o.acceptExpired, "accept-expired", false, "also write records that retention would delete at once")
	f.BoolVar(&o.replaceNewer, replaceNewerFlag, false, "let JSON records replace newer values of their keys")
	f.Int64Var(&o.expect, "expect", 0, "write all records as one batch, and only if the partition's next offset is this `offset`")
	f.BoolVar(&o.whole, "whole", false, "write the whole input as one record instead of one per line")
	f.BoolVar(&o.lineEnds.keepCR, "keep-cr", false, "end lines only at LF, and keep carriage returns in the records")
	f.DurationVar(&o.timeout, "timeout", 30*time.Second, "how long a record may wait for its acknowledgement")
	o.schemas.addFlags(s, c)
	return c
}

// clientOptions turns the flags into options of the client.
func (o *produceOptions) clientOptions(idempotentGiven bool) ([]kgo.Opt, error) {
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[o.compression]
	if !ok {
		return nil, fmt.Errorf("--compression %s: must be none, gzip, snappy, lz4 or zstd", o.compression)
	}
	acks, ok := map[string]kgo.Acks{"all": kgo.AllISRAcks(), "-1": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}[o.acks]
	if !ok {
		return nil, fmt.Errorf("--acks %s: must be all, 1 or 0", o.acks)
	}
	if err := o.parseHeaders(); err != nil {
		return nil, err
	}
	if o.partition < -1 {
		return nil, fmt.Errorf("--partition %d: partitions are numbered from 0", o.partition)
	}
	if o.delay < 0 {
		return nil, errors.New("--delay must not be negative")
	}
	if o.delay > 0 && o.timestamp != 0 {
		return nil, errors.New("--delay cannot be combined with --timestamp")
	}
	if o.timeout <= 0 {
		return nil, errors.New("--timeout must be positive")
	}
	if _, ok := produceFormats[o.format]; !ok && !slices.Contains([]string{"", "text", "json"}, o.format) {
		return nil, fmt.Errorf("--format %s: must be text, hex, base64 or json", o.format)
	}
	if o.format == "json" && (o.hasKey || o.delimiter != "") {
		return nil, errors.New("--format json includes the keys, and cannot be combined with --key or --key-delimiter")
	}
	if o.hasKey && o.delimiter != "" {
		return nil, errors.New("--key and --key-delimiter are mutually exclusive")
	}
	all := o.acks == "all" || o.acks == "-1"
	if o.idempotent && idempotentGiven && !all {
		return nil, errors.New("--idempotent needs --acks all")
	}
	opts := []kgo.Opt{
		kgo.DefaultProduceTopic(o.topic), kgo.ProducerBatchCompression(codec), kgo.RequiredAcks(acks),
		kgo.AllowAutoTopicCreation(),
		kgo.BrokerMaxWriteBytes(100 << 20), kgo.UnknownTopicRetries(2),
		kgo.RecordDeliveryTimeout(max(o.timeout, time.Second)), // the client's minimum; tally.await enforces less
	}
	if !o.idempotent || !all {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	if o.partition >= 0 {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	} else if o.keepPartition || o.guardsExpiry() {
		opts = append(opts, kgo.RecordPartitioner(keepingPartitioner{}))
	}
	return opts, nil
}

func (o *produceOptions) parseHeaders() error {
	pairs, err := cli.ParsePairs("--header", o.headers)
	o.recordHeaders = nil
	for _, p := range pairs {
		o.recordHeaders = append(o.recordHeaders, kgo.RecordHeader{Key: p.Name, Value: []byte(p.Value)})
	}
	return err
}

// ProducerOptions returns the client options of `millrace produce` for the given --compression and --acks, with a delivery
// timeout of one minute.
func ProducerOptions(topic, compression, acks string) ([]kgo.Opt, error) {
	o := produceOptions{topic: topic, compression: compression, acks: acks, idempotent: true, partition: -1, timeout: time.Minute}
	return o.clientOptions(false)
}

// loadLimits prepares the guards of a copy, which use the client, and reads the topic's limit for batches.
func (o *produceOptions) loadLimits(ctx context.Context, s *cli.Session, k admin.Client) {
	topic := describeTopic(ctx, s, k, o.topic)
	o.limit, o.older = batchLimitOf(topic), new(olderLines)
	guardsNewer := o.format == "json" && !o.replaceNewer
	if !guardsNewer && !o.guardsExpiry() && !o.keepPartition {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	policy := recopy.PolicyOf(ctx, k, topic)
	o.partitions, o.newTopic = int(policy.NewPartitions), policy.NewPartitions > 0
	if guardsNewer {
		o.newer = recopy.NewNewerValues(k, policy)
	}
	if o.guardsExpiry() {
		o.expiry = &expiryGuard{Expiry: recopy.NewExpiry(k, policy, time.Now()), session: s}
	}
}

func produce(ctx context.Context, s *cli.Session, o produceOptions, values []string, opts []kgo.Opt) error {
	s.Timeout = o.timeout
	if err := o.checkDelay(ctx, s); err != nil {
		return err
	}
	contact, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	defer contact.Close()
	o.loadLimits(ctx, s, admin.NewClient(contact, o.timeout))
	if err := o.schemas.load(ctx, s, o.topic); err != nil {
		return err
	}
	o.schemas.check = newSchemaCheck(ctx, s, o.topic, o.schemas.allowMismatch)
	defer o.schemas.check.decoder.close()
	if o.keepPartition && !o.newTopic {
		o.partitions = countPartitions(ctx, s, o.topic)
	}
	defer o.floor.release()
	input, err := recordSource(ctx, s, &o, values)
	if err != nil {
		return err
	}
	defer input.close() //nolint:errcheck // it was only read
	o.holdOlder(ctx, s, input)
	c, err := s.Connect(ctx, append(opts, o.limit.clientOptions()...)...)
	if err != nil {
		return err
	}
	if err := o.trySamples(ctx, s, input, c); err != nil {
		c.Close()
		return err
	}
	if o.hasExpect {
		err = produceExpecting(ctx, s, &o, input, c)
	} else {
		err = produceLines(ctx, s, &o, input, c)
	}
	if err != nil {
		return asRefusal(err)
	}
	return o.expiry.verify(ctx)
}

// produceLines writes the input, and reports what was acknowledged.
func produceLines(ctx context.Context, s *cli.Session, o *produceOptions, input *recordInput, c *kgo.Client) error {
	t := &tally{expiry: o.expiry, partitions: map[int32]*producedPartition{}, noOffsets: o.acks == "0"}
	t.waiting.began = time.Now()
	stop := func() {}
	if !input.interactive {
		stop = s.ShowProgress(cli.Progress{Noun: "record", Done: &t.done, Fraction: input.fraction})
	}
	t.older = o.older
	sender, largest := o.newSender(ctx, c)
	sent := make(chan error, 1) // buffered: after a timeout nothing waits for the input, which may stay open
	go func() {
		inputErr := produceAll(ctx, sender, o, input, t)
		flushErr := sender.Flush(ctx) // the records before an invalid line are still delivered
		sent <- cmp.Or(inputErr, flushErr)
	}()
	err := t.await(sent, o.timeout)
	c.Close() // which fails the outstanding records
	t.open.Wait()
	stop()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !input.lines {
		t.line = 0
	}
	if input.records > 0 && (t.first != nil || err != nil) { // those that were never sent are missing too
		t.failed = max(input.records-int(t.done.Load()), t.failed)
	}
	if err := printProduced(s, o.topic, t, input.places); err != nil {
		return err
	}
	if t.first != nil || (t.failed > 0 && input.lines) {
		s.Note("%s not acknowledged%s", human.Count(t.failed, "record"), unreadRest(input, t))
	}
	if t.first != nil {
		if err = t.refused.askReason(ctx, s, o.topic, input, largest()); err == nil {
			err = explainProduce(ctx, s, o, t.first)
		}
	}
	if t.expired {
		s.Note("records that were already sent may still be written")
	}
	o.older.warn(s, input)
	if t.line > 0 {
		s.Note("%s", t.progressText(input))
	}
	return err
}

// unreadRest completes the count of unacknowledged records, if a pipe may have had more.
func unreadRest(input *recordInput, t *tally) string {
	if input.records > 0 || t.readAll {
		return ""
	}
	return ", besides any in the rest of the input, which was not sent"
}

// errEnded stops the input after a record has failed or timed out.
var errEnded = errors.New("no more records are sent")

// produceAll produces records until the input ends or a record fails. Continuing after a failure would leave gaps.
func produceAll(ctx context.Context, c sender, o *produceOptions, input *recordInput, t *tally) error {
	// The clock is read once for up to chunkBytes of records, since it costs as much as buffering a small one.
	var now time.Time
	bytesSinceNow := 0
	err := o.eachKeptLine(ctx, input, func(l *inputLine) error {
		number := l.number
		if l.newBatch {
			_ = c.Flush(ctx) // it fails only with the context
		}
		if l.opensChunk || l.newBatch || bytesSinceNow >= chunkBytes {
			t.awaitWindow(ctx)
			now, bytesSinceNow = time.Now(), 0
		}
		switch {
		case l.err != nil:
			t.stopAt(number)
			return input.explain(l)
		case ctx.Err() != nil:
			t.stopAt(number)
			return ctx.Err()
		case !t.begin(now):
			return errEnded
		case l.record == nil:
			t.skip(number)
		default:
			if l.record.Timestamp.IsZero() {
				l.record.Timestamp = now
			}
			bytesSinceNow += len(l.record.Key) + len(l.record.Value)
			c.Produce(ctx, l.record, func(r *kgo.Record, err error) { t.acknowledge(number, r, err) })
		}
		return nil
	})
	if err == errEnded {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.readAll = err == nil
	return err
}

func printProduced(s *cli.Session, topic string, t *tally, at *places) error {
	parts, records := []producedPartition{}, 0
	for _, p := range t.partitions {
		parts = append(parts, *p)
		records += p.Records
	}
	slices.SortFunc(parts, func(a, b producedPartition) int { return int(a.Partition - b.Partition) })
	if s.JSON {
		printed := map[string]any{"topic": topic, "records": records, "failed": t.failed, "partitions": parts}
		if record, _, ok := at.record(t.line); ok {
			printed["nextRecord"] = record
		} else if t.line > 0 {
			printed["nextLine"] = t.line
		}
		return s.PrintJSON(printed)
	}
	var where []string
	for _, p := range parts {
		switch {
		case p.FirstOffset < 0:
			where = append(where, fmt.Sprintf("partition %d", p.Partition))
		case p.FirstOffset == p.LastOffset:
			where = append(where, fmt.Sprintf("partition %d at offset %d", p.Partition, p.FirstOffset))
		default:
			where = append(where, fmt.Sprintf("partition %d at offsets %d to %d", p.Partition, p.FirstOffset, p.LastOffset))
		}
	}
	if records == 0 {
		return nil
	}
	_, err := fmt.Fprintf(s.Out, "wrote %s to topic %s: %s\n", human.Count(records, "record"), topic, strings.Join(where, ", "))
	return err
}
